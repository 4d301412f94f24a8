import type { ClusterId } from '../../../machines/facts.ts';
import { runsWithQuorum } from '../../../machines/quorum.ts';
import { isSecure } from '../../../machines/schemes.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { isEtcdAuthError, toEtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import { findQuorum } from '../../adapters/etcd/client/find-quorum.ts';
import { withFailover } from '../../adapters/etcd/client/with-failover.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import type { NodeAddress } from '../client/remote-node.ts';
import type { Invocation } from '../command.ts';
import { refuseChangeInObserveMode, withOwnCluster } from '../etcd/own-cluster.ts';
import { refuseBadFlags } from '../own-flags.ts';
import { inSession, type Session } from '../session.ts';

/** The cancellation signal and the timeout for each etcd call. */
export interface Bounds {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

/** The cluster's endpoints, and the node through which a command reaches the cluster. */
export interface ClusterContext {
  readonly endpoints: EndpointPool;
  /** All members that can be queried, this node's first. Any of them may be removed meanwhile. */
  readonly everywhere: readonly EtcdEndpoint[];
  /** The status of the queried e2d, or null if it did not answer. */
  readonly report: StatusReport | null;
  readonly address: NodeAddress;
  /** Gets that status again. */
  readonly askAgain: () => Promise<StatusReport | null>;
}

/** A connection to a member that has quorum, shared by the steps of one command. */
export interface QuorumConnection {
  readonly etcd: EtcdEndpoint;
  readonly bounds: Bounds;
  readonly known: ClusterContext;
}

/** Everything that a command needs to read or change the cluster. */
export interface ClusterCall extends QuorumConnection {
  readonly invocation: Invocation;
  readonly session: Session;
}

/** Checks the flags, opens a session and runs the command `work` with `throughQuorum`. */
export async function inCluster(
  invocation: Invocation,
  work: (call: ClusterCall) => Promise<number>,
): Promise<number> {
  refuseBadFlags(invocation);
  return inSession(invocation, (session) => throughQuorum(invocation, session, work));
}

/**
 * Runs `work` with a member that has quorum. Tries the node's own member first, then the others
 * that its e2d knows, because its own etcd may be under maintenance. Rejects with `E2D_ETCD_FAILED`
 * if there is none, and with the error of `refuseChangeInObserveMode`.
 */
export async function throughQuorum<T>(
  invocation: Invocation,
  session: Session,
  work: (call: ClusterCall) => Promise<T>,
): Promise<T> {
  refuseChangeInObserveMode(invocation, session);
  const bounds = { signal: session.signal, timeoutMs: 5_000 };
  return withOwnCluster(invocation, session, async ({ own, endpoints }, node) => {
    const askAgain = async () => (await node()).report;
    const { report, address, clusterId } = await node();
    const clientUrls = clientUrlsOf(clusterId, report);
    const everywhere = [...new Set([own.url, ...clientUrls])].map((url) => endpoints.at(url));
    const findMember = () => findQuorum(clusterId, everywhere, bounds.signal);
    const found = await findMember().catch((error: AggregateError) => error);
    bounds.signal.throwIfAborted();
    if (!(found instanceof AggregateError)) {
      const known = { endpoints, everywhere, report, address, askAgain };
      return work({ etcd: withFailover(found, findMember), bounds, known, invocation, session });
    }
    const errors: readonly unknown[] = found.errors;
    if (errors.every((error) => toEtcdError(error).code === 'wrong-member')) throw errors[0];
    const rejection = errors.find((error) => toEtcdError(error).code === 'wrong-password');
    if (rejection !== undefined) throw rejection;
    if (report === null && clusterId === null) throw noLocalNodeError(own.url);
    // Without the CA no handshake can succeed, so even a timeout says nothing about quorum.
    const lacksCa = isSecure(own.url) && session.values['ca-cert'] === undefined;
    const quorumErrors = lacksCa ? [] : errors.filter((failure) => !isAccessError(failure));
    if (quorumErrors.length === 0) throw noAccessError(errors[0]);
    // S24: a timeout shows only that the check was slow, unless the node has seen the loss itself.
    const slow = quorumErrors.find((failure) => toEtcdError(failure).code === 'deadline');
    const isLost = slow === undefined || (await askAgain())?.verdicts?.quorum.state === 'lost';
    throw isLost ? noQuorumError(quorumErrors[0]) : slowCheckError(slow);
  });
}

/** Returns the client URLs that a node knows for a cluster. */
function clientUrlsOf(clusterId: ClusterId | null, report: StatusReport | null): readonly string[] {
  if (report === null || clusterId === null) return [];
  const peers = report.peers.filter((peer) => runsWithQuorum(peer) && peer.clusterId === clusterId);
  return [...report.members, ...peers].flatMap(({ clientUrl }) => clientUrl ?? []);
}

/** With neither a running e2d nor a stored identity, the data directory is probably wrong. */
function noLocalNodeError(url: string): E2dError {
  return new E2dError(`No e2d node uses this data directory, and no etcd is serving at ${url}.`, {
    code: 'E2D_ETCD_FAILED',
    remedy: "Pass the node's data directory with --data-dir, or another node with --endpoint.",
  });
}

/** A failed connection or a rejected user says nothing about quorum. */
function isAccessError(problem: unknown): boolean {
  const failure = toEtcdError(problem);
  return failure.code === 'unavailable' || isEtcdAuthError(failure);
}

function noAccessError(cause: unknown): E2dError {
  return new E2dError(`Cannot access etcd on any member: ${textOf(cause)}.`, {
    code: 'E2D_ETCD_FAILED',
    remedy:
      'If the cluster uses TLS, pass the node’s --config file, or its --ca-cert, --client-cert ' +
      'and --client-key. Otherwise run "e2d status" to see whether etcd is running.',
    cause,
  });
}

function slowCheckError(cause: unknown): E2dError {
  return new E2dError(
    `Cannot tell whether the cluster has quorum, because etcd did not answer in time: ${textOf(cause)}.`,
    {
      code: 'E2D_ETCD_FAILED',
      remedy:
        'Nothing was changed. This machine or etcd may be overloaded. Run "e2d status", and try ' +
        'again.',
      cause,
    },
  );
}

function noQuorumError(cause: unknown): E2dError {
  return new E2dError(
    `The cluster cannot accept writes, because no member has quorum: ${textOf(cause)}.`,
    {
      code: 'E2D_ETCD_FAILED',
      remedy:
        'e2d does not change members without quorum. Run "e2d status" to see which are ' +
        "missing. Also check that your flags and TLS files match the node's.",
      cause,
    },
  );
}
