import type { Timers } from '../../base/clock/clock.ts';
import type { SocketAddress } from './address.ts';
import type { StreamMessage } from './messages.ts';
import { reportWireProblem } from './packet-port.ts';
import { sendingKeys } from './settings.ts';
import type { StreamClientDeps } from './stream-client.ts';
import { STREAM_LIMITS } from './stream-limits.ts';
import { BoundedMap, TokenBucket } from './token-bucket.ts';
import type { ByteStream, StreamHandlers } from './transport.ts';
import { StreamDecoder, type StreamResult } from './wire/stream-decode.ts';
import { encodeStream } from './wire/stream-encode.ts';

export interface StreamServerDeps extends Omit<StreamClientDeps, 'transport'> {
  /** Returns the response. Undefined closes the connection without one. */
  readonly answer: (request: StreamMessage, from: SocketAddress) => StreamMessage | undefined;
}

/** Answers one request per connection, with a timeout and a limit on concurrent connections. */
export class StreamServer {
  readonly #deps: StreamServerDeps;
  readonly #slots: StreamSlots;

  constructor(deps: StreamServerDeps) {
    this.#deps = deps;
    this.#slots = new StreamSlots(deps.clock, deps.settings.maxStreams);
  }

  accept(stream: ByteStream, from: SocketAddress): StreamHandlers {
    const { settings, clock, keyring, label } = this.#deps;
    const decoder = new StreamDecoder({
      role: 'acceptor',
      keyring,
      label,
      limits: STREAM_LIMITS,
      acceptPlaintext: settings.plaintext !== 'refused',
    });
    let answered = false;
    const close = () => {
      if (!this.#slots.freeSlot(slot)) return;
      if (!answered) this.#slots.wasted(slot);
      clock.clearTimeout(timer);
      stream.destroy();
    };
    const slot: Slot = { addr: from.addr, close, heldBytes: 0 };
    const timer = clock.setTimeout(close, settings.tcpTimeoutMs);
    if (!this.#slots.take(slot)) {
      clock.clearTimeout(timer);
      stream.destroy();
    }
    return {
      onData: (chunk) => {
        if (answered || !this.#slots.has(slot)) return;
        this.#slots.hold(slot, chunk.length);
        if (!this.#slots.has(slot)) return;
        const result = decoder.push(chunk);
        if (result.kind === 'more') return;
        answered = true;
        if (result.kind === 'problem') this.#slots.wasted(slot);
        this.#answer(result, stream, from);
      },
      onClose: close,
    };
  }

  stop(): void {
    this.#slots.closeAll();
  }

  #answer(
    result: Exclude<StreamResult, { kind: 'more' }>,
    stream: ByteStream,
    from: SocketAddress,
  ): void {
    const reply = this.#replyTo(result, from);
    if (reply !== undefined) {
      const { label, settings } = this.#deps;
      const framing = { keyring: sendingKeys(this.#deps), label, compress: settings.compress };
      stream.write(encodeStream(reply, { role: 'acceptor', ...framing }));
    }
    stream.end();
  }

  #replyTo(
    result: Exclude<StreamResult, { kind: 'more' }>,
    from: SocketAddress,
  ): StreamMessage | undefined {
    const { problems, answer } = this.#deps;
    if (result.kind === 'message') {
      problems.clearIfQuiet('wrongKey', from.addr);
      return answer(result.message, from);
    }
    reportWireProblem(problems, 'malformedStream', result.problem, from);
    // Another pool could not read a response, because the encryption covers the label.
    if (result.problem.code === 'label-mismatch') return undefined;
    return { type: 'error', message: result.problem.detail };
  }
}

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
