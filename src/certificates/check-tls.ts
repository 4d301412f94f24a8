import type { EtcdUrls, KeyPairFiles, NodeConfig, TlsFiles } from '../config/node-config.ts';
import { E2dError, textOf } from '../errors/e2d-error.ts';
import { readTlsFile } from '../errors/tls-file.ts';
import { inspectDataDir } from '../etcd/data-dir/own-data.ts';
import { isEtcdOn } from '../etcd/process/adopt.ts';
import type { Log } from '../log/create-log.ts';
import {
  examine,
  examineAuthorities,
  type Flaw,
  type FlawCode,
  type PemFile,
  type Purpose,
} from '../pki/examine.ts';
import { hostOf } from '../runtime/host-of.ts';
import { renewExpired } from './renewal.ts';

/** Time-related problems, which a renewed file or a corrected clock can fix. */
const timeRelatedFlaws: readonly FlawCode[] = ['expired', 'expired-authority', 'not-yet-valid'];

/** Checks whether a problem can be fixed only by replacing files. */
export function isLasting({ code }: Flaw): boolean {
  return !timeRelatedFlaws.includes(code);
}

interface TlsInputs {
  readonly log: Log;
  readonly now: Date;
}

/**
 * Refuses to start etcd with unusable certificates. If etcd is already running it is still adopted,
 * and expired certificates are only logged. Problems with e2d's own client certificate are also
 * only logged on a member with data, which can serve without it.
 * @throws E2dError `E2D_TLS_REFUSED`, `E2D_TLS_OUT_OF_DATE` or `E2D_TLS_FILE`. A supervisor
 * retries, so replacing the file or correcting the clock fixes it.
 */
export async function checkTls(config: NodeConfig, { log, now }: TlsInputs): Promise<void> {
  const { tls, urls } = config;
  if (tls === null) return;
  const hasData = (await inspectDataDir(config.dataDir)).data.kind !== 'none';
  const preventing = (found: Flaws) => (hasData ? found.ofEtcd : allOf(found));
  let flaws = await flawsIn(tls, urls, now);
  if (preventing(flaws).some(isLasting)) throw refused(allOf(flaws));
  if (allOf(flaws).length > 0 && (await renewExpiredCertificates(config, { log, now }))) {
    flaws = await flawsIn(tls, urls, now);
  }
  const isPrevented = preventing(flaws).length > 0;
  if (isPrevented && !(await isEtcdOn(config.dataDir))) throw outOfDate(allOf(flaws));
  for (const { sentence, remedy, code } of allOf(flaws)) log.error({ code, remedy }, sentence);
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
  const late = await renewExpired({ tls, caKeyFile, now }).catch((problem: unknown) => {
    log.warn(`Cannot renew the certificates: ${textOf(problem)}`);
    return [];
  });
  if (late.length === 0) return false;
  log.warn(`Renewed the expired certificates (${late.join(', ')}) with --ca-key.`);
  return true;
}

/**
 * The TLS check for a command that is only an etcd client. It checks the CAs, and the client
 * certificate if etcd requires one.
 * @throws E2dError like `checkTls`
 */
export async function checkClientTls(tls: TlsFiles | null, now: Date): Promise<void> {
  if (tls === null) return;
  const authorities = await pemFile(tls.caCertFile);
  const found = await flawsOf({ ...asClient, pair: tls.client, authorities }, now);
  const flaws = [...examineAuthorities(authorities), ...(tls.clientCertAuth ? found : [])];
  if (flaws.some(isLasting)) throw refused(flaws);
  if (flaws.length > 0) throw outOfDate(flaws);
}

/** Problems with a node's TLS files, split into etcd's files and e2d's client certificate. */
interface Flaws {
  readonly ofEtcd: readonly Flaw[];
  readonly ofClient: readonly Flaw[];
}

/** Returns all problems with a node's TLS files, without duplicates. */
export async function tlsFlaws(tls: TlsFiles, urls: EtcdUrls, now: Date): Promise<readonly Flaw[]> {
  return allOf(await flawsIn(tls, urls, now));
}

function allOf({ ofEtcd, ofClient }: Flaws): readonly Flaw[] {
  return [...new Map([...ofEtcd, ...ofClient].map((flaw) => [flaw.sentence, flaw])).values()];
}

async function flawsIn(tls: TlsFiles, urls: EtcdUrls, now: Date): Promise<Flaws> {
  const [authorities, peerAuthorities] = await Promise.all([
    pemFile(tls.caCertFile),
    pemFile(tls.peerCaCertFile),
  ]);
  const parts: readonly Part[] = [
    { pair: tls.server, authorities, purposes: ['server'], hosts: [hostOf(urls.clientAdvertise)] },
    {
      pair: tls.peer,
      authorities: peerAuthorities,
      purposes: ['server', 'client'],
      hosts: [hostOf(urls.peerAdvertise)],
    },
  ];
  const found = await Promise.all(parts.map((part) => flawsOf(part, now)));
  const ofEtcd = [
    ...examineAuthorities(authorities),
    ...(tls.peerCaCertFile === tls.caCertFile ? [] : examineAuthorities(peerAuthorities)),
    ...found.flat(),
  ];
  const own = { ...asClient, pair: tls.client, authorities };
  return { ofEtcd, ofClient: tls.clientCertAuth ? await flawsOf(own, now) : [] };
}

interface Part {
  readonly pair: KeyPairFiles;
  readonly authorities: PemFile;
  readonly purposes: readonly Purpose[];
  readonly hosts: readonly string[];
}

const asClient = { purposes: ['client'], hosts: [] } as const;

async function flawsOf({ pair, ...rest }: Part, now: Date): Promise<readonly Flaw[]> {
  const [certificate, key] = await Promise.all([pemFile(pair.certFile), pemFile(pair.keyFile)]);
  return examine({ certificate, key, ...rest, now });
}

async function pemFile(path: string): Promise<PemFile> {
  return { path, pem: await readTlsFile(path) };
}

function refused(flaws: readonly Flaw[]): E2dError {
  return new E2dError(told(flaws), { code: 'E2D_TLS_REFUSED', remedy: remedies(flaws) });
}

function outOfDate(flaws: readonly Flaw[]): E2dError {
  return new E2dError(told(flaws), { code: 'E2D_TLS_OUT_OF_DATE', remedy: remedies(flaws) });
}

function told(flaws: readonly Flaw[]): string {
  const [only] = flaws;
  if (flaws.length === 1 && only !== undefined) return only.sentence;
  const list = flaws.map(({ sentence }) => `\n  - ${sentence}`).join('');
  return `The certificates have ${flaws.length} problems:${list}`;
}

function remedies(flaws: readonly Flaw[]): string {
  return [...new Set(flaws.map(({ remedy }) => remedy))].join(' ');
}
