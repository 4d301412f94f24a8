import { desiredStateIn } from '../../../machines/desired-state.ts';
import type { Member, MemberId, MemberList } from '../../../machines/facts.ts';
import { replaceDamagedLeader } from '../../../machines/membership/damaged-leader.ts';
import type { ChangeOutcome } from '../../../machines/membership/effects.ts';
import type {
  ClusterEvidence,
  MembershipChange,
  RaftProgressPair,
} from '../../../machines/membership/evidence.ts';
import { withMissingFiles } from '../../../machines/membership/missing-files.ts';
import { refuseChange } from '../../../machines/membership/refuse-change.ts';
import { whyNoAddition } from '../../../machines/membership/refuse-hazard.ts';
import { replacedMember, sizeOfCluster } from '../../../machines/membership/size.ts';
import { leaderStatus } from '../../../machines/quorum.ts';
import type { Refusal } from '../../../machines/rules.ts';
import { hasSameUrls } from '../../../machines/tls-migration/listing.ts';
import type { EtcdEndpoint, LeaseId, Operation } from '../../adapters/etcd/client/endpoint.ts';
import { EtcdError, isRefusal } from '../../adapters/etcd/client/etcd-error.ts';
import {
  additionsPrefixOf,
  changeKey,
  clusterRecordKey,
  removalKey,
} from '../../adapters/etcd/e2d-keys/keys.ts';
import { queryMembers } from '../../adapters/etcd/probes/member-statuses.ts';
import { withStalls } from '../../adapters/etcd/probes/stalled-members.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { pause } from '../../base/clock/pause.ts';
import { refuseFailingJoin } from './join-check.ts';
import {
  type ClusterDeps,
  type LockedWork,
  type MembershipDeps,
  underLock,
} from './locked-work.ts';
import { writeUnderLock } from './membership-lock.ts';

/** A member that does not report its status within this time counts as unresponsive. */
const statusTimeoutMs = 4_000;

const sampleIntervalMs = 1_000;

const hourSeconds = 3_600;

/** Much less than the lock allows for the whole change. */
const cloudTimeoutMs = 2_000;

/**
 * Makes one guarded membership change (S10 to S14). It takes the cluster-wide lock, observes the
 * cluster again, checks the rules, records the change under the lock, requests it by member id, and
 * verifies it in the member list. It tries each step once and never rejects. A crash at any point
 * is harmless: the lock expires with its lease, and the next change starts from a new observation.
 */
export async function changeMembership(
  change: MembershipChange,
  deps: MembershipDeps,
): Promise<ChangeOutcome> {
  const outcome = await underLock(describe(change), deps, (work) => applyChange(change, work));
  const isBlocked = outcome.kind === 'refused' || outcome.kind === 'failed';
  if (!isBlocked || change.kind !== 'remove') return outcome;
  return { ...outcome, memberId: change.memberId };
}

/** A member whose address now belongs to a node with an empty disk (S12). */
export interface Replacement {
  readonly memberId: MemberId;
  readonly peerUrl: string;
}

/**
 * Removes a dead member and adds a learner at the same peer URL, under one lock. Before each step,
 * it observes the cluster and checks the rules again. The outcome has the learner's `memberId`.
 */
export function replaceMember(
  { memberId, peerUrl }: Replacement,
  deps: MembershipDeps,
): Promise<ChangeOutcome> {
  return underLock(`replace ${memberId} at ${peerUrl}`, deps, async (work) => {
    const removalReason = { kind: 'sameAddress', peerUrl } as const;
    const removed = await applyChange({ kind: 'remove', memberId, ground: removalReason }, work);
    if (removed.kind !== 'done') return removed;
    return applyChange({ kind: 'addLearner', peerUrl }, work);
  });
}

interface Checked extends Observed {
  readonly refusal: Refusal | null;
}

async function checkChange(change: MembershipChange, work: LockedWork): Promise<Checked> {
  const observed = await observe(work, observeOptionsFor(change));
  const evidence = {
    ...observed.evidence,
    ...(await checkTermination(change, observed.evidence, work)),
    ...(await recentDiskLosses(change, observed.leader, work)),
  };
  return { ...observed, evidence, refusal: refuseChange(change, evidence, work.deps.policy) };
}

async function applyChange(change: MembershipChange, work: LockedWork): Promise<ChangeOutcome> {
  const checked = await checkChange(change, work);
  const { evidence, leader, refusal } =
    checked.refusal === null ? await checkReplacement(change, checked, work) : checked;
  const paused = evidence.pause && ({ isPaused: true } as const);
  if (refusal !== null) return { kind: 'refused', refusal, ...paused };
  const leaderChange =
    change.kind === 'addLearner'
      ? replaceDamagedLeader(evidence, work.deps.damagedIds?.(evidence))
      : null;
  if (leaderChange?.kind === 'refused') return leaderChange;
  if (leaderChange !== null) await leader?.moveLeader(leaderChange.to.id, work.bounds);
  const counterLease = await recordChange(change, evidence, work);
  if (change.kind === 'remove' && !evidence.isLocked) await checkNoneLeft(evidence, work);
  const pendingRequest = request(change, { members: evidence.members, leader }, work);
  const memberId = await pendingRequest.catch(async (error) => {
    if (counterLease !== null && isRefusal(error)) await revokeCounter(counterLease, work);
    throw withKnownCause(error, change, evidence);
  });
  const after = await work.deps.endpoint.memberList(work.bounds);
  verify(change, memberId, { before: evidence, after });
  return { kind: 'done', ...after, memberId };
}

/** S14: without the lock, another node may have removed a member since the list was read. */
async function checkNoneLeft(before: MemberList, { deps, bounds }: LockedWork): Promise<void> {
  const { members } = await deps.endpoint.memberList(bounds);
  if (before.members.every(({ id }) => members.some((member) => member.id === id))) return;
  throw new EtcdError('lock-lost', 'Another member was removed before the change was made.');
}

/** S27: a healthy member leaves for a replacement only if a node can then join. */
async function checkReplacement(
  change: MembershipChange,
  checked: Checked,
  work: LockedWork,
): Promise<Checked> {
  if (change.kind !== 'remove' || change.ground.kind !== 'ordered') return checked;
  const { evidence, found } = checked;
  const member = replacedMember(change.memberId, evidence);
  if (member === undefined) return checked;
  const { endpoints, ownNode } = work.deps;
  const nodes = [...evidence.peers, ...(ownNode ? [ownNode()] : [])];
  const probe = { endpoints, callOptions: work.bounds, mayReturn: true, nodes };
  const refusal = await refuseFailingJoin(member, { ...evidence, found }, probe);
  // S25: that check can take seconds, in which another member may have failed.
  return refusal === null ? checkChange(change, work) : { ...checked, refusal };
}

/** S23: adds the known cause to etcd's refusal of a new member. */
function withKnownCause(
  error: unknown,
  change: MembershipChange,
  evidence: ClusterEvidence,
): unknown {
  const isUnhealthy = error instanceof EtcdError && error.code === 'unhealthy-cluster';
  const why = isUnhealthy && change.kind === 'addLearner' ? whyNoAddition(evidence) : null;
  if (!isUnhealthy || why === null) return error;
  return new EtcdError(error.code, `${error.message}: ${why}`, error);
}

/**
 * Returns true if the change would be wrong for a live member, so the leader must confirm that it
 * is dead. A stale learner, or a member that was asked to leave, is removed even if it is alive.
 */
function assumesMemberIsDead(change: MembershipChange): boolean {
  if (change.kind === 'move') return change.isUnheard;
  return change.kind === 'remove' && !['staleLearner', 'ordered'].includes(change.ground.kind);
}

/** S11: if the leader gives no evidence on the member to remove, asks the cloud instead. */
async function checkTermination(
  change: MembershipChange,
  { members, raft }: ClusterEvidence,
  { deps, bounds }: LockedWork,
): Promise<Pick<ClusterEvidence, 'isTerminated'>> {
  if (raft !== null || change.kind !== 'remove' || change.ground.kind !== 'gone') return {};
  const name = members.find(({ id }) => id === change.memberId)?.name;
  if (name === undefined || deps.isTerminated === undefined) return {};
  const signal = deadline(cloudTimeoutMs, bounds.signal);
  return { isTerminated: await deps.isTerminated(name, signal).catch(() => false) };
}

/** S14: looks up how often a member lost its disk in the last hour, and when it last did. */
async function recentDiskLosses(
  change: MembershipChange,
  leader: Observed['leader'],
  { deps, lock, bounds }: LockedWork,
): Promise<Pick<ClusterEvidence, 'recentDiskLosses'>> {
  if (change.kind !== 'remove' || change.ground.kind !== 'sameAddress') return {};
  const { peerUrl } = change.ground;
  const earlierLosses = lock.replacements.filter(
    (one) => one.peerUrl === peerUrl && one.memberId !== change.memberId,
  );
  const last = earlierLosses.at(-1);
  if (last === undefined) return {};
  // A follower would forward this to the leader's listed peer URL, which may be an old one.
  const remainingSeconds = await (leader ?? deps.endpoint).timeToLive(last.leaseId, bounds);
  const sinceMs = (hourSeconds - (remainingSeconds ?? 0)) * 1_000;
  return {
    recentDiskLosses: { memberIds: earlierLosses.map(({ memberId }) => memberId), sinceMs },
  };
}

interface Observed {
  readonly evidence: ClusterEvidence;
  /** The endpoint of each member that answered. */
  readonly found: ReadonlyMap<MemberId, EtcdEndpoint>;
  /** Undefined if the leader was not found. */
  readonly leader: EtcdEndpoint | undefined;
}

interface ObserveOptions {
  readonly asksRaft: boolean;
  /** S14: set if a member is about to be unavailable. With `briefly`, its etcd keeps running. */
  readonly stops?: 'briefly' | 'etcd';
  /** S25: before this member leaves, the leader is asked about other voters that do not answer. */
  readonly departingId?: MemberId | null;
}

export function observeOptionsFor(change: MembershipChange): ObserveOptions {
  const isDeparture = change.kind === 'remove' && change.ground.kind === 'ordered';
  return {
    asksRaft: assumesMemberIsDead(change),
    departingId: isDeparture ? change.memberId : null,
    ...(isDeparture && { stops: 'etcd' }),
  };
}

/** Observes the current cluster. The member list is read first, to know which members to query. */
export async function observe(
  { deps, lock, bounds }: LockedWork<ClusterDeps & Pick<MembershipDeps, 'ownNode'>>,
  { asksRaft, stops, departingId = null }: ObserveOptions,
): Promise<Observed> {
  const list = await deps.endpoint.memberList(bounds);
  const statusOptions = { signal: bounds.signal, timeoutMs: statusTimeoutMs };
  const answers = await queryMembers(list, deps.endpoints, statusOptions);
  const { statuses, found: endpointsById } = stops
    ? await withStalls(answers, bounds.signal)
    : answers;
  const leader = endpointsById.get(leaderStatus(statuses)?.memberId ?? '');
  const isOtherSilent = list.members.some(({ id }) => id !== departingId && !statuses[id]);
  const samplesRaftProgress = asksRaft || (departingId !== null && isOtherSilent);
  const raft =
    samplesRaftProgress && leader ? await sampleRaftProgress(leader, { deps, lock, bounds }) : null;
  const peers = deps.peers();
  const size = sizeOfCluster({ clusterId: list.clusterId, record: lock.size }, peers);
  const own = deps.ownNode?.();
  const nodes = own ? [own, ...peers] : peers;
  const evidence = {
    ...list,
    // S28: missing files never block a defragmentation, because it writes the database again.
    statuses: stops === 'etcd' ? withMissingFiles({ ...list, statuses }, nodes) : statuses,
    raft,
    peers,
    ...(deps.place && { places: [...peers, deps.place] }),
    ...desiredStateIn(size ?? deps),
    isLocked: lock.leaseId !== null,
    removedLastHour: lock.removedLastHour,
    ...(own?.removalMarks && { removalMarks: own.removalMarks }),
    unfinishedAdditions: lock.unfinishedAdditions,
    ...(lock.pause === undefined ? {} : { pause: lock.pause }),
  };
  return { evidence, found: endpointsById, leader };
}

/**
 * Reads each member's match index from the leader twice. Taking the lock was a write, and every
 * live member has it by the second read, one election timeout later. Null if the leader fails to
 * answer.
 */
async function sampleRaftProgress(
  leader: EtcdEndpoint,
  { deps, lock, bounds }: LockedWork<ClusterDeps>,
): Promise<RaftProgressPair | null> {
  try {
    if (lock.leaseId === null) await appendNoOpEntry(deps.endpoint, bounds);
    const first = await leader.raftProgress(bounds);
    await pause(sampleIntervalMs, deps.clock, bounds.signal);
    return { first, second: await leader.raftProgress(bounds) };
  } catch {
    return null;
  }
}

/** Revokes a nonexistent lease, which adds a raft entry even if the database is full. */
async function appendNoOpEntry(
  endpoint: EtcdEndpoint,
  bounds: LockedWork['bounds'],
): Promise<void> {
  await endpoint.revokeLease('1', bounds).catch((error) => {
    if (!(error instanceof EtcdError) || error.code !== 'not-found') throw error;
  });
}

/**
 * Records the change in etcd if this node still holds the lock. Keys with a one-hour lease count
 * removed voters and learners that were not promoted. Resolves to that lease, or to null if the
 * change is not counted.
 */
async function recordChange(
  change: MembershipChange,
  { members }: ClusterEvidence,
  { deps, lock, bounds }: LockedWork,
): Promise<LeaseId | null> {
  const voters = members.filter(({ learner }) => !learner).map(({ id }) => id);
  const learners = members.filter(({ learner }) => learner).map(({ id }) => id);
  const record = { id: lock.leaseId, change, by: deps.nodeName, voters, learners };
  const writes: Operation[] = [{ kind: 'put', key: changeKey, value: JSON.stringify(record) }];
  let leaseId: LeaseId | null = null;
  const putWithHourLease = async (key: string, value: unknown) => {
    if (lock.leaseId === null) return;
    leaseId = await deps.endpoint.grantLease(hourSeconds, bounds);
    writes.push({ kind: 'put', key, value: JSON.stringify(value), leaseId });
  };
  const isOrdered = change.kind === 'remove' && change.ground.kind === 'ordered';
  if (change.kind === 'remove' && !isOrdered && voters.includes(change.memberId)) {
    await putWithHourLease(removalKey(change.memberId), change.ground);
  }
  if (change.kind === 'addLearner') {
    await putWithHourLease(`${additionsPrefixOf(change.peerUrl)}${lock.leaseId}`, deps.nodeName);
  }
  if (change.kind === 'promote') {
    const urls = members.find(({ id }) => id === change.memberId)?.peerUrls ?? [];
    writes.push(...urls.map((url) => deletePrefix(additionsPrefixOf(url))));
  }
  // S25: the operator may have withdrawn the request in the meantime.
  const modRevision = lock.size?.modRevision ?? '0';
  const only = isOrdered ? [{ key: clusterRecordKey, modRevision }] : [];
  await writeUnderLock(deps.endpoint, lock, { writes, only, bounds });
  return leaseId;
}

/** S14: a change that etcd refused does not count toward the limit, unless this call fails. */
async function revokeCounter(leaseId: LeaseId, { deps, bounds }: LockedWork): Promise<void> {
  await deps.endpoint.revokeLease(leaseId, bounds).catch(() => undefined);
}

/** Deletes all keys of a prefix that ends in a slash. */
function deletePrefix(prefix: string): Operation {
  return { kind: 'delete', key: prefix, end: `${prefix.slice(0, -1)}0` };
}

/** Sends the change to etcd, and resolves to the id of the affected member. */
async function request(
  change: MembershipChange,
  { members, leader }: Pick<Observed, 'leader'> & Pick<ClusterEvidence, 'members'>,
  { deps: { endpoint }, bounds }: LockedWork,
): Promise<MemberId> {
  switch (change.kind) {
    case 'addLearner':
      return (await endpoint.addLearner([change.peerUrl], bounds)).memberId;
    case 'promote':
      // Another member would forward the request to the leader without the user's identity.
      await (leader ?? endpoint).promote(change.memberId, bounds);
      return change.memberId;
    case 'move':
      for (const { id, peerUrls } of respelled(members, change)) {
        await endpoint.setPeerUrls(id, peerUrls, bounds);
      }
      await endpoint.setPeerUrls(change.memberId, [change.peerUrl], bounds);
      return change.memberId;
    case 'relist':
      await endpoint.setPeerUrls(change.memberId, change.peerUrls, bounds);
      return change.memberId;
    case 'remove':
      await endpoint.remove(change.memberId, bounds);
      return change.memberId;
  }
}

/**
 * Returns the members that still have the target peer URL of a move, with that URL respelled. etcd
 * rejects duplicate URLs, so two members could never swap theirs, but it compares URLs as text.
 * Such a member therefore keeps its address, with capitals in the scheme, until it is moved too.
 * This does not affect whether other members can reach it.
 */
function respelled(
  members: readonly Member[],
  { memberId, peerUrl }: Extract<MembershipChange, { kind: 'move' }>,
): readonly Pick<Member, 'id' | 'peerUrls'>[] {
  const listed = members.flatMap(({ peerUrls }) => peerUrls);
  const spellings = [4, 3, 2, 1].map(
    (capitals) => peerUrl.slice(0, capitals).toUpperCase() + peerUrl.slice(capitals),
  );
  const unusedSpelling = spellings.find((url) => !listed.includes(url)) ?? peerUrl;
  return members
    .filter(({ id, peerUrls }) => id !== memberId && peerUrls.includes(peerUrl))
    .map(({ id, peerUrls }) => ({
      id,
      peerUrls: peerUrls.map((url) => (url === peerUrl ? unusedSpelling : url)),
    }));
}

/** @throws EtcdError if the list does not show the change, or belongs to another cluster. */
function verify(
  change: MembershipChange,
  memberId: MemberId,
  { before, after }: { readonly before: MemberList; readonly after: MemberList },
): void {
  if (after.clusterId !== before.clusterId) {
    const ids = `${before.clusterId} before and ${after.clusterId} after`;
    throw new EtcdError('wrong-cluster', `The cluster ID was ${ids} the change.`);
  }
  const member = after.members.find(({ id }) => id === memberId);
  const visible = {
    addLearner: member?.learner === true,
    promote: member?.learner === false,
    move: change.kind === 'move' && member?.peerUrls.includes(change.peerUrl) === true,
    relist: change.kind === 'relist' && hasSameUrls(member?.peerUrls ?? [], change.peerUrls),
    remove: member === undefined,
  }[change.kind];
  if (visible) return;
  const message = `etcd accepted "${describe(change)}", but its member list does not show it.`;
  throw new EtcdError('unexpected-answer', message);
}

function describe(change: MembershipChange): string {
  return change.kind === 'addLearner'
    ? `add learner ${change.peerUrl}`
    : `${change.kind} ${change.memberId}`;
}
