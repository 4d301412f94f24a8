import type { PrefixUse } from '../../machines/defrag/outcomes.ts';
import type { Timers } from '../clock/clock.ts';
import type { CallOptions, EtcdEndpoint } from '../etcd/client/endpoint.ts';
import { keyPages } from '../etcd/client/key-pages.ts';
import { volatilePrefix } from '../etcd/membership/keys.ts';
import { PrefixSums } from './prefix-sums.ts';

/** Whoever waits for the answer is told of what was seen until then. */
const longestWalkMs = 30_000;
const pageTimeoutMs = 5_000;
const mostKeys = 16;
/** After so many keys below one prefix, the rest are counted, and taken to be as large. */
const readOfPrefix = 1_000;

type Store = Pick<EtcdEndpoint, 'keySizes' | 'countKeys'>;

/**
 * Finds out which prefixes of keys take up most of the live data: walks over the keys in a member's
 * own store, page by page, and keeps nothing but sums. e2d's own keys are left out.
 */
export async function largestPrefixes(
  store: Store,
  { clock, signal }: { readonly clock: Timers; readonly signal?: AbortSignal | undefined },
): Promise<readonly PrefixUse[]> {
  const sums = new PrefixSums();
  const untilMs = clock.nowMs() + longestWalkMs;
  const bounds = { signal, timeoutMs: pageTimeoutMs };
  const pages = keyPages({
    read: (from, limit) => store.keySizes({ from, limit }, bounds),
    bytesOf: ({ bytes }) => bytes,
    mostKeys,
    skip: (from) => skipAlike(from, { store, sums, bounds }),
  });
  for await (const page of pages) {
    for (const one of page) {
      const key = textOf(one.key);
      if (!key.startsWith(volatilePrefix)) sums.add(key, one.bytes);
    }
    if (clock.nowMs() >= untilMs) break;
  }
  return sums.largest();
}

function textOf(key: Uint8Array): string {
  return Buffer.from(key).toString();
}

interface Walk {
  readonly store: Store;
  readonly sums: PrefixSums;
  readonly bounds: CallOptions;
}

/** Returns the key to go on from: behind all that are like the many that were read. */
async function skipAlike(from: Buffer, { store, sums, bounds }: Walk): Promise<Buffer> {
  const { prefix = '', bytes = 0, keys = 0 } = sums.latest ?? {};
  // A key that is no text has another prefix than it seems.
  const isBelow = from.subarray(0, Buffer.byteLength(prefix)).equals(Buffer.from(prefix));
  if (keys < readOfPrefix || !isBelow) return from;
  // The first character behind the slash.
  const end = Buffer.from(`${prefix.slice(0, -1)}0`);
  const others = await store.countKeys({ from, end }, bounds);
  if (others > 0) sums.add(textOf(from), Math.round((bytes / keys) * others), others);
  return end;
}
