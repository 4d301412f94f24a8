/**
 * Resources that were opened and must be released, in the reverse of the order in which they were
 * opened, also when a later one could not be opened.
 */
export class Owned {
  readonly #ends: (() => unknown)[] = [];

  /**
   * Adds a resource with the function that ends it, and returns the resource; null needs no end.
   */
  add<T>(opened: T, end: (opened: NonNullable<T>) => unknown): T {
    if (opened !== null && opened !== undefined) this.#ends.push(() => end(opened));
    return opened;
  }

  /** Ends all resources, even if some of them fail; then rejects with the first failure. */
  async release(): Promise<void> {
    const failures: unknown[] = [];
    for (let end = this.#ends.pop(); end !== undefined; end = this.#ends.pop()) {
      try {
        await end();
      } catch (failure) {
        failures.push(failure);
      }
    }
    if (failures.length > 0) throw failures[0];
  }
}
