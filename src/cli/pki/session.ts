import { join, resolve } from 'node:path';
import { type Authority, type IssueOptions, openCa } from '../../adapters/x509/authority.ts';
import {
  checkOutputPaths,
  filesOf,
  type PairFiles,
} from '../../adapters/x509/certificate-files.ts';
import { pkiError } from '../../adapters/x509/failure.ts';
import { keyAlgorithms } from '../../adapters/x509/keys.ts';
import { type KeptFile, replaceKeepingKeys } from '../../adapters/x509/replaced-keys.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { exists, isFile } from '../../base/files/exists.ts';
import { binaryFormatOf, readPem } from '../../base/files/pem-file.ts';
import type { Invocation } from '../command.ts';
import { commandLineWith } from '../output/command-line.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import { reportKeptKeys } from './kept-keys.ts';

const expiryWarningMs = 365 * 86_400_000;

export interface CaFiles {
  readonly caCertFile: string;
  readonly caKeyFile: string;
}

/**
 * Returns the CA files for commands that create or use a CA. They default to `ca.crt` and `ca.key`
 * in the current directory.
 */
export function caFiles(invocation: Invocation): CaFiles {
  return {
    caCertFile: resolve(textFlag('ca-cert', invocation) ?? 'ca.crt'),
    caKeyFile: resolve(textFlag('ca-key', invocation) ?? 'ca.key'),
  };
}

/** Rejects with `E2D_PKI_FILE` or `E2D_PKI_AUTHORITY`. */
export async function loadCa({ caCertFile, caKeyFile }: CaFiles): Promise<Authority> {
  const [certificate, key] = [await readPemFile(caCertFile), await readCaKey(caKeyFile)];
  return openCa({ certificate, key });
}

/** Nodes usually lack the CA key on purpose. Rejects with `E2D_PKI_FILE`. */
export async function readCaKey(path: string): Promise<string> {
  // If the path cannot be examined, reading it reports why.
  if (await exists(path).catch(() => true)) return readPemFile(path);
  throw new E2dError(`The CA key ${path} does not exist.`, {
    code: 'E2D_PKI_FILE',
    remedy:
      'Pass its path with --ca-key. If it is on another machine, issue or renew the certificates ' +
      'on that one, and copy them here. See docs/security/certificates.md.',
  });
}

/** Rejects with `E2D_PKI_FILE`. */
export async function readPemFile(path: string): Promise<string> {
  const pem = await readPem(path).catch((cause) => {
    throw pkiError('E2D_PKI_FILE', `Cannot read ${path}: ${textOf(cause)}.`, cause);
  });
  const format = binaryFormatOf(pem);
  if (format === null) return pem.toString();
  throw new E2dError(`The file ${path} is ${format.name}, not PEM.`, {
    code: 'E2D_PKI_FILE',
    remedy: format.remedy,
  });
}

export function textFlag(name: string, invocation: Invocation): string | undefined {
  const value = commandFlag(name, invocation);
  return typeof value === 'string' ? value : undefined;
}

export interface CertificateRequest
  extends Pick<IssueOptions, 'profile' | 'commonName' | 'organizations'> {
  readonly hosts: readonly string[];
  readonly files: PairFiles;
}

/**
 * Changes a request to suit etcd's JSON gateway. The gateway rejects clients that have a CN, and
 * could lend them its own, so the name becomes the organization. It connects to etcd with the
 * server certificate, which therefore needs both usages, like a peer's.
 */
export function forGateway(request: CertificateRequest): CertificateRequest {
  const { profile, commonName, organizations = [] } = request;
  return {
    ...request,
    profile: profile === 'server' ? 'peer' : profile,
    commonName: null,
    organizations: commonName === null ? organizations : [commonName, ...organizations],
  };
}

/** The name of the files that `e2d pki gencerts` writes for clients of the JSON gateway. */
export const gatewayClientName = 'gateway-client';

/** Issues all requested certificates before writing any, so that a failure writes nothing. */
export async function issueAndWrite(
  requests: readonly CertificateRequest[],
  invocation: Invocation,
): Promise<void> {
  const paths = requests.flatMap(({ files }) => [files.certFile, files.keyFile]);
  await checkOutputPaths(paths, {
    force: isOn('force', invocation),
    forced: commandLineWith('--force', invocation),
  });
  const ca = await loadCa(caFiles(invocation));
  const algorithm = keyAlgorithms.find((one) => one === textFlag('algorithm', invocation));
  const common = {
    lifetimeMs: Number(commandFlag('lifetime', invocation)),
    now: new Date(),
    ...(algorithm !== undefined && { algorithm }),
  };
  const issued = await Promise.all(
    requests.map(async ({ files, ...request }) => ({
      ...files,
      ...(await ca.issue({ ...request, ...common })),
    })),
  );
  const kept = await replaceKeepingKeys(
    issued.flatMap((one) => filesOf(one, one)),
    common.now,
  );
  reportWrittenCertificates(issued, invocation, kept);
  await reportKeptKeys(kept, invocation);
}

export function hostsFlag(invocation: Invocation): readonly string[] {
  const hosts: unknown = commandFlag('hosts', invocation);
  return Array.isArray(hosts) ? hosts.map(String) : [];
}

export interface WrittenCertificate extends PairFiles {
  readonly notAfter: Date;
  /** True if the CA's expiry shortened the lifetime. */
  readonly isCutShort: boolean;
}

/**
 * Reports the certificates written, and warns if the CA's expiry shortened their lifetime. With the
 * default lifetime, it warns only if the CA expires within a year, because by default a new CA and
 * its certificates expire together.
 */
export function reportWrittenCertificates(
  all: readonly WrittenCertificate[],
  invocation: Invocation,
  kept: readonly KeptFile[] = [],
) {
  const { terminal, flags } = invocation;
  const isLifetimeGiven = flags.given.some(({ option }) => option === 'lifetime');
  const end = all.find(({ isCutShort }) => isCutShort)?.notAfter;
  if (end !== undefined && (isLifetimeGiven || end.getTime() - Date.now() < expiryWarningMs)) {
    terminal.err(
      'Warning: the certificate lifetime was shortened, because the CA expires at ' +
        `${end.toISOString()}.\n`,
    );
  }
  if (isOn('json', invocation)) {
    const certificates = all.map(({ certFile, keyFile, notAfter: until, isCutShort }) => ({
      certFile,
      keyFile,
      notAfter: until,
      isCutShort,
    }));
    terminal.out(
      `${JSON.stringify({ certificates, ...(kept.length > 0 && { kept }) }, null, 2)}\n`,
    );
    return;
  }
  const lines = all.map(
    ({ certFile, keyFile, notAfter }) =>
      `Wrote ${certFile} and its key ${keyFile}, valid until ${notAfter.toISOString()}.\n`,
  );
  terminal.out(lines.join(''));
}

/** Returns a pair of paths such as `server.crt` and `server.key`. */
export function pairIn(dir: string, name: string): PairFiles {
  return { certFile: join(dir, `${name}.crt`), keyFile: join(dir, `${name}.key`) };
}

/**
 * Finds a certificate's key in the same directory: `a.key` for `a.crt`, `a-key.pem` for `a.pem`.
 */
export async function findKeyFileFor(certFile: string): Promise<string | undefined> {
  const stem = certFile.replace(/\.[^./]*$/, '');
  for (const path of [`${stem}.key`, `${stem}-key.pem`]) {
    if (path !== certFile && (await isFile(path))) return path;
  }
  return undefined;
}
