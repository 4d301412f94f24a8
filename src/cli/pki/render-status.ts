import { dirname, relative, sep } from 'node:path';
import type { Certificate } from '../../adapters/x509/read-certificates.ts';
import { formatAge } from '../output/amounts.ts';
import { table } from '../output/table.ts';
import type { CheckedCertificateFile } from './check-certificate-files.ts';

const header = ['FILE', 'NAME', 'USAGE', 'HOSTS', 'EXPIRES', 'LEFT', 'KEY', 'SIGNED BY'];
/** Columns to drop on a narrow terminal, least important first. */
const droppableColumns = ['KEY', 'SIGNED BY', 'HOSTS', 'USAGE', 'EXPIRES', 'NAME'];
/** Certificates that expire within this time get a warning. */
const expiryWarningMs = 30 * 86_400_000;

/** Renders certificates as a table, followed by their problems. */
export function renderCertificates(all: readonly CheckedCertificateFile[], now: Date): string {
  const directory = commonDirectory(all.map(({ file }) => file));
  const rows = all.flatMap(({ file, certificates }) =>
    certificates.map((one) => row(relative(directory, file), one, now)),
  );
  const problems = all.flatMap((one) => one.problems);
  const expiryWarnings = all.flatMap(({ file, certificates }) =>
    certificates
      .map(({ notAfter }) => notAfter.getTime() - now.getTime())
      .filter((leftMs) => leftMs > 0 && leftMs < expiryWarningMs)
      .map((leftMs) => `${file} expires in ${formatAge(leftMs)}.`),
  );
  return [
    ...(rows.length > 0 ? table(header, rows, droppableColumns) : []),
    ...(expiryWarnings.length > 0 ? ['', ...expiryWarnings] : []),
    ...(problems.length > 0 ? ['', ...problems.map((problem) => `PROBLEM: ${problem}`)] : []),
    '',
  ].join('\n');
}

/** Returns the deepest directory that contains all of the files. */
function commonDirectory([first = '', ...others]: readonly string[]): string {
  let directory = dirname(first);
  const isIn = (file: string) => file.startsWith(directory === sep ? sep : `${directory}${sep}`);
  while (!others.every(isIn)) directory = dirname(directory);
  return directory;
}

function row(file: string, one: Certificate, now: Date): readonly string[] {
  const leftMs = one.notAfter.getTime() - now.getTime();
  return [
    file,
    one.commonName ?? '-',
    usagesIn(one).join('+'),
    [...one.names.dns, ...one.names.ips].join(',') || '-',
    one.notAfter.toISOString().slice(0, 16),
    leftMs > 0 ? formatAge(leftMs) : 'EXPIRED',
    describeKeyType(one),
    one.issuer,
  ];
}

/** The JSON form of `renderCertificates`. */
export function certificatesAsJson(all: readonly CheckedCertificateFile[]): unknown {
  return {
    files: all.map(({ file, certificates, problems }) => ({
      file,
      certificates: certificates.map((one) => ({
        commonName: one.commonName,
        organizations: one.organizations,
        subject: one.subject,
        issuer: one.issuer,
        serial: one.serial,
        hosts: [...one.names.dns, ...one.names.ips],
        usages: usagesIn(one),
        notBefore: one.notBefore,
        notAfter: one.notAfter,
        key: describeKeyType(one),
        fingerprint: one.fingerprint,
      })),
      problems,
    })),
  };
}

function usagesIn({ usages: { ca, server, client } }: Certificate): readonly string[] {
  if (ca) return ['authority'];
  return [...(server ? ['server'] : []), ...(client ? ['client'] : [])];
}

function describeKeyType({ key: { algorithm, bits, curve } }: Certificate): string {
  if (algorithm === 'rsa') return `rsa-${bits}`;
  return curve === 'prime256v1' ? 'ecdsa-p256' : (curve ?? algorithm);
}
