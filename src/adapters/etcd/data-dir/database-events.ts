import { open } from 'node:fs/promises';
import { CompactedError } from '../client/etcd-error.ts';
import { loadEtcd3 } from '../client/load-etcd3.ts';
import type { WatchedEvent } from '../client/watch-messages.ts';
import { openBoltTree } from './bolt-tree.ts';
import { numberIn } from './database-end.ts';

/** A revision is `<8 bytes>_<8 bytes>`. A deletion has one more letter after it. */
const revisionBytes = 17;

/**
 * Yields the events from a revision on, as a watch would. Nothing may write to the file meanwhile.
 * @throws CompactedError if a compaction may have removed some, which includes the deletions at the
 * compacted revision itself.
 */
export async function* readEventsFrom(path: string, from: number): AsyncGenerator<WatchedEvent> {
  const { decodeMessage, eventOf } = await loadEtcd3();
  const file = await open(path, 'r');
  try {
    const { tree, root } = await openBoltTree(file);
    const meta = await tree.bucket(root, 'meta');
    const compacted = Math.max(
      numberIn(await tree.valueOf(meta, 'scheduledCompactRev')),
      numberIn(await tree.valueOf(meta, 'finishedCompactRev')),
    );
    if (from <= compacted) throw new CompactedError(compacted + 1);
    const first = Buffer.alloc(8);
    first.writeBigUInt64BE(BigInt(from));
    for await (const { key, value } of tree.forwards(await tree.bucket(root, 'key'), first)) {
      const { event } = eventOf(key.length > revisionBytes, decodeMessage('KeyValue', value));
      // A stored deletion has no revision in its value.
      yield { revision: numberIn(key), event };
    }
  } finally {
    await file.close();
  }
}
