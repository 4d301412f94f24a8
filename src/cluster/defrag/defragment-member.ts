import { refuseWithoutDiskSpace } from '../../../machines/defrag/disk-space.ts';
import type { DefragBlocker } from '../../../machines/defrag/outcomes.ts';
import type { MemberId, MembersObservation } from '../../../machines/facts.ts';
import type { ClusterEvidence } from '../../../machines/membership/evidence.ts';
import { chooseNextLeader } from '../../../machines/membership/switchover.ts';
import { leaderStatus, votersOf } from '../../../machines/quorum.ts';
import type { Refusal } from '../../../machines/rules.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { observe } from '../membership/change-membership.ts';
import { type ClusterDeps, type LockedWork, stepOptionsOf } from '../membership/locked-work.ts';

/** A voter, and the endpoint at which it was found. */
export interface Voter {
  readonly id: MemberId;
  readonly endpoint: EtcdEndpoint;
}

/** The cluster's state when nothing blocks maintenance on one of its voters. */
export interface MaintenanceView extends Pick<MembersObservation, 'members' | 'statuses'> {
  readonly kind: 'clear';
  /** Followers first. */
  readonly voters: readonly Voter[];
  readonly leader: EtcdEndpoint | undefined;
  /** The voter that would become the next leader, if any. */
  readonly heir: Voter | undefined;
  readonly revision: number;
  /** True if the membership lock is held. False while the database is full and rejects it. */
  readonly isLocked: boolean;
}

/** Observes the cluster under its lock, and checks whether a member may be taken out of service. */
export async function observeVoters(
  { deps, lock, bounds }: LockedWork<ClusterDeps>,
  refuse: (evidence: ClusterEvidence) => Refusal | null,
): Promise<MaintenanceView | Extract<DefragBlocker, { readonly kind: 'refused' }>> {
  const {
    evidence,
    found: endpointsById,
    leader,
  } = await observe({ deps, lock, bounds }, { asksRaft: false, stops: 'briefly' });
  const refusal = refuse(evidence);
  if (refusal !== null) return { kind: 'refused', refusal };
  const { members, statuses } = evidence;
  const leaderId = leaderStatus(statuses)?.memberId ?? '';
  const voters = votersOf(members)
    .flatMap(({ id }) => {
      const endpoint = endpointsById.get(id);
      return endpoint === undefined ? [] : [{ id, endpoint }];
    })
    .sort((a, b) => Number(a.id === leaderId) - Number(b.id === leaderId));
  // A member that is being defragmented reports its status, but serves no reads.
  await Promise.all(voters.map(({ endpoint }) => endpoint.serializableRead(bounds)));
  const nextLeader = chooseNextLeader({ members, statuses }, leaderId);
  const revisions = Object.values(statuses).map(({ revision }) => revision);
  return {
    kind: 'clear',
    members,
    statuses,
    voters,
    leader,
    isLocked: evidence.isLocked,
    heir: voters.find(({ id }) => id === nextLeader?.id),
    revision: Math.max(...revisions),
  };
}

/** S27: refuses a member whose disk cannot hold a copy of its live data. */
export async function refuseOnLowDisk(
  { id }: Voter,
  { members, statuses }: MaintenanceView,
  { disks }: ClusterDeps,
): Promise<Refusal | null> {
  const member = members.find((one) => one.id === id);
  const status = statuses[id];
  if (member === undefined || status === undefined) return null;
  const inUseBytes = status.dbSizeInUseBytes ?? status.dbSizeBytes;
  return refuseWithoutDiskSpace(member, inUseBytes, (await disks?.()) ?? []);
}

/**
 * Defragments a member, and returns how long it was unavailable. A leader transfers leadership
 * first, because it would otherwise block all writes.
 */
export async function defragmentMember(
  { endpoint }: Voter,
  { leader, heir: nextLeader, isLocked }: Pick<MaintenanceView, 'leader' | 'heir' | 'isLocked'>,
  { onBegin = () => undefined, ...deps }: ClusterDeps & { readonly onBegin?: () => void },
): Promise<number> {
  if (endpoint === leader && nextLeader !== undefined) {
    await leader.moveLeader(nextLeader.id, stepOptionsOf(deps)).catch((problem) => {
      // While the database is full there are no writes to block.
      if (isLocked) throw problem;
    });
  }
  onBegin();
  const startedAtMs = deps.clock.nowMs();
  await endpoint.defragment({ signal: deps.signal });
  return deps.clock.nowMs() - startedAtMs;
}
