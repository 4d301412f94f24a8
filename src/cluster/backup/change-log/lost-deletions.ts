import { CompactedError, EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { LogSource } from './log-source.ts';

/** A very large transaction blocks reads for seconds, and must not restart the watch. */
const timeoutMs = 60_000;

/**
 * Tells whether a watch of this etcd can omit the deletions of the revision at which it was
 * compacted. See https://github.com/etcd-io/etcd/issues/18089 and 19179.
 */
export function losesDeletions(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map((part) => parseInt(part, 10));
  return major === 3 && (minor < 4 || (minor === 4 && patch < 36) || (minor === 5 && patch < 18));
}

/** Throws `CompactedError` if etcd has been compacted at this revision or a later one. */
export async function requireUncompacted(
  endpoint: Pick<LogSource, 'serializableRead' | 'status'>,
  revision: number,
  signal: AbortSignal,
): Promise<void> {
  const isReadable = (at: number) =>
    endpoint.serializableRead({ revision: at, signal, timeoutMs }).then(
      () => true,
      (error: unknown) => {
        if (error instanceof EtcdError && error.code === 'compacted') return false;
        throw error;
      },
    );
  if (await isReadable(revision - 1)) return;
  // etcd's error does not name the compacted revision, which is the oldest readable one.
  let [low, high] = [revision, (await endpoint.status({ signal, timeoutMs })).revision];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (await isReadable(middle)) high = middle;
    else low = middle + 1;
  }
  throw new CompactedError(low + 1);
}
