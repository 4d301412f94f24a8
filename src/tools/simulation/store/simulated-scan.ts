import { pause } from '../../../base/clock/pause.ts';
import { KeyChanges, KeyDigests } from '../../../cluster/backup/digests/key-digests.ts';
import type { ScanDatabase } from '../../../cluster/backup/digests/scan-database.ts';
import { eventOf, type KeptHistory } from '../etcd/key-history.ts';
import { historyIn } from '../etcd/keyspace-stream.ts';
import type { StoreProcess } from '../machine.ts';

/** Reads the digests from the stream of a simulated database, which takes the world's `scanMs`. */
export function simulatedScan({ machine, time }: StoreProcess): ScanDatabase {
  return ({ from, signal }) => {
    let history: KeptHistory | undefined;
    return {
      async add(chunk) {
        history ??= historyIn(chunk);
        if (machine.world.scanMs > 0) await pause(machine.world.scanMs, time, signal);
      },
      async finish() {
        if (history === undefined) throw new Error('The stream has no simulated database.');
        return digestsOf(history, from);
      },
      discard: async () => undefined,
    };
  };
}

export function digestsOf(
  { changes, compactedAt, revision }: KeptHistory,
  from: number,
): KeyDigests {
  const hashed = new KeyChanges();
  for (const change of changes) hashed.add(change.revision, eventOf(change));
  return KeyDigests.of(hashed, { first: Math.max(from, compactedAt), revision });
}
