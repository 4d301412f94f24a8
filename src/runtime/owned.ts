/** Resources that must be released in reverse order, even if opening a later one failed. */
export class Owned {
  readonly #ends: (() => unknown)[] = [];

  /** Registers a resource with its release function, and returns it. Null is not registered. */
  add<T>(opened: T, end: (opened: NonNullable<T>) => unknown): T {
    if (opened !== null && opened !== undefined) this.#ends.push(() => end(opened));
    return opened;
  }

  /** Releases all resources, even if some fail, and then rejects with the first error. */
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
