import { BoltSource, bytesIn } from '../../../adapters/etcd/data-dir/bolt-copy.ts';
import { InvalidDatabase } from '../../../adapters/etcd/data-dir/bolt-tree.ts';
import { RecordReader } from '../../../adapters/etcd/data-dir/database-records.ts';
import { nameOffset } from '../../backup/digests/hashed-event.ts';
import { KeyTable } from '../../backup/digests/key-table.ts';
import { Words } from '../../backup/digests/words.ts';
import { pushNameHash } from './name-hash.ts';

/**
 * Knows the revision at which each record of a database stopped being its key's value. Records are
 * numbered from 0, in the order of `add`. It takes 8 bytes for a record, and 30 for a live key.
 */
export class RecordIndex {
  /** The content of a live key is the number of its record, and its version. */
  readonly #live = new KeyTable();
  /** Two words for each record, which are 0 while it is live. */
  readonly #endRevisions = new Words();
  readonly #row = new Words();

  /**
   * Reads all records of a database. It checks the other buckets too, so that damage is found before
   * a change can be blamed for it. Rejects with `InvalidDatabase`.
   */
  static of(file: string, signal: AbortSignal): Promise<RecordIndex> {
    return BoltSource.read(file, signal, async (source) => {
      const [index, reader] = [new RecordIndex(), new RecordReader()];
      for (const [name, bucket] of source.buckets) if (name !== 'key') await source.check(bucket);
      let [last, lastPosition] = [1, -1];
      await source.visit(source.bucket('key'), (entry) => {
        const { view, keyStart, keyEnd, revision, version } = reader.read(entry);
        const position =
          view.getUint32(entry.keyStart + 9) * 2 ** 32 + view.getUint32(entry.keyStart + 13);
        const isLater = revision > last || (revision === last && position > lastPosition);
        if (!isLater || !Number.isSafeInteger(revision))
          throw new InvalidDatabase('its revisions are unordered or too high');
        [last, lastPosition] = [revision, position];
        // etcd treats the record of a revision bump as a put of the empty key.
        index.add(revision, bytesIn(view, keyStart, keyEnd), keyEnd === 0 ? 1 : version);
      });
      return index;
    });
  }

  /** Adds a record, and returns the key's previous version. A missing key has version 0. */
  add(revision: number, key: Uint8Array, version: number): number {
    const [row, ends] = [this.#row, this.#endRevisions];
    row.clear();
    row.pushWide(revision);
    pushNameHash(row, key);
    row.push(version === 0 ? 0 : ends.length / 2);
    row.pushWide(version);
    const previous = this.#live.contentOf(row, nameOffset);
    this.#live.apply(row, 0);
    ends.pushWide(version === 0 ? revision : 0);
    if (previous === null) return 0;
    const [record, low, high] = previous;
    ends.set(2 * record, row.get(0));
    ends.set(2 * record + 1, row.get(1));
    return (low >>> 0) + high * 2 ** 32;
  }

  /** Tells whether a record from before this revision still holds its key's value there. */
  isLiveAt(record: number, revision: number): boolean {
    const end = this.#endRevisions.getWide(2 * record);
    return end === 0 || end > revision;
  }
}
