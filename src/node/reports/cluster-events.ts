import { option } from '../../../machines/advice/wording.ts';
import {
  idInSource,
  isOwnData,
  parseRestorePointName,
  parseSnapshotId,
  timeOfName,
  utcSeconds,
} from '../../../machines/backup/snapshot-id.ts';
import type { NodeContext } from '../../../machines/context.ts';
import type { NodeEffects } from '../../../machines/effects.ts';
import type {
  Member,
  MemberId,
  OperatorRestoreRequest,
  Peer,
  PinnedSnapshot,
} from '../../../machines/facts.ts';
import { isClaimOf } from '../../../machines/lifecycle/clean-shutdown.ts';
import { decidedToCopy } from '../../../machines/lifecycle/restore-from.ts';
import { ownStatus } from '../../../machines/local-member/status.ts';
import { leftOnRequest } from '../../../machines/membership/size.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { isListedAt, quorumOf, votersOf } from '../../../machines/quorum.ts';
import type { RuleId } from '../../../machines/rules.ts';
import { formatDuration } from '../../base/config/durations.ts';
import { say } from '../../base/errors/say.ts';
import { finalSnapshotLogEvents } from '../../cluster/backup/reports/final-snapshot-log-events.ts';
import { failedRestoreTestWarning } from '../../cluster/backup/reports/restore-test-status.ts';
import {
  changesWarning,
  formatWholeSeconds,
} from '../../cluster/backup/reports/snapshot-status.ts';
import { storeWarning } from '../../cluster/backup/reports/store-warning.ts';
import {
  controlLogEvents,
  controlWarning,
} from '../../cluster/control-files/control-log-events.ts';
import {
  databaseFullLogEvents,
  freeSpaceLogEvents,
} from '../../cluster/defrag/database-log-events.ts';
import { defragmentationLogEvents } from '../../cluster/defrag/report.ts';
import { corruptWarning } from '../../cluster/local-member/corrupt-warning.ts';
import type { DriverEntry } from '../../cluster/shared/effects.ts';
import type { LogEvent } from '../../cluster/shared/log-events.ts';
import { shutdownLogEvents } from '../../cluster/shutdown/shutdown-log-events.ts';
import { tlsMigrationBlocker, tlsProgress } from '../../cluster/tls-migration/report.ts';
import { busyEvents } from './busy-etcd.ts';
import { degradedMemberWarnings } from './degraded-members.ts';
import { lockedDatabaseWait } from './locked-database.ts';
import { describeOtherNodes } from './lost-quorum.ts';
import { memberEvents } from './member-events.ts';
import { pauseEvents } from './pause.ts';
import { recoveryEvents } from './recovery-events.ts';
import { rivalWarning } from './rival-warning.ts';
import { splitWait } from './split.ts';
import { unremovedMemberWarning } from './unremoved-member-warning.ts';
import { quorumFinding } from './verdicts.ts';
import { plausiblePeersWithQuorum } from './witnesses.ts';

type Step = Pick<DriverEntry, 'atMs' | 'event' | 'snapshot' | 'effects'>;

/** A loss of quorum that is shorter than this counts as an ordinary election. */
const electionMs = 5_000;

/**
 * Returns a function that derives cluster events, as this node sees them, from each step of the
 * chart. Each event is reported once, and names the members involved.
 */
export function clusterEventReporter(): (step: Step) => readonly LogEvent[] {
  const reporters = [
    quorumEvents(),
    recoveryEvents(),
    peerEvents(),
    removalEvents(),
    databaseFullLogEvents(),
    freeSpaceLogEvents(),
    restoreEvents(),
    backupStoreEvents(),
    finalSnapshotLogEvents(),
    memberEvents(),
    pauseEvents(),
    defragmentationLogEvents(),
    controlLogEvents,
    shutdownLogEvents,
    warningEvents('control.held', 'S25', controlWarning),
    warningEvents(
      'member.degraded',
      'S14',
      (context) => degradedMemberWarnings(context)[0] ?? null,
    ),
    warningEvents('member.kept', 'S11', unremovedMemberWarning),
    warningEvents('changes.ended', 'S6', changesWarning),
    warningEvents('backup.testFailed', 'S6', ({ backup }) =>
      failedRestoreTestWarning(backup.proof),
    ),
    corruptionEvents(),
    warningEvents('cluster.rival', 'S15', rivalWarning),
    warningEvents('cluster.split', 'S33', (context) => splitWait(context)?.sentence ?? null),
    warningEvents('store.other', 'S4', storeWarning),
    warningEvents('tls.obstacle', 'S10', tlsMigrationBlocker),
    tlsMigrationEvents(),
  ];
  return (step) => reporters.flatMap((report) => report(step));
}

function quorumEvents(): (step: Step) => readonly LogEvent[] {
  let lostAtMs: number | null = null;
  let reported: 'quorum.lost' | 'etcd.silent' | null = null;
  /** Set once this e2d has seen quorum. Only then does it know when quorum was lost. */
  let hadQuorum = false;
  let lock: string | undefined;
  const progressOf = busyEvents(electionMs);
  return ({ atMs, snapshot }) => {
    const { context } = snapshot;
    if (snapshot.matches({ active: { running: { quorum: 'lost' } } })) {
      // A defragmentation has its own event. A single-member cluster cannot serve while it runs.
      const isDefragmenting = snapshot.matches({ active: { running: { space: 'defragmenting' } } });
      if (isDefragmenting && context.identity.requiredSize === 1) return [];
      lostAtMs ??= atMs;
      const lockBefore = lock;
      lock = lockedDatabaseWait(snapshot)?.sentence;
      // A slow etcd reaches the lock only after its silence was reported.
      if (lock !== undefined && lockBefore === undefined) reported = null;
      if (reported === 'quorum.lost' || atMs - lostAtMs < electionMs) return [];
      const progress = progressOf(snapshot, { atMs, waitedMs: atMs - lostAtMs });
      if (progress !== null) return progress;
      const peersWithQuorum = plausiblePeersWithQuorum(context).map(({ name }) => name);
      if (peersWithQuorum.length === 0) {
        reported = 'quorum.lost';
        return [
          {
            level: 'error',
            news: reported,
            rule: 'S10',
            sentence: lock ?? quorumLossMessage(snapshot),
          },
        ];
      }
      if (reported !== null) return [];
      reported = 'etcd.silent';
      return [
        {
          level: 'warn',
          news: reported,
          sentence: lock ?? unresponsiveEtcdMessage(context, peersWithQuorum),
        },
      ];
    }
    // Between `lost` and `held` the state is unknown, so the problem lasts until quorum is back
    // (S24).
    if (!snapshot.matches({ active: { running: { quorum: 'held' } } })) return [];
    const [previous, lasted] = [reported, formatWholeSeconds(atMs - (lostAtMs ?? atMs))];
    const isRegained = hadQuorum;
    [reported, lostAtMs, hadQuorum] = [null, null, true];
    if (previous === null) return [];
    const { name } = context.identity;
    if (previous === 'quorum.lost') {
      const message = isRegained
        ? `${name} regained quorum after ${lasted}`
        : `${name} has quorum. e2d waited ${lasted} for it after starting`;
      return [{ level: 'warn', news: 'quorum.back', sentence: message }];
    }
    const message = isRegained
      ? `etcd on ${name} is serving again after ${lasted}`
      : `etcd on ${name} is serving. e2d waited ${lasted} for it after starting`;
    return [{ level: 'warn', news: 'etcd.back', sentence: message }];
  };
}

/** Describes an etcd that is hung or partitioned while the cluster continues without it. */
function unresponsiveEtcdMessage(context: NodeContext, peersWithQuorum: readonly string[]): string {
  const problem = ownStatus(context) === null ? 'is unresponsive' : 'is cut off from its peers';
  return (
    `etcd on ${context.identity.name} ${problem}. The cluster still has quorum, according to ` +
    `${joinWithAnd(peersWithQuorum)}`
  );
}

function quorumLossMessage(snapshot: Step['snapshot']): string {
  const { context } = snapshot;
  const finding = quorumFinding(snapshot);
  if (typeof finding !== 'string' && (finding.cause === 'tls' || ownStatus(context) !== null)) {
    return `${context.identity.name} cannot tell whether the cluster has quorum, because ${finding.error}`;
  }
  const { identity, observation, hasServed, lastExit } = context;
  if (ownStatus(context) === null) {
    if (!hasServed && lastExit !== null) {
      return `etcd on ${identity.name} fails to start: ${lastExit.sentence}`;
    }
    return hasServed
      ? `etcd on ${identity.name} stopped responding, so this node cannot tell whether the ` +
          'cluster has quorum'
      : `etcd on ${identity.name} is not serving, most likely because it is waiting for ` +
          `quorum${describeOtherNodes(context)}`;
  }
  const voters = votersOf(observation?.members ?? []);
  const unreachable = voters
    .filter(({ id }) => !observation?.statuses[id])
    .map(nameOf)
    .sort();
  const quorum = quorumOf(voters.length);
  const needed = quorum < voters.length ? `${quorum} of the ${voters.length}` : 'a majority of its';
  const unreachableText =
    unreachable.length === 0 ? '' : `. Unreachable: ${unreachable.join(' and ')}`;
  return (
    `${identity.name} lost quorum, and accepts no writes until ${needed} voters can reach each ` +
    `other${unreachableText}`
  );
}

function peerEvents(): (step: Step) => readonly LogEvent[] {
  let before: readonly Peer[] = [];
  const unreachablePeers = new Set<string>();
  return ({ snapshot: { context } }) => {
    const { peers, settings } = context;
    if (peers === before) return [];
    const previous = new Map(before.map(({ name, liveness }) => [name, liveness]));
    before = peers;
    return peers.flatMap(({ name, liveness, peerUrl }): readonly LogEvent[] => {
      if (liveness === 'failed' && previous.has(name) && !unreachablePeers.has(name)) {
        unreachablePeers.add(name);
        const members = context.observation?.members ?? [];
        const isVoter = votersOf(members).some((one) => isListedAt(one, peerUrl));
        const timeout = formatDuration(settings.policy.healthCheckTimeoutMs);
        const nextStep =
          isVoter && mayReplace(members, peers)
            ? say`. ${{ action: 'expect-replacement', timeout }}`
            : '';
        const message = say`${name} at ${peerUrl} is unreachable: its ${{ action: 'node-parts' }} is down${nextStep}`;
        return [{ level: 'warn', news: 'node.dead', sentence: message }];
      }
      if (liveness === 'left' && previous.has(name) && previous.get(name) !== 'left') {
        unreachablePeers.delete(name);
        const message = `${name} at ${peerUrl} shut down cleanly`;
        return [{ level: 'info', news: 'node.stopped', sentence: message }];
      }
      if (liveness !== 'alive' || !unreachablePeers.delete(name)) return [];
      return [{ level: 'warn', news: 'node.back', sentence: `${name} at ${peerUrl} is back` }];
    });
  };
}

/** Only a cluster with quorum can remove a member and admit a replacement. */
function mayReplace(members: readonly Member[], peers: readonly Peer[]): boolean {
  const down = peers.filter(({ liveness }) => liveness === 'failed' || liveness === 'left');
  const voters = votersOf(members);
  const up = voters.filter((voter) => !down.some(({ peerUrl }) => isListedAt(voter, peerUrl)));
  return up.length >= quorumOf(voters.length);
}

/** Reports removed members from the member list, so every node logs it, whichever one did it. */
function removalEvents(): (step: Step) => readonly LogEvent[] {
  let before: { readonly clusterId: string; readonly members: readonly Member[] } | null = null;
  let requested: { readonly memberId: MemberId; readonly why: string } | null = null;
  /** Removals that were already reported. A list requested before a removal may arrive after it. */
  const reported = new Set<MemberId>();
  return ({ snapshot: { context }, effects }) => {
    requested = requestedRemoval(effects) ?? requested;
    const { observation, identity } = context;
    const clusterId = Object.values(observation?.statuses ?? {})[0]?.clusterId;
    if (!observation || !clusterId || observation.members === before?.members) return [];
    const previousMembers = before?.clusterId === clusterId ? before.members : [];
    before = { clusterId, members: observation.members };
    const currentIds = new Set(observation.members.map(({ id }) => id));
    return previousMembers
      .filter(({ id }) => !currentIds.has(id) && !reported.has(id))
      .map((member) => {
        reported.add(member.id);
        const why = requested?.memberId === member.id ? `: ${requested.why}` : '';
        const how =
          why === '' && leftOnRequest(member, identity, previousMembers.length)
            ? "left the cluster at an operator's request"
            : 'was removed from the cluster';
        const message = `${nameOf(member)} (member ${member.id}) ${how}${why}`;
        return { level: 'warn', news: 'member.removed', sentence: message };
      });
  };
}

function requestedRemoval(
  effects: Step['effects'],
): { readonly memberId: MemberId; readonly why: string } | null {
  const effect = effects.find(({ id }) => id === 'remove');
  if (effect?.kind !== 'start') return null;
  const { change } = effect.input as NodeEffects['changeMembership']['input'];
  if (change.kind !== 'remove' || !('heldMs' in change.ground)) return null;
  const { kind, heldMs } = change.ground;
  const why =
    kind === 'gone'
      ? `this node removed it, because it was down for ${formatWholeSeconds(heldMs)} (rule S11)`
      : `this node removed it, because it did not catch up within ${formatWholeSeconds(heldMs)} ` +
        '(rule S13)';
  return { memberId: change.memberId, why };
}

/** Reports the loss of all data as soon as it is detected, and the snapshot that a restore uses. */
function restoreEvents(): (step: Step) => readonly LogEvent[] {
  let isReported = false;
  return ({ event, snapshot: { context } }) => {
    const { identity, data } = context;
    const nextStep = data.kind === 'readable' ? null : dataLossStep(context);
    // Nodes may come and go until they agree. It counts as one loss until there is data again.
    const isNew = nextStep !== null && !isReported;
    isReported = nextStep !== null || (isReported && data.kind !== 'readable');
    const lastRevision = cleanShutdownRevision(context);
    const snapshot = identity.plan?.plan.snapshot;
    if (event.type === 'xstate.done.actor.installSnapshot' && snapshot !== undefined) {
      const copied = idInSource(snapshot.id);
      if (copied !== null) {
        const url = context.settings.restoreFrom?.url ?? say`${option('restore-from')}`;
        const message = `creating the cluster from ${url} at revision ${snapshot.revision} (snapshot ${copied})`;
        return [{ level: 'info', news: 'cluster.restored', rule: 'S4', sentence: message }];
      }
      const takenAtMs = timeOfName(snapshot.id);
      const taken = takenAtMs === null ? '' : `, taken at ${utcSeconds(takenAtMs)}`;
      const isComplete = snapshot.replaces === undefined && snapshot.revision === lastRevision;
      const later = isComplete ? '' : '. Any later writes are not restored';
      const message = isOwnData(snapshot.id)
        ? `rebuilding the cluster from this node's data (revision ${snapshot.revision})`
        : `restoring the cluster from snapshot ${snapshot.id} (revision ` +
          `${revisionOf(snapshot)}${taken})${describeReplayedChanges(snapshot)}${later}`;
      const level = isComplete ? 'info' : 'warn';
      return [{ level, news: 'cluster.restored', rule: 'S4', sentence: message }];
    }
    if (!isNew) return [];
    if (lastRevision !== null && context.decision?.kind === 'act') {
      const message = `the cluster shut down cleanly at revision ${lastRevision}. ${nextStep}`;
      return [{ level: 'info', news: 'cluster.lost', rule: 'S4', sentence: message }];
    }
    const message = `no node has the cluster's data any more. ${nextStep}`;
    return [{ level: 'error', news: 'cluster.lost', rule: 'S4', sentence: message }];
  };
}

/**
 * S29: returns the last revision of a cluster that shut down cleanly. Returns null without a
 * shutdown record, or if other machines have claimed it and may have later writes.
 */
function cleanShutdownRevision({ storeOrigin, identity, peers }: NodeContext): number | null {
  const { revision = null, claimedBy } = storeOrigin?.shutdown ?? {};
  return claimedBy === undefined || isClaimOf(claimedBy, [identity, ...peers]) ? revision : null;
}

/** Returns the revision of the full snapshot alone, from its name. */
function revisionOf({ id, revision }: Pick<PinnedSnapshot, 'id' | 'revision'>): number {
  return parseSnapshotId(parseRestorePointName(id).id)?.revision ?? revision;
}

/** Describes the change log that is restored after the snapshot. Empty if there is none. */
function describeReplayedChanges({ id, revision }: PinnedSnapshot): string {
  return revision > revisionOf({ id, revision })
    ? ` and the changes after it, up to revision ${revision}`
    : '';
}

/**
 * Returns what will happen to a cluster that lost all its data, or null if it did not. Unreachable
 * members may still have the data (S2).
 */
function dataLossStep({ decision, data, order }: NodeContext): string | null {
  if (decision?.kind === 'act' && decision.path === 'restore-from-snapshot') {
    if (decidedToCopy(decision)) return null;
    return discardsLiveData(order) ? null : 'It will be restored from the backup store';
  }
  const needsOperator = decision?.kind === 'ask' && ['S1', 'S4', 'S6'].includes(decision.rule);
  return needsOperator && data.kind === 'none' ? 'An operator must choose what to restore' : null;
}

/**
 * Returns true if an operator chose to discard some or all data of a live cluster, by a rollback or
 * a rebuild.
 */
function discardsLiveData(order: OperatorRestoreRequest | null): boolean {
  return order?.kind === 'goBack' || order?.kind === 'rebuild';
}

/**
 * Reports when the backup store becomes unreadable, and when it works again. Each failed snapshot
 * has its own log line.
 */
function backupStoreEvents(): (step: Step) => readonly LogEvent[] {
  let failures = 0;
  let isOutageReported = false;
  return ({ event, snapshot: { context } }) => {
    const { store, backup, storeSentence } = context;
    // A failed restore has its own log line, and the backup store is read again afterwards.
    if (event.type === 'store.read' && store === 'unreadable' && !isOutageReported) {
      isOutageReported = true;
      const message = `cannot read the backup store, so this node waits: ${storeSentence}`;
      return [{ level: 'warn', news: 'store.away', rule: 'S1', sentence: message }];
    }
    const isTaken = failures > 0 && event.type === 'xstate.done.actor.takeSnapshot';
    const isRead = isOutageReported && !['unreadable', 'unread', 'none'].includes(store);
    failures = backup.failures;
    isOutageReported &&= !isRead;
    if (!isTaken && !isRead) return [];
    const message = isTaken ? 'snapshots are working again' : 'the backup store is readable again';
    return [{ level: 'warn', news: 'store.back', sentence: message }];
  };
}

/** Reports a lasting condition once, when it begins. The status shows its current state. */
function warningEvents(
  news: LogEvent['news'],
  rule: RuleId | null,
  warningOf: (context: NodeContext) => string | null,
): (step: Step) => readonly LogEvent[] {
  let wasActive = false;
  return ({ snapshot: { context } }) => {
    const message = warningOf(context);
    const isNew = message !== null && !wasActive;
    wasActive = message !== null;
    const cited = rule === null ? {} : { rule };
    return isNew ? [{ level: 'warn', news, ...cited, sentence: message }] : [];
  };
}

/** Reports that the members' data differs, and again once the damaged member is known. */
function corruptionEvents(): (step: Step) => readonly LogEvent[] {
  let before: string | null = null;
  return ({ snapshot: { context } }) => {
    const message = corruptWarning(context);
    const isNew = message !== null && message !== before;
    before = message;
    return isNew ? [{ level: 'warn', news: 'database.corrupt', sentence: message }] : [];
  };
}

/** Reports each member's steps in a migration to or from TLS. */
function tlsMigrationEvents(): (step: Step) => readonly LogEvent[] {
  let before: string | null = null;
  return ({ snapshot: { context } }) => {
    const progress = context.observation === null ? before : tlsProgress(context);
    const isNew = progress !== before;
    before = progress;
    if (!isNew) return [];
    const message = progress ?? 'TLS migration: complete on all members';
    return [{ level: 'info', news: 'tls.progress', sentence: message }];
  };
}

/** Returns the name of a member, or its id: one that has never started has no name yet. */
function nameOf({ name, id }: Member): string {
  return name || `member ${id}`;
}
