import type { MemberId } from '../../../../machines/facts.ts';
import type { Decision } from '../../../../machines/lifecycle/decision.ts';
import { actorEndOf } from '../../../../machines/runtime/actor-end.ts';
import { reasonOf } from '../../../../machines/runtime/reason.ts';
import { type ShadowChange, shadowChangeOf } from '../../../../machines/shadow-changes.ts';
import type { Entry } from '../entry.ts';
import { type MemberChange, MemberChanges } from './member-changes.ts';
import type { TimelineEntry } from './timeline.ts';

/** The same action by both managers within this time counts as agreement. */
const sameWithinMs = 5_000;

/** When e2d finds etcd already running, it adopts it within this time of deciding to start. */
const adoptWithinMs = 500;

/** A new member needs longer than this to catch up and be promoted. */
const minLearnerMs = 3_000;

/** The outcome of an action that e2d in observe mode would have taken. */
export type IntendedActionEnd =
  /** The other manager did the same, but later. */
  | { readonly kind: 'late' }
  /** The other manager did nothing, and the action became unnecessary. */
  | { readonly kind: 'lapsed'; readonly why: string }
  /** The other manager had done nothing by the end of the logs. */
  | { readonly kind: 'open' };

/** A difference between e2d and the manager that it observed. Times are wall time. */
export type Disagreement =
  | {
      /** An action that e2d would have taken, and the other manager took late or never. */
      readonly kind: 'ownAction';
      readonly atMs: number;
      /** The end of a sentence that begins with "e2d would have". */
      readonly words: string;
      readonly because: string;
      readonly end: IntendedActionEnd & { readonly atMs: number };
    }
  | {
      /** An action of the other manager that e2d would not have taken. */
      readonly kind: 'otherAction';
      readonly atMs: number;
      /** The end of a sentence that begins with "the other manager". */
      readonly words: string;
      /** What e2d would have done instead, as a clause. */
      readonly instead: string;
    };

interface PendingAction extends ShadowChange {
  readonly atMs: number;
  readonly because: string;
  readonly node: string;
  /** True if the action counts as done once etcd runs on that node. */
  readonly isOfEtcd: boolean;
}

interface Wait {
  readonly sinceMs: number;
  readonly reason: string;
  /** When data was first seen on the node, possibly from an etcd that another manager started. */
  readonly seenMs?: number;
  /** When e2d decided to proceed. Absent while it is waiting. */
  readonly endedMs?: number;
}

/** Effects that count as done as soon as any manager has started etcd. */
const etcdStartEffects = ['launchEtcd', 'addLearner', 'replaceMember'];

/** Uses logs from observe mode to find where e2d and the other manager differ. */
export class Disagreements {
  readonly #found: Disagreement[] = [];
  readonly #members = new MemberChanges();
  /** Pending actions, keyed by description so that repeats and other nodes' copies count once. */
  readonly #pending = new Map<string, PendingAction>();
  /** Maps each running effect to the description of its action. */
  readonly #inProgress = new Map<string, string>();
  /** The nodes that have decided to wait, and since when. */
  readonly #waits = new Map<string, Wait>();
  /** The members that e2d would have removed and that were removed. */
  readonly #removedAsIntended = new Set<MemberId>();
  #lastMs = 0;
  /** How often both managers did the same at about the same time. */
  alike = 0;

  /** Processes the next entry. `decision` is the decision after it, if known. */
  take({ run, entry, wallMs }: TimelineEntry, decision: Decision | null): void {
    this.#lastMs = Math.max(this.#lastMs, wallMs);
    const { node, label } = run;
    for (const change of this.#members.take(label, entry.event, wallMs)) {
      this.#checkMemberChange(change, wallMs);
    }
    if (entry.event.type === 'xstate.done.actor.prepare') this.#handlePrepared(node, entry, wallMs);
    this.#handleFinished(label, entry, wallMs);
    // Ignore effects that start or stop only because the observing e2d is shutting down.
    if (!entry.state.startsWith('active')) return;
    for (const effect of entry.effects) {
      if (effect.kind === 'stop') this.#handleCancelled(`${label} ${effect.id}`, wallMs);
      if (effect.kind !== 'start') continue;
      const action = shadowChangeOf(effect.src, effect.input, {
        node,
        nameOf: this.#members.nameOf,
      });
      if (action === null) continue;
      const because = reasonOf(effect)?.sentence ?? 'no reason was recorded';
      const isOfEtcd = etcdStartEffects.includes(effect.src);
      this.#inProgress.set(`${label} ${effect.id}`, action.words);
      if (this.#pending.has(action.words)) continue;
      this.#pending.set(action.words, { ...action, atMs: wallMs, because, node, isOfEtcd });
    }
    this.#noteWait(node, entry, { decision, wallMs });
  }

  /** Returns all disagreements, sorted by start time. */
  end(): readonly Disagreement[] {
    for (const { words: summary } of [...this.#pending.values()]) {
      this.#close(summary, { kind: 'open', atMs: this.#lastMs });
    }
    return this.#found.toSorted((a, b) => a.atMs - b.atMs);
  }

  /** Handles a finished effect: either its result has come about, or it was abandoned. */
  #handleFinished(label: string, { event }: Entry, atMs: number): void {
    const { id = '', hasFailed } = actorEndOf(event.type) ?? {};
    const summary = this.#inProgress.get(`${label} ${id}`);
    if (summary === undefined) return;
    this.#inProgress.delete(`${label} ${id}`);
    const result = Object(hasFailed ? event['error'] : event['output']);
    const error = hasFailed ? result : result.fault;
    if (result.kind === 'refused' || (error !== undefined && error.code === 'unavailable')) {
      this.#pending.delete(summary);
    } else if (error !== undefined) {
      const why =
        error.code === 'E2D_DATA_CHANGED' ? 'the data directory had changed' : error.message;
      this.#close(summary, { kind: 'lapsed', why: String(why), atMs });
    } else if (typeof result.spared === 'string') {
      this.#close(summary, { kind: 'lapsed', why: result.spared, atMs });
    } else {
      this.#close(summary, { kind: 'late', atMs });
    }
  }

  /** Handles an effect that the statechart cancelled before it finished. */
  #handleCancelled(effect: string, atMs: number): void {
    const summary = this.#inProgress.get(effect);
    this.#inProgress.delete(effect);
    if (summary === undefined) return;
    this.#close(summary, { kind: 'lapsed', why: 'it was no longer needed', atMs });
  }

  #close(summary: string, end: IntendedActionEnd & { readonly atMs: number }): void {
    const action = this.#pending.get(summary);
    if (action === undefined) return;
    this.#pending.delete(summary);
    const { atMs, because, removes } = action;
    if (end.kind === 'late' && removes !== null) this.#removedAsIntended.add(removes);
    if (end.atMs - atMs > sameWithinMs) {
      this.#found.push({ kind: 'ownAction', atMs, words: summary, because, end });
    } else if (end.kind === 'late') {
      this.alike += 1;
    }
  }

  /** Handles a restart of the observing e2d, which may find an etcd that was not running before. */
  #handlePrepared(node: string, { event }: Entry, atMs: number): void {
    const isEtcdRunning = (Object(event['output']).adoptedPid ?? null) !== null;
    if (!isEtcdRunning) return;
    for (const action of [...this.#pending.values()]) {
      if (action.node === node && action.isOfEtcd)
        this.#close(action.words, { kind: 'late', atMs });
    }
    this.#recordNeedlessWait(node, atMs);
  }

  #checkMemberChange({ kind, member, hadAnswered, unseenMs }: MemberChange, atMs: number): void {
    const name = this.#members.nameOf(member.id);
    if (kind === 'removed') {
      const isIntended = [...this.#pending.values()].some(({ removes }) => removes === member.id);
      if (isIntended || this.#removedAsIntended.has(member.id)) return;
      const how = hadAnswered ? 'which was reachable' : 'which was unreachable';
      const summary = `removed member ${name}, ${how}`;
      this.#found.push({
        kind: 'otherAction',
        atMs,
        words: summary,
        instead: 'e2d had no reason to remove it yet',
      });
    } else if (!member.learner && (member.name === '' || unseenMs <= minLearnerMs)) {
      // After a longer gap between checks, the member may have been a learner in between.
      const summary = `added member ${name} directly as a voter`;
      const instead =
        'e2d would have added it as a learner and promoted it once it had caught up (S13)';
      this.#found.push({ kind: 'otherAction', atMs, words: summary, instead });
    }
  }

  /** Tracks a waiting node. That is a disagreement only if the other manager does not wait. */
  #noteWait(
    node: string,
    { state, event }: Entry,
    { decision, wallMs }: { readonly decision: Decision | null; readonly wallMs: number },
  ): void {
    const wait = this.#waits.get(node);
    if (state.startsWith('active.deciding')) {
      if (decision === null || decision.kind === 'act' || wait?.seenMs !== undefined) return;
      const foundData = event.type === 'host.surveyed' && hasData(event);
      // From then on, e2d's reason for waiting concerns that data, so keep the earlier one.
      const next = { sinceMs: wait?.sinceMs ?? wallMs, reason: decision.reason };
      this.#waits.set(node, wait !== undefined && foundData ? { ...wait, seenMs: wallMs } : next);
    } else if (state.includes('etcd.up')) {
      this.#recordNeedlessWait(node, wallMs);
    } else if (wait !== undefined && wait.endedMs === undefined) {
      this.#waits.set(node, { ...wait, endedMs: wallMs });
    }
  }

  /** Called once etcd runs. Records a disagreement if e2d was still waiting when it started. */
  #recordNeedlessWait(node: string, atMs: number): void {
    const wait = this.#waits.get(node);
    this.#waits.delete(node);
    if (wait === undefined || atMs - (wait.endedMs ?? atMs) > adoptWithinMs) return;
    const { sinceMs, reason, seenMs = atMs } = wait;
    if (seenMs - sinceMs <= sameWithinMs) return;
    const instead = `e2d would have kept waiting: ${reason}`;
    this.#found.push({
      kind: 'otherAction',
      atMs: seenMs,
      words: `started etcd on ${node}`,
      instead,
    });
  }
}

function hasData({ survey }: Entry['event']): boolean {
  return Object(Object(survey).data).kind === 'readable';
}
