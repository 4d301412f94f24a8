/** A body that records its own failure, so that it is not reported as a backup store error. */
export class TrackedBody implements AsyncIterable<Uint8Array> {
  readonly #body: AsyncIterable<Uint8Array>;
  #failure: { readonly error: unknown } | null = null;

  constructor(body: AsyncIterable<Uint8Array>) {
    this.#body = body;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    try {
      yield* this.#body;
    } catch (error) {
      this.#failure = { error };
      throw error;
    }
  }

  throwIfFailed(): void {
    if (this.#failure !== null) throw this.#failure.error;
  }
}

/** Returns the body of a small text object. */
export async function* textBody(text: string): AsyncGenerator<Uint8Array> {
  yield Buffer.from(text);
}

export function jsonBody(value: unknown): AsyncGenerator<Uint8Array> {
  return textBody(`${JSON.stringify(value, null, 2)}\n`);
}
