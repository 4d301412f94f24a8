/**
 * Large enough to make the overhead per block negligible, and small enough that many blocks are in
 * flight.
 */
const blockBytes = 256 * 1024;
/** Blocks that wait longer survive the young collections. HTTP/2's window buffers more anyway. */
const fullBytes = 2 * blockBytes;

export interface BlockQueueOptions {
  /** `onFull` tells the writer to pause, and `onDrain` to resume. */
  readonly onFull: () => void;
  readonly onDrain: () => void;
}

/**
 * A queue that collects small pieces into blocks. The reader waits in `take`, and the writer gets
 * backpressure.
 */
export class BlockQueue {
  readonly #options: BlockQueueOptions;
  readonly #blocks: Uint8Array[] = [];
  #currentBlock = Buffer.allocUnsafeSlow(blockBytes);
  #currentBlockBytes = 0;
  #queuedBytes = 0;
  #isFull = false;
  #end: { readonly problem: Error | null } | null = null;
  #wake: (() => void) | null = null;

  constructor(options: BlockQueueOptions) {
    this.#options = options;
  }

  put(chunk: Uint8Array, start: number, end: number): void {
    let at = start;
    while (at < end) {
      const stop = Math.min(end, at + blockBytes - this.#currentBlockBytes);
      this.#currentBlock.set(chunk.subarray(at, stop), this.#currentBlockBytes);
      this.#currentBlockBytes += stop - at;
      at = stop;
      if (this.#currentBlockBytes === blockBytes) this.#flush();
    }
  }

  /**
   * Ends the queue. Queued data can still be read, unless the queue ends with an error. Only the
   * first call has an effect.
   */
  end(problem: Error | null): void {
    if (this.#end !== null) return;
    this.#end = { problem };
    if (problem === null) this.#flush();
    else this.#blocks.length = 0;
    this.#wakeReader();
  }

  /** Returns the next block, or null at the end. Throws the error that ended the queue. */
  async take(): Promise<Uint8Array | null> {
    while (this.#blocks.length === 0 && this.#end === null) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (this.#end?.problem) throw this.#end.problem;
    const block = this.#blocks.shift();
    if (block === undefined) return null;
    this.#queuedBytes -= block.length;
    if (this.#isFull && this.#queuedBytes <= fullBytes / 2) {
      this.#isFull = false;
      this.#options.onDrain();
    }
    return block;
  }

  #flush(): void {
    if (this.#currentBlockBytes === 0) return;
    this.#blocks.push(this.#currentBlock.subarray(0, this.#currentBlockBytes));
    this.#queuedBytes += this.#currentBlockBytes;
    this.#currentBlock = Buffer.allocUnsafeSlow(blockBytes);
    this.#currentBlockBytes = 0;
    if (!this.#isFull && this.#queuedBytes >= fullBytes) {
      this.#isFull = true;
      this.#options.onFull();
    }
    this.#wakeReader();
  }

  #wakeReader(): void {
    this.#wake?.();
    this.#wake = null;
  }
}
