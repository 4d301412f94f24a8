import type { ClusterId } from '../../../machines/facts.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { checkClientTls } from '../../certificates/check-tls.ts';
import { endpointTls } from '../../certificates/tls.ts';
import { systemClock } from '../../clock/clock.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { snapshotOptionNames } from '../../config/snapshot-options.ts';
import type { TlsUse } from '../../config/tls-files.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import type { EndpointTls } from '../../etcd/client/connection.ts';
import type { EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import { createEndpointPool } from '../../etcd/client/endpoint-pool.ts';
import { createReadOnlyPool } from '../../etcd/client/read-only-endpoint.ts';
import { readIdentity } from '../../etcd/data-dir/identity-file.ts';
import type { EtcdCluster } from '../../etcd/membership/transfer-leadership.ts';
import { askLocalStatus, askStatus } from '../client/ask-reports.ts';
import { type NodeAddress, nodeAddressOf } from '../client/remote-node.ts';
import type { Invocation } from '../command.ts';
import { loadNodeConfig } from '../load-node-config.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import type { Session } from '../session.ts';

/**
 * Loads the local node's configuration for a command that does not gossip, so seeds are not
 * required. Snapshot options are ignored if no backup store is given, because they may be meant for
 * a different store. If e2d is running, its etcd address is used. Throws `E2D_ONLY_OBSERVES` if the
 * node is in observe mode.
 */
export async function nodeConfigOf(
  invocation: Pick<Invocation, 'flags'>,
  session: Session,
): Promise<NodeConfig> {
  if (session.values.observe) throw observeModeError();
  return loadLocalNodeConfig(invocation, session);
}

async function loadLocalNodeConfig(
  { flags }: Pick<Invocation, 'flags'>,
  { values, environment }: Session,
  tlsUse: TlsUse = {},
): Promise<NodeConfig> {
  const needsSeeds = values['required-cluster-size'] > 1 && values['bootstrap-addrs'] === undefined;
  const hasStore = values['snapshot-backup-url'] !== undefined;
  const seeds = { option: 'bootstrap-addrs', origin: '--bootstrap-addrs', text: '127.0.0.1' };
  const given = flags.given.filter(
    ({ option }) => hasStore || !snapshotOptionNames.some((name) => name === option),
  );
  const config = await loadNodeConfig(
    { ...flags, given: needsSeeds ? [...given, seeds] : given },
    environment,
    tlsUse,
  );
  const hasExplicitAddress = flags.given.some(({ option }) =>
    ['host', 'client-addr'].includes(option),
  );
  const running = hasExplicitAddress ? null : await askLocalStatus(config.stateDir);
  if (running === null) return config;
  return { ...config, urls: { ...config.urls, clientAdvertise: running.etcd.clientUrl } };
}

/**
 * Throws `E2D_ONLY_OBSERVES` if a command would change the cluster in observe mode. Call it before
 * showing a plan or asking for confirmation.
 */
export function refuseChangeInObserveMode(invocation: Invocation, { values }: Session): void {
  const isChange = ['yes', 'dry-run'].some((flag) => flag in invocation.command.flags);
  if (values.observe && isChange && !isOn('dry-run', invocation)) throw observeModeError();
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
  /** The cluster id in the node's stored identity. */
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
  work: (cluster: EtcdCluster, node: () => Promise<ReachedNode>) => Promise<T>,
): Promise<T> {
  const { url, tls, node } = await resolveEtcdAccess(invocation, session);
  const options = { timeoutMs: callTimeoutMs, ...(tls && { tls }) };
  let isRefused = false;
  const onRefused = () => {
    isRefused = true;
  };
  const endpoints = session.values.observe
    ? createReadOnlyPool(options, onRefused)
    : createEndpointPool(options);
  try {
    return await work({ own: endpoints.at(url), endpoints }, node);
  } catch (problem) {
    throw isRefused ? observeModeError() : problem;
  } finally {
    endpoints.close();
  }
}

/** Finds a node's etcd as `withOwnCluster` does, for callers that open their own connection. */
export async function resolveEtcdAccess(
  invocation: Invocation,
  session: Session,
): Promise<EtcdAccess> {
  const isRemote = commandFlag('endpoint', invocation) !== undefined;
  return (isRemote ? remoteEtcdAccess : localEtcdAccess)(invocation, session);
}

function observeModeError(): E2dError {
  return new E2dError('e2d is in observe mode. Nothing was changed.', {
    code: 'E2D_ONLY_OBSERVES',
  });
}

interface EtcdAccess {
  readonly url: string;
  readonly tls: EndpointTls | undefined;
  readonly node: () => Promise<ReachedNode>;
}

async function localEtcdAccess(invocation: Invocation, session: Session): Promise<EtcdAccess> {
  const { stateDir, tls, urls } = await loadLocalNodeConfig(invocation, session, {
    isClientOnly: true,
  });
  await checkClientTls(tls, systemClock.wallTime());
  return {
    url: urls.clientAdvertise,
    tls: (await endpointTls(tls)).tls,
    async node() {
      const report = await askLocalStatus(stateDir).catch(() => null);
      const identity = await readIdentity(stateDir).catch(() => null);
      return { report, address: stateDir, clusterId: identity?.clusterId ?? null };
    },
  };
}

async function remoteEtcdAccess(
  invocation: Invocation,
  { values, environment, signal }: Session,
): Promise<EtcdAccess> {
  const remote = await nodeAddressOf(invocation, values, environment);
  const report = await askStatus(remote, { timeoutMs: 5_000, signal });
  return {
    url: report.etcd.clientUrl,
    tls: typeof remote === 'string' ? undefined : remote,
    node: async () => ({
      report: await askStatus(remote, { timeoutMs: 5_000, signal }).catch(() => null),
      address: remote,
      clusterId: report.cluster.id,
    }),
  };
}
