import { shellWords } from '../../../machines/shell-quote.ts';
import { e2dCommand } from '../../../machines/suggested-command.ts';
import { expiryOf, formatUtcSeconds } from '../../adapters/x509/expiry.ts';
import type { Certificate } from '../../adapters/x509/read-certificates.ts';
import { say } from '../../base/errors/say.ts';

/** An expiring certificate file, and what e2d knows about its renewal. */
interface ExpiringFile {
  readonly path: string;
  readonly certificates: readonly Certificate[];
  /** The certificate's CAs and their file. Null if this is itself a CA file. */
  readonly signedBy: Pick<ExpiringFile, 'path' | 'certificates'> | null;
  /** When this node starts renewing it automatically, or null if it does not. */
  readonly renewedFrom: Date | null;
  readonly caKeyFile: string | null;
}

/** Returns what will happen to an expiring certificate, or a command that an operator can paste. */
export function expiryAdvice(expiring: ExpiringFile, now: Date): string {
  const { path, certificates, signedBy, renewedFrom, caKeyFile } = expiring;
  if (signedBy === null) {
    return certificates.some((one) => expiryOf([one], now)?.stage === null)
      ? 'the file also has a CA that is valid for longer. Remove the old CA once no ' +
          'certificate needs it'
      : caAdvice(expiring, now);
  }
  const intermediate = expiringIntermediate(certificates);
  if (intermediate !== undefined) {
    return `that is the date of the CA "${intermediate.subject}" in the file. Replace it with the renewed CA`;
  }
  if (renewedFrom !== null && !certificates.some((one) => hasExpired(one, now))) {
    return `it will be renewed automatically from ${formatUtcSeconds(renewedFrom)}`;
  }
  const [leaf] = certificates;
  const canExtend = signedBy.certificates.some(
    ({ notAfter }) => leaf === undefined || notAfter > leaf.notAfter,
  );
  // The CA expires no later, so it has a warning of its own, with the commands.
  if (!canExtend) return `renewal cannot extend it beyond its CA, so renew ${signedBy.path} first`;
  const args = ['pki', 'renew', path, '--ca-cert', signedBy.path, '--ca-key'];
  return renewedFrom !== null && caKeyFile !== null
    ? `renew it with "${shellWords(['e2d', ...args, caKeyFile])}"`
    : say`${{ action: 'renew-certificate', args }}`;
}

/** Returns the first CA to expire in a leaf's file, if it does so before the leaf. */
export function expiringIntermediate(chain: readonly Certificate[]): Certificate | undefined {
  const [first] = chain.toSorted((a, b) => a.notAfter.getTime() - b.notAfter.getTime());
  return first === chain[0] ? undefined : first;
}

/**
 * Explains how to renew or replace the CAs. Once all have expired, etcd accepts no client that
 * could run a rotation, so only renewal is left. It keeps the key, which backups may need (S31).
 */
function caAdvice({ path, certificates: currentCas, caKeyFile }: ExpiringFile, now: Date): string {
  const caKey = caKeyFile ?? 'ca.key';
  const files = ['--ca-cert', path, '--ca-key', caKey];
  const lifetime = currentCas.some(isShortLived) ? ['--lifetime', '5y'] : [];
  const command = e2dCommand('pki', 'renew', '--ca', ...files, ...lifetime);
  const where = caKeyFile === null ? ", where ca.key is the CA's private key" : '';
  const renew = `renew the CA with "${command}"${where}`;
  if (currentCas.every((one) => hasExpired(one, now))) {
    const text = `${renew}. Then follow docs/runbooks/expired-ca.md`;
    return say`${{ action: 'renew-ca', text, hasExpired: true }}`;
  }
  const init = e2dCommand(
    'pki',
    'init',
    '--name',
    unusedCaName(currentCas),
    '--ca-cert',
    'new.crt',
    '--ca-key',
    'new.key',
  );
  const oldKey = caKeyFile === null ? ['--old-ca-key', 'ca.key'] : [];
  const rotate = e2dCommand(
    'pki',
    'rotate',
    '--new-ca-cert',
    'new.crt',
    '--new-ca-key',
    'new.key',
    ...oldKey,
  );
  const text =
    `${renew}, and copy it to all nodes and clients. Or create a new CA with "${init}", and ` +
    `rotate to it with "${rotate}"`;
  return say`${{ action: 'renew-ca', text }}`;
}

/** A renewal keeps the lifetime, so the warning would stay. openssl's default is only 30 days. */
function isShortLived(ca: Certificate): boolean {
  const nextDay = new Date(ca.notBefore.getTime() + 86_400_000);
  return expiryOf([ca], nextDay)?.stage !== null;
}

/** Clients look up a CA by name, so names must be unique. */
function unusedCaName(currentCas: readonly Certificate[]): string {
  const taken = currentCas.map(({ subject }) => subject);
  let count = 2;
  while (taken.includes(`CN=e2d-ca-${count}`)) count += 1;
  return `e2d-ca-${count}`;
}

function hasExpired({ notAfter }: Certificate, now: Date): boolean {
  return notAfter <= now;
}
