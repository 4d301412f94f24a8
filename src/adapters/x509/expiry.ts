import type { CertificateReport } from '../../../machines/status-report.ts';
import type { Certificate } from './read-certificates.ts';

const dayMs = 86_400_000;

/** The numbers of remaining days at which the expiry warning is repeated. */
const warningDays = [1, 7, 14, 30] as const;

/** The time that a certificate has left, by this machine's clock. */
export interface Expiry {
  readonly notAfter: Date;
  /** Negative once it has expired. */
  readonly leftMs: number;
  /**
   * The warning stage: 0 if expired, or else the smallest of 1, 7, 14 and 30 days within which it
   * expires. Null if it lasts longer than that.
   */
  readonly stage: number | null;
}

/** Returns the earliest expiry among a file's certificates, or null if there are none. */
export function expiryOf(certificates: readonly Certificate[], now: Date): Expiry | null {
  if (certificates.length === 0) return null;
  const expiryTimesMs = certificates.map(({ notAfter }) => notAfter.getTime());
  const earliestMs = Math.min(...expiryTimesMs);
  const leftMs = earliestMs - now.getTime();
  const stage = leftMs <= 0 ? 0 : (warningDays.find((days) => leftMs <= days * dayMs) ?? null);
  return { notAfter: new Date(earliestMs), leftMs, stage };
}

interface CertificateFile extends Pick<CertificateReport, 'role' | 'path'> {
  readonly certificates: readonly Certificate[];
}

/** Describes the files for the status. A file without certificates is left out. */
export function expiryReports(files: readonly CertificateFile[], now: Date): CertificateReport[] {
  return files.flatMap(({ role, path, certificates }) => {
    const expiry = expiryOf(certificates, now);
    const leaf = certificates[0];
    if (expiry === null || leaf === undefined) return [];
    const { notAfter, leftMs } = expiry;
    return [{ role, path, subject: leaf.subject, notAfter: notAfter.toISOString(), leftMs }];
  });
}

/** Returns the warning about an expiring file, including `advice`. Null if no warning is due. */
export function expiryWarning(
  path: string,
  { stage, leftMs, notAfter }: Expiry,
  advice: string,
): string | null {
  if (stage === null) return null;
  const when = formatUtcSeconds(notAfter);
  if (stage === 0) return `the certificate ${path} expired at ${when}: ${advice}`;
  const days = Math.floor(leftMs / dayMs);
  const remaining = days < 1 ? 'less than a day' : days === 1 ? 'one day' : `${days} days`;
  return `the certificate ${path} expires at ${when}, in ${remaining}: ${advice}`;
}

/** Formats a time in UTC with whole seconds, as in certificates. */
export function formatUtcSeconds(time: Date): string {
  return time.toISOString().replace(/\.\d+Z$/, 'Z');
}
