import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SnapshotRecord } from '../../machines/backup/snapshot-record.ts';
import { TestCluster } from './cluster.ts';
import { clientPairs, fill, type Pair } from './keyspace.ts';
import { type FileTestStore, fileTestStore } from './shelf.ts';

/** A snapshot, and the keys that clients had written when it was taken. */
export interface SnapshotWithKeys {
  readonly snapshot: SnapshotRecord;
  readonly pairs: readonly Pair[];
}

/** The backup store of a former cluster, for tests to copy and damage. */
export interface SnapshotLibrary {
  readonly older: SnapshotWithKeys;
  readonly newer: SnapshotWithKeys;
  readonly lineage: string;
  /** Returns a private copy for one test, with only these snapshots. */
  copy(snapshots?: readonly SnapshotWithKeys[], flags?: readonly string[]): FileTestStore;
  remove(): void;
}

export const presumeLost = ['--restore-presume-lost-after', '1s'];

/** Runs a single-node cluster until it has taken two snapshots. */
export async function makeSnapshotLibrary(flags: readonly string[] = []): Promise<SnapshotLibrary> {
  const { directory, shelf, remove } = fileTestStore(flags);
  const cluster = new TestCluster({ size: 1, flags: shelf.flags });
  try {
    await cluster.startHealthy();
    const node = cluster.node(0);
    const takeSnapshot = async (count: number): Promise<SnapshotWithKeys> => {
      const revision = await fill(node.gateway, count, `value of ${count}`);
      return {
        snapshot: await shelf.hasSnapshot(revision),
        pairs: await clientPairs(node.endpoint),
      };
    };
    const older = await takeSnapshot(20);
    const newer = await takeSnapshot(30);
    const copy = (
      snapshots: readonly SnapshotWithKeys[] = [older, newer],
      extraFlags: readonly string[] = [],
    ) => {
      // A different machine restores from the copy, and the original one is permanently gone.
      const storeCopy = fileTestStore([...flags, ...presumeLost, ...extraFlags]);
      for (const { snapshot } of snapshots) {
        cpSync(join(directory, snapshot.id), join(storeCopy.directory, snapshot.id), {
          recursive: true,
        });
      }
      return storeCopy;
    };
    return { older, newer, lineage: older.snapshot.lineage, copy, remove };
  } finally {
    await cluster.destroy();
  }
}

/** Ways to damage a listed snapshot. */
export const damages = {
  truncated: (directory: string) =>
    rewrite(directory, 'etcd.backup.gz', (bytes) => bytes.subarray(0, -1)),
  flipped: (directory: string) =>
    rewrite(directory, 'etcd.backup.gz', (bytes) => {
      const middle = bytes.length >> 1;
      // With a single flipped bit, compressed data can still unpack to the same content.
      return Buffer.from(bytes.map((byte, at) => (Math.abs(at - middle) < 8 ? ~byte : byte)));
    }),
  'of a newer etcd': (directory: string) =>
    rewrite(directory, 'e2d.json', (bytes) =>
      Buffer.from(String(bytes).replace(/"etcdVersion":\s*"[^"]+"/, '"etcdVersion": "9.9.0"')),
    ),
  'without its record': (directory: string) =>
    rewrite(directory, 'e2d.json', () => Buffer.from('{}')),
} as const;

export type Damage = keyof typeof damages;

function rewrite(directory: string, file: string, change: (bytes: Buffer) => Uint8Array): void {
  const path = join(directory, file);
  writeFileSync(path, change(readFileSync(path)));
}
