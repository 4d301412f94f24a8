import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Small streams leave too little garbage to matter. */
const firstCollectionBytes = 64 * 2 ** 20;
const bytesBetweenCollections = 6 * 2 ** 20;

let bytesLeft = firstCollectionBytes;
let collect: NodeJS.GCFunction | undefined;

/**
 * Call this for each chunk of a database. Such a stream creates large buffers but few objects, so
 * Node.js rarely collects its young objects, and scans the whole heap for every 10 MB instead.
 *
 * Only one stage of a stream may call it. With more frequent collections, buffers that are still in
 * use survive two of them, and then stay until the whole heap is scanned.
 */
export function noteSpentBuffer(bytes: number): void {
  bytesLeft -= bytes;
  if (bytesLeft > 0) return;
  bytesLeft = bytesBetweenCollections;
  if (collect === undefined) {
    setFlagsFromString('--expose-gc');
    collect = runInNewContext('globalThis.gc');
    // While an option differs, V8 rejects the code caches of the build and of Node.js itself.
    setFlagsFromString('--no-expose-gc');
  }
  collect?.({ type: 'minor' });
}
