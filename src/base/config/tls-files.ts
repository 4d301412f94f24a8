import { resolve } from 'node:path';
import { option } from '../../../machines/advice/wording.ts';
import { textOf } from '../errors/e2d-error.ts';
import { say } from '../errors/say.ts';
import type { HostEnvironment } from './host-environment.ts';
import type { KeyPairFiles, TlsFiles } from './node-config.ts';
import type { OptionValues } from './options.ts';
import type { MutableFindings } from './raw-values.ts';
import type { Origins } from './values.ts';
import { optionLabel } from './values.ts';

const fileOptions = [
  'ca-cert',
  'ca-key',
  'peer-ca-cert',
  'server-cert',
  'server-key',
  'peer-cert',
  'peer-key',
  'client-cert',
  'client-key',
] as const;
type FileOption = (typeof fileOptions)[number];
type Paths = ReadonlyMap<FileOption, string>;

/**
 * The options that turn TLS on. `ca-key` does not, because it can be used to encrypt only gossip.
 */
const tlsEnablingOptions = fileOptions.filter((option) => option !== 'ca-key');

export interface TlsDecision {
  readonly tls: TlsFiles | null;
  readonly caKeyFile: string | null;
}

export interface TlsUse {
  /** True for a command that only connects to etcd. It needs no server or peer certificate. */
  readonly isClientOnly?: boolean;
}

export function decideTls(
  values: OptionValues,
  origins: Origins,
  options: TlsUse & { readonly environment: HostEnvironment; readonly findings: MutableFindings },
): TlsDecision {
  const { environment, findings } = options;
  const paths = new Map<FileOption, string>();
  for (const option of fileOptions) {
    const configured = values[option];
    if (configured === undefined) continue;
    const path = resolve(environment.cwd, configured);
    paths.set(option, path);
    reportUnreadable(optionLabel(option, origins), path, options);
  }
  const fallbackPair = options.isClientOnly ? keyPairOf(paths, 'client') : undefined;
  reportMissing({ paths, origins, findings }, fallbackPair === undefined);
  reportMigration(values, { paths, origins, findings });
  reportClientAuth(values, { paths, origins, findings });
  const caCertFile = paths.get('ca-cert');
  const server = keyPairOf(paths, 'server') ?? fallbackPair;
  const peer = keyPairOf(paths, 'peer') ?? fallbackPair;
  const complete = caCertFile !== undefined && server !== undefined && peer !== undefined;
  return {
    tls: complete
      ? {
          caCertFile,
          peerCaCertFile: paths.get('peer-ca-cert') ?? caCertFile,
          clientCertAuth: values['client-cert-auth'],
          ...(!values['client-cert-login'] && { ignoresCommonNames: true }),
          server,
          peer,
          client: keyPairOf(paths, 'client') ?? peer,
          migration: values['tls-migration'] ?? null,
        }
      : null,
    caKeyFile: paths.get('ca-key') ?? null,
  };
}

/** Reports an unreadable file as missing and not as a problem, because its disk may mount late. */
export function reportUnreadable(
  origin: string,
  path: string,
  { environment, findings }: { environment: HostEnvironment; findings: MutableFindings },
): void {
  try {
    environment.readFile(path);
  } catch (error) {
    const isForbidden = error instanceof Error && 'code' in error && error.code === 'EACCES';
    const accessHint = isForbidden ? `. Give user ${environment.userName} read access` : '';
    findings.missing.push(`${origin} "${path}" cannot be read (${textOf(error)})${accessHint}.`);
  }
}

/** Client and peer TLS must be configured together. With only half, etcd could not reach itself. */
function reportMissing(
  { paths, origins, findings }: { paths: Paths; origins: Origins; findings: MutableFindings },
  needsEtcdCertificates: boolean,
): void {
  const { problems } = findings;
  const [first] = tlsEnablingOptions.filter((option) => paths.has(option));
  if (first === undefined) return;
  for (const role of ['server', 'peer', 'client'] as const) {
    const [cert, key] = [`${role}-cert`, `${role}-key`] as const;
    if (paths.has(cert) === paths.has(key)) continue;
    const [given, missing] = paths.has(cert) ? [cert, key] : [key, cert];
    problems.push(say`${optionLabel(given, origins)} is set without ${option(missing)}.`);
  }
  const prefix = `${optionLabel(first, origins)} turns on TLS, which also needs`;
  if (!paths.has('ca-cert')) {
    problems.push(say`${prefix} ${option('ca-cert')} to verify certificates.`);
  }
  if (!needsEtcdCertificates) return;
  if (!paths.has('server-cert') && !paths.has('server-key')) {
    problems.push(
      say`${prefix} ${{ action: 'options', names: ['server-cert', 'server-key'] }} for client connections.`,
    );
  }
  if (!paths.has('peer-cert') && !paths.has('peer-key')) {
    problems.push(
      say`${prefix} ${{ action: 'options', names: ['peer-cert', 'peer-key'] }} for peer connections.`,
    );
  }
}

/**
 * Reports client certificate authentication without TLS, where it has no effect. Warns if it is
 * turned off with TLS, because anyone can then connect.
 */
function reportClientAuth(
  values: OptionValues,
  { paths, origins, findings }: { paths: Paths; origins: Origins; findings: MutableFindings },
): void {
  const tls = tlsEnablingOptions.some((option) => paths.has(option));
  const origin = optionLabel('client-cert-auth', origins);
  if (tls && !values['client-cert-auth']) {
    findings.warnings.push(
      `etcd does not require client certificates, because ${origin} is false. Anyone who can ` +
        "connect is limited only by etcd's own users and roles.",
    );
  }
  if (tls || !values['client-cert-auth'] || !origins.has('client-cert-auth')) return;
  findings.problems.push(
    `${origin} is set without TLS, so no client certificate would be checked. Also ` +
      say`set ${{ action: 'tls-options' }}.`,
  );
}

function reportMigration(
  values: OptionValues,
  { paths, origins, findings }: { paths: Paths; origins: Origins; findings: MutableFindings },
): void {
  if (values['tls-migration'] === undefined) return;
  if (tlsEnablingOptions.some((option) => paths.has(option))) return;
  findings.problems.push(
    say`${optionLabel('tls-migration', origins)} is set without TLS. Also set ${{ action: 'tls-options' }}.`,
  );
}

function keyPairOf(paths: Paths, role: 'server' | 'peer' | 'client'): KeyPairFiles | undefined {
  const certFile = paths.get(`${role}-cert`);
  const keyFile = paths.get(`${role}-key`);
  return certFile !== undefined && keyFile !== undefined ? { certFile, keyFile } : undefined;
}

export function reportUnreadableKeys(
  values: OptionValues,
  origins: Origins,
  options: { readonly environment: HostEnvironment; readonly findings: MutableFindings },
): void {
  const names = [
    'snapshot-encryption-key-file',
    'snapshot-decryption-key-file',
    'gossip-key-file',
  ] as const;
  for (const option of names) {
    for (const configured of [values[option] ?? []].flat()) {
      const path = resolve(options.environment.cwd, configured);
      reportUnreadable(optionLabel(option, origins), path, options);
    }
  }
}
