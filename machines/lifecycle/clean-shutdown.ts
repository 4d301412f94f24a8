import { sayOn } from '../advice/render.ts';
import { machine, option, setOptions, words } from '../advice/wording.ts';
import type { PlannedMember } from '../facts.ts';
import { isLoopbackPeerUrl, quorumOf } from '../quorum.ts';
import { advise, runCommand, takeAction } from '../remedy.ts';
import type { CleanShutdown, ShutdownRecord, StopReport, Takeover } from '../shutdown/facts.ts';
import type { CitedFacts, Decision } from './decision.ts';
import { bootstrapPeers, cite, type LifecycleFacts, restoreArgs } from './lifecycle-facts.ts';

/**
 * S29: derives the cluster's last revision from the reports of its stopped members. Returns null
 * while the members without a report could still form a quorum.
 *
 * If every member has reported, one of them acknowledged the last write. Otherwise a missing member
 * may have done so, and raft only guarantees that the write is in the log of a reporting member.
 */
export function shutdownRecordOf(reports: readonly StopReport[]): ShutdownRecord | null {
  const [latest] = reports.toSorted((a, b) => b.appliedIndex - a.appliedIndex);
  if (latest === undefined) return null;
  const { memberIds } = latest;
  const stopped = memberIds.filter((id) => reports.some(({ memberId }) => memberId === id));
  if (stopped.length < quorumOf(memberIds.length)) return null;
  const highest = (field: 'acknowledgedRevision' | 'loggedRevision' | 'logIndex') =>
    reports.reduce((most, report) => Math.max(most, report[field]), 0);
  const haveAllStopped = stopped.length === memberIds.length;
  return {
    revision: highest(haveAllStopped ? 'acknowledgedRevision' : 'loggedRevision'),
    raftIndex: highest('logIndex'),
  };
}

/**
 * Tells whether a claim belongs to these nodes. A restore that is retried may have another plan,
 * but the earlier plan cannot have a quorum if most of its nodes are here without data.
 */
export function isClaimOf(
  claimants: Takeover['nodes'],
  nodes: readonly Pick<PlannedMember, 'nodeId' | 'peerUrl'>[],
): boolean {
  const present = claimants.filter(({ nodeId, peerUrl }) =>
    nodes.some(
      (one) => one.nodeId === nodeId || (one.peerUrl === peerUrl && !isLoopbackPeerUrl(peerUrl)),
    ),
  );
  return present.length >= quorumOf(claimants.length);
}

/** Returns the shutdown record that allows these new machines to restore automatically. */
function usableShutdown(facts: LifecycleFacts): CleanShutdown | null {
  const { origin, store, restorePolicy, identity } = facts;
  const shutdown = origin?.shutdown;
  if (shutdown === undefined || store !== 'snapshot' || restorePolicy !== 'auto') return null;
  const { claimedBy } = shutdown;
  const isOurs = !claimedBy || isClaimOf(claimedBy, [identity, ...bootstrapPeers(facts)]);
  return isOurs ? shutdown : null;
}

/** The value of `membersPresumedLost` once these members stay unreachable after this shutdown. */
export function unreachableSinceKey(missing: string, shutdownNumber: number): string {
  return `${missing}, silent since shutdown ${shutdownNumber}`;
}

interface MissingMembers {
  /** A clause that says that all required nodes are present and have no data. */
  readonly situation: string;
  /** The names and addresses of the old members. */
  readonly missing: string;
  readonly cited: CitedFacts;
}

/** S29: new machines restore once the members of a cleanly stopped cluster stay unreachable. */
export function restoreAfterShutdown(
  facts: LifecycleFacts,
  { situation, missing, cited }: MissingMembers,
): Decision | null {
  const shutdown = usableShutdown(facts);
  if (shutdown === null) return null;
  if (facts.membersPresumedLost !== unreachableSinceKey(missing, shutdown.number)) return null;
  const say = sayOn(facts.platform);
  return {
    kind: 'act',
    path: 'restore-from-snapshot',
    rule: 'S29',
    reason: say`${situation}. The cluster shut down cleanly at revision ${shutdown.revision}, and no old member has answered for ${option('health-check-timeout')}`,
    facts: cited,
  };
}

/** S2: explains why new machines do not restore yet while old members are missing. */
export function waitForMissing(
  facts: LifecycleFacts,
  { situation, missing, cited }: MissingMembers,
): Decision {
  const shutdown = usableShutdown(facts);
  const say = sayOn(facts.platform);
  if (shutdown !== null) {
    return {
      kind: 'wait',
      rule: 'S29',
      reason: say`${situation}. The cluster shut down cleanly at revision ${shutdown.revision}. It is restored automatically once its old members (${missing}) have not answered for ${option('health-check-timeout')}`,
      facts: { ...cited, shutdown: shutdown.number },
    };
  }
  const { claimedBy } = facts.origin?.shutdown ?? {};
  const claimed = claimedBy
    ? say`. Other new ${machine}s (${formatNodes(claimedBy)}) have begun a restore, and may have newer data`
    : '';
  return {
    kind: 'ask',
    rule: 'S2',
    reason:
      `${situation}, but missing members of the backed-up cluster may still have data: ` +
      `${missing}${claimed}`,
    ...advise(
      takeAction('start-members', [{ action: 'start-original' }]),
      runCommand(restoreArgs(facts), { when: 'If their data is permanently lost' }),
      takeAction(
        'change-flags',
        words`To restore automatically after a wait, ${setOptions(option('restore-presume-lost-after'), { verb: 'start' })}.`,
      ),
      takeAction(
        'change-flags',
        words`To make a copy of that cluster, ${{ action: 'make-copy' }}.`,
      ),
    ),
    facts: cited,
  };
}

/** Returns the new machines that took over the cluster whose data is on this node. */
export function takeoverOf({
  shutdownCheck,
  identity,
}: Pick<LifecycleFacts, 'shutdownCheck' | 'identity'>): Takeover | null {
  const isTaken = shutdownCheck?.kind === 'taken' && shutdownCheck.lineage === identity.lineage;
  return isTaken ? shutdownCheck : null;
}

/** S29: a returning member claims the shutdown record before it starts etcd on its old data. */
export function waitForShutdownClaim(facts: LifecycleFacts): Decision | null {
  const say = sayOn(facts.platform);
  if (facts.shutdownCheck?.kind === 'pending') {
    const reason = say`checking in the backup store whether new ${machine}s have taken over this cluster`;
    return { kind: 'wait', rule: 'S29', reason, facts: cite(facts) };
  }
  const takeover = takeoverOf(facts);
  if (takeover === null) return null;
  return {
    kind: 'ask',
    rule: 'S29',
    reason: say`new ${machine}s (${formatNodes(takeover.nodes)}) took over this cluster after it shut down, so etcd is not started on the old data`,
    ...advise(
      takeAction('move-data-aside', words`${{ action: 'give-way' }}.`),
      runCommand(['recover', '--source', 'this-node'], {
        when: words`If the new ${machine}s are permanently gone and never accepted a write, delete e2d.shutdown/${takeover.lineage}/ from the backup store. If you cannot delete it`,
      }),
    ),
    facts: cite(facts),
  };
}

function formatNodes(nodes: Takeover['nodes']): string {
  if (nodes.length === 0) return 'their names are unknown, because their claim.json is archived';
  return nodes.map(({ name, peerUrl }) => `${name} at ${peerUrl}`).join(', ');
}
