import { realpath } from 'node:fs/promises';
import { resolve } from 'node:path';
import {
  type Authority,
  type IssuedPair,
  type RenewOptions,
  renewCa,
} from '../../adapters/x509/authority.ts';
import { filesOf, type PairFiles, writeFiles } from '../../adapters/x509/certificate-files.ts';
import { pkiError } from '../../adapters/x509/failure.ts';
import { profiles } from '../../adapters/x509/profiles.ts';
import { replaceKeepingKeys } from '../../adapters/x509/replaced-keys.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { exists, isFile } from '../../base/files/exists.ts';
import type { Invocation } from '../command.ts';
import { commandLineWith } from '../output/command-line.ts';
import { commandFlag, isOn, usageError } from '../own-flags.ts';
import { reportKeptKeys } from './kept-keys.ts';
import { type SelectedCertificates, selectCertificates } from './select-certificates.ts';
import {
  findKeyFileFor,
  gatewayClientName,
  loadCa,
  pairIn,
  readCaKey,
  readPemFile,
  reportWrittenCertificates,
} from './session.ts';

/** A certificate and key to renew, and the certificate of the CA that signs it. */
interface SignedFiles extends PairFiles {
  readonly caCertFile: string;
}

interface Signable extends SignedFiles {
  readonly ca: Authority;
}

/** Issues all certificates before writing any, so that nothing changes if one of them fails. */
export async function run(invocation: Invocation): Promise<number> {
  const selected = await selectCertificates(invocation);
  const lifetime = commandFlag('lifetime', invocation);
  const options = {
    now: new Date(),
    ...(typeof lifetime === 'number' && { lifetimeMs: lifetime }),
  };
  if (isOn('ca', invocation)) return renewCaFile(selected, options, invocation);
  const files = await filesToRenew(invocation, selected);
  const signable = await withCas(files, selected.caKeyFile, invocation);
  // A certificate may use the CA's own key, and a new key would not match the CA certificate.
  const shared = await sharedKeyFiles([...files.map(({ keyFile }) => keyFile), selected.caKeyFile]);
  const renewed: (PairFiles & IssuedPair)[] = [];
  for (const { ca, ...pair } of signable) {
    const { certFile: path, keyFile } = pair;
    const old = await readPemFile(path);
    const key = shared.has(keyFile) ? await readPemFile(keyFile) : undefined;
    renewed.push({ ...pair, ...(await renew(ca, old, { ...options, path, key })) });
  }
  const kept = await replaceKeepingKeys(
    renewed.flatMap((one) => filesOf(one, one)),
    options.now,
  );
  reportWrittenCertificates(renewed, invocation, kept);
  await reportKeptKeys(kept, invocation);
  return 0;
}

async function renewCaFile(
  { caCertFile: certFile, caKeyFile: keyFile }: SelectedCertificates,
  options: RenewOptions,
  invocation: Invocation,
): Promise<number> {
  if (invocation.args.length > 0) {
    throw usageError('--ca takes no FILE. Name the CA with --ca-cert and --ca-key.', invocation);
  }
  const pair = { certificate: await readPemFile(certFile), key: await readCaKey(keyFile) };
  const { certificate: content, ...renewed } = renewCa(pair, options);
  await writeFiles([{ path: certFile, content, kind: 'certificate' }]);
  if (isOn('json', invocation)) {
    reportWrittenCertificates([{ certFile, keyFile, ...renewed }], invocation);
    return 0;
  }
  invocation.terminal.out(
    `Renewed the CA ${certFile} until ${renewed.notAfter.toISOString()}. Its key is unchanged.\n` +
      'Next, run "e2d pki renew" for each node\'s certificates, and copy them and the CA ' +
      'certificate to the nodes. Clients need the CA certificate too.\n',
  );
  return 0;
}

/**
 * Opens the CA of each certificate. Peers may use a separate CA, so certificates that the given key
 * cannot sign are skipped with a warning. Rejects if all are skipped.
 */
async function withCas(
  files: readonly SignedFiles[],
  caKeyFile: string,
  invocation: Invocation,
): Promise<readonly Signable[]> {
  const signable: Signable[] = [];
  const skipped: (SignedFiles & { readonly problem: E2dError })[] = [];
  for (const one of files) {
    try {
      const ca = await loadCa({ caCertFile: one.caCertFile, caKeyFile });
      signable.push({ ...one, ca: ca });
    } catch (problem) {
      if (!(problem instanceof E2dError) || problem.code !== 'E2D_PKI_AUTHORITY') throw problem;
      skipped.push({ ...one, problem });
    }
  }
  const [first] = skipped;
  if (first !== undefined && signable.length === 0) throw first.problem;
  for (const { certFile, caCertFile, problem } of skipped) {
    invocation.terminal.err(
      `Warning: ${certFile} was not renewed. ${problem.message} To renew it, run this with KEY ` +
        `set to the private key of ${caCertFile}: ` +
        `${commandLineWith('--ca-key KEY', invocation)}\n`,
    );
  }
  return signable;
}

async function renew(
  ca: Authority,
  old: string,
  { path, ...options }: RenewOptions & { readonly path: string },
): Promise<IssuedPair> {
  return ca.renew(old, options).catch((error: unknown) => {
    if (!(error instanceof E2dError)) throw error;
    const { code, message, remedy } = error;
    const errorMessage = `Cannot renew ${path}, so nothing was written. ${message}`;
    throw new E2dError(errorMessage, { code, cause: error, ...(remedy && { remedy }) });
  });
}

/**
 * Returns the key files that several certificates share, even through symlinks. Such a key is kept,
 * because a new one would match only the certificate that is written last.
 */
async function sharedKeyFiles(paths: readonly string[]): Promise<ReadonlySet<string>> {
  const real = await Promise.all(paths.map((path) => realpath(path).catch(() => path)));
  return new Set(paths.filter((_, at) => real.filter((one) => one === real[at]).length > 1));
}

/**
 * Returns the named files, or else the node's, or else those that `e2d pki gencerts` writes to the
 * directory.
 */
async function filesToRenew(
  { args }: Invocation,
  { ofNode, dir, caCertFile }: SelectedCertificates,
): Promise<readonly SignedFiles[]> {
  const signed = (pair: PairFiles) => ({ ...pair, caCertFile });
  if (args.length > 0) return (await Promise.all(args.map(withKey))).map(signed);
  if (ofNode.length > 0) return ofNode;
  if (!(await exists(dir))) throw pkiError('E2D_PKI_FILE', `The directory ${dir} does not exist.`);
  const candidates = [...profiles, gatewayClientName].map((name) => pairIn(dir, name));
  const found = await Promise.all(candidates.map(({ certFile }) => isFile(certFile)));
  const present = candidates.filter((_, at) => found[at] === true);
  if (present.length > 0) return present.map(signed);
  throw pkiError(
    'E2D_PKI_FILE',
    `Found none of ${profiles.map((profile) => `${profile}.crt`).join(', ')} in ${dir}.`,
  );
}

async function withKey(given: string): Promise<PairFiles> {
  const certFile = resolve(given);
  const keyFile = await findKeyFileFor(certFile);
  if (keyFile !== undefined) return { certFile, keyFile };
  throw pkiError('E2D_PKI_FILE', `Cannot find the key for ${certFile} in the same directory.`);
}
