import { retransmitLimit } from './gossip-scaling.ts';

interface Broadcast {
  /** A newer update replaces an older one with the same key. Only a node's latest state matters. */
  readonly key: string;
  readonly bytes: Uint8Array;
  readonly order: number;
  /** Undefined once it has been called. */
  onSpread: (() => void) | undefined;
  transmits: number;
}

/** The space that is left in one packet. */
export interface PacketSpace {
  readonly bytes: number;
  /** The overhead of each message in a compound packet. */
  readonly perPartBytes: number;
  /** How many more messages the packet can hold. */
  readonly parts: number;
}

/**
 * Updates that have not been sent often enough yet. The order is least sent, largest, then newest.
 */
export class BroadcastQueue {
  readonly #retransmitMult: number;
  readonly #extraTransmits: number;
  readonly #waiting = new Map<string, Broadcast>();
  #sequence = 0;

  /**
   * `extraTransmits` is the number of sends beyond those that the protocol requires. `onSpread`
   * does not wait for them.
   */
  constructor(retransmitMult: number, extraTransmits = 0) {
    this.#retransmitMult = retransmitMult;
    this.#extraTransmits = extraTransmits;
  }

  get size(): number {
    return this.#waiting.size;
  }

  /**
   * Adds an update. `onSpread` runs once, when the update has been sent often enough or is
   * replaced, or when the queue is cleared.
   */
  add(key: string, bytes: Uint8Array, onSpread?: () => void): void {
    const replaced = this.#waiting.get(key);
    this.#sequence += 1;
    this.#waiting.set(key, { key, bytes, order: this.#sequence, onSpread, transmits: 0 });
    if (replaced !== undefined) this.#notifySpread(replaced);
  }

  /** Takes what fits, and counts it as sent. `nodes` is the size of the pool. */
  take(space: PacketSpace, nodes: number): Uint8Array[] {
    if (this.#waiting.size === 0) return [];
    const limit = retransmitLimit(this.#retransmitMult, nodes);
    const taken: Uint8Array[] = [];
    let remainingBytes = space.bytes;
    for (const broadcast of [...this.#waiting.values()].sort(byPriority)) {
      if (taken.length >= space.parts) break;
      const cost = broadcast.bytes.length + space.perPartBytes;
      if (cost > remainingBytes) continue;
      remainingBytes -= cost;
      taken.push(broadcast.bytes);
      broadcast.transmits += 1;
      if (broadcast.transmits >= limit) this.#notifySpread(broadcast);
      if (broadcast.transmits >= limit + this.#extraTransmits) this.#finish(broadcast);
    }
    return taken;
  }

  clear(): void {
    for (const broadcast of [...this.#waiting.values()]) this.#finish(broadcast);
  }

  #finish(broadcast: Broadcast): void {
    this.#waiting.delete(broadcast.key);
    this.#notifySpread(broadcast);
  }

  #notifySpread(broadcast: Broadcast): void {
    const { onSpread } = broadcast;
    broadcast.onSpread = undefined;
    onSpread?.();
  }
}

function byPriority(a: Broadcast, b: Broadcast): number {
  return a.transmits - b.transmits || b.bytes.length - a.bytes.length || b.order - a.order;
}
