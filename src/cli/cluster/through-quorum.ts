import type { ClusterId } from '../../../machines/facts.ts';
import { runsWithQuorum } from '../../../machines/quorum.ts';
import { isSecure } from '../../../machines/schemes.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import type { EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import type { EndpointPool } from '../../etcd/client/endpoint-pool.ts';
import { isForUsers, toEtcdFault } from '../../etcd/client/etcd-fault.ts';
import { requireQuorumOf } from '../../etcd/client/quorum-of.ts';
import type { NodeAddress } from '../client/remote-node.ts';
import type { Invocation } from '../command.ts';
import { refuseChangeByShadow, withOwnCluster } from '../etcd/own-cluster.ts';
import type { Session } from '../session.ts';

export interface Bounds {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

/** What else is known here of the cluster. */
export interface KnownHere {
  readonly endpoints: EndpointPool;
  /** The members that may be asked, the one that is given first: it may leave meanwhile. */
  readonly everywhere: readonly EtcdEndpoint[];
  /** The word of the e2d that was asked; null where none answers. */
  readonly report: StatusReport | null;
  readonly address: NodeAddress;
  /** Asks that one anew. */
  readonly askAgain: () => Promise<StatusReport | null>;
}

/** A member that reaches the quorum, as the parts of one command share it. */
export interface Reached {
  readonly etcd: EtcdEndpoint;
  readonly bounds: Bounds;
  readonly known: KnownHere;
}

/**
 * Runs `work` with a member that reaches the quorum of a node's cluster: its own one, or else one
 * that its e2d knows of, for its etcd may be what people work on. Rejects with `E2D_ETCD_FAILED`
 * when there is none, and as `refuseChangeByShadow` does.
 */
export async function throughQuorum<T>(
  invocation: Invocation,
  session: Session,
  work: (etcd: EtcdEndpoint, bounds: Bounds, known: KnownHere) => Promise<T>,
): Promise<T> {
  refuseChangeByShadow(invocation, session);
  const bounds = { signal: session.signal, timeoutMs: 5_000 };
  return withOwnCluster(invocation, session, async ({ own, endpoints }, node) => {
    const askAgain = async () => (await node()).report;
    const { report, address, clusterId: remembered } = await node();
    const { clientUrls, ...told } = placesIn(report);
    // S22: another etcd may answer at the address of this node.
    const clusterId = told.clusterId ?? remembered;
    const faults: unknown[] = [];
    const everywhere = [...new Set([own.url, ...clientUrls])].map((url) => endpoints.at(url));
    for (const etcd of everywhere) {
      const asked = requireQuorumOf(clusterId, etcd, { ...bounds, timeoutMs: 2_000 });
      const fault = await asked.then(
        () => null,
        (problem: unknown) => ({ problem }),
      );
      bounds.signal.throwIfAborted();
      if (fault === null)
        return work(etcd, bounds, { endpoints, everywhere, report, address, askAgain });
      faults.push(fault.problem);
    }
    if (report === null && clusterId === null) throw nobodyHere(own.url);
    // Without the CA no handshake can succeed, so even a timeout says nothing about quorum.
    const lacksCa = isSecure(own.url) && session.values['ca-cert'] === undefined;
    const answers = lacksCa ? [] : faults.filter((fault) => !isAccessFault(fault));
    throw answers.length === 0 ? withoutAccess(faults[0]) : withoutQuorum(answers[0]);
  });
}

interface Places {
  /** Null where it is not known. */
  readonly clusterId: ClusterId | null;
  readonly clientUrls: readonly string[];
}

/** Returns where else the cluster of a node may be asked. A new node is of none: it sees one. */
function placesIn(report: StatusReport | null): Places {
  if (report === null) return { clusterId: null, clientUrls: [] };
  const running = report.peers.filter(runsWithQuorum);
  const seen = report.cluster.id === null ? running.map((peer) => peer.clusterId) : [];
  const [clusterId = null, ...others] = new Set([report.cluster.id, ...seen].filter(Boolean));
  // S22: which of several clusters is meant, nobody here knows.
  if (clusterId === null || others.length > 0) return { clusterId: null, clientUrls: [] };
  const mates = running.filter((peer) => peer.clusterId === clusterId);
  const clientUrls = [...report.members, ...mates].flatMap(({ clientUrl }) => clientUrl ?? []);
  return { clusterId, clientUrls };
}

/** Where neither an e2d nor what one remembers is found, the command has looked elsewhere. */
function nobodyHere(url: string): E2dError {
  return new E2dError(`No e2d has this data dir, and no etcd that serves is at ${url}.`, {
    code: 'E2D_ETCD_FAILED',
    remedy: 'Name the data dir of the node with --data-dir, or another node with --endpoint.',
  });
}

/** A failed connection or a rejected user says nothing about quorum. */
function isAccessFault(problem: unknown): boolean {
  const fault = toEtcdFault(problem);
  return fault.code === 'unavailable' || isForUsers(fault);
}

function withoutAccess(cause: unknown): E2dError {
  return new E2dError(`Cannot access etcd on any member: ${textOf(cause)}.`, {
    code: 'E2D_ETCD_FAILED',
    remedy:
      'If the cluster uses TLS, pass the node’s --config file, or its --ca-cert, --client-cert ' +
      'and --client-key. Otherwise run "e2d status" to see whether etcd is running.',
    cause,
  });
}

function withoutQuorum(cause: unknown): E2dError {
  return new E2dError(
    `No member of the cluster reaches a quorum, without which nothing can be written: ${textOf(cause)}.`,
    {
      code: 'E2D_ETCD_FAILED',
      remedy:
        'e2d changes no members while that is so; "e2d status" names those that are missing, and ' +
        'the flags and TLS files must be the node’s.',
      cause,
    },
  );
}
