import type { EtcdUrls, KeyPairFiles, NodeConfig, TlsFiles } from '../config/node-config.ts';
import { E2dError, textOf } from '../errors/e2d-error.ts';
import { readTlsFile } from '../errors/tls-file.ts';
import { surveyDataDir } from '../etcd/data-dir/own-data.ts';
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
import { renewRunOut } from './renewal.ts';

/** The flaws that come with time alone, and that a renewed file or a corrected clock may mend. */
const ofTime: readonly FlawCode[] = ['expired', 'expired-authority', 'not-yet-valid'];

/** Tells whether only other files mend a flaw. */
export function isLasting({ code }: Flaw): boolean {
  return !ofTime.includes(code);
}

interface TlsInputs {
  readonly log: Log;
  readonly now: Date;
}

/**
 * Refuses to run etcd with certificates that cannot work, before anything starts. An etcd that runs
 * already is adopted all the same: certificates that have merely run out are then only logged. So
 * are flaws of what e2d alone shows, as a client: a member with data serves others without that.
 *
 * @throws E2dError `E2D_TLS_REFUSED`, `E2D_TLS_OUT_OF_DATE` or `E2D_TLS_FILE`: a supervisor tries
 * again, and a file that was replaced or a clock that was set mends it.
 */
export async function checkTls(config: NodeConfig, { log, now }: TlsInputs): Promise<void> {
  const { tls, urls } = config;
  if (tls === null) return;
  const hasData = (await surveyDataDir(config.dataDir)).data.kind !== 'none';
  const preventing = (found: Flaws) => (hasData ? found.ofEtcd : allOf(found));
  let flaws = await flawsIn(tls, urls, now);
  if (preventing(flaws).some(isLasting)) throw refused(allOf(flaws));
  if (allOf(flaws).length > 0 && (await renewedHere(config, { log, now }))) {
    flaws = await flawsIn(tls, urls, now);
  }
  const isPrevented = preventing(flaws).length > 0;
  if (isPrevented && !(await isEtcdOn(config.dataDir))) throw outOfDate(allOf(flaws));
  for (const { sentence, remedy, code } of allOf(flaws)) log.error({ code, remedy }, sentence);
}

/**
 * Renews certificates that have run out, where the authority's key is on this node. Tells whether
 * any was renewed: where none can be, as with a clock that is wrong, they are judged as they are.
 */
async function renewedHere(
  { tls, caKeyFile }: NodeConfig,
  { log, now }: TlsInputs,
): Promise<boolean> {
  if (tls === null) return false;
  const late = await renewRunOut({ tls, caKeyFile, now }).catch((problem: unknown) => {
    log.warn(`The certificates cannot be renewed: ${textOf(problem)}`);
    return [];
  });
  if (late.length === 0) return false;
  log.warn(`The certificates (${late.join(', ')}) had run out; --ca-key has renewed them.`);
  return true;
}

/**
 * Does the same for a command that is only a client of etcd: checks the authorities and, where etcd
 * demands one, the client certificate.
 *
 * @throws E2dError as `checkTls`
 */
export async function checkClientTls(tls: TlsFiles | null, now: Date): Promise<void> {
  if (tls === null) return;
  const authorities = await pemFile(tls.caCertFile);
  const found = await flawsOf({ ...asClient, pair: tls.client, authorities }, now);
  const flaws = [...examineAuthorities(authorities), ...(tls.clientCertAuth ? found : [])];
  if (flaws.some(isLasting)) throw refused(flaws);
  if (flaws.length > 0) throw outOfDate(flaws);
}

/** The flaws of a node's TLS files: of those that etcd uses, and of what e2d shows to etcd. */
interface Flaws {
  readonly ofEtcd: readonly Flaw[];
  readonly ofClient: readonly Flaw[];
}

/** Returns all flaws of a node's TLS files, each once. */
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
  return `${flaws.length} things are wrong with the certificates:${list}`;
}

function remedies(flaws: readonly Flaw[]): string {
  return [...new Set(flaws.map(({ remedy }) => remedy))].join(' ');
}
