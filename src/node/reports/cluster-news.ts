import {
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
import { joinWithAnd } from '../../../machines/in-series.ts';
import { ownStatus } from '../../../machines/member/status.ts';
import { leftByOrder } from '../../../machines/membership/size.ts';
import { isListedAt, quorumOf, votersOf } from '../../../machines/quorum.ts';
import type { RuleId } from '../../../machines/rules.ts';
import { finalSnapshotLogEvents } from '../../backup/reports/last-snapshot-news.ts';
import { changesWarning, wholeSeconds } from '../../backup/reports/snapshot-status.ts';
import { storeWarning } from '../../backup/reports/store-warning.ts';
import { failedRestoreTestWarning } from '../../backup/snapshots/proof-status.ts';
import { formatDuration } from '../../config/durations.ts';
import { controlLogEvents, controlWarning } from '../../control-store/control-news.ts';
import { databaseFullLogEvents, freeSpaceLogEvents } from '../../defrag/database-news.ts';
import { defragmentationLogEvents } from '../../defrag/report.ts';
import { corruptWarning } from '../../member/corrupt-warning.ts';
import type { DriverEntry } from '../../runtime/driver.ts';
import type { News } from '../../runtime/news.ts';
import { shutdownLogEvents } from '../../shutdown/shutdown-news.ts';
import { tlsMigrationBlocker, tlsProgress } from '../../tls-migration/report.ts';
import { keptWarning } from './kept-warning.ts';
import { describeOtherNodes } from './lost-quorum.ts';
import { memberNews } from './member-news.ts';
import { pauseEvents } from './pause.ts';
import { recoveryEvents } from './recovery-news.ts';
import { rivalWarning } from './rival-warning.ts';
import { witnessesNow } from './witnesses.ts';

type Step = Pick<DriverEntry, 'atMs' | 'event' | 'snapshot' | 'effects'>;

/** A loss of quorum that is shorter than this counts as an ordinary election. */
const electionMs = 5_000;

/**
 * Returns a function that derives cluster events, as this node sees them, from each step of the
 * chart. Each event is reported once, and names the members involved.
 */
export function clusterEventReporter(): (step: Step) => readonly News[] {
  const tellers = [
    quorumNews(),
    recoveryEvents(),
    peerEvents(),
    removalEvents(),
    databaseFullLogEvents(),
    freeSpaceLogEvents(),
    restoreEvents(),
    backupStoreEvents(),
    finalSnapshotLogEvents(),
    memberNews(),
    pauseEvents(),
    defragmentationLogEvents(),
    controlLogEvents,
    shutdownLogEvents,
    warningEvents('control.held', 'S25', controlWarning),
    warningEvents('member.kept', 'S11', keptWarning),
    warningEvents('changes.ended', 'S6', changesWarning),
    warningEvents('backup.testFailed', 'S6', ({ backup }) =>
      failedRestoreTestWarning(backup.proof),
    ),
    corruptionEvents(),
    warningEvents('cluster.rival', 'S15', rivalWarning),
    warningEvents('store.other', 'S4', storeWarning),
    warningEvents('tls.obstacle', 'S10', tlsMigrationBlocker),
    tlsMigrationEvents(),
  ];
  return (step) => tellers.flatMap((tell) => tell(step));
}

function quorumNews(): (step: Step) => readonly News[] {
  let lostAtMs: number | null = null;
  let told: 'quorum.lost' | 'etcd.silent' | null = null;
  /** Set once this e2d has seen quorum. Only then does it know when quorum was lost. */
  let hadQuorum = false;
  return ({ atMs, snapshot }) => {
    const { context } = snapshot;
    if (snapshot.matches({ active: { running: { quorum: 'lost' } } })) {
      // A defragmentation has its own event. A single-member cluster cannot serve while it runs.
      const isAtWork = snapshot.matches({ active: { running: { space: 'defragmenting' } } });
      if (isAtWork && context.identity.requiredSize === 1) return [];
      lostAtMs ??= atMs;
      if (told === 'quorum.lost' || atMs - lostAtMs < electionMs) return [];
      const witnesses = witnessesNow(context).map(({ name }) => name);
      if (witnesses.length === 0) {
        told = 'quorum.lost';
        return [{ level: 'error', news: told, rule: 'S10', sentence: withoutQuorum(context) }];
      }
      if (told !== null) return [];
      told = 'etcd.silent';
      return [{ level: 'warn', news: told, sentence: unresponsiveEtcdMessage(context, witnesses) }];
    }
    // Between `lost` and `held` the state is unknown, so the problem lasts until quorum is back
    // (S24).
    if (!snapshot.matches({ active: { running: { quorum: 'held' } } })) return [];
    const [was, lasted] = [told, wholeSeconds(atMs - (lostAtMs ?? atMs))];
    const isBack = hadQuorum;
    [told, lostAtMs, hadQuorum] = [null, null, true];
    if (was === null) return [];
    const { name } = context.identity;
    if (was === 'quorum.lost') {
      const sentence = isBack
        ? `${name} regained quorum after ${lasted}`
        : `${name} has quorum. e2d waited ${lasted} for it after starting`;
      return [{ level: 'warn', news: 'quorum.back', sentence }];
    }
    const sentence = isBack
      ? `etcd on ${name} is serving again after ${lasted}`
      : `etcd on ${name} is serving. e2d waited ${lasted} for it after starting`;
    return [{ level: 'warn', news: 'etcd.back', sentence }];
  };
}

/** Describes an etcd that is hung or partitioned while the cluster continues without it. */
function unresponsiveEtcdMessage(context: NodeContext, witnesses: readonly string[]): string {
  const trouble = ownStatus(context) === null ? 'is unresponsive' : 'is cut off from its peers';
  return (
    `etcd on ${context.identity.name} ${trouble}. The cluster still has quorum, according to ` +
    `${joinWithAnd(witnesses)}`
  );
}

function withoutQuorum(context: NodeContext): string {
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
  const silent = voters
    .filter(({ id }) => !observation?.statuses[id])
    .map(nameOf)
    .sort();
  const quorum = quorumOf(voters.length);
  const needed = quorum < voters.length ? `${quorum} of the ${voters.length}` : 'a majority of its';
  const blame = silent.length === 0 ? '' : `. Unreachable: ${silent.join(' and ')}`;
  return (
    `${identity.name} lost quorum, and accepts no writes until ${needed} voters can reach each ` +
    `other${blame}`
  );
}

function peerEvents(): (step: Step) => readonly News[] {
  let before: readonly Peer[] = [];
  const missed = new Set<string>();
  return ({ snapshot: { context } }) => {
    const { peers, settings } = context;
    if (peers === before) return [];
    const was = new Map(before.map(({ name, liveness }) => [name, liveness]));
    before = peers;
    return peers.flatMap(({ name, liveness, peerUrl }): readonly News[] => {
      if (liveness === 'failed' && was.has(name) && !missed.has(name)) {
        missed.add(name);
        const members = context.observation?.members ?? [];
        const isMember = members.some((one) => isListedAt(one, peerUrl));
        const patience = formatDuration(settings.policy.healthCheckTimeoutMs);
        const outlook =
          isMember && mayReplace(members, peers)
            ? `. A new node can replace it once it has been down for ${patience} ` +
              '(--health-check-timeout)'
            : '';
        const sentence =
          `${name} at ${peerUrl} is unreachable: its machine, its e2d or the network is ` +
          `down${outlook}`;
        return [{ level: 'warn', news: 'node.dead', sentence }];
      }
      if (liveness === 'left' && was.has(name) && was.get(name) !== 'left') {
        missed.delete(name);
        const sentence = `${name} at ${peerUrl} shut down cleanly`;
        return [{ level: 'info', news: 'node.stopped', sentence }];
      }
      if (liveness !== 'alive' || !missed.delete(name)) return [];
      return [{ level: 'warn', news: 'node.back', sentence: `${name} at ${peerUrl} is back` }];
    });
  };
}

/** Only a cluster with quorum can remove a member and admit a replacement. */
function mayReplace(members: readonly Member[], peers: readonly Peer[]): boolean {
  const away = peers.filter(({ liveness }) => liveness === 'failed' || liveness === 'left');
  const voters = votersOf(members);
  const here = voters.filter((voter) => !away.some(({ peerUrl }) => isListedAt(voter, peerUrl)));
  return here.length >= quorumOf(voters.length);
}

/** Reports removed members from the member list, so every node logs it, whichever one did it. */
function removalEvents(): (step: Step) => readonly News[] {
  let before: { readonly clusterId: string; readonly members: readonly Member[] } | null = null;
  let asked: { readonly memberId: MemberId; readonly why: string } | null = null;
  /** Removals that were already reported. A list requested before a removal may arrive after it. */
  const told = new Set<MemberId>();
  return ({ snapshot: { context }, effects }) => {
    asked = removalAsked(effects) ?? asked;
    const { observation, identity } = context;
    const clusterId = Object.values(observation?.statuses ?? {})[0]?.clusterId;
    if (!observation || !clusterId || observation.members === before?.members) return [];
    const had = before?.clusterId === clusterId ? before.members : [];
    before = { clusterId, members: observation.members };
    const has = new Set(observation.members.map(({ id }) => id));
    return had
      .filter(({ id }) => !has.has(id) && !told.has(id))
      .map((member) => {
        told.add(member.id);
        const why = asked?.memberId === member.id ? `: ${asked.why}` : '';
        const how =
          why === '' && leftByOrder(member, identity, had.length)
            ? "left the cluster at an operator's request"
            : 'was removed from the cluster';
        const sentence = `${nameOf(member)} (member ${member.id}) ${how}${why}`;
        return { level: 'warn', news: 'member.removed', sentence };
      });
  };
}

function removalAsked(
  effects: Step['effects'],
): { readonly memberId: MemberId; readonly why: string } | null {
  const effect = effects.find(({ id }) => id === 'remove');
  if (effect?.kind !== 'start') return null;
  const { change } = effect.input as NodeEffects['changeMembership']['input'];
  if (change.kind !== 'remove' || !('heldMs' in change.ground)) return null;
  const { kind, heldMs } = change.ground;
  const why =
    kind === 'gone'
      ? `this node removed it, because it was down for ${wholeSeconds(heldMs)} (rule S11)`
      : `this node removed it, because it did not catch up within ${wholeSeconds(heldMs)} ` +
        '(rule S13)';
  return { memberId: change.memberId, why };
}

/** Reports the loss of all data as soon as it is detected, and the snapshot that a restore uses. */
function restoreEvents(): (step: Step) => readonly News[] {
  let isTold = false;
  return ({ event, snapshot: { context } }) => {
    const { identity, data } = context;
    const outlook = data.kind === 'readable' ? null : outlookOfLoss(context);
    // Nodes may come and go until they agree. It counts as one loss until there is data again.
    const isNew = outlook !== null && !isTold;
    isTold = outlook !== null || (isTold && data.kind !== 'readable');
    const snapshot = identity.plan?.plan.snapshot;
    if (event.type === 'xstate.done.actor.installSnapshot' && snapshot !== undefined) {
      const takenAtMs = timeOfName(snapshot.id);
      const taken = takenAtMs === null ? '' : `, taken at ${utcSeconds(takenAtMs)}`;
      const sentence = isOwnData(snapshot.id)
        ? `rebuilding the cluster from this node's data (revision ${snapshot.revision})`
        : `restoring the cluster from snapshot ${snapshot.id} (revision ` +
          `${revisionOf(snapshot)}${taken})${changesWith(snapshot)}. Later writes are not ` +
          'restored';
      return [{ level: 'warn', news: 'cluster.restored', rule: 'S4', sentence }];
    }
    if (!isNew) return [];
    const sentence = `no node has the cluster's data any more. ${outlook}`;
    return [{ level: 'error', news: 'cluster.lost', rule: 'S4', sentence }];
  };
}

/** Returns the revision of the full snapshot alone, from its name. */
function revisionOf({ id, revision }: Pick<PinnedSnapshot, 'id' | 'revision'>): number {
  return parseSnapshotId(parseRestorePointName(id).id)?.revision ?? revision;
}

/** Describes the change log that is restored after the snapshot. Empty if there is none. */
function changesWith({ id, revision }: PinnedSnapshot): string {
  return revision > revisionOf({ id, revision })
    ? ` and the changes after it, up to revision ${revision}`
    : '';
}

/**
 * Returns what will happen to a cluster that lost all its data, or null if it did not. Unreachable
 * members may still have the data (S2).
 */
function outlookOfLoss({ decision, data, order }: NodeContext): string | null {
  if (decision?.kind === 'act' && decision.path === 'restore-from-snapshot') {
    return isGivenUp(order) ? null : 'It will be restored from the backup store';
  }
  const isAsked = decision?.kind === 'ask' && ['S1', 'S4', 'S6'].includes(decision.rule);
  return isAsked && data.kind === 'none' ? 'An operator must choose what to restore' : null;
}

/**
 * Returns true if an operator chose to discard some or all data of a live cluster, by a rollback or
 * a rebuild.
 */
function isGivenUp(order: OperatorRestoreRequest | null): boolean {
  return order?.kind === 'goBack' || order?.kind === 'rebuild';
}

/**
 * Reports when the backup store becomes unreadable, and when it works again. Each failed snapshot
 * has its own log line.
 */
function backupStoreEvents(): (step: Step) => readonly News[] {
  let failures = 0;
  let wasUnreadable = false;
  let isToldAway = false;
  return ({ event, snapshot: { context } }) => {
    const { store, backup, storeSentence } = context;
    // A failed restore has its own log line, and the backup store is read again afterwards.
    if (event.type === 'store.read' && store === 'unreadable' && !isToldAway) {
      isToldAway = true;
      wasUnreadable = true;
      const sentence = `cannot read the backup store, so this node waits: ${storeSentence}`;
      return [{ level: 'warn', news: 'store.away', rule: 'S1', sentence }];
    }
    const isTaken = failures > 0 && event.type === 'xstate.done.actor.takeSnapshot';
    const isRead = wasUnreadable && !['unreadable', 'unread', 'none'].includes(store);
    failures = backup.failures;
    isToldAway &&= !isRead;
    wasUnreadable = store === 'unreadable' || (wasUnreadable && !isRead);
    if (!isTaken && !isRead) return [];
    const sentence = isTaken ? 'snapshots are working again' : 'the backup store is readable again';
    return [{ level: 'warn', news: 'store.back', sentence }];
  };
}

/** Reports a lasting condition once, when it begins. The status shows its current state. */
function warningEvents(
  news: News['news'],
  rule: RuleId | null,
  warningOf: (context: NodeContext) => string | null,
): (step: Step) => readonly News[] {
  let wasThere = false;
  return ({ snapshot: { context } }) => {
    const sentence = warningOf(context);
    const isNew = sentence !== null && !wasThere;
    wasThere = sentence !== null;
    const cited = rule === null ? {} : { rule };
    return isNew ? [{ level: 'warn', news, ...cited, sentence }] : [];
  };
}

/** Reports that the members' data differs, and again once the damaged member is known. */
function corruptionEvents(): (step: Step) => readonly News[] {
  let before: string | null = null;
  return ({ snapshot: { context } }) => {
    const sentence = corruptWarning(context);
    const isNew = sentence !== null && sentence !== before;
    before = sentence;
    return isNew ? [{ level: 'warn', news: 'database.corrupt', sentence }] : [];
  };
}

/** Reports each member's steps in a migration to or from TLS. */
function tlsMigrationEvents(): (step: Step) => readonly News[] {
  let before: string | null = null;
  return ({ snapshot: { context } }) => {
    const progress = context.observation === null ? before : tlsProgress(context);
    const isNew = progress !== before;
    before = progress;
    if (!isNew) return [];
    const sentence = progress ?? 'TLS migration: complete on all members';
    return [{ level: 'info', news: 'tls.progress', sentence }];
  };
}

/** Returns the name of a member, or its id: one that has never started has no name yet. */
function nameOf({ name, id }: Member): string {
  return name || `member ${id}`;
}
