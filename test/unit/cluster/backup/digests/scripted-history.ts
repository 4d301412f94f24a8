import { createHash } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { CompactedError, EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { InvalidDatabase } from '../../../../../src/adapters/etcd/data-dir/bolt-tree.ts';
import { KeyChanges, KeyDigests } from '../../../../../src/cluster/backup/digests/key-digests.ts';
import type { ScanDatabase } from '../../../../../src/cluster/backup/digests/scan-database.ts';
import { scriptedEndpoint } from '../../../adapters/etcd/scripted-endpoint.ts';
import { putOf } from '../change-log/segments/samples.ts';

const [textStart, databaseBytes] = [4_096, 8_192];

/** Each write is `key=value`, and the first one has revision 2. */
function eventsOf(writes: readonly string[]) {
  return writes.map((write, index) => {
    const [key, value] = write.split('=');
    return { revision: index + 2, event: putOf(key, value) };
  });
}

export function digestsOf(writes: readonly string[], first = 1): KeyDigests {
  const changes = new KeyChanges();
  for (const { revision, event } of eventsOf(writes)) changes.add(revision, event);
  return KeyDigests.of(changes, { first, revision: writes.length + 1 });
}

/** A write that makes the whole database unreadable. */
export const brokenPage = 'page=broken';

/** Reads the snapshots of a `ScriptedHistory`. */
export const scanScripted: ScanDatabase = ({ from }) => {
  const chunks: Uint8Array[] = [];
  return {
    add: async (chunk) => void chunks.push(chunk),
    async finish() {
      const text = Buffer.concat(chunks).toString('utf8', textStart, databaseBytes);
      const { writes, compacted } = JSON.parse(text);
      if (writes.includes(brokenPage)) throw new InvalidDatabase('a page is invalid');
      return digestsOf(writes, Math.max(from, compacted));
    },
    discard: async () => undefined,
  };
};

/** One etcd process in memory, whose snapshot stream can be held back. */
export class ScriptedHistory {
  writes: string[];
  compacted = 0;
  snapshots = 0;
  readonly #changes = new EventEmitter();
  #held = Promise.resolve();

  constructor(...writes: string[]) {
    this.writes = writes;
  }

  get revision() {
    return this.writes.length + 1;
  }

  put(...writes: string[]) {
    this.writes.push(...writes);
    this.#changes.emit('write');
  }

  breakWatches(error = new EtcdError('unavailable', 'The watch was interrupted.')) {
    this.#changes.emit('error', error);
  }

  /** Returns the function that lets the streams continue. */
  holdSnapshots() {
    let release!: () => void;
    this.#held = new Promise((resolve) => {
      release = resolve;
    });
    return release;
  }

  readonly endpoint: EtcdEndpoint = scriptedEndpoint('http://a', {
    status: async () =>
      ({ revision: this.revision, raftTerm: 2, raftAppliedIndex: 300, version: '3.6.14' }) as never,
    memberList: async () => ({ members: [] }) as never,
    get: async () => ({ value: JSON.stringify({ lineage: 'oak', requiredSize: 1 }) }) as never,
    linearizableRead: async () => undefined,
    usersMark: async () => null,
    watch: async ({ from, signal }) => this.#watch(from, signal),
    snapshot: async () => {
      this.snapshots += 1;
      const database = Buffer.alloc(databaseBytes, ' ');
      database.writeUInt32LE(0xed0cdaed, 16);
      database.writeUInt32LE(2, 20);
      database.writeUInt32LE(4_096, 24);
      database.write(JSON.stringify({ writes: this.writes, compacted: this.compacted }), textStart);
      return { totalBytes: databaseBytes + 32, chunks: this.#stream(database) };
    },
  });

  async *#stream(database: Buffer) {
    await this.#held;
    yield Buffer.concat([database, createHash('sha256').update(database).digest()]);
  }

  async *#watch(from: number, signal: AbortSignal) {
    yield { revision: this.revision, events: [], isPartial: false };
    if (from < this.compacted) throw new CompactedError(this.compacted);
    for (let next = from; ;) {
      while (this.revision < next) await once(this.#changes, 'write', { signal });
      const events = eventsOf(this.writes).filter(({ revision }) => revision >= next);
      next = this.revision + 1;
      yield { revision: this.revision, events, isPartial: false };
    }
  }
}
