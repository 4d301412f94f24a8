import type { SnapshotOrigin } from '../backup/snapshot-facts.ts';
import { isOwnData } from '../backup/snapshot-id.ts';
import type { OwnData } from '../disk-facts.ts';
import type { Identity, Peer } from '../facts.ts';
import { isEverybodys } from '../quorum.ts';
import { abandonBackup, advise, runCommand, takeAction } from '../remedy.ts';
import {
  ancestorsOf,
  areRivalHeirs,
  comesOfAny,
  descentOf,
  lineageOfNode,
  wasGivenUpFor,
} from './ancestry.ts';
import { restoreAfterShutdown, waitForMissing } from './clean-shutdown.ts';
import type { CitedFacts, Decision } from './decision.ts';
import { isBoundToGoBack, isCalledBack } from './going-back.ts';
import {
  type Answering,
  cite,
  dataClaim,
  foundingPeers,
  type LifecycleFacts,
  lostMemberOf,
  namesOf,
  peersWithOtherStore,
  presentNodes,
} from './lifecycle-facts.ts';
import { rebuiltElsewhere } from './succession.ts';

/**
 * S4: a node that acknowledged a restore is bound by it, whatever lies in its data dir. Data that
 * the plan is to replace is run until the plan asks something of this node.
 */
export function resumeRestore(facts: LifecycleFacts): Decision | null {
  const { plan } = facts.identity;
  if (plan === null || plan.stage === 'launched' || plan.plan.snapshot === undefined) return null;
  const hasData = facts.data.kind === 'readable';
  if (hasData && isBoundToGoBack(facts.identity) && !isCalledBack(facts)) return null;
  const { id } = plan.plan.snapshot;
  const work = isOwnData(id) ? 'recover from its own data' : `restore snapshot ${id}`;
  return {
    kind: 'act',
    path: 'restore-from-snapshot',
    rule: 'S4',
    reason: `this node has ${plan.stage} plan ${plan.plan.id} to ${work}, and goes on with it`,
    facts: cite(facts, { planId: plan.plan.id, snapshot: plan.plan.snapshot.id }),
  };
}

/**
 * An operator gave up a lineage by its name: here, or on the node that proposes the restore, which
 * counts once the cluster itself has confirmed it.
 */
export function obeyOrder(facts: LifecycleFacts): Decision | null {
  const { order, identity, peers, vouchedPlan } = facts;
  if (identity.plan !== null) return null;
  if (order === null || order.kind === 'approve' || order.kind === 'callOff') {
    if (!isCalledBack(facts)) return null;
    const orderer = peers.find(({ plan }) => plan?.id === vouchedPlan && plan?.proposal);
    return restoreOnOrder(facts, 'S2', `${orderer?.name} was told to have the cluster go back`);
  }
  if (order.kind === 'rebuild' && rebuiltElsewhere(facts) !== undefined) return null;
  return order.kind === 'goBack'
    ? restoreOnOrder(facts, 'S2', 'an operator has the cluster go back')
    : restoreOnOrder(facts, 'S15', 'an operator has the cluster built anew from this node');
}

function restoreOnOrder(facts: LifecycleFacts, rule: 'S2' | 'S15', told: string): Decision {
  const isOwn = facts.order?.kind === 'rebuild' && facts.order.snapshotId === null;
  const lost = isOwn ? 'beyond the data of this node' : 'after the snapshot';
  return {
    kind: 'act',
    path: 'restore-from-snapshot',
    rule,
    reason: `${told}, and gives up what lineage ${facts.order?.lineage ?? facts.identity.lineage} wrote ${lost}`,
    facts: cite(facts, { lineage: facts.identity.lineage }),
  };
}

type Voter = SnapshotOrigin['voters'][number];
type Remembered = Pick<Identity, 'lineage' | 'clusterId' | 'withstood' | 'parent' | 'ancestors'> &
  Partial<Pick<Identity, 'plan'>>;
type Heard = Pick<Answering, 'clusterId' | 'record'>;

/**
 * S15: tells whether another cluster that answers continues this node's lineage, by the word of an
 * operator or because all had lost it; or was built in the place of the same one as ours.
 */
export function isRebuiltFrom(own: Remembered, { clusterId, record }: Heard): boolean {
  if (record === null || clusterId === own.clusterId) return false;
  if (comesOfAny(descentOf(record), own.withstood ?? [])) return false;
  if (ancestorsOf(record).some(({ lineage }) => lineage === lineageOfNode(own))) return true;
  // One that has just been restored has no cluster of its own yet, and may hear of the very one.
  const isSettled = own.lineage !== null && !wasGivenUpFor(own, record.lineage);
  return isSettled && areRivalHeirs(own, record);
}

/** All disks are lost, and the store holds a snapshot (S4). */
export function decideRestore(facts: LifecycleFacts, everyone: string): Decision {
  return (
    askAboutStores(facts, everyone) ??
    askAboutSharing(facts, everyone) ??
    askAboutContents(facts, everyone) ??
    askAboutNewest(facts, everyone) ??
    decideSnapshot(facts, everyone)
  );
}

/** S4: one of the stores may be left over from an older place, and the newest is in another. */
function askAboutStores(facts: LifecycleFacts, everyone: string): Decision | null {
  const others = peersWithOtherStore(facts);
  if (isOrderedToRestore(facts) || others.length === 0) return null;
  return {
    kind: 'ask',
    rule: 'S4',
    reason: `${everyone} and none has data, but they look for snapshots in different places: ${facts.storeUrl} here, ${others.map(({ name, storeUrl }) => `${storeUrl} on ${name}`).join(', ')}`,
    ...advise(
      takeAction(
        'change-flags',
        'Run "e2d snapshot list" on each node to find the backup store with the newest snapshot. Restart all nodes with that --snapshot-backup-url.',
      ),
    ),
    facts: cite(facts, { present: presentNodes(facts) }),
  };
}

/** S4: a folder of the same name on each machine is not one store. */
function askAboutSharing(facts: LifecycleFacts, everyone: string): Decision | null {
  const others = foundingPeers(facts).filter(({ storeIsEmpty }) => storeIsEmpty);
  if (isOrderedToRestore(facts) || others.length === 0) return null;
  const names = namesOf(others);
  return {
    kind: 'ask',
    rule: 'S4',
    reason: `${everyone} and none has data, and the store ${facts.storeUrl} holds snapshots as this node sees it, but is empty on ${names}: it is not the same place on all machines`,
    ...advise(
      takeAction(
        'repair-backup-store',
        `Mount the same share on all machines, or copy its contents to ${names}.`,
      ),
    ),
    facts: cite(facts, { present: presentNodes(facts) }),
  };
}

/**
 * S4: folders of one name with different snapshots are several stores, and the newest snapshot is
 * in one of them. Nobody restores before all have said what they see.
 */
function askAboutContents(facts: LifecycleFacts, everyone: string): Decision | null {
  const { storeContent, storeUrl } = facts;
  if (isOrderedToRestore(facts) || storeContent === null) return null;
  const others = foundingPeers(facts).filter((peer) => peer.storeUrl === storeUrl);
  const cited = cite(facts, { present: presentNodes(facts) });
  const unread = others.filter((peer) => peer.storeContent === undefined);
  if (unread.length > 0) {
    const reason = `${everyone} and none has data, and the snapshot store is still to be read by ${namesOf(unread)}`;
    return { kind: 'wait', rule: 'S1', reason, facts: cited };
  }
  const differing = others.filter((peer) => peer.storeContent !== storeContent);
  if (differing.length === 0) return null;
  const host = differing.find((peer) => invites(peer, facts));
  if (host !== undefined) {
    const reason = `${everyone} and none has data, and the snapshot store has changed since ${host.name} read it to propose a restore: it is to look again`;
    return { kind: 'wait', rule: 'S1', reason, facts: cited };
  }
  const found = `${everyone} and none has data, and ${storeUrl} holds other snapshots here than on ${namesOf(differing)}`;
  if (!facts.storesDiffer) {
    const reason = `${found}: all look again, for somebody may be writing there`;
    return { kind: 'wait', rule: 'S1', reason, facts: { ...cited, isCompared: true } };
  }
  return {
    kind: 'ask',
    rule: 'S4',
    reason: `${found}: it is not the same place on all machines`,
    ...advise(
      takeAction(
        'repair-backup-store',
        'Mount the same share on all machines, or copy the snapshots of each machine to all others.',
      ),
    ),
    facts: cited,
  };
}

/**
 * S1: a store that is being copied back, or is an older copy, looks complete to a node that has not
 * seen more in it. So every node has a say.
 */
function askAboutNewest(facts: LifecycleFacts, everyone: string): Decision | null {
  if (isOrderedToRestore(facts)) return null;
  const doubters = foundingPeers(facts).filter(({ storeIsInDoubt }) => storeIsInDoubt);
  if (facts.store !== 'inDoubt' && doubters.length === 0) return null;
  const doubt =
    facts.store === 'inDoubt'
      ? (facts.storeSentence ?? 'the newest snapshot is missed')
      : `${namesOf(doubters)} knows of a newer snapshot than can be read in the store now`;
  return {
    kind: 'ask',
    rule: 'S1',
    reason: `${everyone} and none has data, but ${doubt}`,
    ...advise(
      takeAction(
        'repair-backup-store',
        'Make that snapshot usable: supply its encryption key, its etcd version or its missing files.',
      ),
      takeAction(
        'choose-backup',
        'If it is permanently lost, pick another from "e2d snapshot list" and run "e2d restore ID".',
      ),
      abandonBackup(),
    ),
    facts: cite(facts, { present: presentNodes(facts) }),
  };
}

function decideSnapshot(facts: LifecycleFacts, everyone: string): Decision {
  const { store, order, restorePolicy } = facts;
  const cited = cite(facts, { present: presentNodes(facts) });
  const host = facts.peers.find((peer) => invites(peer, facts));
  const told = order?.kind === 'approve' ? 'an operator approved it' : `${host?.name} proposes it`;
  const isTold = order?.kind === 'approve' || host !== undefined;
  // Who proposes a restore has looked for those that the snapshot names, and may know of no others.
  const named = (facts.origin?.voters ?? []).map(({ id }) => id);
  const isInQuestion = ({ id }: Voter) => !isTold || !named.includes(id);
  const elsewhere = isOrderedToRestore(facts) ? [] : votersElsewhere(facts).filter(isInQuestion);
  // By its address and machine too: another node may have its name by now.
  const missing = elsewhere
    .map(({ name, peerUrls, machine }) =>
      [name || 'a member', `at ${peerUrls[0]}`, ...(machine ? [`on ${machine}`] : [])].join(' '),
    )
    .join(', ');
  if (missing !== '' && missing !== facts.membersPresumedLost) {
    const missed = { ...cited, membersMissed: missing, ...machinesOf(elsewhere) };
    return (
      restoreAfterShutdown(facts, { everyone, missing, cited }) ??
      waitForMissing(facts, { everyone, missing, cited: missed })
    );
  }
  if (isTold || (store === 'snapshot' && restorePolicy === 'auto')) {
    return {
      kind: 'act',
      path: 'restore-from-snapshot',
      rule: 'S4',
      reason: `${everyone}, none has data, and the store holds a snapshot${isTold ? `; ${told}` : ' of the cluster'}`,
      facts: cited,
    };
  }
  if (store === 'ambiguous') {
    return {
      kind: 'ask',
      rule: 'S6',
      reason: `${everyone}, none has data, and the store holds snapshots of several lineages, of which none continues the other`,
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
    reason: `${everyone}, none has data, and the store holds a snapshot; the restore policy is manual`,
    ...advise(
      runCommand(['restore', 'latest']),
      takeAction(
        'choose-backup',
        'For an earlier state, pick a snapshot from "e2d snapshot list" and run "e2d restore ID".',
      ),
    ),
    facts: cited,
  };
}

/**
 * S2: returns the last voters of the lost cluster that are known here. This machine may remember a
 * later time than that of the snapshot, if both tell of one cluster: its members have the same ids.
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
 * S2: finds the voters of the lost cluster that are none of the nodes here. A machine that is
 * only away has its data, and comes back with it. So new machines in its place do not restore by
 * themselves, unless the operator chose beforehand how long to wait.
 */
function votersElsewhere(facts: LifecycleFacts): SnapshotOrigin['voters'] {
  const { origin, identity } = facts;
  if (origin === null) return [];
  const lostMember = lostMemberOf(facts.data)?.memberId;
  const { machine, machineIsUnknown } = facts;
  const data = dataClaim(facts.data, identity);
  const own = { ...identity, data, lostMember, machine, machineIsUnknown };
  const founders = [own, ...foundingPeers(facts)];
  const inPlaceOf = ({ id = '', name, peerUrls }: Voter) =>
    founders.filter((node) => {
      if (node === own && id === lostMember) return true;
      const isAtHome = peerUrls.includes(node.peerUrl) && !isEverybodys(node.peerUrl);
      // A new machine may have been given the address of one that is only switched off. A member
      // has no name before it has served: then only the address tells. A node that was given none
      // has lost it with its disk: its machine remembers which member it was.
      const isKnown = node.name === name || name === '' || node.lostMember === id;
      return node.data === 'lost' ? isAtHome || node.name === name : isAtHome && isKnown;
    });
  const voters = lastVoters(origin, facts.data);
  const areSuccessors =
    voters.every((voter) => inPlaceOf(voter).length === 0) &&
    founders.every(({ data }) => data === 'lost') &&
    wasMemberAfter(origin, facts);
  if (areSuccessors) return [];
  return voters.filter((voter) => !inPlaceOf(voter).some((node) => mayShareMachine(node, voter)));
}

/**
 * A new machine may have the name of one that is only switched off, too; never its cloud's id.
 * While the cloud has yet to tell that, it counts as another machine (S1).
 */
function mayShareMachine(
  node: { readonly machine?: string | null; readonly machineIsUnknown?: boolean },
  { machine: there }: Voter,
): boolean {
  if (!there) return true;
  return node.machine ? node.machine === there : !node.machineIsUnknown;
}

/**
 * S2: tells whether this node was still a member after the snapshot. Then those who lost the
 * cluster with it are its last members, whoever was when it was taken. Else they may be its first
 * ones, and those who came in their place are only switched off.
 */
function wasMemberAfter(
  { lineage, raftIndex = Number.POSITIVE_INFINITY }: SnapshotOrigin,
  { data, identity }: Pick<LifecycleFacts, 'data' | 'identity'>,
): boolean {
  if (identity.standsBy !== undefined) return false;
  // A restored cluster counts its index anew.
  if (ancestorsOf(identity).some((one) => one.lineage === lineage)) return true;
  const { index = 0 } = (data.kind === 'none' && data.lost) || {};
  return lineage === identity.lineage && index > raftIndex;
}

/** The machines of these voters, of which a cloud may say that they are gone, if all are known. */
function machinesOf(voters: SnapshotOrigin['voters']): CitedFacts {
  const machines = voters.flatMap(({ machine }) => machine ?? []);
  return machines.length < voters.length ? {} : { machinesMissed: machines.join(' ') };
}

/**
 * Tells whether an operator ordered the restore, which settles what the store leaves in doubt. An
 * order to one node counts for all (S1).
 */
export function isOrderedToRestore(facts: LifecycleFacts): boolean {
  const hosts = facts.peers.filter((peer) => invites(peer, facts));
  const isInvited = hosts.some(({ plan }) => plan?.proposal?.snapshot?.isOrdered === true);
  return facts.order?.kind === 'approve' || isInvited;
}

/** Another node coordinates a restore, and names this one as a part of it. */
function invites({ liveness, plan }: Peer, { identity }: LifecycleFacts): boolean {
  const proposal = plan?.proposal;
  return (
    liveness === 'alive' &&
    proposal?.snapshot !== undefined &&
    proposal.nodeIds.includes(identity.nodeId)
  );
}
