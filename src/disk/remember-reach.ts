import type { DataOwner } from '../../machines/disk-facts.ts';
import type { NodeEffects } from '../../machines/effects.ts';
import { nextLook, type ReachLook, runningAmong } from '../../machines/lifecycle/absentees.ts';
import { runsWithQuorum } from '../../machines/quorum.ts';
import { pause } from '../clock/pause.ts';
import { type NodeResources, peersOf } from '../runtime/resources.ts';

/**
 * Short: nobody notices that an older copy of the disk lacks writes acknowledged after the last
 * look.
 */
const lookEveryMs = 1_000;

/** etcd may have several syncs of a slow disk before it. */
const readTimeoutMs = 10_000;

/**
 * Has the machine remember, outside of the data, how far our member's log has come, and without
 * whom its cluster has written on.
 */
export async function rememberReach(
  resources: NodeResources,
  { requiredSize, servedWithout = [] }: NodeEffects['rememberReach']['input'],
  signal: AbortSignal,
): Promise<never> {
  const { host, own, clock } = resources;
  let known: ReachLook = { index: 0, missing: [], without: servedWithout };
  let told = '';
  for (;;) {
    await pause(lookEveryMs, clock, signal);
    const voters = resources.voters.map(({ id, name, peerUrls }) => ({ id, name, peerUrls }));
    if (voters.length === 0) continue;
    try {
      const { memberId, clusterId, raftAppliedIndex: index } = await own.status({ signal });
      known = nextLook(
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
      // A follower applies entries while its disk still writes them. It answers no read through the
      // quorum before all that it had applied is in its log: what a power cut takes is not told.
      await own.linearizableRead({ signal, timeoutMs: readTimeoutMs });
      await host.rememberReach(reach);
      told = now;
    } catch {
      // Whether etcd answers and the disk takes writes is looked after elsewhere.
    }
  }
}

/**
 * S8: the members that have joined by an order have data, too, if disks are lost before it is
 * carried out. Even numbers are only passed through.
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
