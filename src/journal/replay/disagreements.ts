import type { MemberId } from '../../../machines/facts.ts';
import type { Decision } from '../../../machines/lifecycle/decision.ts';
import { reasonOf } from '../../../machines/runtime/reason.ts';
import { type Wish, wishOf } from '../../../machines/wishes.ts';
import type { Entry } from '../entry.ts';
import { type MemberChange, MemberChanges } from './member-changes.ts';
import type { Instant } from './timeline.ts';

/** What two managers do within this time of one another counts as the same. */
const sameWithinMs = 5_000;

/** e2d decides to go on with an etcd that it finds running, and has it at once. */
const atOnceMs = 500;

/** A new member needs longer than this to catch up, and to be given its vote. */
const learnsForMs = 3_000;

/** How the wish of a shadow ended. */
export type WishEnd =
  /** The other manager did so too, only later. */
  | { readonly kind: 'late' }
  /** It did nothing, and then there was no reason any more. */
  | { readonly kind: 'lapsed'; readonly why: string }
  /** It had done nothing when the logs end. */
  | { readonly kind: 'open' };

/** A difference between e2d and the manager that it ran beside. Times are wall time. */
export type Disagreement =
  | {
      readonly kind: 'wish';
      readonly atMs: number;
      /** The end of a sentence that begins with "e2d would have". */
      readonly words: string;
      readonly because: string;
      readonly end: WishEnd & { readonly atMs: number };
    }
  | {
      /** Something that the other manager did, and e2d would not have done. */
      readonly kind: 'deed';
      readonly atMs: number;
      /** The end of a sentence that begins with "the other manager". */
      readonly words: string;
      /** What e2d would have done instead, as a clause. */
      readonly instead: string;
    };

interface Standing extends Wish {
  readonly atMs: number;
  readonly because: string;
  readonly node: string;
  /** Whether it has come true once an etcd runs on that node. */
  readonly isOfEtcd: boolean;
}

interface Wait {
  readonly sinceMs: number;
  readonly reason: string;
  /** When data was seen here, be it that of an etcd that somebody started; absent for none. */
  readonly seenMs?: number;
  /** When e2d had decided to go on; absent while it waits. */
  readonly endedMs?: number;
}

/** The effects that are over as soon as anybody has started etcd. */
const ofEtcd = ['launchEtcd', 'addLearner', 'replaceMember'];

/** Finds out, by the logs of shadows, where e2d and the other manager acted differently. */
export class Disagreements {
  readonly #found: Disagreement[] = [];
  readonly #members = new MemberChanges();
  /** By its words: a wish that several nodes have, or have again, is one. */
  readonly #standing = new Map<string, Standing>();
  /** The words of the wish that an effect under way stands for. */
  readonly #underWay = new Map<string, string>();
  /** Since when a node has decided to wait. */
  readonly #waits = new Map<string, Wait>();
  /** The members that e2d wanted gone, and that went. */
  readonly #removedAsWished = new Set<MemberId>();
  #lastMs = 0;
  /** The number of times that both did the same at about the same time. */
  alike = 0;

  /** Takes in the next entry; `decision` is the one that stands after it, where that is known. */
  take({ run, entry, wallMs }: Instant, decision: Decision | null): void {
    this.#lastMs = Math.max(this.#lastMs, wallMs);
    const { node, label } = run;
    for (const change of this.#members.take(label, entry.event, wallMs)) {
      this.#judge(change, wallMs);
    }
    if (entry.event.type === 'xstate.done.actor.prepare') this.#prepared(node, entry, wallMs);
    this.#finish(label, entry, wallMs);
    // What ends with the shadow itself is no wish, and changes none.
    if (!entry.state.startsWith('active')) return;
    for (const effect of entry.effects) {
      if (effect.kind === 'stop') this.#leave(`${label} ${effect.id}`, wallMs);
      if (effect.kind !== 'start') continue;
      const wish = wishOf(effect.src, effect.input, { node, nameOf: this.#members.nameOf });
      if (wish === null) continue;
      const because = reasonOf(effect)?.sentence ?? 'the log does not say why';
      const isOfEtcd = ofEtcd.includes(effect.src);
      this.#underWay.set(`${label} ${effect.id}`, wish.words);
      if (this.#standing.has(wish.words)) continue;
      this.#standing.set(wish.words, { ...wish, atMs: wallMs, because, node, isOfEtcd });
    }
    this.#noteWait(node, entry, { decision, wallMs });
  }

  /** Returns all that was found, in the order in which it began. */
  end(): readonly Disagreement[] {
    for (const { words } of [...this.#standing.values()]) {
      this.#close(words, { kind: 'open', atMs: this.#lastMs });
    }
    return this.#found.toSorted((a, b) => a.atMs - b.atMs);
  }

  /** The end of an effect: the world is as it would have made it, or it has come to nothing. */
  #finish(label: string, { event }: Entry, atMs: number): void {
    const [, outcome, id = ''] = /^xstate\.(done|error)\.actor\.(.+)$/.exec(event.type) ?? [];
    const words = this.#underWay.get(`${label} ${id}`);
    if (words === undefined) return;
    this.#underWay.delete(`${label} ${id}`);
    const result = Object(outcome === 'done' ? event['output'] : event['error']);
    const fault = outcome === 'error' ? result : result.fault;
    if (result.kind === 'refused' || (fault !== undefined && fault.code === 'unavailable')) {
      this.#standing.delete(words);
    } else if (fault !== undefined) {
      const why = fault.code === 'E2D_DATA_CHANGED' ? 'the data there had changed' : fault.message;
      this.#close(words, { kind: 'lapsed', why: String(why), atMs });
    } else if (typeof result.spared === 'string') {
      this.#close(words, { kind: 'lapsed', why: result.spared, atMs });
    } else {
      this.#close(words, { kind: 'late', atMs });
    }
  }

  /** The chart has gone on without the end of an effect. */
  #leave(effect: string, atMs: number): void {
    const words = this.#underWay.get(effect);
    this.#underWay.delete(effect);
    if (words === undefined) return;
    this.#close(words, { kind: 'lapsed', why: 'there was no more reason to', atMs });
  }

  #close(words: string, end: WishEnd & { readonly atMs: number }): void {
    const wish = this.#standing.get(words);
    if (wish === undefined) return;
    this.#standing.delete(words);
    const { atMs, because, removes } = wish;
    if (end.kind === 'late' && removes !== null) this.#removedAsWished.add(removes);
    if (end.atMs - atMs > sameWithinMs) {
      this.#found.push({ kind: 'wish', atMs, words, because, end });
    } else if (end.kind === 'late') {
      this.alike += 1;
    }
  }

  /** Another life of a shadow has begun, perhaps beside an etcd that was missed before. */
  #prepared(node: string, { event }: Entry, atMs: number): void {
    const runs = (Object(event['output']).adoptedPid ?? null) !== null;
    if (!runs) return;
    for (const wish of [...this.#standing.values()]) {
      if (wish.node === node && wish.isOfEtcd) this.#close(wish.words, { kind: 'late', atMs });
    }
    this.#tellVainWait(node, atMs);
  }

  #judge({ kind, member, hadAnswered, unseenMs }: MemberChange, atMs: number): void {
    const name = this.#members.nameOf(member.id);
    if (kind === 'removed') {
      const isWished = [...this.#standing.values()].some(({ removes }) => removes === member.id);
      if (isWished || this.#removedAsWished.has(member.id)) return;
      const how = hadAnswered ? 'which answered' : 'which did not answer';
      const words = `removed member ${name}, ${how}`;
      this.#found.push({ kind: 'deed', atMs, words, instead: 'no e2d here had a reason to yet' });
    } else if (!member.learner && (member.name === '' || unseenMs <= learnsForMs)) {
      // One that has run for longer may have been a learner, between two looks.
      const words = `added member ${name} with a vote at once`;
      const instead =
        'e2d has a new member catch up as a learner before it counts for quorum (S13)';
      this.#found.push({ kind: 'deed', atMs, words, instead });
    }
  }

  /** A node that waits is heard of only where the other manager does not. */
  #noteWait(
    node: string,
    { state, event }: Entry,
    { decision, wallMs }: { readonly decision: Decision | null; readonly wallMs: number },
  ): void {
    const wait = this.#waits.get(node);
    if (state.startsWith('active.deciding')) {
      if (decision === null || decision.kind === 'act' || wait?.seenMs !== undefined) return;
      const isSeen = event.type === 'host.surveyed' && hasData(event);
      // From then on e2d wonders about that data.
      const next = { sinceMs: wait?.sinceMs ?? wallMs, reason: decision.reason };
      this.#waits.set(node, wait !== undefined && isSeen ? { ...wait, seenMs: wallMs } : next);
    } else if (state.includes('etcd.up')) {
      this.#tellVainWait(node, wallMs);
    } else if (wait !== undefined && wait.endedMs === undefined) {
      this.#waits.set(node, { ...wait, endedMs: wallMs });
    }
  }

  /** An etcd runs: had e2d still waited when it was started? */
  #tellVainWait(node: string, atMs: number): void {
    const wait = this.#waits.get(node);
    this.#waits.delete(node);
    if (wait === undefined || atMs - (wait.endedMs ?? atMs) > atOnceMs) return;
    const { sinceMs, reason, seenMs = atMs } = wait;
    if (seenMs - sinceMs <= sameWithinMs) return;
    const instead = `e2d would have waited on: ${reason}`;
    this.#found.push({ kind: 'deed', atMs: seenMs, words: `started etcd on ${node}`, instead });
  }
}

function hasData({ survey }: Entry['event']): boolean {
  return Object(Object(survey).data).kind === 'readable';
}
