import { BroadcastQueue, type PacketSpace } from './broadcast-queue.ts';
import type { CoreDeps } from './core-deps.ts';
import type { MemberRecord } from './member-record.ts';
import { shuffled } from './random.ts';

/**
 * Spreads updates by piggybacking them on outgoing packets, and in rounds to a few random nodes.
 * The first round starts immediately, so a change crosses the pool in milliseconds. No timer runs
 * while there are no updates.
 */
export class Dissemination {
  readonly #deps: CoreDeps;
  readonly #updates: BroadcastQueue;
  readonly #lastSentRound = new Map<string, number>();
  #rounds = 0;
  #timer: unknown;
  #dueMs = Number.POSITIVE_INFINITY;
  #lastRoundMs = Number.NEGATIVE_INFINITY;
  #stopped = false;

  constructor(deps: CoreDeps) {
    this.#deps = deps;
    // The immediate round is extra. It does not reduce the number or spacing of the regular rounds.
    const { retransmitMult, gossipNodes } = deps.settings;
    this.#updates = new BroadcastQueue(retransmitMult, gossipNodes);
  }

  /** Spreads an encoded update about a node. It replaces older updates about the same node. */
  spread(nodeName: string, update: Uint8Array, onSpread?: () => void): void {
    this.#updates.add(nodeName, update, onSpread);
    this.#scheduleEagerly();
  }

  /** Takes the updates that fit into `space`. */
  takeFor(space: PacketSpace): Uint8Array[] {
    return this.#updates.take(space, this.#deps.table.size);
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== undefined) this.#deps.clock.clearTimeout(this.#timer);
    this.#updates.clear();
  }

  #scheduleEagerly(): void {
    const { clock, settings } = this.#deps;
    this.#schedule(Math.max(clock.nowMs(), this.#lastRoundMs + settings.eagerGossipMs));
  }

  /** Never postpones a round that is due earlier. */
  #schedule(dueMs: number): void {
    if (this.#stopped || dueMs >= this.#dueMs) return;
    const { clock } = this.#deps;
    if (this.#timer !== undefined) clock.clearTimeout(this.#timer);
    this.#dueMs = dueMs;
    this.#timer = clock.setTimeout(() => this.#round(), Math.max(0, dueMs - clock.nowMs()));
  }

  #round(): void {
    const { clock, settings, packets } = this.#deps;
    this.#timer = undefined;
    this.#dueMs = Number.POSITIVE_INFINITY;
    const nowMs = clock.nowMs();
    // After an idle period the updates are new, so earlier recipients no longer matter.
    if (nowMs - this.#lastRoundMs > 2 * settings.gossipIntervalMs) this.#lastSentRound.clear();
    this.#lastRoundMs = nowMs;
    const targets = this.#nextTargets();
    for (const target of targets) {
      const updates = this.takeFor(packets.emptyPacketSpace());
      if (updates.length === 0) return;
      packets.sendParts(target, updates);
    }
    if (targets.length > 0 && this.#updates.size > 0) {
      this.#schedule(this.#lastRoundMs + settings.gossipIntervalMs);
    }
  }

  /**
   * Chooses random nodes, preferring those contacted longest ago. Each send of an update thus
   * reaches a different node, which covers all nodes of a small pool.
   */
  #nextTargets(): MemberRecord[] {
    const { settings, table, random } = this.#deps;
    this.#rounds += 1;
    const recipients = shuffled(
      table.others().filter((node) => this.#isRecipient(node)),
      random,
    );
    const lastSent = ({ name }: MemberRecord) => this.#lastSentRound.get(name) ?? 0;
    const targets = recipients
      .sort((a, b) => lastSent(a) - lastSent(b))
      .slice(0, settings.gossipNodes);
    for (const { name } of targets) this.#lastSentRound.set(name, this.#rounds);
    return targets;
  }

  #isRecipient(node: MemberRecord): boolean {
    if (node.state !== 'dead') return node.state !== 'left';
    const sinceMs = this.#deps.clock.nowMs() - node.stateChangedAtMs;
    return sinceMs <= this.#deps.settings.gossipToTheDeadTimeMs;
  }
}
