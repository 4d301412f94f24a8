import type { ClusterId } from '../../../machines/facts.ts';
import { runsWithQuorum } from '../../../machines/quorum.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { ConnectionOptions, EndpointTls } from '../../adapters/etcd/client/connection.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { createEndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { toEtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import { createReadOnlyPool } from '../../adapters/etcd/client/read-only-endpoint.ts';
import { firstWithQuorum } from '../../adapters/etcd/client/require-quorum.ts';
import { readIdentity } from '../../adapters/etcd/data-dir/identity-file.ts';
import { clusterRecordKey } from '../../adapters/etcd/e2d-keys/keys.ts';
import { runningEtcdUrls } from '../../adapters/etcd/process/pid-file.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { throwOnConfigProblems } from '../../base/config/bad-config.ts';
import { decideLogin } from '../../base/config/etcd-login.ts';
import { loadOptions } from '../../base/config/load-options.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { createFindings } from '../../base/config/raw-values.ts';
import { snapshotOptionNames } from '../../base/config/snapshot-options.ts';
import type { TlsUse } from '../../base/config/tls-files.ts';
import { backupOnlyError } from '../../base/errors/backup-only.ts';
import { explainDiskError } from '../../base/errors/disk-errors.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { isTaken } from '../../base/files/exists.ts';
import { checkClientTls } from '../../cluster/certificates/check-tls.ts';
import { type EtcdCredentials, etcdCredentials } from '../../cluster/certificates/tls.ts';
import type { EtcdCluster } from '../../cluster/membership/transfer-leadership.ts';
import { type ClientFiles, externalEtcdOf } from '../backup/external-etcd.ts';
import { askLocalStatus, askStatus } from '../client/ask-reports.ts';
import { type NodeAddress, nodeAddressOf } from '../client/remote-node.ts';
import type { Command, Invocation } from '../command.ts';
import { loadNodeConfig } from '../load-node-config.ts';
import { commandFlag, helpOf, isOn, namesExternalEtcd } from '../own-flags.ts';
import type { Session } from '../session.ts';

/**
 * Loads the local node's configuration for a command that does not gossip, so seeds are not
 * required. Snapshot options are ignored if no backup store is given, because they may be meant for
 * a different store. If the node's etcd is running, its address is used. Throws
 * `E2D_ONLY_OBSERVES` if the node is in observe mode.
 */
export async function nodeConfigOf(invocation: Invocation, session: Session): Promise<NodeConfig> {
  if (session.values.observe) throw observeModeError();
  return (await findLocalNode(invocation, session)).config;
}

interface LocalNode {
  /** The configuration, with the address at which the node's etcd really runs. */
  readonly config: NodeConfig;
  /** The status of its e2d. Null if that does not answer. */
  readonly report: StatusReport | null;
}

async function findLocalNode(
  { command, flags }: Invocation,
  { values, environment }: Session,
  tlsUse: TlsUse = {},
): Promise<LocalNode> {
  const needsSeeds = values['required-cluster-size'] > 1 && values['bootstrap-addrs'] === undefined;
  const hasStore = values['snapshot-backup-url'] !== undefined;
  const seeds = { option: 'bootstrap-addrs', origin: '--bootstrap-addrs', text: '127.0.0.1' };
  const given = flags.given.filter(
    ({ option }) => hasStore || !snapshotOptionNames.some((name) => name === option),
  );
  const config = await loadNodeConfig(
    { ...flags, given: needsSeeds ? [...given, seeds] : given },
    environment,
    { ...tlsUse, allowsAsOf: true },
  );
  const { stateDir } = config;
  const isAddressGiven = hasFlag(flags, 'host', 'client-addr');
  const asked = askLocalStatus(stateDir);
  const answer = await (isAddressGiven ? asked.catch(() => null) : asked);
  // S22: a command must not reach another manager's cluster only because e2d backs it up.
  if (answer?.backupOnly && !isAddressGiven) {
    throw backupOnlyError(stateDir, wayWithoutNode(command, answer.backupOnly.endpoints));
  }
  const report = answer?.backupOnly ? null : answer;
  // etcd outlives e2d (S16), and then only the pid file knows its address.
  const running = await runningEtcdUrls(stateDir);
  const known = isAddressGiven ? null : (report?.etcd.clientUrl ?? running?.clientAdvertise);
  const clientAdvertise = known ?? config.urls.clientAdvertise;
  // The flags of this command may not be those of the node, so only matching listeners count.
  const { clientListen = [] } =
    [running, config.urls].find((urls) => urls?.clientAdvertise === clientAdvertise) ?? {};
  return { config: { ...config, urls: { ...config.urls, clientAdvertise, clientListen } }, report };
}

function wayWithoutNode({ flags }: Command, endpoints: readonly string[]): string {
  return 'etcd-endpoints' in flags
    ? `To use the cluster that it backs up, add --etcd-endpoints ${shellQuote(endpoints.join())} and any credentials for etcd.`
    : 'Use etcdctl, or the tool that manages that cluster.';
}

export function hasFlag({ given }: Invocation['flags'], ...names: readonly string[]): boolean {
  return given.some(({ option }) => names.includes(option));
}

/**
 * Throws `E2D_ONLY_OBSERVES` if a command would change the cluster in observe mode. Call it before
 * showing a plan or asking for confirmation.
 */
export function refuseChangeInObserveMode(invocation: Invocation, { values }: Session): void {
  const isChange = writes(invocation.command) && !isOn('dry-run', invocation);
  if (values.observe && isChange) throw observeModeError();
}

function writes({ onlyReads }: Command): boolean {
  return onlyReads === undefined;
}

/** Runs `work` with a connection to this node's own etcd. */
export async function withOwnEtcd<T>(
  invocation: Invocation,
  session: Session,
  work: (etcd: EtcdEndpoint) => Promise<T>,
): Promise<T> {
  return withOwnCluster(invocation, session, ({ own }) => work(own));
}

/** What a command knows about the node through which it reaches the cluster. */
export interface ReachedNode {
  /** The status of its e2d, or null if that does not answer. */
  readonly report: StatusReport | null;
  /** The address of its e2d. */
  readonly address: NodeAddress;
  /** The only cluster that the connections accept (S22). Null if unknown. */
  readonly clusterId: ClusterId | null;
}

/** A command does not retry, and its first call also sets up the client and the connection. */
const callTimeoutMs = 5_000;

/**
 * Runs `work` with connections to a node's etcd and to any other member. The node is the local one,
 * or the one at `--endpoint`, whose e2d supplies the etcd address. That etcd receives the same
 * client certificate and decides what is permitted. In observe mode, `work` can only read, and a
 * write fails with `E2D_ONLY_OBSERVES`.
 */
export async function withOwnCluster<T>(
  invocation: Invocation,
  session: Session,
  work: (cluster: EtcdCluster, node: EtcdAccess['node'], access: EtcdAccess) => Promise<T>,
): Promise<T> {
  const access = await resolveEtcdAccess(invocation, session);
  const options = { ...access.options, onlyReads: !writes(invocation.command) };
  return withEndpoints({ ...access, options }, session, (cluster) =>
    work(cluster, access.node, access),
  );
}

async function withEndpoints<T>(
  { url, options }: EtcdAccess,
  session: Session,
  work: (cluster: EtcdCluster) => Promise<T>,
): Promise<T> {
  let isRefused = false;
  const onRefused = () => {
    isRefused = true;
  };
  const endpoints = session.values.observe
    ? createReadOnlyPool(options, { onRefused, mayHash: true })
    : createEndpointPool(options);
  try {
    const own = endpoints.at(url);
    if (options.login !== undefined) await refuseWrongPassword(own, session.signal);
    return await work({ own, endpoints });
  } catch (problem) {
    throw isRefused ? observeModeError() : problem;
  } finally {
    endpoints.close();
  }
}

/** A command could otherwise report members that reject the password as unreachable. */
async function refuseWrongPassword(etcd: EtcdEndpoint, signal: AbortSignal): Promise<void> {
  await etcd.get(clusterRecordKey, { linearizable: false, signal }).catch((error: unknown) => {
    if (toEtcdError(error).code === 'wrong-password') throw error;
  });
}

/**
 * How a command reaches a node's etcd. Every client that a command opens takes its `options` from
 * here, so that all of them have the same credentials and check the cluster ID (S22).
 */
export interface EtcdAccess {
  readonly url: string;
  readonly tls: EndpointTls | undefined;
  readonly files?: ClientFiles;
  readonly options: ConnectionOptions;
  readonly node: () => Promise<ReachedNode>;
}

/** Finds a node's etcd as `withOwnCluster` does, for callers that open their own connection. */
export async function resolveEtcdAccess(
  invocation: Invocation,
  session: Session,
): Promise<EtcdAccess> {
  if (namesExternalEtcd(invocation)) return externalEtcdAccess(invocation, session);
  const isRemote = commandFlag('endpoint', invocation) !== undefined;
  if (isRemote) return remoteEtcdAccess(invocation, session);
  const node = await findLocalNode(invocation, session, { isClientOnly: true });
  return localEtcdAccess(node, invocation, session);
}

/** Like `resolveEtcdAccess`, for a command that also needs the local node's whole configuration. */
export async function resolveNodeAccess(
  invocation: Invocation,
  session: Session,
): Promise<EtcdAccess & { readonly config: NodeConfig }> {
  if (session.values.observe) throw observeModeError();
  const node = await findLocalNode(invocation, session);
  const access = await localEtcdAccess(node, invocation, session);
  return { ...access, config: node.config };
}

async function localEtcdAccess(
  { config: { stateDir, urls, ...config }, report }: LocalNode,
  { command, flags }: Invocation,
  { values, environment }: Session,
): Promise<EtcdAccess> {
  await checkClientTls(config.tls, systemClock.wallTime());
  const credentials = await etcdCredentials({ ...config, stateDir, urls });
  const url = urls.clientAdvertise;
  const mayWrite = writes(command) && !values.observe;
  const known = clusterIdOf(report) ?? (await savedClusterId(stateDir, { mayWrite }));
  if (known === null && mayWrite) {
    refuseWithoutEtcd(report);
    const { host, port } = values['client-addr'];
    const isDefaultAddress = (values.host ?? host) === null && (port ?? 2379) === 2379;
    const isGuess = isDefaultAddress && (await runningEtcdUrls(stateDir)) === null;
    if (report === null && isGuess && (await isDirectoryGiven(flags, environment))) {
      throw noNodeError(stateDir, url);
    }
  }
  const isAnyCluster = command.onlyReads === 'any-cluster' && hasFlag(flags, 'host', 'client-addr');
  const clusterId = isAnyCluster ? null : known;
  const node = async () => {
    const current = await askLocalStatus(stateDir).catch(() => null);
    return { report: current, address: stateDir, clusterId };
  };
  const files = { caCertFile: config.tls?.caCertFile, ...config.tls?.client };
  return { url, files, tls: credentials.tls, options: optionsOf(credentials, clusterId), node };
}

/** Uses the first of `--etcd-endpoints` with quorum, and from then on only its cluster (S22). */
async function externalEtcdAccess(invocation: Invocation, session: Session): Promise<EtcdAccess> {
  const { urls, files, credentials } = externalEtcdOf(invocation, session);
  const options = await credentials();
  const pool = createEndpointPool({ ...options, onlyReads: true });
  try {
    const bounds = { signal: session.signal };
    const endpoint = await firstWithQuorum(null, urls.map(pool.at), bounds);
    const { clusterId } = await endpoint.status(bounds);
    const node = async () => ({ report: null, address: '', clusterId });
    return { url: endpoint.url, files, tls: options.tls, options: { ...options, clusterId }, node };
  } finally {
    pool.close();
  }
}

async function remoteEtcdAccess(
  invocation: Invocation,
  { values, environment, signal }: Session,
): Promise<EtcdAccess> {
  const remote = await nodeAddressOf(invocation, values, environment);
  const report = await askStatus(remote, { timeoutMs: 5_000, signal });
  const clusterId = clusterIdOf(report);
  if (clusterId === null && writes(invocation.command) && !values.observe)
    refuseWithoutEtcd(report);
  const tls = typeof remote === 'string' ? undefined : remote;
  const node = async () => ({
    report: await askStatus(remote, { timeoutMs: 5_000, signal }).catch(() => null),
    address: remote,
    clusterId,
  });
  const findings = createFindings();
  const login = decideLogin(values, new Map(), { environment, findings });
  throwOnConfigProblems(findings, helpOf(invocation.command));
  const options = optionsOf({ ...(tls && { tls }), ...login }, clusterId);
  return { url: report.etcd.clientUrl, tls, options, node };
}

/** S22: an unreadable identity stops a write, because null would accept any cluster. */
async function savedClusterId(
  stateDir: string,
  { mayWrite }: { readonly mayWrite: boolean },
): Promise<ClusterId | null> {
  try {
    // The default state directory may be below an unrelated file named "data".
    return (await isTaken(stateDir)) ? ((await readIdentity(stateDir))?.clusterId ?? null) : null;
  } catch (error) {
    if (mayWrite) throw explainDiskError(error);
    return null;
  }
}

/** Returns true if a flag, a variable or the config file names the node's directory. */
async function isDirectoryGiven(
  { given }: Invocation['flags'],
  environment: Session['environment'],
): Promise<boolean> {
  const findings = createFindings();
  const { origins } = await loadOptions(given, environment, { findings, isOfNode: true });
  return origins.has('data-dir') || origins.has('state-dir');
}

function optionsOf(credentials: EtcdCredentials, clusterId: ClusterId | null): ConnectionOptions {
  return { timeoutMs: callTimeoutMs, clusterId, ...credentials };
}

/** Returns a node's cluster. A new node uses the one that it sees, unless it sees several (S22). */
function clusterIdOf(report: StatusReport | null): ClusterId | null {
  if (report === null || report.cluster.id !== null) return report?.cluster.id ?? null;
  const running = report.peers.filter(runsWithQuorum);
  const [seen = null, ...others] = new Set(running.flatMap((peer) => peer.clusterId ?? []));
  return others.length === 0 ? seen : null;
}

/** S22: if a node has no cluster and runs no etcd, any etcd at its address is another cluster's. */
function refuseWithoutEtcd(report: StatusReport | null): void {
  if (report === null || report.etcd.pid !== null) return;
  throw new E2dError(`${report.node.name} does not belong to a cluster yet, and runs no etcd.`, {
    code: 'E2D_ETCD_FAILED',
    remedy: 'Nothing was changed. Run "e2d status" to see what the node is waiting for.',
  });
}

function noNodeError(stateDir: string, url: string): E2dError {
  return new E2dError(
    `No e2d node uses ${stateDir}, so an etcd at ${url} may belong to another cluster (S22).`,
    {
      code: 'E2D_ETCD_FAILED',
      remedy:
        "Nothing was changed. Pass the node's data directory with --data-dir, or the address " +
        'of the intended etcd with --client-addr. To restore keys from e2d backup, pass --etcd-endpoints.',
    },
  );
}

function observeModeError(): E2dError {
  return new E2dError('e2d is in observe mode. Nothing was changed.', {
    code: 'E2D_ONLY_OBSERVES',
  });
}
