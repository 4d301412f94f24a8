import { shellWord } from '../errors/shown.ts';
import { expiryOf, inSeconds } from '../pki/expiry.ts';
import type { Certificate } from '../pki/read-certificates.ts';

/** An expiring certificate file, and what e2d knows about its renewal. */
interface Expiring {
  readonly path: string;
  readonly certificates: readonly Certificate[];
  /** The certificate's CAs and their file. Null if this is itself a CA file. */
  readonly signedBy: Pick<Expiring, 'path' | 'certificates'> | null;
  /** When this node starts renewing it automatically, or null if it does not. */
  readonly renewedFrom: Date | null;
  readonly caKeyFile: string | null;
}

/** Returns what will happen to an expiring certificate, or a command that an operator can paste. */
export function expiryAdvice(expiring: Expiring, now: Date): string {
  const { path, certificates, signedBy, renewedFrom, caKeyFile } = expiring;
  if (signedBy === null) {
    return certificates.some((one) => expiryOf([one], now)?.stage === null)
      ? 'the file also has a CA that is valid for longer. Remove the old CA once no ' +
          'certificate needs it'
      : newAuthority(expiring, certificates, now);
  }
  if (renewedFrom !== null && !certificates.some((one) => hasEnded(one, now))) {
    return `it will be renewed automatically from ${inSeconds(renewedFrom)}`;
  }
  const [leaf] = certificates;
  const mayLastLonger = signedBy.certificates.some(
    ({ notAfter }) => leaf === undefined || notAfter > leaf.notAfter,
  );
  if (!mayLastLonger) {
    return (
      'renewal cannot extend it beyond its CA, so ' +
      `${newAuthority(expiring, signedBy.certificates, now)}`
    );
  }
  const command = `e2d pki renew ${shellWord(path)} --ca-cert ${shellWord(signedBy.path)} --ca-key`;
  return renewedFrom !== null && caKeyFile !== null
    ? `renew it with "${command} ${shellWord(caKeyFile)}"`
    : `renew it with "${command} ca.key", where ca.key is the CA's private key`;
}

/**
 * Explains how to replace the CAs. Once all have expired, etcd accepts no client that could run a
 * rotation, so the files must be replaced manually.
 */
function newAuthority(
  { caKeyFile }: Pick<Expiring, 'caKeyFile'>,
  present: readonly Certificate[],
  now: Date,
): string {
  const files = '--ca-cert new.crt --ca-key new.key';
  const made = `create a new CA with "e2d pki init --name ${freeName(present)} ${files}"`;
  if (present.every((one) => hasEnded(one, now))) {
    return (
      `${made}, issue certificates for each node with ` +
      `"e2d pki gencerts ${files} --output-dir NODE --hosts HOST", and install them and ` +
      'new.crt on all nodes'
    );
  }
  const rotate = 'e2d pki rotate --new-ca-cert new.crt --new-ca-key new.key';
  const change = `${made}, and rotate to it with "${rotate}`;
  return caKeyFile === null
    ? `${change} --old-ca-key ca.key", where ca.key is the current CA's private key`
    : `${change}"`;
}

/** Clients look up a CA by name, so names must be unique. */
function freeName(present: readonly Certificate[]): string {
  const taken = present.map(({ subject }) => subject);
  let count = 2;
  while (taken.includes(`CN=e2d-ca-${count}`)) count += 1;
  return `e2d-ca-${count}`;
}

function hasEnded({ notAfter }: Certificate, now: Date): boolean {
  return notAfter <= now;
}
