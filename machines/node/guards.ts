import type { HostSurvey } from '../disk-facts.ts';
import type { EtcdExitKind } from '../exit-facts.ts';
import type { ClusterAnswer, Fault, Member } from '../facts.ts';
import type { GossipKeyReading } from '../gossip-key-facts.ts';
import { comesOfAny } from '../lifecycle/ancestry.ts';
import { isRebuiltFrom } from '../lifecycle/decide-restore.ts';
import type { LifecyclePath } from '../lifecycle/decision.ts';
import { successorIn } from '../lifecycle/rejoin-rebuilt.ts';
import { rivalsOf } from '../lifecycle/succession.ts';
import {
  clientEndpoints,
  clusterBeside,
  etcdServes,
  firstLaunchNeverServed,
  foreignCluster,
  machinesMissed,
  membersMissed,
  ownListing,
  ownMember,
  ownPeerUrls,
  ownStatus,
  quorumIsHeld,
  storeIsNeeded,
  tendsCluster,
} from '../member/status.ts';
import { spareInFreeZone } from '../membership/zones.ts';
import { isBeside, isListedAt } from '../quorum.ts';
import { isListedOtherwise } from '../tls-migration/listing.ts';
import { secondDiskSeen } from './announcement.ts';
import type { NodeContext } from './context.ts';
import { takeSurvey } from './data-updates.ts';
import { rebuildMs } from './delays.ts';
import type { ChangeOutcome } from './effects.ts';

/**
 * The guards of the chart, by the names that it gives them; each reads as a sentence after "if".
 * Those of restores, snapshots and certificates are in files of their own.
 */
export { etcdServes, isSettled, isVoter, quorumIsHeld } from '../member/status.ts';

// What was decided.

export function decidedTo({ decision }: NodeContext, path: LifecyclePath): boolean {
  return decision?.kind === 'act' && decision.path === path;
}

export function isAdmitted({ decision }: NodeContext): boolean {
  return decision?.kind === 'act' && decision.isAdmitted === true;
}

export function decisionAsks({ decision }: NodeContext): boolean {
  return decision?.kind === 'ask';
}

export function decisionNoLongerAsks(context: NodeContext): boolean {
  return !decisionAsks(context);
}

export function decisionRefuses({ decision }: NodeContext): boolean {
  return decision?.kind === 'refuse';
}

export function decisionNoLongerRefuses(context: NodeContext): boolean {
  return !decisionRefuses(context);
}

/** A cluster is to begin, and not all of the required nodes are here. */
export function nodesAreMissing({ decision }: NodeContext): boolean {
  return decision?.kind === 'wait' && decision.rule === 'S7';
}

export function nodesAreNoLongerMissing(context: NodeContext): boolean {
  return !nodesAreMissing(context);
}

/** etcd says that its member was removed, and nothing that was heard from others confirms it. */
export function removalIsUnconfirmed({ removedByCluster, decision }: NodeContext): boolean {
  return removedByCluster && decision?.kind === 'wait' && decision.rule === 'S1';
}

export function removalIsNoLongerUnconfirmed(context: NodeContext): boolean {
  return !removalIsUnconfirmed(context);
}

export function missingMembersCanBePresumedLost(context: NodeContext): boolean {
  const canBe = presumptionIsAllowed(context) || machinesMissed(context).length > 0;
  return membersMissed(context) !== null && canBe;
}

export function presumptionIsAllowed({ settings }: NodeContext): boolean {
  return (settings.snapshots?.presumeLostAfterMs ?? null) !== null;
}

/** Others are missed than before, or a newer snapshot shows that those are alive. */
export function othersAreMissed(context: NodeContext): boolean {
  const index = context.storeOrigin?.raftIndex ?? null;
  return membersMissed(context) !== context.membersMissed || index !== context.indexWhenMissed;
}

// The data of this node.

export function storeNeedChanges(context: NodeContext, survey: HostSurvey): boolean {
  return storeIsNeeded(context) !== storeIsNeeded({ ...context, ...takeSurvey(context, survey) });
}

export function dataMustMove({ decision }: NodeContext): boolean {
  return decision?.kind === 'act' && decision.moveAside !== undefined;
}

export function runningDataMustMove(context: NodeContext): boolean {
  return dataMustMove(context) && !etcdIsNotRunning(context);
}

export function diskIsInTrouble(_: NodeContext, { code }: Fault): boolean {
  return ['E2D_DISK', 'E2D_DATA_DIR'].includes(code);
}

export function nothingIsWritten(_: NodeContext, { data }: HostSurvey): boolean {
  return data.kind === 'none';
}

// Its etcd, as a process and by what it answers.

export function etcdIsAdopted({ adoptedPid }: NodeContext): boolean {
  return adoptedPid !== null;
}

export function etcdIsNotRunning({ pid, adoptedPid }: NodeContext): boolean {
  return pid === null && adoptedPid === null;
}

export function etcdIsKeptOnExit({ settings }: NodeContext): boolean {
  return settings.keepEtcdOnExit;
}

/** etcd answers, whatever it says: an etcd that refuses a request is alive too. */
export function etcdAnswers({ probe }: NodeContext): boolean {
  if (probe === null) return false;
  return 'memberId' in probe.status || !['deadline', 'unavailable'].includes(probe.status.code);
}

export function etcdIsSilent(context: NodeContext): boolean {
  return !etcdAnswers(context);
}

export function nothingIsKnown({ probe }: NodeContext): boolean {
  return probe === null;
}

export function etcdFails(context: NodeContext): boolean {
  return context.probe !== null && !etcdServes(context);
}

export function quorumIsLost(context: NodeContext): boolean {
  return context.probe !== null && !quorumIsHeld(context);
}

/** The etcd at our own address is of another cluster than the identity says. */
export function clusterIsForeign({ probe }: Pick<NodeContext, 'probe'>): boolean {
  return probe !== null && 'code' in probe.status && probe.status.code === foreignCluster;
}

/**
 * S22: the data of one member is on two machines, and this node or one that it sees has the older
 * copy. An etcd that was adopted may have quorum, and is asked first.
 */
export function memberHasSecondDisk(context: NodeContext): boolean {
  const isUnasked = context.probe === null && context.adoptedPid !== null;
  return !isUnasked && !quorumIsHeld(context) && secondDiskSeen(context) !== null;
}

export function exitIs(
  _: NodeContext,
  { kind, is }: { readonly kind: EtcdExitKind; readonly is: EtcdExitKind },
): boolean {
  return kind === is;
}

/** Exits whose cause stays until somebody, or time, takes it away: they are tried again slowly. */
const obstructedExits: readonly EtcdExitKind[] = [
  'port-taken',
  'disk-full',
  'bad-flags',
  'newer-data',
  'data-dir-permissions',
];

export function exitIsObstructed(_: NodeContext, kind: EtcdExitKind): boolean {
  return obstructedExits.includes(kind);
}

/** Exits of an etcd that has not come as far as its data dir. */
const earlyExits: readonly EtcdExitKind[] = ['bad-flags', 'port-taken', 'data-dir-permissions'];

/**
 * The first launch of a plan came to nothing, and nothing was written: without this the node would
 * take itself for one that lost its disk (S8).
 */
export function launchIsUnused(context: NodeContext, kind: EtcdExitKind): boolean {
  return firstLaunchNeverServed(context) && earlyExits.includes(kind);
}

// Its member, and those of the others.

export function isLearner(context: NodeContext): boolean {
  return ownStatus(context)?.learner === true;
}

export function hasCaughtUp({ steadySinceMs, settings }: NodeContext, atMs: number): boolean {
  return steadySinceMs !== null && atMs - steadySinceMs >= settings.learnerSteadyMs;
}

/** etcd has its whole log well before it has applied it: by so much for each megabyte of data. */
const applyingMsPerMegabyte = 30;

/**
 * Our log has long caught up, but etcd does not open its client port. A new member announces itself
 * before it serves; if a snapshot comes in just then, the announcement is lost, and etcd waits
 * seven seconds before it tries again. Started anew, it announces itself at once.
 */
export function etcdIsMute(
  { muteSinceMs, settings, wasRoused, observation }: NodeContext,
  atMs: number,
): boolean {
  if (wasRoused || muteSinceMs === null) return false;
  const sizes = Object.values(observation?.statuses ?? {}).map(({ dbSizeBytes }) => dbSizeBytes);
  const applyingMs = Math.floor(Math.max(0, ...sizes) / 1_000_000) * applyingMsPerMegabyte;
  return atMs - muteSinceMs >= settings.muteGraceMs + applyingMs;
}

/**
 * The others look for our member where it is not, and it may be listed anew: it is alone, or has
 * another address now. Several members that were always listed otherwise find one another, and stay
 * as they are.
 */
export function isMisplaced({ identity, observation, settings }: NodeContext): boolean {
  const members = observation?.members ?? [];
  const own = members.find(({ id }) => id === identity.memberId);
  const mayMove = members.length === 1 || identity.movedFrom !== undefined;
  return mayMove && own !== undefined && !isListedAt(own, settings.peerUrl);
}

/** Our cluster serves without us, for it looks for this member at its old address. */
export function answerMissesUs(
  { identity, settings }: NodeContext,
  answer: ClusterAnswer,
): boolean {
  if (identity.movedFrom === undefined || answer.kind !== 'answers') return false;
  const own = answer.members.find(({ id }) => id === identity.memberId);
  return own !== undefined && !isListedAt(own, settings.peerUrl);
}

/**
 * The cluster has decided about the member's address. A refusal does not count if this node's etcd
 * runs already: that may be the etcd that the leader has just heard.
 */
export function addressIsDecided({ adoptedPid }: NodeContext, outcome: ChangeOutcome): boolean {
  if (outcome.kind !== 'refused') return outcome.kind === 'done';
  return outcome.refusal.rule === 'S22' && adoptedPid === null;
}

export function listingIsNew(context: NodeContext): boolean {
  return JSON.stringify(ownListing(context)) !== JSON.stringify(context.tlsListing);
}

/**
 * The member list has other schemes for our member than it is configured for. Never true for an
 * adopted etcd that still listens by the flags of an earlier start.
 */
export function schemesAreOutdated(context: NodeContext): boolean {
  const own = ownMember(context);
  if (own === undefined || own.learner || context.outdatedFlags !== null) return false;
  return quorumIsHeld(context) && isListedOtherwise(own, ownPeerUrls(context));
}

/**
 * A node without data waits beside a cluster that it is not, or no longer, a member of, and has not
 * written that down yet.
 */
export function standsByAnother(context: NodeContext): boolean {
  const { identity, data, decision, answer } = context;
  const { memberId, plan, standsBy } = identity;
  const isListed = answer.kind !== 'answers' || answer.members.some(({ id }) => id === memberId);
  const isSpare = plan === null && data.kind === 'none' && (memberId === null || !isListed);
  const clusterId = decision?.kind === 'wait' ? clusterBeside(context)?.clusterId : undefined;
  return isSpare && clusterId !== undefined && clusterId !== standsBy?.clusterId;
}

/**
 * Nodes of a rival cluster are alive. Our own members must be known too: the rival is then looked
 * for at their addresses.
 */
export function rivalsAreAlive(context: NodeContext): boolean {
  return context.observation !== null && rivalsOf(context).length > 0;
}

/**
 * Ours had quorum all the while that the rival was built: it missed the members that run the rival
 * for as long as that takes. After a shorter absence it is this node that slept, as a suspended
 * machine does without noticing (S17). A rival that runs on other machines alone came of a copy.
 */
export function rivalsWereMissed(context: NodeContext): boolean {
  const { observation, observedAtMs, silentSinceMs } = context;
  const rivals = rivalsOf(context);
  const sources = (observation?.members ?? []).filter((member) =>
    rivals.some((rival) => isBeside(rival, member)),
  );
  const missedMs = ({ id }: Member) => (observedAtMs ?? 0) - (silentSinceMs[id] ?? Infinity);
  const isMissed = sources.length === 0 || sources.some((one) => missedMs(one) >= rebuildMs);
  return rivalsAreAlive(context) && isMissed;
}

export function stoodStillForLong(_: NodeContext, delayMs: number): boolean {
  return delayMs >= rebuildMs;
}

/** A rival cluster is alive that this member has withstood before, and remembers. */
export function rivalsAreWithstood(context: NodeContext): boolean {
  const { withstood = [] } = context.identity;
  return rivalsAreAlive(context) && rivalsOf(context).some((one) => comesOfAny(one, withstood));
}

/** Another member of ours had quorum before it met the rival: all stay, or quorum is lost. */
export function matesWithstand({ identity: { clusterId }, peers }: NodeContext): boolean {
  return peers.some(
    (peer) => peer.liveness === 'alive' && peer.clusterId === clusterId && peer.withstands,
  );
}

export function rivalsAreGone(context: NodeContext): boolean {
  return !rivalsAreAlive(context);
}

/**
 * S15: the cluster that answered was restored from ours, wherever it is and whoever had it done.
 * While ours has only begun to serve again, a person has to choose between the two. One without
 * quorum counts only where ours was given up for it.
 */
export function clusterIsContinued(context: NodeContext, answer: ClusterAnswer): boolean {
  if (answer.kind !== 'answers') return successorIn(context, answer) !== null;
  return isRebuiltFrom(context.identity, answer);
}

/**
 * Kubernetes is to be told where clients find the cluster, and it is this node's duty. Beside a
 * rival cluster nobody moves the clients: what was last said stands until there is one again.
 */
export function endpointsAreOurs(context: NodeContext): boolean {
  const { settings, identity, observation } = context;
  const isWanted = settings.kubernetesService !== undefined && identity.lineage !== null;
  return isWanted && observation !== null && !rivalsAreAlive(context) && tendsCluster(context);
}

export function endpointsAreOthers(context: NodeContext): boolean {
  return !endpointsAreOurs(context);
}

export function endpointsHaveChanged(context: NodeContext): boolean {
  return JSON.stringify(clientEndpoints(context)) !== JSON.stringify(context.endpoints);
}

/** No other node that seeks a seat would spread the members better over their zones. */
export function nobodyIsPlacedBetter({ answer, peers, settings }: NodeContext): boolean {
  const members = answer.kind === 'answers' ? answer.members : [];
  return spareInFreeZone({ zone: settings.zone, members, peers }) === undefined;
}

// What gossip is encrypted with.

/** A file that cannot be used leaves everything as it was. */
export function gossipKeysAreNew(
  _: NodeContext,
  { inFile, inUse, problem }: GossipKeyReading,
): boolean {
  return problem === null && inFile.join() !== inUse.join();
}

/** S2: most members have other data than this one, and etcd did not compare it at its start. */
export function ownDataDiffers({ probe, identity }: NodeContext): boolean {
  const { dataVerdict, alarms = [] } = probe ?? {};
  const isNamed = dataVerdict?.kind === 'differing' && dataVerdict.names.includes(identity.name);
  return isNamed && dataVerdict.copies === undefined && !alarms.includes('corrupt');
}
