import type { DataOwner } from '../../machines/disk-facts.ts';
import type { NodeEffects } from '../../machines/effects.ts';
import {
  nextReachProbe,
  type ReachProbe,
  runningAmong,
} from '../../machines/lifecycle/absentees.ts';
import { runsWithQuorum } from '../../machines/quorum.ts';
import { pause } from '../clock/pause.ts';
import { type NodeResources, peersOf } from '../runtime/resources.ts';

/**
 * Kept short, because an older copy of the disk goes undetected if it lacks only writes since the
 * last check.
 */
const lookEveryMs = 1_000;

/** On a slow disk, etcd may have several syncs queued. */
const readTimeoutMs = 10_000;

/**
 * Records outside the data dir how far the member's raft log has advanced, and which members the
 * cluster has continued without.
 */
export async function rememberReach(
  resources: NodeResources,
  { requiredSize, servedWithout = [] }: NodeEffects['rememberReach']['input'],
  signal: AbortSignal,
): Promise<never> {
  const { host, own, clock } = resources;
  let known: ReachProbe = { index: 0, missing: [], without: servedWithout };
  let told = '';
  for (;;) {
    await pause(lookEveryMs, clock, signal);
    const voters = resources.voters.map(({ id, name, peerUrls }) => ({ id, name, peerUrls }));
    if (voters.length === 0) continue;
    try {
      const { memberId, clusterId, raftAppliedIndex: index } = await own.status({ signal });
      known = nextReachProbe(
        { index, voters, running: runningIn(resources, { memberId, clusterId }) },
        known,
      );
      const { lineage } = resources.belonging;
      const reach = {
        memberId,
        clusterId,
        index,
        voters,
        without: known.without,
        requiredSize: Math.max(requiredSize, sizeWith(voters.length)),
        ...(lineage ? { lineage } : {}),
      };
      const now = JSON.stringify(reach);
      if (now === told) continue;
      // A follower applies entries before they are on its disk, but serves a linearizable read only
      // once they are in its WAL. So this never records an index that a power failure could lose.
      await own.linearizableRead({ signal, timeoutMs: readTimeoutMs });
      await host.rememberReach(reach);
      told = now;
    } catch {
      // Other code monitors whether etcd responds and the disk is writable.
    }
  }
}

/**
 * S8: members that joined for a resize also have data, even if disks are lost before the resize
 * completes. Even sizes are only transitional.
 */
function sizeWith(voters: number): number {
  return voters % 2 === 0 ? voters + 1 : voters;
}

function runningIn(resources: NodeResources, { memberId, clusterId }: DataOwner) {
  const mates = peersOf(resources).filter(
    (peer) => runsWithQuorum(peer) && peer.clusterId === clusterId,
  );
  return runningAmong(resources.voters, memberId, mates);
}
