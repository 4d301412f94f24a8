import { clusterSize } from '../../../machines/advice/wording.ts';
import type { NodeContext } from '../../../machines/context.ts';
import type { Member } from '../../../machines/facts.ts';
import type { InstalledOutcome } from '../../../machines/installed-etcd/facts.ts';
import type { ChangeOutcome } from '../../../machines/membership/effects.ts';
import { leftOnRequest } from '../../../machines/membership/size.ts';
import { capitalize } from '../../../machines/phrases.ts';
import { memberName } from '../../../machines/quorum.ts';
import { adviceText, renderAdvice } from '../../../machines/remedy.ts';
import { lastRequestedSettings } from '../../../machines/rolling-restart/next-settings.ts';
import { refusesSettings } from '../../../machines/rolling-restart/progress.ts';
import { actorEndOf } from '../../../machines/runtime/actor-end.ts';
import { reasonOf } from '../../../machines/runtime/reason.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import { statePath } from '../../../machines/state-path.ts';
import { platformOf, say } from '../../base/errors/say.ts';
import type { Log } from '../../base/log/create-log.ts';
import type { DriverEntry } from '../../cluster/shared/effects.ts';
import type { LogEvent } from '../../cluster/shared/log-events.ts';
import { clusterEventReporter } from './cluster-events.ts';
import { describeFailedEffect } from './failed-effect.ts';
import { serviceEvents } from './service-events.ts';
import { stuck } from './waiting-for.ts';

/**
 * Logs the chart's decisions and cluster events. States and effects are logged at `debug` level.
 */
export function logSteps(
  log: Log,
  backupEventsOf: (entry: DriverEntry) => readonly LogEvent[] = () => [],
): (entry: DriverEntry) => void {
  let state = '';
  let decision = '';
  let decided: NodeContext['decision'] = null;
  let lastCapMessage = '';
  const [clusterEventsOf, serviceEventsOf] = [clusterEventReporter(), serviceEvents()];
  const logFailure = failureLogger(log);
  /** The names of all members, removed ones included: their removal is still to be logged. */
  const members = new Set<string>();
  return (entry) => {
    const { event, snapshot, effects } = entry;
    const { context, value } = snapshot;
    for (const { name } of context.observation?.members ?? []) members.add(name);
    const format = (text: string) => asSentence(text, [...namesIn(context), ...members]);
    decided = isAwaitingRetry(context) ? decided : context.decision;
    const description = decided === null ? '' : `${decided.kind} ${decided.rule} ${decided.reason}`;
    // A refusal is logged only once, as the error that the node exits with.
    if (decided !== null && decided.kind !== 'refuse' && description !== decision) {
      const { kind, rule, reason, facts } = decided;
      const path = kind === 'act' ? { path: decided.path } : {};
      const whatHelps =
        kind === 'act' ? null : adviceText(renderAdvice(decided, platformOf(process.env)));
      const help = whatHelps === null ? {} : { whatHelps };
      const hasLostDisk = facts['ownData'] === 'none' && facts['memberId'] !== null;
      const level = kind === 'ask' || hasLostDisk ? 'warn' : 'info';
      log[level]({ rule, decision: kind, ...path, ...help, facts }, format(reason));
    }
    decision = description;
    const events = [...clusterEventsOf(entry), ...serviceEventsOf(entry), ...backupEventsOf(entry)];
    for (const { level, sentence: text, ...fields } of events) log[level](fields, format(text));
    const notice = event.type === 'xstate.done.actor.prepare' ? ignoredSizeMessage(context) : null;
    if (notice !== null) log.info({ rule: 'S25' }, notice);
    const next = statePath(value);
    if (next !== state) log.debug({ from: state, to: next, event: event.type }, 'State changed.');
    state = next;
    logEffects(log, effects, format);
    if (event.type === 'etcd.exited') logExit(log, snapshot, format);
    logFailure(entry, format);
    if (event.type === 'xstate.done.actor.keepRecord') {
      const text = 'Rewrote the cluster record, which was missing or belonged to another cluster.';
      log.warn({ rule: 'S22', record: event['output'] }, text);
    }
    if (event.type === 'xstate.done.actor.requestInstalled') logInstalled(log, event['output']);
    const outcome = changeIn(event['output']);
    const effect = event['actorId'];
    if (!outcome) return;
    const outcomeMessage = changeOutcomeMessage(outcome, { effect, context });
    // Only an operator can help before the hour is over (S14). The chart retries every minute.
    const isCapped =
      effect !== 'freeSpace' && outcome.kind === 'refused' && outcome.refusal.rule === 'S14';
    const level = isCapped && outcomeMessage !== lastCapMessage ? 'warn' : 'info';
    // A pause may last for days, and has its own hourly reminder.
    log['isPaused' in outcome && level === 'info' ? 'debug' : level](
      { effect, outcome },
      outcomeMessage,
    );
    lastCapMessage = isCapped ? outcomeMessage : '';
  };
}

function logInstalled(log: Log, { version, refusal }: InstalledOutcome): void {
  if (refusal !== null) log.warn({ rule: 'S23' }, `${refusal}.`);
  else log.info({ rule: 'S23' }, `Requested etcd ${version}, which all members have installed.`);
}

/** Returns a function that logs a step's failure. It must see every step. */
function failureLogger(log: Log): (entry: DriverEntry, format: (text: string) => string) => void {
  const isNewFailure = repeatedFailureFilter();
  /** A chart may run one effect under several IDs. */
  const namesById = new Map<string, string>();
  return (entry, format) => {
    const { event, snapshot, effects } = entry;
    const isNew = isNewFailure(entry);
    const end = actorEndOf(event.type);
    // A fatal failure is logged only once, as the error that the node exits with.
    if (end?.hasFailed && !snapshot.matches('failed')) {
      const { fault } = snapshot.context;
      const error = event['error'];
      const isDiskError = snapshot.matches('awaitingDisk') && fault !== null;
      const why = isDiskError ? `will retry: ${fault.message}` : messageOf(error);
      const what = describeFailedEffect(namesById.get(end.id) ?? end.id, error);
      const fields = { effect: event['actorId'], fault: error };
      log[isNew ? 'warn' : 'debug'](fields, `${what} ${format(why)}`);
    }
    for (const effect of effects) if (effect.kind === 'start') namesById.set(effect.id, effect.src);
  };
}

function logEffects(
  log: Log,
  effects: DriverEntry['effects'],
  format: (text: string) => string,
): void {
  for (const effect of effects) {
    const why = reasonOf(effect);
    if (why === null) continue;
    if (effect.id === 'endBeforeRestart') {
      log.info({ rule: why.rule }, format(`restarting etcd: ${why.sentence}`));
    }
    log.debug({ effect: effect.id, rule: why.rule, reason: why.sentence }, 'Effect started.');
  }
}

/**
 * Logs why etcd exited, with a remedy if it stays down until an operator acts. An exit after a
 * requested removal is not a failure.
 */
function logExit(log: Log, snapshot: NodeSnapshot, format: (text: string) => string): void {
  const { lastExit, identity } = snapshot.context;
  if (lastExit === null) return;
  const { kind } = lastExit;
  if (kind === 'removed-from-cluster' && leftOnRequest({ id: identity.memberId }, identity)) {
    log.info({ kind }, 'This member left the cluster as requested.');
  } else if (snapshot.matches({ active: { running: { etcd: 'obstructed' } } })) {
    const text = `${format(lastExit.sentence)} etcd stays down until this is fixed.`;
    const wait = stuck(snapshot);
    const whatHelps = wait && renderAdvice(wait, platformOf(process.env)).command;
    log.warn({ kind, whatHelps }, text);
  } else if (refusesSettings(snapshot.context) && !snapshot.context.fallback?.hasServed) {
    const { version } = lastRequestedSettings(identity);
    const requested =
      version === undefined ? 'the requested settings' : `the request for ${version}`;
    const text = `${format(lastExit.sentence)} etcd on ${identity.name} failed with ${requested}, and falls back to the previous binary and settings. No other member restarts.`;
    log.warn({ kind, rule: 'S27' }, text);
  } else {
    log.warn({ kind }, format(lastExit.sentence));
  }
}

const remindEveryMs = 3_600_000;

/**
 * Returns a function that says whether a step is a failure worth logging. A retried effect that
 * fails with the same message is logged again only as an occasional reminder.
 */
function repeatedFailureFilter(): (entry: DriverEntry) => boolean {
  const logged = new Map<string, { readonly message: string; readonly atMs: number }>();
  return ({ event, atMs }) => {
    const { id, hasFailed } = actorEndOf(event.type) ?? {};
    if (id === undefined) return false;
    if (!hasFailed) {
      logged.delete(id);
      return false;
    }
    const message = messageOf(event['error']);
    const last = logged.get(id);
    if (last?.message === message && atMs - last.atMs < remindEveryMs) return false;
    logged.set(id, { message, atMs });
    return true;
  };
}

/**
 * A member uses its cluster's size and ignores its own flag, which the operator may want to fix.
 */
function ignoredSizeMessage({ settings, identity }: NodeContext): string | null {
  const { requiredSize, memberId } = identity;
  if (memberId === null || settings.requiredSize === requiredSize) return null;
  return say`Ignoring ${clusterSize(settings.requiredSize)}, because the cluster size is ${requiredSize}. ${{ action: 'resize', size: settings.requiredSize }} to change it.`;
}

/** Adds a full stop, and capitalizes the text unless it begins with a name. */
function asSentence(text: string, names: readonly string[]): string {
  const [first = ''] = text.split(/[ ,:’]/, 1);
  const capitalized = names.includes(first) ? text : capitalize(text);
  return capitalized.endsWith('.') ? capitalized : `${capitalized}.`;
}

function namesIn({ identity, peers, strangers }: NodeContext): readonly string[] {
  const named = [identity, ...peers, ...strangers];
  return named.map(({ name }) => name);
}

function messageOf(error: unknown): string {
  const hasMessage = typeof error === 'object' && error !== null && 'message' in error;
  return hasMessage ? String(error.message) : 'the cause is unknown';
}

function changeIn(output: unknown): ChangeOutcome | null {
  const isOutcome =
    typeof output === 'object' &&
    output !== null &&
    'kind' in output &&
    ['done', 'refused', 'busy', 'failed'].includes(String(output.kind));
  return isOutcome ? (output as ChangeOutcome) : null;
}

function reasonIn(outcome: ChangeOutcome): string {
  switch (outcome.kind) {
    case 'refused':
      return outcome.refusal.sentence;
    case 'failed':
      return outcome.fault.message;
    default:
      return '';
  }
}

/**
 * Returns the log message for the outcome of a change. A lock outlives an interrupted attempt, so
 * the message says if it is this node's own.
 */
function changeOutcomeMessage(
  outcome: ChangeOutcome,
  { effect, context }: { readonly effect: unknown; readonly context: NodeContext },
): string {
  if ('holder' in outcome && outcome.holder === context.identity.name) {
    return 'This node still holds the lock from an earlier attempt. It expires automatically.';
  }
  if (effect === 'freeSpace') {
    const why = reasonIn(outcome);
    return `Cannot free space in the database yet${why && ` (${why})`}. Will retry.`;
  }
  switch (outcome.kind) {
    case 'done':
      return `Membership change completed. ${describeMembers(outcome.members)}`;
    case 'refused':
      return `Membership change refused: ${outcome.refusal.sentence}.`;
    case 'busy':
      return `Membership change postponed: ${outcome.holder} is making another change.`;
    case 'failed':
      return `Membership change failed, and will be retried: ${outcome.fault.message}.`;
  }
}

/** A member has no name until its etcd has started, so its peer URL is shown instead. */
function describeMembers(members: readonly Member[]): string {
  const names = (learner: boolean) =>
    members
      .filter((member) => member.learner === learner)
      .map((member) => member.name || `new member at ${memberName(member)}`)
      .toSorted()
      .join(', ');
  return `Voters: ${names(false)}. Learners: ${names(true) || 'none'}.`;
}

/**
 * The chart counts the backup store as unreadable after any failed restore, whatever the cause. The
 * failure has its own log line, with the right remedy.
 */
function isAwaitingRetry({ decision, fault, storeSentence }: NodeContext): boolean {
  return decision?.kind === 'wait' && decision.rule === 'S1' && storeSentence === fault?.message;
}
