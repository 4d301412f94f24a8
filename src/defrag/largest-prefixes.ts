import type { PrefixUse } from '../../machines/defrag/outcomes.ts';
import type { Timers } from '../clock/clock.ts';
import type { CallOptions, EtcdEndpoint } from '../etcd/client/endpoint.ts';
import { keyPages } from '../etcd/client/key-pages.ts';
import { volatilePrefix } from '../etcd/membership/keys.ts';
import { PrefixSums } from './prefix-sums.ts';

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
