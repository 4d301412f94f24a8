import { option, runOn, words } from '../advice/wording.ts';
import type { ClusterSummary, Peer } from '../facts.ts';
import { isToLeave, leftOnRequest } from '../membership/size.ts';
import { joinWithAnd } from '../phrases.ts';
import { isListedAt, isSameAddress, quorumOf, runsWithQuorum } from '../quorum.ts';
import {
  type Advice,
  abandonBackup,
  advise,
  resetNodes,
  runCommand,
  takeAction,
} from '../remedy.ts';
import { hazardWithMembers, versionConflictWithData } from '../versions/version-conflicts.ts';
import { decideAdmission } from './admission.ts';
import { waitForAllClusters, waitForOwnCluster } from './choose-cluster.ts';
import { waitForShutdownClaim } from './clean-shutdown.ts';
import { decideBrokenData, decideOnDamage } from './damaged-data.ts';
import {
  decideRestore,
  followRestoreRequest,
  isRebuiltFrom,
  isRestoreRequested,
  resumeRestore,
} from './decide-restore.ts';
import type { Decision } from './decision.ts';
import { askForDeclaredCluster } from './declared-cluster.ts';
import { decideWithSecondDisk } from './duplicate-disk.ts';
import { waitAfterEtcdutl } from './etcdutl-restore.ts';
import { applicableAnswer } from './foreign-nodes.ts';
import {
  cite,
  dataClaim,
  hadLeft,
  type LifecycleFacts,
  lostMemberOf,
  namesOf,
  presentNodes,
  type ReachableAnswer,
  restoreArgs,
} from './lifecycle-facts.ts';
import {
  askForeignData,
  memberOfData,
  refuseLostAddress,
  waitForAddress,
  waitForOwnData,
} from './local-disk.ts';
import { decideNewAddress } from './new-address.ts';
import { decideWithFormerData, decideWithOlderData, describeOlderCopy } from './older-copy.ts';
import {
  askAboutWithstood,
  rejoinAfterFailedRollback,
  rejoinRebuilt,
  waitForOwnPeers,
  waitForSuccessor,
} from './rejoin-rebuilt.ts';
import {
  adviceOnFailingDiscovery,
  askAboutEtcdWithoutGossip,
  askAboutKnownCluster,
  askForForgottenSize,
  askForForgottenStore,
  askForOtherMembers,
  askForReachedSize,
  waitForDiscovery,
} from './remembered-cluster.ts';
import { askForOneSource, decideCopy } from './restore-from.ts';
import { rollbackLacksQuorum } from './rollback.ts';
import { askForOtherSize } from './size-mismatch.ts';
import { describeSplit } from './split.ts';
import { askForOneScheme, askForTrust, askForUser, certificateRemedy } from './tls-mismatch.ts';

/** The lifecycle decision table. The first matching row wins. It is pure and always decides. */
export function decide(given: LifecycleFacts): Decision {
  const answer = applicableAnswer(given);
  const facts = answer === given.answer ? given : { ...given, answer };
  return (
    waitForOwnData(facts) ??
    refuseLostAddress(facts) ??
    waitForAddress(facts) ??
    resumeRestore(facts) ??
    followRestoreRequest(facts) ??
    (facts.data.kind === 'readable' ? decideWithData(facts) : null) ??
    (facts.answer.kind === 'answers' ? decideWithReachableCluster(facts, facts.answer) : null) ??
    (facts.answer.kind === 'several' ? askWhichCluster(facts, facts.answer.clusters) : null) ??
    askAboutWithstood(given) ??
    waitForAllClusters(facts) ??
    decideAlone(facts)
  );
}

function decideWithData(facts: LifecycleFacts): Decision {
  const { answer, identity, adoptedPid } = facts;
  if (answer.kind === 'answers' && isRebuiltFrom(identity, answer)) {
    return rejoinRebuilt(facts, answer);
  }
  if (answer.kind === 'answers' && rollbackLacksQuorum(facts, answer)) {
    return rejoinAfterFailedRollback(facts, answer);
  }
  if (adoptedPid !== null) {
    return {
      kind: 'act',
      path: 'restart-existing',
      rule: 'S16',
      reason: `adopting etcd (PID ${adoptedPid}), which is already running on this data directory`,
      facts: cite(facts, { adoptedPid }),
    };
  }
  const blocked = waitForSuccessor(facts) ?? askForeignData(facts) ?? waitForShutdownClaim(facts);
  if (blocked !== null) return blocked;
  const split = askAboutSplit(facts);
  if (split !== null) return split;
  if (answer.kind === 'answers') {
    const memberId = memberOfData(facts);
    const listed = answer.members.some(({ id }) => id === memberId);
    if (memberId === null ? facts.removedByCluster : !listed) {
      return rejoinAfterRemoval(facts, answer);
    }
  }
  if (facts.removedByCluster && answer.kind === 'silent') {
    const members = facts.peers.filter(({ clusterId }) => clusterId === identity.clusterId);
    const certificates = certificateRemedy(members, facts);
    return {
      kind: 'wait',
      rule: 'S1',
      reason: 'etcd reports that its member was removed. Waiting for the cluster to confirm that',
      ...(certificates ? advise(certificates) : adviceOnLostCluster(facts)),
      facts: cite(facts),
    };
  }
  return (
    decideWithFormerData(facts) ??
    decideWithOlderData(facts) ??
    decideWithSecondDisk(facts) ??
    decideNewAddress(facts) ??
    waitAfterEtcdutl(facts) ??
    askForOtherEtcd(facts) ?? {
      kind: 'act',
      path: 'restart-existing',
      rule: answer.kind === 'answers' ? 'S2' : 'S9',
      reason: restartReason(facts),
      facts: cite(facts),
    }
  );
}

/** S33: old volumes must not revive their cluster next to the one that has the clients. */
function askAboutSplit(facts: LifecycleFacts): Decision | null {
  const { split, answer } = facts;
  if (!split?.blocksStart || answer.kind === 'answers') return null;
  const { reason, ...advice } = describeSplit(split);
  return {
    kind: 'ask',
    rule: 'S33',
    reason: `etcd is not started, because ${reason}`,
    ...advice,
    facts: cite(facts, { clusterKnown: split.other.clusterId }),
  };
}

/** S28: no confirmation comes if another cluster has taken the place of the remaining members. */
function adviceOnLostCluster({ data, strangers = [] }: LifecycleFacts): Partial<Advice> {
  const members = data.kind === 'readable' ? (data.members ?? []) : [];
  const successor = strangers
    .filter(runsWithQuorum)
    .find(({ peerUrl }) => members.some((member) => isListedAt(member, peerUrl)));
  if (successor === undefined) return {};
  const when = `If it no longer exists, and this node should join ${successor.name}`;
  return advise(takeAction('start-members', 'Start that cluster.'), resetNodes({ when }));
}

function restartReason({ data }: LifecycleFacts): string {
  const olderCopy = describeOlderCopy(data);
  return olderCopy === null
    ? 'this node has data, and restarts from it'
    : `${olderCopy}. No node has newer data, so this node restarts from the copy. Only a ` +
        'snapshot may have the missing writes';
}

/** S23: checks the etcd version against the local data and against the running members. */
function askForOtherEtcd(facts: LifecycleFacts): Decision | null {
  const { etcdVersion, lastEtcdVersion, peers, identity } = facts;
  const clusterPeers = peers
    .filter(runsWithQuorum)
    .filter(({ clusterId }) => clusterId !== null && clusterId === identity.clusterId);
  const conflict =
    (lastEtcdVersion === null ? null : versionConflictWithData(etcdVersion, lastEtcdVersion)) ??
    hazardWithMembers(
      etcdVersion,
      clusterPeers.map((peer) => peer.etcdVersion),
    );
  if (conflict === null) return null;
  const cited = cite(facts, { etcdVersion, lastEtcdVersion });
  const advice = advise(takeAction('change-flags', conflict.remedy));
  return { kind: 'ask', rule: 'S23', reason: conflict.sentence, ...advice, facts: cited };
}

/** S3: old data is moved aside only once the cluster has a vacancy for this node. */
function rejoinAfterRemoval(facts: LifecycleFacts, answer: ReachableAnswer): Decision {
  const { identity } = facts;
  const id = identity.memberId;
  const isRequested =
    leftOnRequest({ id }, identity) || isToLeave({ id }, answer.record ?? identity);
  const how = isRequested
    ? 'left the cluster at an operator’s request'
    : 'was removed from the cluster';
  const removed = `${id === null ? 'this node’s member' : `member ${id}`} ${how}`;
  const decision = decideAdmission(facts, answer);
  if (decision.kind !== 'act') {
    return { ...decision, reason: `${removed}; ${decision.reason}` };
  }
  if (decision.path !== 'join') return { ...decision, moveAside: 'removed' };
  return {
    kind: 'act',
    path: 'join',
    moveAside: 'removed',
    rule: 'S3',
    reason: `${removed}. Its data is moved aside, and this node rejoins`,
    facts: decision.facts,
  };
}

function decideWithReachableCluster(facts: LifecycleFacts, answer: ReachableAnswer): Decision {
  const { identity } = facts;
  const blocked = waitForOwnPeers(facts, answer) ?? waitForOwnCluster(facts, answer);
  if (blocked !== null) return blocked;
  if (isRebuiltFrom(identity, answer)) return rejoinRebuilt(facts, answer);
  const decision = askForOtherSize(facts, answer) ?? decideAdmission(facts, answer);
  if (decision.kind !== 'act') return decision;
  if (facts.data.kind === 'unreadable') return { ...decision, moveAside: 'unreadable' };
  const lost = lostMemberOf(facts.data)?.clusterId;
  if (lost === undefined || lost === answer.clusterId) return decision;
  return {
    ...decision,
    reason:
      `${decision.reason}. This node was last a member of cluster ${lost}, and now joins ` +
      `cluster ${answer.clusterId}. Writes to the old cluster may be missing from the new one. ` +
      'To see the backups of the old cluster, run "e2d snapshot list"',
  };
}

/** S22: a node never guesses which cluster to join. */
function askWhichCluster(facts: LifecycleFacts, clusters: readonly ClusterSummary[]): Decision {
  const listed = clusters.map(({ clusterId, requiredSize, names }) => {
    const size = requiredSize === null ? '' : `of size ${requiredSize} `;
    return `cluster ${clusterId} ${size}(${names.join(', ')})`;
  });
  return {
    kind: 'ask',
    rule: 'S22',
    reason: `cannot tell which cluster this node belongs to: ${listed.join(' and ')} are reachable`,
    ...advise(
      takeAction(
        'change-flags',
        'Give each cluster its own gossip key, so that its nodes see only each other.',
      ),
    ),
    facts: cite(facts, { clusters: clusters.length }),
  };
}

function decideAlone(facts: LifecycleFacts): Decision {
  return (
    decideBrokenData(facts) ??
    resumePlan(facts) ??
    askForTrust(facts) ??
    askForUser(facts) ??
    waitForOthersData(facts) ??
    askForOneScheme(facts) ??
    (isRestoreRequested(facts) ? null : askForReachedSize(facts)) ??
    decideLostDisk(facts) ??
    waitForNodes(facts) ??
    decideNewCluster(facts)
  );
}

/**
 * S7: an acknowledged plan is binding, even across restarts, until it is completed or cancelled.
 */
function resumePlan(facts: LifecycleFacts): Decision | null {
  const { plan } = facts.identity;
  if (plan === null || plan.stage === 'launched') return null;
  return {
    kind: 'act',
    path: 'bootstrap-new',
    rule: 'S7',
    reason: `continuing the bootstrap. This node has already ${plan.stage} plan ${plan.plan.id}`,
    facts: cite(facts, { planId: plan.plan.id }),
  };
}

function mayHaveData({ data }: Peer): boolean {
  return data === 'readable' || data === 'unreadable' || data === 'unknown';
}

/** S2: no new cluster is created while a known node has, or may still have, data. */
function waitForOthersData(facts: LifecycleFacts): Decision | null {
  const holders = facts.peers.filter(
    (peer) => peer.status === 'running' || (mayHaveData(peer) && !hadLeft(peer, facts.origin)),
  );
  if (holders.length === 0) return null;
  const damaged = decideOnDamage(facts, 'this node has no data');
  if (damaged !== null) return damaged;
  const names = joinWithAnd(holders.map(({ name }) => name));
  const unchecked = holders.filter(
    ({ data, status }) => data === 'unknown' && status !== 'running',
  );
  const verb = holders.length === 1 ? 'has' : 'have';
  const has = `${names} ${unchecked.length > 0 ? 'may have' : verb} data from a cluster`;
  const wait = {
    kind: 'wait',
    rule: 'S2',
    facts: cite(facts, { dataHolders: namesOf(holders) }),
  } as const;
  const isUnrecoverable = isQuorumUnrecoverable(facts, holders);
  const toRepair = unchecked.filter(({ liveness }) => liveness === 'alive');
  if (toRepair.length === holders.length || (toRepair.length > 0 && isUnrecoverable)) {
    return { ...wait, ...adviceOnUncheckedDisks(toRepair) };
  }
  if (isUnrecoverable) {
    const members = holders.filter(({ wasRemoved }) => !wasRemoved);
    const on = (members.length === 0 ? holders : members).map(({ name }) => name);
    const reason =
      `${has} that is not responding. No other node has data, so quorum cannot return ` +
      'automatically';
    return { ...wait, reason, ...advise(runCommand(['recover'], { on })) };
  }
  if (holders.every(waitsForOperator)) return { ...wait, ...adviceOnWaitingHolders(holders, has) };
  const absent = holders.filter(({ liveness }) => liveness !== 'alive');
  const reason = `${has} that already exists. Waiting for that cluster to respond`;
  // The answers to this node may go to the other one, so that running nodes seem to be down.
  const twin = holders.find(({ peerUrl }) => isSameAddress(peerUrl, facts.identity.peerUrl));
  if (twin !== undefined && absent.length > 0) {
    const text =
      `If ${twin.name} still exists, give this node an address of its own. Then start any ` +
      'members that are down.';
    return {
      ...wait,
      reason: `this node has the same address as ${twin.name} (${twin.peerUrl}). ${reason}`,
      remedies: [takeAction('start-members', text)],
    };
  }
  const start = takeAction('start-members', `Start ${namesOf(absent)}.`);
  return { ...wait, reason, ...(absent.length > 0 && { remedies: [start] }) };
}

function waitsForOperator({ liveness, status, needsOperator }: Peer): boolean {
  return liveness === 'alive' && status === 'surveying' && needsOperator === true;
}

/** S28: these nodes start no etcd by themselves, so their cluster will not respond. */
function adviceOnWaitingHolders(holders: readonly Peer[], has: string) {
  const on = holders.map(({ name }) => name);
  const separate = words`Only if that is another cluster, such as a copy, give this cluster a new key with ${option('gossip-key-file')}, and ${{ action: 'apply-to-waiting' }}.`;
  return {
    reason: `${has} that does not start without an operator`,
    remedies: [
      takeAction('start-members', words`${runOn(on, 'status')} to see why.`, on),
      takeAction('change-flags', separate),
    ],
  };
}

/** S1: such a disk may be empty or have the newest data, so it is too early for a recovery. */
function adviceOnUncheckedDisks(peers: readonly Peer[]) {
  const on = peers.map(({ name }) => name);
  const caution =
    'The disk may have the only copy, so replace it only if it cannot be mounted or read.';
  const text = words`${runOn(on, 'status')} to see why. ${caution}`;
  return {
    reason: `${joinWithAnd(on)} may have data, but cannot check that now`,
    remedies: [takeAction('repair-disk', text, on)],
  };
}

/**
 * Tells whether all nodes are present but too few have data for a quorum. The size comes from the
 * nodes with data, because a new node's own flags may not match their cluster.
 */
function isQuorumUnrecoverable(facts: LifecycleFacts, holders: readonly Peer[]): boolean {
  const size = holders.reduce((most, { requiredSize }) => Math.max(most, requiredSize), 1);
  return (
    presentNodes(facts) + holders.length >= size &&
    holders.every((peer) => peer.liveness === 'alive' && !runsWithQuorum(peer)) &&
    holders.filter(({ wasRemoved }) => !wasRemoved).length < quorumOf(size)
  );
}

function mayHoldSnapshot({ store }: LifecycleFacts): boolean {
  return store !== 'none' && store !== 'empty';
}

/** S8: an identity without data, on this node or a peer, shows that a cluster existed. */
function decideLostDisk(facts: LifecycleFacts): Decision | null {
  const forgotten = askForForgottenSize(facts);
  if (forgotten !== null) return forgotten;
  const ownLost = dataClaim(facts.data, facts.identity) === 'lost';
  const losers = facts.peers.filter((peer) => peer.data === 'lost');
  if (!ownLost && losers.length === 0) return null;
  if (mayHoldSnapshot(facts) && presentNodes(facts) >= facts.identity.requiredSize) return null;
  const fresh = facts.restoreFrom
    ? `a new cluster from ${facts.restoreFrom.url}`
    : 'a new, empty cluster';
  if (facts.identity.requiredSize === 1) {
    const { memberId } = facts.identity;
    const was = memberId === null ? 'part of a planned cluster' : `member ${memberId}`;
    return {
      kind: 'ask',
      rule: 'S8',
      reason: `this node was ${was}, but its data is missing, so it cannot restart`,
      ...advise(
        takeAction('repair-disk', [{ action: 'return-data' }]),
        resetNodes({ when: `To start ${fresh} instead` }),
      ),
      facts: cite(facts),
    };
  }
  const on = [...(ownLost ? [facts.identity] : []), ...losers].map(({ name }) => name);
  const isEveryoneHere = presentNodes(facts) >= facts.identity.requiredSize;
  const when = `If all disks are permanently lost and you want ${fresh}`;
  return {
    kind: 'wait',
    rule: 'S8',
    ...(isEveryoneHere
      ? advise(
          takeAction('repair-disk', [{ action: 'attach-disk', on }], on),
          resetNodes({ when, on }),
        )
      : {
          remedies: [
            takeAction('start-members', [
              {
                action: 'start-missing',
                nodes: 'the other members, or new machines in their place',
              },
            ]),
            ...adviceOnFailingDiscovery(facts),
          ],
        }),
    reason:
      `${ownLost ? 'this node' : namesOf(losers)} lost ` +
      `${!ownLost && losers.length > 1 ? 'their disks' : 'its disk'}. A lost disk never starts ` +
      'a new cluster. Waiting for the other members',
    facts: cite(facts),
  };
}

function waitForNodes(facts: LifecycleFacts): Decision | null {
  const { requiredSize } = facts.identity;
  const present = presentNodes(facts);
  if (present >= requiredSize) return null;
  const others = facts.peers.filter(
    (peer) => peer.liveness === 'alive' && peer.requiredSize !== requiredSize,
  );
  const listed = others.map((peer) => `${peer.name} (-n ${peer.requiredSize})`).join(', ');
  const hint =
    others.length === 0
      ? ''
      : `. This node has -n ${requiredSize}, but others were started with a different cluster ` +
        `size: ${listed}`;
  return {
    kind: 'wait',
    rule: 'S7',
    reason: `${present} of ${requiredSize} required nodes are present${hint}`,
    remedies: [
      takeAction(
        'start-members',
        words`${{ action: 'start-missing', nodes: 'the missing nodes' }}. If they are running, ${{ action: 'check-discovery' }}.`,
      ),
      ...adviceOnFailingDiscovery(facts),
    ],
    facts: cite(facts, { present }),
  };
}

function decideNewCluster(facts: LifecycleFacts): Decision {
  const { requiredSize } = facts.identity;
  const cited = cite(facts, { present: presentNodes(facts) });
  const situation =
    requiredSize === 1
      ? 'this single node has no data'
      : `all ${requiredSize} nodes are present and none has data`;
  const discoveryWait = isRestoreRequested(facts) ? null : waitForDiscovery(facts, situation);
  if (discoveryWait !== null) return discoveryWait;
  const withoutGossip = isRestoreRequested(facts)
    ? null
    : askAboutEtcdWithoutGossip(facts, situation);
  if (withoutGossip !== null) return withoutGossip;
  switch (facts.store) {
    case 'none':
    case 'empty':
      return (
        askAboutKnownCluster(facts, situation) ??
        askForForgottenStore(facts, situation) ??
        askForOtherMembers(facts, situation) ??
        askForOneSource(facts, situation) ??
        decideCopy(facts, situation) ??
        askForDeclaredCluster(facts, situation) ?? {
          kind: 'act',
          path: 'bootstrap-new',
          rule: 'S7',
          reason: `${situation}. Creating a new cluster`,
          facts: cited,
        }
      );
    case 'snapshot':
    case 'inDoubt':
    case 'ambiguous':
      return decideRestore(facts, situation);
    case 'unread':
      return {
        kind: 'wait',
        rule: 'S1',
        reason: `${situation}. Waiting to read the backup store`,
        facts: cited,
      };
    case 'unreadable':
      if (isRestoreRequested(facts)) return decideRestore(facts, situation);
      return {
        kind: 'wait',
        rule: 'S1',
        reason:
          'cannot tell whether this cluster is new, because the backup store is unusable: ' +
          `${facts.storeSentence ?? 'the cause is unknown'}`,
        remedies: [
          takeAction(
            'repair-backup-store',
            'Make the backup store readable. e2d retries automatically.',
          ),
          ...(facts.storePoint?.peerUrls.includes(facts.identity.peerUrl)
            ? [
                runCommand(restoreArgs(facts), {
                  when: 'To continue from an earlier lineage of this cluster',
                }),
              ]
            : []),
          abandonBackup(),
        ],
        facts: cited,
      };
  }
}
