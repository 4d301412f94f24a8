/** Resources that must be released in reverse order, even if opening a later one failed. */
export class ResourceStack {
  readonly #releases: (() => unknown)[] = [];

  /** Registers a resource with its release function, and returns it. Null is not registered. */
  add<T>(resource: T, dispose: (resource: NonNullable<T>) => unknown): T {
    if (resource !== null && resource !== undefined) this.#releases.push(() => dispose(resource));
    return resource;
  }

  /** Releases all resources, even if some fail, and then rejects with the first error. */
  async release(): Promise<void> {
    const failures: unknown[] = [];
    for (
      let dispose = this.#releases.pop();
      dispose !== undefined;
      dispose = this.#releases.pop()
    ) {
      try {
        await dispose();
      } catch (failure) {
        failures.push(failure);
      }
    }
    if (failures.length > 0) throw failures[0];
  }
}
