import type { PrefixUse } from '../../machines/defrag/outcomes.ts';

/** `/registry/events/default/` is the third prefix of what is below: no key is looked at deeper. */
const deepest = 4;
/** The largest of each depth that are kept. */
const keptOfDepth = 8;
/** A prefix is narrowed down to the one below it that has this share of it. */
const mostOfIt = 0.8;
/** A prefix that has less of all data explains nothing. */
const tellingShare = 0.1;
const toldPrefixes = 3;

/**
 * Sums up keys by their prefixes. The keys must come in their order: a prefix is complete once
 * another one begins, so that only the largest are kept, however many there are.
 */
export class PrefixSums {
  /** The prefixes of the latest key, the shortest first. */
  #open: readonly PrefixUse[] = [];
  readonly #largest: readonly PrefixUse[][] = Array.from({ length: deepest }, () => []);
  #bytes = 0;

  /** The longest prefix of the latest key, as far as it was summed up. */
  get latest(): PrefixUse | undefined {
    return this.#open.at(-1);
  }

  /** Adds a key or, with `keys`, so many that have the prefixes of this one. */
  add(key: string, bytes: number, keys = 1): void {
    this.#bytes += bytes;
    const before = this.#open;
    this.#open = prefixesOf(key).map((prefix, depth) => {
      const sum = before[depth];
      if (sum?.prefix !== prefix) return { prefix, bytes, keys };
      return { prefix, bytes: sum.bytes + bytes, keys: sum.keys + keys };
    });
    for (const [depth, sum] of before.entries()) {
      if (sum.prefix !== this.#open[depth]?.prefix) this.#keep(sum, depth);
    }
  }

  /** Returns the prefixes that take up most, the largest first. Nothing is to be added later. */
  largest(): readonly PrefixUse[] {
    for (const [depth, sum] of this.#open.entries()) this.#keep(sum, depth);
    const [shortest = []] = this.#largest;
    return shortest
      .filter(({ bytes }) => bytes >= tellingShare * this.#bytes)
      .slice(0, toldPrefixes)
      .map((sum) => this.#narrowed(sum));
  }

  #keep(sum: PrefixUse, depth: number): void {
    const largest = this.#largest[depth];
    largest?.push(sum);
    largest?.sort((a, b) => b.bytes - a.bytes);
    largest?.splice(keptOfDepth);
  }

  /** Returns the longest prefix below this one that still has most of it. */
  #narrowed(sum: PrefixUse): PrefixUse {
    const isMostOfIt = ({ prefix, bytes }: PrefixUse) =>
      prefix.startsWith(sum.prefix) && bytes >= mostOfIt * sum.bytes;
    return this.#largest.flat().findLast(isMostOfIt) ?? sum;
  }
}

/** `/a/b/c` is below `/a/` and `/a/b/`. A key that is below nothing stands for itself. */
function prefixesOf(key: string): readonly string[] {
  const prefixes: string[] = [];
  let slash = key.indexOf('/', 1);
  while (slash > 0 && prefixes.length < deepest) {
    prefixes.push(key.slice(0, slash + 1));
    slash = key.indexOf('/', slash + 1);
  }
  return prefixes.length === 0 ? [key] : prefixes;
}
