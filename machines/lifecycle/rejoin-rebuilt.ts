import { sayOn } from '../advice/render.ts';
import { machine, words } from '../advice/wording.ts';
import type { OwnData } from '../disk-facts.ts';
import type { ClusterAnswer, Member, ReplacementCluster, Successor } from '../facts.ts';
import { isLoopbackPeerUrl, memberAt, memberName, quorumOf } from '../quorum.ts';
import { checkOf } from '../recovery/survivor.ts';
import { advise, runCommand, takeAction } from '../remedy.ts';
import { sourcesThatMissedWrites } from './absent-voters.ts';
import { decideAdmission } from './admission.ts';
import { lineageOfNode, wasDiscardedFor } from './ancestry.ts';
import { isRebuiltFrom } from './decide-restore.ts';
import type { Decision } from './decision.ts';
import {
  cite,
  type LifecycleFacts,
  lostMemberOf,
  namesOf,
  type ReachableAnswer,
} from './lifecycle-facts.ts';
import { certificateRemedy } from './tls-mismatch.ts';

/** S15: handles a reachable cluster that was restored from ours, or rebuilt from another node. */
export function rejoinRebuilt(facts: LifecycleFacts, answer: ReachableAnswer): Decision {
  const { data, identity } = facts;
  if (data.kind !== 'none' && !hasReplacedOurCluster(facts, answer))
    return askWhichOfTwo(facts, answer);
  const decision = decideAdmission(facts, answer);
  if (decision.kind !== 'act') return decision;
  return {
    ...decision,
    ...(data.kind === 'none' ? {} : { moveAside: 'superseded' }),
    rule: 'S15',
    reason:
      `lineage ${identity.lineage} was replaced by the restored lineage ` +
      `${answer.record?.lineage}. This node moves any old data aside, and joins the new cluster`,
  };
}

/**
 * S15: a node that lost its disk stays with the members of its cluster that refuse to step down for
 * the rival, whether or not they have quorum now. Joining the rival would make a choice that
 * belongs to an operator.
 */
export function waitForOwnPeers(
  facts: LifecycleFacts,
  { clusterId }: ReachableAnswer,
): Decision | null {
  const { data, identity, peers } = facts;
  const own = lostMemberOf(data)?.clusterId ?? identity.clusterId;
  if (own === null || own === clusterId) return null;
  // Peers that have also discarded their data still announce `withstands`. See the runbook.
  const clusterPeers = peers
    .filter(({ clusterId, liveness }) => clusterId === own && liveness === 'alive')
    .filter(({ data, withstands }) => withstands === true && data !== 'lost' && data !== 'none');
  if (clusterPeers.length === 0) return null;
  return {
    kind: 'wait',
    rule: 'S15',
    reason:
      `cluster ${clusterId} is reachable, but this node belonged to cluster ${own}, where ` +
      `${namesOf(clusterPeers)} had quorum at the same time. Waiting for an operator to ` +
      'choose one of the two clusters',
    // `mates` names the peers from this node's own cluster. Event logs record the key.
    facts: cite(facts, { mates: namesOf(clusterPeers) }),
  };
}

/**
 * S28: a node never steps down for a cluster that it has withstood, or for one that descends from
 * it. With damaged data it cannot run etcd either, so it has to name the choice itself.
 */
export function askAboutWithstood(facts: LifecycleFacts): Decision | null {
  const { answer, data, identity } = facts;
  if (data.kind !== 'unreadable' || answer.kind !== 'answers') return null;
  const isWithstood =
    !isRebuiltFrom(identity, answer) && isRebuiltFrom({ ...identity, withstood: [] }, answer);
  return isWithstood ? askWhichOfTwo(facts, answer) : null;
}

/** S2: only this node left the cluster. The cluster keeps serving, and this node rejoins it. */
export function rejoinAfterFailedRollback(
  facts: LifecycleFacts,
  answer: ReachableAnswer,
): Decision {
  const decision = decideAdmission(facts, answer);
  if (decision.kind !== 'act') return decision;
  return {
    ...decision,
    moveAside: 'superseded',
    rule: 'S2',
    reason:
      `only this node completed the rollback of cluster ${answer.clusterId}. It moves the ` +
      'restored data aside, and rejoins the other members',
  };
}

/**
 * Tells whether the other cluster has replaced ours. That is so if an operator discarded ours for
 * it, if it lists this node's address, if this machine was its member, or if it runs on so many of
 * our machines that ours can never regain quorum. A cluster on other machines may be just a copy.
 */
export function hasReplacedOurCluster(
  { identity, data }: Pick<LifecycleFacts, 'identity' | 'data'>,
  { clusterId, members, record }: ReplacementCluster | ReachableAnswer,
): boolean {
  const wasMember = data.kind === 'readable' && data.ranLast?.clusterId === clusterId;
  const staleSources = sourcesThatMissedWrites({ identity, data }, { members, record });
  if (!wasMember && staleSources.length > 0) return false;
  const isDiscarded = wasDiscardedFor(record, lineageOfNode(identity));
  const isListed = memberAt(members, identity.peerUrl) !== undefined;
  return isDiscarded || wasMember || isListed || hasOurMachines(data, members);
}

/**
 * S15: returns the cluster that reports that an operator discarded ours for it. It does not need
 * quorum now, because its members remember what it agreed on.
 */
export function successorIn(
  { identity, data }: Pick<LifecycleFacts, 'identity' | 'data'>,
  answer: ClusterAnswer,
): Successor | null {
  const replacement = answer.kind === 'silent' ? answer.heir : answer;
  if (replacement === undefined || !('record' in replacement) || replacement.record === null)
    return null;
  const { clusterId, record } = replacement;
  const isDiscarded =
    wasDiscardedFor(record, lineageOfNode(identity)) && isRebuiltFrom(identity, replacement);
  if (!isDiscarded || !hasReplacedOurCluster({ identity, data }, replacement)) return null;
  return { clusterId, lineage: record.lineage };
}

/**
 * S15: returns the reachable cluster if it was restored from ours, or built to replace the same
 * lineage, and is therefore the one in use. Manually restored copies do not count.
 */
export function rivalIn(
  { identity }: Pick<LifecycleFacts, 'identity'>,
  answer: ClusterAnswer,
): Successor | null {
  if (answer.kind !== 'answers' || !isRebuiltFrom(identity, answer)) return null;
  return { clusterId: answer.clusterId, lineage: answer.record?.lineage ?? null };
}

/**
 * S15: discarded data must not serve again while its replacement lacks quorum, because both would
 * accept writes once that quorum returns. If one of our nodes has quorum, ours was not discarded.
 */
export function waitForSuccessor(facts: LifecycleFacts): Decision | null {
  const { answer, identity, peers } = facts;
  const knownSuccessor =
    answer.kind === 'answers' ? null : (successorIn(facts, answer) ?? identity.supersededBy);
  const successor = facts.successor ?? knownSuccessor?.clusterId ?? identity.clusterId;
  if (successor === identity.clusterId) return null;
  const clusterPeers = peers
    .filter(({ clusterId, liveness }) => clusterId === successor && liveness === 'alive')
    .filter(({ data }) => data !== 'lost' && data !== 'none');
  const common = { rule: 'S15', facts: cite(facts, { successor }) } as const;
  const names = clusterPeers.length === 0 ? '' : ` (${namesOf(clusterPeers)})`;
  const reason = `cluster ${successor}${names} has replaced the old cluster. Waiting to join it`;
  const when = 'Only if that cluster is permanently lost';
  const recover = runCommand(['recover', '--source', 'this-node'], { when });
  const start = takeAction('start-members', 'Start the nodes of that cluster.');
  if (clusterPeers.length === 0)
    return { kind: 'ask', ...common, reason, ...advise(start, recover) };
  const certificates = certificateRemedy(clusterPeers, facts);
  const advice = certificates === null ? { remedies: [start, recover] } : advise(certificates);
  return { kind: 'wait', ...common, reason, ...advice };
}

/** Tells whether these members have the addresses of a majority of our cluster's members. */
function hasOurMachines(data: OwnData, members: readonly Member[]): boolean {
  const known = data.kind === 'readable' ? (data.members ?? []) : [];
  const ours = known.flatMap(({ peerUrls }) => peerUrls.slice(0, 1));
  const taken = ours.filter(
    (url) => !isLoopbackPeerUrl(url) && memberAt(members, url) !== undefined,
  );
  return ours.length > 0 && taken.length >= quorumOf(ours.length);
}

/** Two clusters of the same origin must not both accept writes, and only an operator can choose. */
function askWhichOfTwo(facts: LifecycleFacts, answer: ReachableAnswer): Decision {
  const { clusterId, members } = answer;
  const names = members.map(memberName).join(', ');
  const staleSources = sourcesThatMissedWrites(facts, answer);
  const say = sayOn(facts.platform);
  const why =
    staleSources.length === 0
      ? say`It accepts writes on other ${machine}s, so it is either a replacement or a copy`
      : `It lacks the writes made while ${staleSources.map(memberName).join(' and ')} could not ` +
        'be reached';
  const keepOld = words`To keep the old data instead, ${{ action: 'stop', on: names, withEtcd: true }}, and use "e2d recover --dry-run" to find the old node with the newest data`;
  return {
    kind: 'ask',
    rule: 'S15',
    reason:
      `cluster ${clusterId} (${names}) was restored from this node's cluster, or to replace ` +
      `it. ${why}`,
    ...advise(
      takeAction(
        'move-data-aside',
        'If that cluster is the one in use, move the directory "member" out of the data directory here. This node then joins when there is a free seat.',
      ),
      checkOf(facts.data)?.damaged === 'database'
        ? takeAction('stop-node', keepOld)
        : runCommand(['recover', '--source', 'this-node'], {
            when: words`${keepOld}. If it is this node`,
          }),
    ),
    facts: cite(facts, { clusterKnown: clusterId }),
  };
}
