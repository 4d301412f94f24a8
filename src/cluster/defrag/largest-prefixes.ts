import type { PrefixUse } from '../../../machines/defrag/outcomes.ts';
import type { CallOptions, EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { keyPages } from '../../adapters/etcd/client/key-pages.ts';
import { volatilePrefix } from '../../adapters/etcd/e2d-keys/keys.ts';
import type { Timers } from '../../base/clock/clock.ts';

/** After this time, the scan returns what it has seen so far. */
const maxScanMs = 30_000;
const pageTimeoutMs = 5_000;
const maxKeysPerPage = 16;
/**
 * After this many keys under one prefix, the rest are only counted and assumed to be of similar
 * size.
 */
const sampleKeysPerPrefix = 1_000;

type KeyReader = Pick<EtcdEndpoint, 'keySizes' | 'countKeys'>;

/**
 * Finds the key prefixes that hold most of the live data. It pages through one member's keys and
 * keeps only sums. e2d's own keys are excluded.
 */
export async function largestPrefixes(
  reader: KeyReader,
  { clock, signal }: { readonly clock: Timers; readonly signal?: AbortSignal | undefined },
): Promise<readonly PrefixUse[]> {
  const sums = new PrefixSums();
  const untilMs = clock.nowMs() + maxScanMs;
  const bounds = { signal, timeoutMs: pageTimeoutMs };
  const pages = keyPages({
    read: (from, limit) => reader.keySizes({ from, limit }, bounds),
    bytesOf: ({ bytes }) => bytes,
    mostKeys: maxKeysPerPage,
    skip: (from) => skipSampledPrefix(from, { store: reader, sums, bounds }),
  });
  for await (const page of pages) {
    for (const entry of page) {
      const key = textOf(entry.key);
      if (!key.startsWith(volatilePrefix)) sums.add(key, entry.bytes);
    }
    if (clock.nowMs() >= untilMs) break;
  }
  return sums.largest();
}

function textOf(key: Uint8Array): string {
  return Buffer.from(key).toString();
}

interface Scan {
  readonly store: KeyReader;
  readonly sums: PrefixSums;
  readonly bounds: CallOptions;
}

/** Returns the key to continue from, skipping the rest of a prefix that has been sampled enough. */
async function skipSampledPrefix(
  from: Buffer,
  { store: reader, sums, bounds }: Scan,
): Promise<Buffer> {
  const { prefix = '', bytes = 0, keys = 0 } = sums.latest ?? {};
  // A key that is not valid UTF-8 does not really have its decoded prefix.
  const isUnderPrefix = from.subarray(0, Buffer.byteLength(prefix)).equals(Buffer.from(prefix));
  if (keys < sampleKeysPerPrefix || !isUnderPrefix) return from;
  // `0` is the character after `/`.
  const end = Buffer.from(`${prefix.slice(0, -1)}0`);
  const remainingKeys = await reader.countKeys({ from, end }, bounds);
  if (remainingKeys > 0)
    sums.add(textOf(from), Math.round((bytes / keys) * remainingKeys), remainingKeys);
  return end;
}

/** The maximum prefix depth. `/registry/events/default/` has depth 3. */
const maxDepth = 4;
/** How many of the largest prefixes are kept for each depth. */
const keptPerDepth = 8;
/** A prefix is narrowed to a longer one that holds at least this fraction of its data. */
const dominantShare = 0.8;
/** Prefixes with a smaller fraction of all data are not reported. */
const minReportedShare = 0.1;
const maxReportedPrefixes = 3;

/**
 * Sums key sizes by prefix. Keys must be added in sorted order. A prefix is then complete when the
 * next one starts, so only the largest need to be kept in memory.
 */
class PrefixSums {
  /** The prefixes of the latest key, the shortest first. */
  #open: readonly PrefixUse[] = [];
  readonly #largest: readonly PrefixUse[][] = Array.from({ length: maxDepth }, () => []);
  #bytes = 0;

  /** The longest prefix of the latest key, with its sum so far. */
  get latest(): PrefixUse | undefined {
    return this.#open.at(-1);
  }

  /** Adds one key or, with `keys`, that many keys with the same prefixes. */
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

  /** Returns the largest prefixes, in descending order. Do not call `add` afterwards. */
  largest(): readonly PrefixUse[] {
    for (const [depth, sum] of this.#open.entries()) this.#keep(sum, depth);
    const [shortest = []] = this.#largest;
    return shortest
      .filter(({ bytes }) => bytes >= minReportedShare * this.#bytes)
      .slice(0, maxReportedPrefixes)
      .map((sum) => this.#narrowed(sum));
  }

  #keep(sum: PrefixUse, depth: number): void {
    const largest = this.#largest[depth];
    largest?.push(sum);
    largest?.sort((a, b) => b.bytes - a.bytes);
    largest?.splice(keptPerDepth);
  }

  /** Returns the longest prefix under this one that still holds most of its data. */
  #narrowed(sum: PrefixUse): PrefixUse {
    const isDominant = ({ prefix, bytes }: PrefixUse) =>
      prefix.startsWith(sum.prefix) && bytes >= dominantShare * sum.bytes;
    return this.#largest.flat().findLast(isDominant) ?? sum;
  }
}

/** The prefixes of `/a/b/c` are `/a/` and `/a/b/`. A key without a prefix is its own. */
function prefixesOf(key: string): readonly string[] {
  const prefixes: string[] = [];
  let slash = key.indexOf('/', 1);
  while (slash > 0 && prefixes.length < maxDepth) {
    prefixes.push(key.slice(0, slash + 1));
    slash = key.indexOf('/', slash + 1);
  }
  return prefixes.length === 0 ? [key] : prefixes;
}
