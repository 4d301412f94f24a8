import { type Random, randomIndex } from './random.ts';

export interface AckHandlers {
  onAck(payload: Uint8Array | null): void;
  onNack?(): void;
}

const SEQ_NO_SPACE = 2 ** 32;

/**
 * The sequence numbers that await an ack. Answers to other numbers are dropped. The numbers are
 * random, so that a replayed ack matches no current ping.
 */
export class PendingAcks {
  readonly #waiting = new Map<number, AckHandlers>();
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Returns a new sequence number. Its answers go to `handlers` until it is dropped. */
  expect(handlers: AckHandlers): number {
    let seqNo = randomIndex(this.#random, SEQ_NO_SPACE);
    while (this.#waiting.has(seqNo)) seqNo = (seqNo + 1) % SEQ_NO_SPACE;
    this.#waiting.set(seqNo, handlers);
    return seqNo;
  }

  drop(seqNo: number): void {
    this.#waiting.delete(seqNo);
  }

  ack(seqNo: number, payload: Uint8Array | null): void {
    this.#waiting.get(seqNo)?.onAck(payload);
  }

  nack(seqNo: number): void {
    this.#waiting.get(seqNo)?.onNack?.();
  }
}
