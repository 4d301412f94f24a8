import { sayOn } from '../advice/render.ts';
import { machine, option, runOn, setOptions, words } from '../advice/wording.ts';
import type { SnapshotOrigin } from '../backup/snapshot-facts.ts';
import { isOwnData } from '../backup/snapshot-id.ts';
import type { OwnData } from '../disk-facts.ts';
import type { Identity, Peer } from '../facts.ts';
import { isLoopbackPeerUrl } from '../quorum.ts';
import { abandonBackup, adviceOf, advise, runCommand, takeAction } from '../remedy.ts';
import { namedPoint } from '../suggested-command.ts';
import {
  ancestorsOf,
  areRivalReplacements,
  descendsFromAny,
  descentOf,
  lineageOfNode,
  wasDiscardedFor,
} from './ancestry.ts';
import { restoreAfterShutdown, waitForMissing } from './clean-shutdown.ts';
import type { CitedFacts, Decision } from './decision.ts';
import {
  bootstrapPeers,
  cite,
  dataClaim,
  type LifecycleFacts,
  lostMemberOf,
  namesOf,
  peersWithOtherStore,
  presentNodes,
  type ReachableAnswer,
  restoreArgs,
} from './lifecycle-facts.ts';
import { rebuiltElsewhere } from './rival-clusters.ts';
import { isBoundByRollback, isCalledBack } from './rollback.ts';

/**
 * S4: a node that acknowledged a restore is bound by it, whatever its data dir holds. If the plan
 * replaces existing data, etcd keeps running on that data until the plan needs this node to act.
 */
export function resumeRestore(facts: LifecycleFacts): Decision | null {
  const { plan } = facts.identity;
  if (plan === null || plan.stage === 'launched' || plan.plan.snapshot === undefined) return null;
  const hasData = facts.data.kind === 'readable';
  if (hasData && isBoundByRollback(facts.identity) && !isCalledBack(facts)) return null;
  const { id } = plan.plan.snapshot;
  const work = isOwnData(id) ? "recover from this node's data" : `restore snapshot ${id}`;
  return {
    kind: 'act',
    path: 'restore-from-snapshot',
    rule: 'S4',
    reason: `continuing to ${work}. This node has already ${plan.stage} plan ${plan.plan.id}`,
    facts: cite(facts, { planId: plan.plan.id, snapshot: plan.plan.snapshot.id }),
  };
}

/**
 * Follows an operator's request to discard a named lineage. The request was made on this node, or
 * on the node that proposes the restore. The latter counts only once the cluster has confirmed it.
 */
export function followRestoreRequest(facts: LifecycleFacts): Decision | null {
  const { order, identity, peers, vouchedPlan } = facts;
  if (identity.plan !== null) return null;
  if (order === null || order.kind === 'approve' || order.kind === 'callOff') {
    if (!isCalledBack(facts)) return null;
    const requester = peers.find(({ plan }) => plan?.id === vouchedPlan && plan?.proposal);
    return restoreOnRequest(facts, 'S2', `a rollback was requested on ${requester?.name}`);
  }
  if (order.kind === 'rebuild' && rebuiltElsewhere(facts) !== undefined) return null;
  return order.kind === 'goBack'
    ? restoreOnRequest(facts, 'S2', 'an operator requested a rollback')
    : restoreOnRequest(facts, 'S15', 'an operator requested a recovery on this node');
}

function restoreOnRequest(facts: LifecycleFacts, rule: 'S2' | 'S15', request: string): Decision {
  const usesOwnData = facts.order?.kind === 'rebuild' && facts.order.snapshotId === null;
  const lostWrites = usesOwnData ? 'that this node does not have' : 'after the restore point';
  return {
    kind: 'act',
    path: 'restore-from-snapshot',
    rule,
    reason:
      `${request}. Writes ${lostWrites} will be discarded ` +
      `(lineage ${facts.order?.lineage ?? facts.identity.lineage})`,
    facts: cite(facts, { lineage: facts.identity.lineage }),
  };
}

type Voter = SnapshotOrigin['voters'][number];
type Remembered = Pick<Identity, 'lineage' | 'clusterId' | 'withstood' | 'parent' | 'ancestors'> &
  Partial<Pick<Identity, 'plan'>>;
type ReachableCluster = Pick<ReachableAnswer, 'clusterId' | 'record'>;

/**
 * S15: tells whether another reachable cluster continues this node's lineage, at an operator's
 * request or because all its data was lost. Also true if both clusters replace the same lineage.
 */
export function isRebuiltFrom(own: Remembered, { clusterId, record }: ReachableCluster): boolean {
  if (record === null || clusterId === own.clusterId) return false;
  if (descendsFromAny(descentOf(record), own.withstood ?? [])) return false;
  if (ancestorsOf(record).some(({ lineage }) => lineage === lineageOfNode(own))) return true;
  // A freshly restored node has no cluster yet, so the cluster that answers may be its own.
  const isSettled = own.lineage !== null && !wasDiscardedFor(own, record.lineage);
  return isSettled && areRivalReplacements(own, record);
}

/** Decides what to do when all disks are lost and the backup store holds a snapshot (S4). */
export function decideRestore(facts: LifecycleFacts, situation: string): Decision {
  return (
    askAboutStores(facts, situation) ??
    askAboutSharing(facts, situation) ??
    askAboutContents(facts, situation) ??
    askAboutUnencrypted(facts, situation) ??
    askAboutNewest(facts, situation) ??
    askAboutExternal(facts, situation) ??
    decideSnapshot(facts, situation)
  );
}

/** S4: one of the backup stores may be an old location, while another has the newest snapshot. */
function askAboutStores(facts: LifecycleFacts, situation: string): Decision | null {
  const others = peersWithOtherStore(facts);
  if (isRestoreRequested(facts) || others.length === 0) return null;
  return {
    kind: 'ask',
    rule: 'S4',
    reason:
      `${situation}, but they use different backup stores: ${facts.storeUrl} on this node, ` +
      `${others.map(({ name, storeUrl }) => `${storeUrl} on ${name}`).join(', ')}`,
    ...advise(
      takeAction(
        'change-flags',
        words`${runOn('each node', 'snapshot', 'list')} to find the backup store with the newest snapshot. ${setOptions(['that ', option('snapshot-backup-url')], { nodes: 'all nodes' })}.`,
      ),
    ),
    facts: cite(facts, { present: presentNodes(facts) }),
  };
}

/** S4: a local directory with the same path on each machine is not a shared backup store. */
function askAboutSharing(facts: LifecycleFacts, situation: string): Decision | null {
  const others = bootstrapPeers(facts).filter(({ storeIsEmpty }) => storeIsEmpty);
  if (isRestoreRequested(facts) || others.length === 0) return null;
  const names = namesOf(others);
  return {
    kind: 'ask',
    rule: 'S4',
    reason:
      `${situation}, but the backup store ${facts.storeUrl} is not shared. It has snapshots on ` +
      `this node and is empty on ${names}`,
    ...advise(
      takeAction(
        'repair-backup-store',
        words`Mount the same share on all ${machine}s, or copy its contents to ${names}.`,
      ),
    ),
    facts: cite(facts, { present: presentNodes(facts) }),
  };
}

/**
 * S4: directories with the same path but different snapshots are separate backup stores, and only
 * one may have the newest snapshot. No node restores until all have reported what they see.
 */
function askAboutContents(facts: LifecycleFacts, situation: string): Decision | null {
  const { storeContent, storeUrl } = facts;
  if (isRestoreRequested(facts) || storeContent === null) return null;
  const others = bootstrapPeers(facts).filter((peer) => peer.storeUrl === storeUrl);
  const cited = cite(facts, { present: presentNodes(facts) });
  const unread = others.filter((peer) => peer.storeContent === undefined);
  if (unread.length > 0) {
    const reason = `${situation}. Waiting for ${namesOf(unread)} to read the backup store`;
    return { kind: 'wait', rule: 'S1', reason, facts: cited };
  }
  const differing = others.filter((peer) => peer.storeContent !== storeContent);
  if (differing.length === 0) return null;
  const coordinator = differing.find((peer) => proposesRestoreWithUs(peer, facts));
  if (coordinator !== undefined) {
    const reason =
      `${situation}. The backup store has changed since ${coordinator.name} proposed a restore. ` +
      'Waiting for that node to read it again';
    return { kind: 'wait', rule: 'S1', reason, facts: cited };
  }
  const found =
    `${situation}, but this node and ${namesOf(differing)} see different snapshots in ` +
    `${storeUrl}`;
  if (!facts.storesDiffer) {
    const reason = `${found}. Checking again, in case an upload is in progress`;
    return { kind: 'wait', rule: 'S1', reason, facts: { ...cited, isCompared: true } };
  }
  return {
    kind: 'ask',
    rule: 'S4',
    reason: sayOn(facts.platform)`${found}. The backup store is not shared by all ${machine}s`,
    ...advise(
      takeAction(
        'repair-backup-store',
        words`Mount the same share on all ${machine}s, or copy the snapshots of each ${machine} to all others.`,
      ),
    ),
    facts: cited,
  };
}

/** S34: only an operator knows whether an unencrypted backup is the cluster's own. */
function askAboutUnencrypted(facts: LifecycleFacts, situation: string): Decision | null {
  const { unencryptedPoint, storePoint, storeSentence } = facts;
  if (isRestoreRequested(facts) || unencryptedPoint === undefined) return null;
  const when = 'To restore the newest encrypted backup';
  const lack = storePoint === null ? '. No usable encrypted backup of this cluster was found' : '';
  return {
    kind: 'ask',
    rule: 'S34',
    reason: `${situation}. Backup encryption is on, but ${storeSentence}${lack}`,
    ...adviceOf([
      ...(storePoint === null ? [] : [runCommand(restoreArgs(facts), { when })]),
      runCommand(['restore', namedPoint(unencryptedPoint)], {
        when: 'Only if you know that your cluster wrote the unencrypted backup',
      }),
    ]),
    facts: cite(facts, { present: presentNodes(facts) }),
  };
}

/**
 * S1: an incomplete or outdated copy of the backup store looks complete to a node that never saw
 * newer snapshots in it. Therefore any node can block the restore.
 */
function askAboutNewest(facts: LifecycleFacts, situation: string): Decision | null {
  if (isRestoreRequested(facts)) return null;
  const peersMissingSnapshot = bootstrapPeers(facts).filter(({ storeIsInDoubt }) => storeIsInDoubt);
  if (facts.store !== 'inDoubt' && peersMissingSnapshot.length === 0) return null;
  const storeProblem =
    facts.store === 'inDoubt'
      ? (facts.storeSentence ?? 'the newest snapshot is missing')
      : `a newer snapshot, known to ${namesOf(peersMissingSnapshot)}, cannot be read from the backup store`;
  return {
    kind: 'ask',
    rule: 'S1',
    reason: `${situation}, but ${storeProblem}`,
    ...advise(
      takeAction(
        'repair-backup-store',
        'Make that snapshot usable: supply its encryption key, its etcd version or its missing files.',
      ),
      ...(facts.storePoint === null
        ? []
        : [runCommand(restoreArgs(facts), { when: 'To restore the newest point without it' })]),
      takeAction(
        'choose-backup',
        'If it is permanently lost, pick another from "e2d snapshot list" and run "e2d restore ID".',
      ),
      abandonBackup(),
    ),
    facts: cite(facts, { present: presentNodes(facts) }),
  };
}

/** S2: nothing can show that a cluster which e2d does not manage has stopped. */
function askAboutExternal(facts: LifecycleFacts, situation: string): Decision | null {
  if (isRestoreRequested(facts) || !facts.origin?.isExternal) return null;
  return {
    kind: 'ask',
    rule: 'S2',
    reason: `${situation}. The backup store was written by e2d backup, from a cluster that may still be running`,
    ...advise(
      takeAction('start-members', 'If that cluster runs or can be started, keep using it.'),
      runCommand(restoreArgs(facts), { when: 'To restore that backup here' }),
      takeAction(
        'change-flags',
        words`For an empty cluster, use another ${option('snapshot-backup-url')}.`,
      ),
    ),
    facts: cite(facts, { present: presentNodes(facts) }),
  };
}

function decideSnapshot(facts: LifecycleFacts, situation: string): Decision {
  const { store, order, restorePolicy } = facts;
  const cited = cite(facts, { present: presentNodes(facts) });
  const coordinator = facts.peers.find((peer) => proposesRestoreWithUs(peer, facts));
  const request =
    order?.kind === 'approve'
      ? 'an operator approved the restore'
      : `${coordinator?.name} proposes the restore`;
  const isRequested = order?.kind === 'approve' || coordinator !== undefined;
  // The node that proposes a restore has checked the snapshot's voters, but may not know of others.
  const named = (facts.origin?.voters ?? []).map(({ id }) => id);
  const needsCheck = ({ id }: Voter) => !isRequested || !named.includes(id);
  const elsewhere = isRestoreRequested(facts) ? [] : votersElsewhere(facts).filter(needsCheck);
  // The address and machine are included because another node may have the name by now.
  const missing = elsewhere
    .map(({ name, peerUrls, machine }) =>
      [name || 'a member', `at ${peerUrls[0]}`, ...(machine ? [`on ${machine}`] : [])].join(' '),
    )
    .join(', ');
  if (missing !== '' && missing !== facts.membersPresumedLost) {
    const missed = { ...cited, membersMissed: missing, ...machinesOf(elsewhere) };
    return (
      restoreAfterShutdown(facts, { situation, missing, cited }) ??
      waitForMissing(facts, { situation, missing, cited: missed })
    );
  }
  if (isRequested || (store === 'snapshot' && restorePolicy === 'auto')) {
    return {
      kind: 'act',
      path: 'restore-from-snapshot',
      rule: 'S4',
      reason:
        `${situation}. The backup store has a ` +
        `snapshot${isRequested ? `, and ${request}` : ' of the cluster'}`,
      facts: cited,
    };
  }
  if (store === 'ambiguous') {
    const question = facts.storeSentence ?? 'The backup store has several lineages';
    return {
      kind: 'ask',
      rule: 'S6',
      reason: `${situation}. ${question.replace(/\.$/, '')}`,
      ...advise(
        takeAction(
          'choose-backup',
          'Pick a snapshot of the right lineage from "e2d snapshot list", and run "e2d restore ID@latest".',
        ),
      ),
      facts: cited,
    };
  }
  return {
    kind: 'ask',
    rule: 'S4',
    reason: `${situation}. The backup store has a snapshot, but the restore policy is manual`,
    ...advise(
      runCommand(restoreArgs(facts)),
      takeAction(
        'choose-backup',
        'For an earlier state, pick a snapshot from "e2d snapshot list" and run "e2d restore ID".',
      ),
    ),
    facts: cited,
  };
}

/**
 * S2: returns the last known voters of the lost cluster. This machine's record may be newer than
 * the snapshot. It is used if both describe the same cluster, which a shared member id shows.
 */
function lastVoters(
  { raftIndex = Number.POSITIVE_INFINITY, voters }: SnapshotOrigin,
  data: OwnData,
): SnapshotOrigin['voters'] {
  const { index = 0, voters: known = [] } = (data.kind === 'none' && data.lost) || {};
  const inSnapshot = new Map(voters.map((voter) => [voter.id, voter]));
  if (index <= raftIndex || !known.some(({ id }) => inSnapshot.has(id))) return voters;
  return known.map((voter) => ({ ...inSnapshot.get(voter.id), ...voter }));
}

/**
 * S2: finds the voters of the lost cluster that are not among the nodes here. A machine that is
 * only down will return with its data. New machines therefore do not restore automatically in its
 * place, unless the operator has configured how long to wait.
 */
function votersElsewhere(facts: LifecycleFacts): SnapshotOrigin['voters'] {
  const { origin, identity } = facts;
  if (origin === null) return [];
  const lostMember = lostMemberOf(facts.data)?.memberId;
  const { machine, machineIsUnknown } = facts;
  const data = dataClaim(facts.data, identity);
  const own = { ...identity, data, lostMember, machine, machineIsUnknown };
  const initialNodes = [own, ...bootstrapPeers(facts)];
  // Returns the nodes here that may be this voter, judging by address, name and member id.
  const inPlaceOf = ({ id = '', name, peerUrls }: Voter) =>
    initialNodes.filter((node) => {
      if (node === own && id === lostMember) return true;
      const isAtSameAddress = peerUrls.includes(node.peerUrl) && !isLoopbackPeerUrl(node.peerUrl);
      // A new machine may have the address of one that is only switched off. A member that never
      // served has no name, so only its address identifies it. An unnamed node lost its generated
      // name with its disk, but its machine remembers which member it was.
      const isKnown = node.name === name || name === '' || node.lostMember === id;
      return node.data === 'lost'
        ? isAtSameAddress || node.name === name
        : isAtSameAddress && isKnown;
    });
  const voters = lastVoters(origin, facts.data);
  const areSuccessors =
    voters.every((voter) => inPlaceOf(voter).length === 0) &&
    initialNodes.every(({ data }) => data === 'lost') &&
    wasMemberAfter(origin, facts);
  if (areSuccessors) return [];
  return voters.filter((voter) => !inPlaceOf(voter).some((node) => mayShareMachine(node, voter)));
}

/**
 * A new machine may also have the name of one that is only switched off, but never its cloud
 * instance id. Until the cloud has returned that id, it counts as a different machine (S1).
 */
function mayShareMachine(
  node: { readonly machine?: string | null; readonly machineIsUnknown?: boolean },
  { machine: there }: Voter,
): boolean {
  if (!there) return true;
  return node.machine ? node.machine === there : !node.machineIsUnknown;
}

/**
 * S2: tells whether this node was still a member after the snapshot was taken. If so, the nodes
 * that lost their data with it are the cluster's last members, whoever the snapshot lists.
 * Otherwise they may be early members whose replacements are only switched off.
 */
function wasMemberAfter(
  { lineage, raftIndex = Number.POSITIVE_INFINITY }: SnapshotOrigin,
  { data, identity }: Pick<LifecycleFacts, 'data' | 'identity'>,
): boolean {
  if (identity.standsBy !== undefined) return false;
  // A restored cluster starts a new raft index, so the indexes cannot be compared.
  if (ancestorsOf(identity).some((one) => one.lineage === lineage)) return true;
  const { index = 0 } = (data.kind === 'none' && data.lost) || {};
  return lineage === identity.lineage && index > raftIndex;
}

/**
 * Cites the voters' instance ids, if all are known, so that the cloud can confirm they are gone.
 */
function machinesOf(voters: SnapshotOrigin['voters']): CitedFacts {
  const machines = voters.flatMap(({ machine }) => machine ?? []);
  return machines.length < voters.length ? {} : { machinesMissed: machines.join(' ') };
}

/**
 * Tells whether an operator requested the restore, which overrides doubts about the backup store. A
 * request to one node counts for all nodes (S1).
 */
export function isRestoreRequested(facts: LifecycleFacts): boolean {
  const hosts = facts.peers.filter((peer) => proposesRestoreWithUs(peer, facts));
  const isRequestedOnPeer = hosts.some(({ plan }) => plan?.proposal?.snapshot?.isOrdered === true);
  return facts.order?.kind === 'approve' || isRequestedOnPeer;
}

/**
 * Tells whether a peer coordinates a restore that includes this node. A launched plan is over, and
 * its request does not count for the next loss (S4).
 */
function proposesRestoreWithUs({ liveness, plan }: Peer, { identity }: LifecycleFacts): boolean {
  const proposal = plan?.proposal;
  return (
    liveness === 'alive' &&
    plan?.stage !== 'launched' &&
    proposal?.snapshot !== undefined &&
    proposal.nodeIds.includes(identity.nodeId)
  );
}
