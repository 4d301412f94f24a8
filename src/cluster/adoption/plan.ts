import { stat } from 'node:fs/promises';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import type { ClusterId, MemberId } from '../../../machines/facts.ts';
import { isSameAddress } from '../../../machines/quorum.ts';
import { quotedCommand } from '../../../machines/suggested-command.ts';
import { inspectDataDir } from '../../adapters/etcd/data-dir/inspect-data-dir.ts';
import { flagValue } from '../../adapters/etcd/process/adopt.ts';
import {
  type Credentials,
  readCommandLine,
  readCredentials,
  readProcessLink,
} from '../../adapters/etcd/process/proc.ts';
import { badConfig } from '../../base/config/bad-config.ts';
import { fromFile } from '../../base/config/config-file.ts';
import type { HostEnvironment } from '../../base/config/host-environment.ts';
import { programArguments } from '../../base/config/kinds.ts';
import { loadConfig } from '../../base/config/load-config.ts';
import { isMissing } from '../../base/config/missing-address.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { createFindings } from '../../base/config/raw-values.ts';
import { isKnownToExist } from '../../base/files/exists.ts';
import { nullIfMissing } from '../../base/files/missing.ts';
import { readText } from '../../base/files/text.ts';
import { outdatedFlags } from '../tls-migration/outdated-flags.ts';
import { type Comparison, compareWithLaunch, type EtcdFacts } from './compare-launch.ts';
import { urlsIn } from './differences.ts';
import { refused } from './errors.ts';
import { type FoundEtcd, findLocalEtcd, readClusterFromData, runningEtcd } from './find-etcd.ts';
import { keptOptions } from './kept-settings.ts';
import {
  advertisedClientUrl,
  defaultCaKeyPath,
  type NodeOptions,
  nodeOptions,
  type OwnCluster,
  refuseUnknownTls,
  withOptions,
} from './node-options.ts';
import { isActive, refuseHiddenPaths, restartCommand, serviceOf } from './own-service.ts';
import {
  findDormantUnit,
  findSupervisor,
  refuseDependents,
  type Supervisor,
} from './supervisor.ts';

/** The plan for e2d to take over one etcd on this machine. */
export interface AdoptionPlan {
  readonly found: FoundEtcd;
  /** The cluster that its data belongs to. */
  readonly clusterId: ClusterId;
  readonly memberId: MemberId;
  /** The client URL that etcd advertises now. Null if its data does not tell. */
  readonly clientUrl: string | null;
  /** Null if etcd is not running, or has not been asked for its `EtcdFacts` yet. */
  readonly comparison: Comparison | null;
  readonly supervisor: Supervisor;
  /** An enabled unit that would start this etcd later but does not run it now, or null. */
  readonly waiting: string | null;
  /** True if the etcd process keeps running without a restart. */
  readonly isKept: boolean;
  /** Otherwise, why e2d must start etcd again, as a clause. */
  readonly restartCause: string | null;
  /** The config file, its new text, and the options that the adoption sets in it. */
  readonly file: string;
  readonly text: string;
  readonly options: NodeOptions;
  /** The new config file as `e2d run` will read it. */
  readonly config: NodeConfig;
  /** The systemd unit that runs e2d, or null if an operator starts e2d. */
  readonly unit: string | null;
  /** The user that etcd runs as. */
  readonly owner: Credentials;
  /** True if the e2d service is already running on this data directory. */
  readonly isOurs: boolean;
}

/** What the operator asked for. All paths are absolute. */
export interface AdoptionRequest {
  /** The node's config file, which may not exist yet. */
  readonly file: string;
  /** Null selects the data directory in that file, or else that of the only running etcd. */
  readonly dataDir: string | null;
  /** The static pod manifest of etcd, or null to detect its supervisor. */
  readonly manifest: string | null;
  /** Options that override those derived from etcd's flags. */
  readonly options: NodeOptions;
  /** Without these, the plan is only exact enough to connect to etcd and ask for them. */
  readonly facts?: EtcdFacts;
}

/** Finds the etcd to adopt and plans its adoption. Throws `E2D_ADOPT_REFUSED`. */
export async function planAdoption(
  request: AdoptionRequest,
  environment: HostEnvironment,
  signal: AbortSignal,
): Promise<AdoptionPlan> {
  const { file, facts } = request;
  const configFile = await readConfigFile(file);
  const { before, known } = configFile;
  // An interrupted adoption continues with the same data directory.
  const walDir = request.options['wal-dir']?.toString() ?? configFile.given.get('wal-dir');
  const any = await findLocalEtcd(request.dataDir ?? known, walDir);
  const found = any?.pid && facts ? await runningEtcd(any.pid, facts.version) : any;
  if (found === null) {
    throw refused('no etcd is running on this machine', 'Pass its data directory with --data-dir.');
  }
  const { dataDir, pid } = found;
  if (known !== null && known !== dataDir) {
    throw refused(
      `${file} belongs to another node, whose data is in ${known}`,
      'Pass --cluster-name NAME to use a separate config file.',
    );
  }
  const unit = await serviceOf(file, signal);
  const cluster = await readClusterFromData(dataDir, found.flags.get('wal-dir') || null);
  const options = {
    ...(await derivedOptions({ found, cluster }, request, configFile)),
    ...(await caKeyOption(found)),
    ...(await etcdBinaryOptions(found, unit)),
    ...request.options,
  };
  const text = withOptions(before, options, restartCommand(file, unit));
  const config = await parseConfigText({ text, options }, request, environment);
  if (config.observes) {
    throw refused(
      `${file} configures observe mode`,
      'Remove "observe" and "state-dir" from that file first.',
    );
  }
  if (config.tls === null) refuseUnknownTls(cluster);
  const isOurs = known !== null && (await isActive(unit, signal));
  if (unit !== null && !isOurs) await refuseHiddenPaths(config, found.flags);
  const supervisor = await supervisorOf(request.manifest, found, signal);
  const waiting = supervisor.kind === 'nobody' ? await findDormantUnit(dataDir, signal) : null;
  const disabled = supervisor.kind === 'unit' ? supervisor.name : waiting;
  if (disabled !== null) await refuseDependents(disabled, signal);
  return {
    found,
    clusterId: cluster.clusterId,
    memberId: cluster.memberId,
    clientUrl: advertisedClientUrl(found.flags, cluster.own) ?? null,
    comparison:
      pid && facts
        ? await compareWithLaunch({ ...found, ...facts, own: cluster.own }, config)
        : null,
    supervisor,
    file,
    text,
    options,
    config,
    unit,
    waiting,
    isOurs,
    owner: await ownerOf(found),
    ...(await restartNeed(pid, supervisor, config)),
  };
}

async function restartNeed(
  pid: number | null,
  supervisor: Supervisor,
  config: NodeConfig,
): Promise<Pick<AdoptionPlan, 'isKept' | 'restartCause'>> {
  if (pid === null) return { isKept: false, restartCause: 'it is not running' };
  const restartCause =
    supervisor.kind === 'nobody' ? await flagMismatch(pid, config) : 'its manager must stop it';
  return { isKept: restartCause === null, restartCause };
}

/** Returns the options that follow from etcd's flags and data. */
async function derivedOptions(
  { found, cluster }: { found: FoundEtcd; cluster: OwnCluster },
  { facts, options: overrides }: AdoptionRequest,
  { given, known }: ConfigFile,
): Promise<NodeOptions> {
  const options = nodeOptions(found.flags, cluster);
  if (found.pid === null) {
    // S32: an interrupted adoption has saved listen addresses, which the data does not tell.
    const isSaved = (name: string) => known !== null && name.endsWith('-addr') && given.has(name);
    return Object.fromEntries(Object.entries(options).filter(([name]) => !isSaved(name)));
  }
  const configuredArgs = programArguments.parse(given.get('etcd-extra-args') ?? '');
  const { 'peer-ca-cert': peerCa, 'ca-cert': ca = given.get('ca-cert') } = options;
  const host = String(options.host);
  const isBehindNat = isIP(host) !== 0 && (await isMissing(host));
  const [peerListener = 'http://0.0.0.0'] = urlsIn(found.flags.get('listen-peer-urls'));
  return {
    ...options,
    // etcd names no CA for a server certificate. It is usually that of the peers.
    ...(ca === undefined && peerCa !== undefined && { 'ca-cert': peerCa }),
    ...(isBehindNat && { 'listen-gossip-addr': new URL(peerListener).hostname }),
    ...keptOptions({
      flags: found.flags,
      version: facts?.version ?? anyVersion,
      own: cluster.own,
      options: { ...options, ...overrides },
      configuredArgs: configuredArgs ?? [],
    }),
  };
}

/** The settings that a connection depends on have the same defaults in every version. */
const anyVersion = '3.6.0';

/**
 * Uses the database's owner, because the data directory may belong to a user who cannot read it.
 */
async function ownerOf({ pid, dataDir }: FoundEtcd): Promise<Credentials> {
  const running = pid === null ? null : await readCredentials(pid);
  if (running !== null) return running;
  const { uid, gid } = await stat(join(dataDir, 'member', 'snap', 'db'));
  return { uid, gid, groups: [] };
}

interface ConfigFile {
  /** The current text of the file, or null if it does not exist yet. */
  readonly before: string | null;
  /** The data directory set in the file, if it holds a member's data. Otherwise null. */
  readonly known: string | null;
  /** The options that the file already sets. */
  readonly given: ReadonlyMap<string, string>;
}

async function readConfigFile(file: string): Promise<ConfigFile> {
  const before = await readText(file).catch(nullIfMissing);
  const findings = createFindings();
  const options = before === null ? [] : fromFile(file, before, findings);
  if (findings.problems.length > 0) throw badConfig(findings, 'e2d adopt --help');
  const given = new Map(options.map(({ option, text }) => [option, text]));
  const dataDir = given.get('data-dir');
  const hasData =
    dataDir !== undefined &&
    (await inspectDataDir(dataDir, undefined, given.get('wal-dir'))).data.kind === 'readable';
  return { before, known: hasData ? dataDir : null, given };
}

/** kubeadm keeps the CA key next to the CA certificate. */
async function caKeyOption({ flags }: FoundEtcd): Promise<NodeOptions> {
  const caCertFile = flags.get('trusted-ca-file');
  if (caCertFile === undefined || caCertFile !== flags.get('peer-trusted-ca-file')) return {};
  const key = defaultCaKeyPath(caCertFile);
  return (await isKnownToExist(key)) ? { 'ca-key': key } : {};
}

/** Directories where the service finds etcd without `--etcd-bin-dir`. */
const standardBinDirectories = [
  '/usr/local/sbin',
  '/usr/local/bin',
  '/usr/sbin',
  '/usr/bin',
  '/sbin',
  '/bin',
];

/** Returns the options that tell e2d where the etcd binary is, or where it may install one. */
async function etcdBinaryOptions({ pid }: FoundEtcd, unit: string | null): Promise<NodeOptions> {
  const cache = unit === null ? {} : { 'etcd-cache-dir': '/var/cache/e2d' };
  const binary = pid === null ? null : await readProcessLink(pid, 'exe');
  const directory = dirname(binary ?? '/usr/bin/etcd');
  if (standardBinDirectories.includes(directory)) return cache;
  // A binary inside a container is not accessible from the host.
  const isOnHost = await isKnownToExist(join(directory, 'etcdctl'));
  return isOnHost ? { ...cache, 'etcd-bin-dir': directory } : cache;
}

/** Parses a config file's text as `e2d run` will. Throws the same errors as `loadConfig`. */
function parseConfigText(
  { text, options }: Pick<AdoptionPlan, 'text' | 'options'>,
  { file, options: flags }: AdoptionRequest,
  environment: HostEnvironment,
): Promise<NodeConfig> {
  const findings = createFindings();
  // The text is not written yet, so a problem names where its value came from, and no line.
  const given = fromFile(file, text, findings, () => file).map((raw) => {
    const source = raw.option in flags ? '' : ' (taken from etcd)';
    return raw.option in options ? { ...raw, origin: `--${raw.option}${source}` } : raw;
  });
  if ('server-cert' in options && !given.some(({ option }) => option === 'ca-cert')) {
    throw refused(
      "it uses TLS, but no CA file is known, and e2d does not use the system's trust store",
      "Pass --ca-cert with a file that has only the CA of the members' certificates.",
    );
  }
  // The service does not inherit this command's environment variables.
  const env = Object.fromEntries(
    Object.entries(environment.env).filter(([name]) => !name.startsWith('E2D_')),
  );
  return loadConfig({ ...findings, given }, { ...environment, env }, { isStrict: true });
}

async function supervisorOf(
  manifest: string | null,
  { pid, dataDir }: FoundEtcd,
  signal: AbortSignal,
): Promise<Supervisor> {
  if (manifest !== null) return { kind: 'manifest', path: manifest };
  const supervisor = await findSupervisor({ pid, dataDir }, signal);
  if (supervisor.kind !== 'other') return supervisor;
  throw refused(
    supervisor.who,
    'Disable it permanently so that it cannot restart etcd, then run ' +
      `${quotedCommand('adopt', '--data-dir', dataDir)}. For a static pod, pass its manifest ` +
      'with --manifest.',
  );
}

/** Returns which flag of the process differs from the one that e2d would use, or null. */
async function flagMismatch(pid: number, config: NodeConfig): Promise<string | null> {
  const args = (await readCommandLine(pid)) ?? [];
  const { peerAdvertise, clientAdvertise } = config.urls;
  const lacks = (flag: string, wanted: string) =>
    !(flagValue(args, flag) ?? '').split(',').some((url) => isSameAddress(url, wanted)) &&
    `--${flag}=${wanted}`;
  const missing =
    (flagValue(args, 'name') !== config.name && `--name=${config.name}`) ||
    (flagValue(args, 'data-dir') === null && `--data-dir=${config.dataDir}`) ||
    lacks('initial-advertise-peer-urls', peerAdvertise) ||
    lacks('advertise-client-urls', clientAdvertise);
  if (missing) return `its command line lacks ${missing}`;
  return outdatedFlags({ pid, args }, config) === null
    ? null
    : 'its --listen-peer-urls or --peer-cert-file differ from what e2d would pass';
}
