import { sayOn } from '../advice/render.ts';
import { clusterSize, machine, option, words } from '../advice/wording.ts';
import { countOf } from '../phrases.ts';
import { advise, type Remedy, resetNodes, restartWith, runCommand, takeAction } from '../remedy.ts';
import type { Decision } from './decision.ts';
import { hasReachedSize } from './identity-at-start.ts';
import {
  bootstrapPeers,
  cite,
  type LifecycleFacts,
  lostMemberOf,
  presentNodes,
  restoreArgs,
} from './lifecycle-facts.ts';

/** Questions for the operator before machines that remember a cluster create another one. */

/**
 * S8: a machine that lost its data and is started without its old flags would create a cluster of
 * its own, so an operator is asked first.
 */
export function askForForgottenSize(facts: LifecycleFacts): Decision | null {
  const { data, identity } = facts;
  const lost = lostMemberOf(data);
  const { requiredSize: size = 1, memberId = '' } = lost ?? {};
  if (identity.requiredSize > 1 || size === 1) return null;
  const say = sayOn(facts.platform);
  return {
    kind: 'ask',
    rule: 'S8',
    reason: say`this ${machine} was member ${memberId} of a cluster of ${size} and has lost its data, but it was started as a single-node cluster (${clusterSize(1)})`,
    ...advise(
      restartWith(clusterSize(size), 'this node with its previous flags, and'),
      resetNodes({ when: 'Only if you no longer need that cluster' }),
    ),
    facts: cite(facts, { clusterSize: size }),
  };
}

/**
 * S4: a restored cluster starts with the last size of the lost one. New machines know only their
 * flags, which may predate a resize.
 */
export function askForReachedSize(facts: LifecycleFacts): Decision | null {
  const { identity, origin, data } = facts;
  const { requiredSize: own, clusterId } = identity;
  const backupSize = origin?.requiredSize ?? 1;
  const present = presentNodes(facts);
  // Peers count regardless of their flags. Otherwise no node might ever see enough others.
  const empty = facts.peers.filter(
    ({ liveness, data }) => liveness === 'alive' && (data === 'none' || data === 'lost'),
  );
  // A cluster restored in order to grow uses the size in its flags. A single node knows no peers.
  const mayDiffer = data.kind === 'none' && clusterId === null && own > 1 && backupSize > 1;
  if (!mayDiffer || own === backupSize || 1 + empty.length < Math.min(own, backupSize)) return null;
  const when = `To restore the snapshot with ${countOf(own, 'member')} instead`;
  const restore = present < own ? [] : [runCommand(restoreArgs(facts), { when })];
  const ask = {
    kind: 'ask',
    rule: 'S4',
    facts: cite(facts, { present, reachedSize: backupSize }),
  } as const;
  const snapshotSize = `the newest snapshot is from a cluster of ${countOf(backupSize, 'member')}`;
  if (!hasReachedSize(identity)) {
    return {
      ...ask,
      reason: `${snapshotSize}, but this node was started with -n ${own}`,
      ...advise(restartWith(clusterSize(backupSize), 'all nodes'), ...restore),
    };
  }
  // S28: a node that launched a restore keeps that size, whatever its flag says.
  return {
    ...ask,
    reason: `${snapshotSize}, but this node lost its data after a restore with ${countOf(own, 'member')}`,
    ...advise(
      takeAction('start-members', 'Start all members of that restore with their original disks.'),
      ...restore,
      resetNodes({ when: 'Only if all their data is permanently lost', on: [identity.name] }),
    ),
  };
}

/** S1: a machine that lost its data remembers a backup store, but none is configured. */
export function askForForgottenStore(facts: LifecycleFacts, situation: string): Decision | null {
  const backup = facts.data.kind === 'none' ? facts.data.backup : undefined;
  if (facts.store !== 'none' || backup === undefined) return null;
  const { storeUrl } = backup;
  const say = sayOn(facts.platform);
  return {
    kind: 'ask',
    rule: 'S1',
    reason: say`${situation}. No backup store is configured, but this ${machine}'s cluster was backed up to ${storeUrl}`,
    ...advise(
      restartWith(option('snapshot-backup-url', storeUrl), 'all nodes'),
      resetNodes({ when: 'Only if you no longer need that cluster' }),
    ),
    facts: cite(facts),
  };
}

/**
 * S8: fewer machines have lost their data than the cluster had members. The other members may only
 * be switched off, with new machines in their place.
 */
export function askForOtherMembers(facts: LifecycleFacts, situation: string): Decision | null {
  const { data, peers, identity } = facts;
  const lost = lostMemberOf(data);
  const others = peers.filter(({ liveness, wasMember }) => liveness === 'alive' && wasMember);
  const losers = [...(lost ? [identity.name] : []), ...others.map(({ name }) => name)];
  const size = Math.max(lost?.requiredSize ?? 0, identity.requiredSize);
  if (losers.length === 0 || losers.length >= size) return null;
  return {
    kind: 'ask',
    rule: 'S8',
    reason:
      `${situation}, but ${losers.join(' and ')} belonged to a cluster of ${size}, whose other ` +
      'members may still have data',
    ...advise(
      takeAction('start-members', 'Start the other members.'),
      resetNodes({ when: 'Only if their data is permanently lost', on: losers }),
    ),
    facts: cite(facts, { losers: losers.join(', ') }),
  };
}

/**
 * S1: the nodes may have found each other by other means, but not the running cluster. So nothing
 * is created or restored until every `--peer-discovery` source has returned its nodes.
 */
export function waitForDiscovery(facts: LifecycleFacts, situation: string): Decision | null {
  const { undiscovered } = facts;
  if (undiscovered.length === 0) return null;
  return {
    kind: 'wait',
    rule: 'S1',
    reason:
      `${situation}, but peer discovery has not succeeded, so a running cluster may have been ` +
      `missed: ${undiscovered.join(' ')}`,
    remedies: [
      takeAction('fix-cause', 'Fix that discovery source.'),
      ...restoreWithoutDiscovery(facts),
      takeAction(
        'change-flags',
        'If no such cluster exists, restart all nodes without that source.',
      ),
    ],
    facts: cite(facts, { undiscovered: undiscovered.length }),
  };
}

/** S28: a source that depends on this etcd cannot answer before the restore. */
function restoreWithoutDiscovery(facts: LifecycleFacts): readonly Remedy[] {
  const when = 'If the source needs this etcd, as Kubernetes may, and no cluster is running';
  return restoreAnyway(facts, when);
}

function restoreAnyway(facts: LifecycleFacts, when: string): readonly Remedy[] {
  const { store, storePoint } = facts;
  if (store === 'snapshot' || (store === 'inDoubt' && storePoint !== null))
    return [runCommand(restoreArgs(facts), { when })];
  if (store !== 'inDoubt' && store !== 'ambiguous') return [];
  const choose = 'pass a snapshot from "e2d snapshot list" to "e2d restore"';
  return [takeAction('choose-backup', `${when}, ${choose}`)];
}

/** S28: nodes that know no other address cannot find each other while discovery fails. */
export function adviceOnFailingDiscovery({ undiscovered }: LifecycleFacts): readonly Remedy[] {
  const text = words`Peer discovery has not succeeded. ${{ action: 'bypass-discovery' }}.`;
  return undiscovered.length === 0 ? [] : [takeAction('change-flags', text)];
}

/**
 * S7: gossip may be the only thing that is blocked between these nodes and a running cluster. So
 * before a cluster is created or restored, etcd is probed at every address where gossip sees no
 * peer.
 */
export function askAboutEtcdWithoutGossip(
  facts: LifecycleFacts,
  situation: string,
): Decision | null {
  const { unheard, identity } = facts;
  if (identity.requiredSize === 1 || unheard.length === 0) return null;
  if (unheard === 'unasked') {
    const reason = `${situation}. Checking for a running etcd at addresses that do not answer gossip`;
    return { kind: 'wait', rule: 'S7', reason, facts: cite(facts) };
  }
  const say = sayOn(facts.platform);
  return {
    kind: 'ask',
    rule: 'S7',
    reason: say`${situation}, but etcd answered at ${unheard.join(', ')}, where gossip finds no peer. Likely causes: ${{ action: 'gossip-obstacles' }}`,
    ...advise(
      // S16: etcd outlives its e2d, and then nothing gossips there.
      takeAction('start-members', words`If e2d is not running on that ${machine}, start it.`),
      takeAction(
        'repair-network',
        words`Open the gossip port (UDP and TCP) between all nodes. ${{ action: 'match-gossip-keys' }}.`,
      ),
      ...restoreCopy(facts, unheard),
      takeAction(
        'change-flags',
        words`Only if that etcd belongs to another cluster or is permanently gone, ${{ action: 'forget-address' }}.`,
      ),
    ),
    facts: cite(facts, { unheard: unheard.join(', ') }),
  };
}

/**
 * S28: nodes keep looking for the cluster that theirs was restored from, and no flag stops that. A
 * copy that has lost its data therefore finds its original.
 */
function restoreCopy(facts: LifecycleFacts, unheard: readonly string[]): readonly Remedy[] {
  const { identity, origin, storePoint } = facts;
  const { formerMembers = [] } = identity;
  const answering = unheard.map(hostIn);
  const formerHosts = formerMembers.map(({ peerUrl }) => hostIn(peerUrl));
  if (!answering.every((host) => formerHosts.includes(host))) return [];
  const when = 'Only if these nodes ran a copy of that cluster';
  const backedUp = origin?.voters.flatMap(({ peerUrls }) => peerUrls) ?? storePoint?.peerUrls;
  // S33: the backup of a cluster that answers is not restored.
  const isOfAnswering = backedUp?.some((url) => answering.includes(hostIn(url)));
  if (isOfAnswering === false) return restoreAnyway(facts, when);
  // A cluster that was restored on the same machines is no copy.
  if (formerHosts.includes(hostIn(identity.peerUrl))) return [];
  if (isOfAnswering === undefined) return restoreAnyway(facts, when);
  const source = words`set ${option('restore-from')} to this backup store`;
  const ownStore = words`give them their own ${option('snapshot-backup-url')}`;
  return [
    resetNodes({
      when: words`${when}, make it again: ${source}, and ${ownStore}. After that`,
      on: [identity, ...bootstrapPeers(facts)].map(({ name }) => name),
    }),
  ];
}

function hostIn(url: string): string {
  return url.replace(/^\w+:\/\/|:\d+$/g, '');
}

/** S2: the machines of the cluster for which this node was a standby may only be switched off. */
export function askAboutKnownCluster(facts: LifecycleFacts, situation: string): Decision | null {
  const { standsBy } = facts.identity;
  if (standsBy === undefined) return null;
  const { clusterId, names } = standsBy;
  return {
    kind: 'ask',
    rule: 'S2',
    reason:
      `${situation}, but this node was a standby for cluster ${clusterId} ` +
      `(${names.join(', ')}), which may still have its data`,
    ...advise(
      takeAction('start-members', words`Start the ${machine}s of that cluster.`),
      resetNodes({ when: 'If it is permanently lost' }),
    ),
    facts: cite(facts, { clusterKnown: clusterId }),
  };
}
