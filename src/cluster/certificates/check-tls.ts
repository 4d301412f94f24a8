import { option } from '../../../machines/advice/wording.ts';
import { inspectDataDir } from '../../adapters/etcd/data-dir/inspect-data-dir.ts';
import { isEtcdOn } from '../../adapters/etcd/process/adopt.ts';
import { checkEtcdCanRead } from '../../adapters/x509/etcd-compatibility.ts';
import {
  type CertificateProblem,
  type CertificateProblemCode,
  checkCaBundle,
  checkCertificate,
  type PemFile,
  type Purpose,
} from '../../adapters/x509/examine.ts';
import { readTlsFile } from '../../adapters/x509/read-tls-file.ts';
import { hostOf } from '../../base/config/host-of.ts';
import type {
  EtcdUrls,
  KeyPairFiles,
  NodeConfig,
  TlsFiles,
} from '../../base/config/node-config.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import type { Log } from '../../base/log/create-log.ts';
import { renewExpired } from './renewal.ts';

/** Time-related problems, which a renewed file or a corrected clock can fix. */
const timeRelatedCodes: readonly CertificateProblemCode[] = [
  'expired',
  'expired-authority',
  'not-yet-valid',
];

/** Checks whether a problem can be fixed only by replacing files. */
export function isPermanentProblem({ code }: CertificateProblem): boolean {
  return !timeRelatedCodes.includes(code);
}

/** etcd works with these, so they are only warnings. */
function isAdvice({ code }: CertificateProblem): boolean {
  return code === 'weak-key' || code === 'no-authority';
}

interface TlsInputs {
  readonly log: Log;
  readonly now: Date;
}

/**
 * Refuses to start etcd with unusable certificates. If etcd is already running it is still adopted,
 * and expired certificates are only logged. Problems with e2d's own client certificate are also
 * only logged on a member with data, which can serve without it. So are certificates that etcd
 * skips.
 * @throws E2dError `E2D_TLS_REFUSED`, `E2D_TLS_OUT_OF_DATE` or `E2D_TLS_FILE`. A supervisor
 * retries, so replacing the file or correcting the clock fixes it.
 */
export async function checkTls(config: NodeConfig, { log, now }: TlsInputs): Promise<void> {
  const { tls, urls } = config;
  if (tls === null) return;
  const hasData = (await inspectDataDir(config.dataDir)).data.kind !== 'none';
  const blockingProblems = (found: TlsProblems) =>
    hasData ? found.ofEtcd.filter((one) => !canServeWith(one, config)) : allProblems(found);
  let problems = await findProblems(tls, urls, now);
  if (blockingProblems(problems).some(blocksAdoption)) throw tlsRefusedError(allProblems(problems));
  if (allProblems(problems).length > 0 && (await renewExpiredCertificates(config, { log, now }))) {
    problems = await findProblems(tls, urls, now);
  }
  const blocking = blockingProblems(problems);
  if (blocking.length > 0 && !(await isEtcdOn(config.dataDir))) {
    const error = blocking.some(isPermanentProblem) ? tlsRefusedError : tlsOutOfDateError;
    throw error(allProblems(problems));
  }
  for (const { sentence, remedy, code } of allProblems(problems))
    log.error({ code, remedy }, sentence);
  for (const warning of problems.warnings) log.warn(warning);
}

/** e2d can still talk to a running etcd when only etcd is unable to read a file. */
function blocksAdoption(problem: CertificateProblem): boolean {
  return isPermanentProblem(problem) && problem.code !== 'unreadable-by-etcd';
}

/** A member with data may have run like this for years, so an upgrade of e2d must not stop it. */
function canServeWith({ code, path }: CertificateProblem, { tls, requiredSize }: NodeConfig) {
  if (code !== 'unreadable-by-etcd' || tls === null) return code === 'skipped-by-etcd';
  const verifiesClients = tls.clientCertAuth && path === tls.caCertFile;
  return requiredSize === 1 && path === tls.peerCaCertFile && !verifiesClients;
}

/**
 * Renews expired certificates if this node has the CA key, and returns whether any was renewed. If
 * renewal fails, for example because the clock is wrong, the existing files are checked.
 */
async function renewExpiredCertificates(
  { tls, caKeyFile }: NodeConfig,
  { log, now }: TlsInputs,
): Promise<boolean> {
  if (tls === null) return false;
  const renewed = await renewExpired({ tls, caKeyFile, now }).catch((error: unknown) => {
    log.warn(`Cannot renew the certificates: ${textOf(error)}`);
    return [];
  });
  if (renewed.length === 0) return false;
  log.warn(say`Renewed the expired certificates (${renewed.join(', ')}) with ${option('ca-key')}.`);
  return true;
}

/**
 * The TLS check for a command that is only an etcd client. It checks the CAs, and the client
 * certificate if etcd requires one.
 * @throws E2dError like `checkTls`
 */
export async function checkClientTls(tls: TlsFiles | null, now: Date): Promise<void> {
  if (tls === null) return;
  const caCertificates = await pemFile(tls.caCertFile);
  const found = await checkKeyPair(
    { ...asClient, pair: tls.client, authorities: caCertificates },
    now,
  );
  const problems = [...checkCaBundle(caCertificates), ...(tls.clientCertAuth ? found : [])].filter(
    (one) => !isAdvice(one),
  );
  if (problems.some(isPermanentProblem)) throw tlsRefusedError(problems);
  if (problems.length > 0) throw tlsOutOfDateError(problems);
}

/** Problems with a node's TLS files, split into etcd's files and e2d's client certificate. */
interface TlsProblems {
  readonly ofEtcd: readonly CertificateProblem[];
  readonly ofClient: readonly CertificateProblem[];
  readonly warnings: readonly string[];
}

/** Returns what is unwise about a node's TLS files, although etcd can use them. */
export async function tlsWarnings(
  tls: TlsFiles,
  urls: EtcdUrls,
  now: Date,
): Promise<readonly string[]> {
  return (await findProblems(tls, urls, now)).warnings;
}

/** Returns all problems with a node's TLS files, without duplicates. */
export async function tlsProblems(
  tls: TlsFiles,
  urls: EtcdUrls,
  now: Date,
): Promise<readonly CertificateProblem[]> {
  return allProblems(await findProblems(tls, urls, now));
}

function allProblems({ ofEtcd, ofClient }: TlsProblems): readonly CertificateProblem[] {
  return [
    ...new Map(
      [...ofEtcd, ...ofClient].map((tlsProblem) => [tlsProblem.sentence, tlsProblem]),
    ).values(),
  ];
}

async function findProblems(tls: TlsFiles, urls: EtcdUrls, now: Date): Promise<TlsProblems> {
  const [caCertificates, peerCas] = await Promise.all([
    pemFile(tls.caCertFile),
    pemFile(tls.peerCaCertFile),
  ]);
  const checks = [
    { ...useOf('server', urls), pair: tls.server, authorities: caCertificates },
    { ...useOf('peer', urls), pair: tls.peer, authorities: peerCas },
  ];
  const found = await Promise.all(checks.map((check) => checkKeyPair(check, now)));
  const ofEtcd = [
    ...checkCaBundle(caCertificates),
    ...(tls.peerCaCertFile === tls.caCertFile ? [] : checkCaBundle(peerCas)),
    ...found.flat(),
    ...(await checkFilesOfEtcd(tls)),
  ];
  const clientCheck = { ...asClient, pair: tls.client, authorities: caCertificates };
  const ofClient = tls.clientCertAuth ? await checkKeyPair(clientCheck, now) : [];
  const advice = [...ofEtcd, ...ofClient].filter(isAdvice);
  return {
    ofEtcd: ofEtcd.filter((one) => !isAdvice(one)),
    ofClient: ofClient.filter((one) => !isAdvice(one)),
    warnings: [...new Set(advice.map(({ sentence, remedy }) => `${sentence} ${remedy}`))],
  };
}

/** Checks the files that etcd opens itself. e2d decodes the others. */
async function checkFilesOfEtcd(tls: TlsFiles): Promise<readonly CertificateProblem[]> {
  const found = await Promise.all([
    tls.clientCertAuth ? checkEtcdCanRead(tls.caCertFile, 'ca') : [],
    checkEtcdCanRead(tls.peerCaCertFile, 'ca'),
    ...[tls.server, tls.peer].flatMap(({ certFile, keyFile }) => [
      checkEtcdCanRead(certFile, 'certificate'),
      checkEtcdCanRead(keyFile, 'key'),
    ]),
  ]);
  return found.flat();
}

interface KeyPairCheck {
  readonly pair: KeyPairFiles;
  /** The trusted CA certificates. */
  readonly authorities: PemFile;
  readonly purposes: readonly Purpose[];
  readonly hosts: readonly string[];
}

const asClient = { purposes: ['client'], hosts: [] } as const;

export type KeyPairRole = 'server' | 'peer' | 'client';

function useOf(role: KeyPairRole, urls: EtcdUrls): Pick<KeyPairCheck, 'purposes' | 'hosts'> {
  if (role === 'client') return asClient;
  return role === 'server'
    ? { purposes: ['server'], hosts: [hostOf(urls.clientAdvertise)] }
    : { purposes: ['server', 'client'], hosts: [hostOf(urls.peerAdvertise)] };
}

/** Returns what would make a handshake with one key pair fail. Rejects with `E2D_TLS_FILE`. */
export async function keyPairProblems(
  role: KeyPairRole,
  { tls, urls, authorities }: { tls: TlsFiles; urls: EtcdUrls; authorities: PemFile },
  now: Date,
): Promise<readonly CertificateProblem[]> {
  const found = await checkKeyPair({ ...useOf(role, urls), pair: tls[role], authorities }, now);
  return found.filter((problem) => !isAdvice(problem));
}

async function checkKeyPair(
  { pair, ...rest }: KeyPairCheck,
  now: Date,
): Promise<readonly CertificateProblem[]> {
  const [certificate, key] = await Promise.all([pemFile(pair.certFile), pemFile(pair.keyFile)]);
  return checkCertificate({ certificate, key, ...rest, now });
}

async function pemFile(path: string): Promise<PemFile> {
  return { path, pem: await readTlsFile(path) };
}

function tlsRefusedError(problems: readonly CertificateProblem[]): E2dError {
  return new E2dError(describeProblems(problems), {
    code: 'E2D_TLS_REFUSED',
    remedy: remedies(problems),
  });
}

function tlsOutOfDateError(problems: readonly CertificateProblem[]): E2dError {
  return new E2dError(describeProblems(problems), {
    code: 'E2D_TLS_OUT_OF_DATE',
    remedy: remedies(problems),
  });
}

function describeProblems(problems: readonly CertificateProblem[]): string {
  const [only] = problems;
  if (problems.length === 1 && only !== undefined) return only.sentence;
  const list = problems.map(({ sentence }) => `\n  - ${sentence}`).join('');
  return `The certificates have ${problems.length} problems:${list}`;
}

function remedies(problems: readonly CertificateProblem[]): string {
  // An expired CA renews nothing, and its own remedy has the steps in the right order.
  const hasBadCa = problems.some(({ code }) => code === 'expired-authority');
  const relevant = problems.filter(({ code }) => !hasBadCa || code !== 'expired');
  return [...new Set(relevant.map(({ remedy }) => remedy))].join(' ');
}
