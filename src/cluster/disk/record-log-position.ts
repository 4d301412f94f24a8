import type { DataOwner } from '../../../machines/disk-facts.ts';
import type { NodeEffects } from '../../../machines/effects.ts';
import {
  type AbsenceProbe,
  nextAbsenceProbe,
  runningAmong,
} from '../../../machines/lifecycle/absent-voters.ts';
import { runsWithQuorum } from '../../../machines/quorum.ts';
import { pause } from '../../base/clock/pause.ts';
import { type NodeResources, peersOf } from '../shared/resources.ts';
import type { DiskHost } from './host.ts';

/**
 * Kept short, because an older copy of the disk goes undetected if it lacks only writes since the
 * last check.
 */
const pollIntervalMs = 1_000;

/** On a slow disk, etcd may have several syncs queued. */
const readTimeoutMs = 10_000;

/**
 * Records outside the data dir how far the member's raft log has advanced, and which members the
 * cluster has continued without.
 */
export async function rememberReach(
  resources: NodeResources<DiskHost>,
  { requiredSize, servedWithout = [] }: NodeEffects['rememberReach']['input'],
  signal: AbortSignal,
): Promise<never> {
  const { host, own: localEtcd, clock } = resources;
  let absences: AbsenceProbe = { index: 0, missing: [], without: servedWithout };
  let lastWritten = '';
  for (;;) {
    await pause(pollIntervalMs, clock, signal);
    const voters = resources.voters.map(({ id, name, peerUrls }) => ({ id, name, peerUrls }));
    if (voters.length === 0) continue;
    try {
      const { memberId, clusterId, raftAppliedIndex: index } = await localEtcd.status({ signal });
      absences = nextAbsenceProbe(
        { index, voters, running: runningVoters(resources, { memberId, clusterId }) },
        absences,
      );
      const { lineage } = resources.belonging;
      const highWaterMark = {
        memberId,
        clusterId,
        index,
        voters,
        without: absences.without,
        requiredSize: Math.max(requiredSize, oddSizeFor(voters.length)),
        ...(lineage ? { lineage } : {}),
      };
      const serialized = JSON.stringify(highWaterMark);
      if (serialized === lastWritten) continue;
      // A follower applies entries before they are on its disk, but serves a linearizable read only
      // once they are in its WAL. So this never records an index that a power failure could lose.
      await localEtcd.linearizableRead({ signal, timeoutMs: readTimeoutMs });
      await host.rememberReach(highWaterMark);
      lastWritten = serialized;
    } catch {
      // Other code monitors whether etcd responds and the disk is writable.
    }
  }
}

/**
 * S8: members that joined for a resize also have data, even if disks are lost before the resize
 * completes. Even sizes are only transitional.
 */
function oddSizeFor(voters: number): number {
  return voters % 2 === 0 ? voters + 1 : voters;
}

function runningVoters(resources: NodeResources<DiskHost>, { memberId, clusterId }: DataOwner) {
  const runningPeers = peersOf(resources).filter(
    (peer) => runsWithQuorum(peer) && peer.clusterId === clusterId,
  );
  return runningAmong(resources.voters, memberId, runningPeers);
}
