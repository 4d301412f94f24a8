import type { Timers } from '../clock/clock.ts';
import { BoundedMap, TokenBucket } from './token-bucket.ts';

/** Each address's budget for streams without a readable request. A valid request costs nothing. */
const UNREADABLE_STREAM_BUDGET = { burst: 128, perSecond: 32 };
/** A stream without a readable request costs one more unit per this many bytes. */
const BYTES_PER_UNIT = 64 * 1024;
const MAX_ADDRESSES = 1024;
/** The divisor for the share of one address: it may hold a quarter of all slots. */
const ADDRESS_SHARE = 4;
/** The most bytes that all open streams together can make us hold. */
const MAX_HELD_BYTES = 32 * 1024 * 1024;

/** An accepted stream that has not sent its request yet. */
export interface Slot {
  readonly addr: string;
  /** Closes the stream and frees its slot. */
  readonly close: () => void;
  heldBytes: number;
}

/**
 * The streams that are being served. If there are too many, the address with the most streams loses
 * its oldest one. Members finish within milliseconds, so only an idle stream gets old.
 */
export class StreamSlots {
  readonly #clock: Pick<Timers, 'nowMs'>;
  readonly #size: number;
  /** In the order in which they were accepted. */
  readonly #open = new Set<Slot>();
  readonly #budgets = new BoundedMap<TokenBucket>(MAX_ADDRESSES);
  #heldBytes = 0;

  constructor(clock: Pick<Timers, 'nowMs'>, size: number) {
    this.#clock = clock;
    this.#size = size;
  }

  has(slot: Slot): boolean {
    return this.#open.has(slot);
  }

  /**
   * Takes a slot, evicting an older stream if needed. False if this address has used up its budget.
   */
  take(slot: Slot): boolean {
    if (this.#budgets.get(slot.addr)?.isSpent === true) return false;
    const maxPerAddress = Math.ceil(this.#size / ADDRESS_SHARE);
    const sameAddress = [...this.#open].filter(({ addr }) => addr === slot.addr);
    if (sameAddress.length >= maxPerAddress) sameAddress[0]?.close();
    else if (this.#open.size >= this.#size) this.#oldestOfBusiestAddress()?.close();
    this.#open.add(slot);
    return true;
  }

  /** Frees a slot. Returns false if it was already free. */
  freeSlot(slot: Slot): boolean {
    if (!this.#open.delete(slot)) return false;
    this.#heldBytes -= slot.heldBytes;
    return true;
  }

  /**
   * Counts the bytes that a stream has sent. When all streams together hold too much, closes the
   * one that holds the most.
   */
  hold(slot: Slot, bytes: number): void {
    slot.heldBytes += bytes;
    this.#heldBytes += bytes;
    if (this.#heldBytes <= MAX_HELD_BYTES) return;
    [...this.#open]
      .reduce((largest, one) => (one.heldBytes > largest.heldBytes ? one : largest))
      .close();
  }

  /** Charges the address of a stream that sent no readable request. */
  wasted({ addr, heldBytes }: Slot): void {
    let budget = this.#budgets.get(addr);
    if (budget === undefined) {
      budget = new TokenBucket(this.#clock, UNREADABLE_STREAM_BUDGET);
      this.#budgets.set(addr, budget);
    }
    budget.spend(1 + heldBytes / BYTES_PER_UNIT);
  }

  closeAll(): void {
    for (const { close } of [...this.#open]) close();
  }

  #oldestOfBusiestAddress(): Slot | undefined {
    const counts = new Map<string, number>();
    for (const { addr } of this.#open) counts.set(addr, (counts.get(addr) ?? 0) + 1);
    const largest = Math.max(...counts.values());
    return [...this.#open].find(({ addr }) => counts.get(addr) === largest);
  }
}
