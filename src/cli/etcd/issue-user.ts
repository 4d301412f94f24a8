import { resolve } from 'node:path';
import { type IssuedPair, openCa } from '../../adapters/x509/authority.ts';
import { defaultCommonNames } from '../../adapters/x509/profiles.ts';
import { readCertificates } from '../../adapters/x509/read-certificates.ts';
import { replaceKeepingKeys } from '../../adapters/x509/replaced-keys.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { badConfig } from '../../base/config/bad-config.ts';
import { type HostEnvironment, realHostEnvironment } from '../../base/config/host-environment.ts';
import { loadValues } from '../../base/config/load-config.ts';
import type { OptionValues } from '../../base/config/options.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, helpOf } from '../own-flags.ts';
import { readPemFile } from '../pki/session.ts';

export interface UserCertificate extends IssuedPair {
  /** The CA certificates with which the user can verify the servers. */
  readonly caCertificate: string;
}

/**
 * Issues a client certificate whose CN is an etcd user name, so that its holder authenticates as
 * that user. Rejects with `E2D_BAD_CONFIG` if no CA is given, or with the error of signing.
 */
export async function issueFor(
  user: string,
  lifetimeMs: number,
  { values, environment, help }: IssueContext,
): Promise<UserCertificate> {
  const { 'ca-cert': caCert, 'ca-key': caKey } = values;
  if (caCert === undefined || caKey === undefined) {
    const missing = [caCert ?? '--ca-cert', caKey ?? '--ca-key'].filter((one) => /^--/.test(one));
    const problems = [`Issuing certificates requires a CA. Pass ${missing.join(' and ')}.`];
    throw badConfig({ problems, warnings: [] }, help);
  }
  const caCertificate = await readPemFile(resolve(environment.cwd, caCert));
  const key = await readPemFile(resolve(environment.cwd, caKey));
  const signingCa = openCa({ certificate: caCertificate, key });
  const now = systemClock.wallTime();
  const request = { profile: 'client', commonName: user, hosts: [], lifetimeMs, now } as const;
  // S20: copy only the certificates, because the file may also contain the key.
  const certificates = readCertificates(caCertificate).map(({ x509 }) => x509.toString());
  return { ...(await signingCa.issue(request)), caCertificate: certificates.join('') };
}

interface IssueContext {
  readonly values: OptionValues;
  readonly environment: HostEnvironment;
  /** The command line that shows the command's help. */
  readonly help: string;
}

/** Implements the `issue` and `root-issue` commands. */
export async function issueAndPrint(
  user: string,
  lifetimeMs: number,
  invocation: Invocation,
): Promise<number> {
  const { command, flags, terminal } = invocation;
  const help = helpOf(command);
  const environment = realHostEnvironment();
  const values = await loadValues({ help, flags }, environment);
  const isFile = commandFlag('output', invocation) === 'file';
  if (user === '' || (isFile && !fileNamePattern.test(user))) throw badUserError(user);
  if (isFile && user === 'ca') {
    throw badUserError(
      user,
      "Its files would have the CA's names, etcd-ca.crt and etcd-ca.key. Pass --output json.",
    );
  }
  if (Object.values(defaultCommonNames).includes(user)) {
    throw badUserError(
      user,
      'This name is reserved for node certificates, and would grant the same access. Choose ' +
        'another name.',
    );
  }
  const issued = await issueFor(user, lifetimeMs, { values, environment, help });
  if (issued.isCutShort) {
    const end = issued.notAfter.toISOString();
    terminal.err(`Warning: the certificate expires early, together with its CA, at ${end}.\n`);
  }
  if (isFile) {
    const { names, kept } = await writeToCwd(user, issued, environment);
    for (const { path, keptAs } of kept) terminal.err(`Kept the old ${path} as ${keptAs}.\n`);
    terminal.out(`cert files:  ${names.join(' ')}\n`);
    return 0;
  }
  const { certificate, key, caCertificate } = issued;
  const output = { certificate, private_key: key, ca_certificate: caCertificate };
  terminal.out(`${JSON.stringify(output, null, 2)}\n`);
  return 0;
}

/**
 * User names that are safe in a file name. A slash would escape the directory, and control
 * characters would hide the file.
 */
const fileNamePattern = /^[^/\p{Cc}]{1,64}$/u;

async function writeToCwd(
  user: string,
  { certificate, key, caCertificate }: UserCertificate,
  { cwd }: HostEnvironment,
) {
  const names = ['etcd-ca.crt', `etcd-${user}.crt`, `etcd-${user}.key`] as const;
  const [ca, crt, keyFile] = names;
  const files = [
    { path: resolve(cwd, keyFile), content: key, kind: 'key' },
    { path: resolve(cwd, crt), content: certificate, kind: 'certificate' },
    { path: resolve(cwd, ca), content: caCertificate, kind: 'certificate' },
  ] as const;
  const kept = await replaceKeepingKeys(files, systemClock.wallTime());
  return { names, kept };
}

export function badUserError(user: string, remedy?: string): E2dError {
  return new E2dError(`bad etcd username: ${user}`, {
    code: 'E2D_BAD_USER',
    ...(remedy !== undefined && { remedy }),
  });
}
