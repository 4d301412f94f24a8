import type { Survivor, SurvivorStatus } from '../../../machines/recovery/rank-sources.ts';
import { reportOfCheck, survivorOf } from '../../../machines/recovery/survivor.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { textOf } from '../../errors/e2d-error.ts';
import type { EndpointPool } from '../../etcd/client/endpoint-pool.ts';

/**
 * Returns the nodes to query: this node, the peers that gossip does not report dead, and the other
 * members, whose etcd may be running without e2d.
 */
export function survivorsIn(report: StatusReport): readonly Candidate[] {
  const { node, etcd, cluster, peers, members } = report;
  const local = { ...etcd, name: node.name, clusterId: cluster.id, ...reportOfCheck(etcd.check) };
  const fromGossip = [
    survivorOf(local, true),
    ...peers.filter(mayBeAlive).map((one) => survivorOf(one, false)),
  ].map((survivor) => ({ ...survivor, isReachable: true }));
  const withoutE2d = members.flatMap(({ name, clientUrl }) => {
    if (clientUrl === null || fromGossip.some((one) => one.clientUrl === clientUrl)) return [];
    const known = { clusterId: cluster.id, hasData: true, isReachable: false };
    return [{ name, isOwn: false, clientUrl, ...known, status: null, problem: null }];
  });
  return [...fromGossip, ...withoutE2d];
}

function mayBeAlive({ liveness }: StatusReport['peers'][number]): boolean {
  return liveness === 'alive' || liveness === 'suspect';
}

/** A node as its e2d reports it, with the status of its data files. */
interface Candidate extends Survivor {
  /** False if its e2d is unreachable. It then counts as a survivor only if its etcd answers. */
  readonly isReachable: boolean;
}

/**
 * Gets each node's log position from its etcd's local status, which needs no quorum. An etcd that
 * hangs, or was started after quorum was lost, does not answer. Its data files are then used
 * instead, read locally or as reported by that node's e2d.
 */
export async function askSurvivors(
  candidates: readonly Candidate[],
  {
    pool,
    readOwn,
    signal,
    timeoutMs,
  }: {
    readonly pool: EndpointPool;
    /** Reads the log position from this node's data files. */
    readonly readOwn: () => Promise<SurvivorStatus | null>;
    readonly signal: AbortSignal;
    readonly timeoutMs: number;
  },
): Promise<readonly Survivor[]> {
  const results = await Promise.all(
    candidates.map(async ({ isReachable, ...candidate }): Promise<Survivor | null> => {
      if (candidate.damage !== undefined) return candidate;
      const { status: reported } = candidate;
      try {
        const etcdStatus = await pool.at(candidate.clientUrl).status({ signal, timeoutMs });
        const { clusterId, raftTerm, raftAppliedIndex, revision, dbSizeBytes } = etcdStatus;
        const status = {
          clusterId,
          raftTerm,
          index: raftAppliedIndex,
          revision,
          dbSizeBytes,
          isAtRest: false,
          isLearner: etcdStatus.learner,
        };
        return { ...candidate, status, problem: null };
      } catch (problem) {
        signal.throwIfAborted();
        if (!isReachable) return null;
        const inFiles = candidate.isOwn ? await readOwn() : null;
        const status = inFiles === null ? reported : mergeFileStatus(reported, inFiles);
        if (status !== null) return { ...candidate, status, problem: null };
        const why = candidate.hasData ? `no response (${textOf(problem)})` : 'it has no data';
        return { ...candidate, status: null, problem: why };
      }
    }),
  );
  return results.filter((one) => one !== null);
}

/**
 * Merges this node's files with what its e2d read from them earlier, using the higher revision. e2d
 * counted pending writes that etcd may since have applied without a new revision, and it refuses a
 * request that was confirmed for a lower revision.
 */
function mergeFileStatus(reported: SurvivorStatus | null, inFiles: SurvivorStatus): SurvivorStatus {
  const revision = Math.max(reported?.revision ?? 0, inFiles.revision ?? 0) || null;
  return { ...reported, ...inFiles, revision };
}
