import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open as openFile } from 'node:fs/promises';
import { join } from 'node:path';
import { withBoltTree } from '../../adapters/etcd/data-dir/bolt-tree.ts';
import { numberIn, readDatabaseEnd } from '../../adapters/etcd/data-dir/database-end.ts';
import { readEventsFrom } from '../../adapters/etcd/data-dir/database-events.ts';
import { readDatabaseLeases } from '../../adapters/etcd/data-dir/database-leases.ts';
import { readDatabaseMembers } from '../../adapters/etcd/data-dir/database-members.ts';
import {
  readLoggedRevision,
  readRequestsAfter,
} from '../../adapters/etcd/data-dir/unapplied-writes.ts';
import { readLogEnd } from '../../adapters/etcd/data-dir/wal-end.ts';
import { readOwner } from '../../adapters/etcd/data-dir/wal-owner.ts';
import { hasConditionalWrites } from '../../adapters/object-stores/conditional-writes.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { expectedDatabaseBytes } from '../backup/formats/bolt.ts';
import { ShutdownLog } from '../backup/listing/shutdown-log.ts';
import type { OpenSnapshots } from '../backup/open-snapshots.ts';
import type { SnapshotSource } from '../backup/snapshots/snapshot-source.ts';
import { readBackupEnd } from './backup-end.ts';
import type { ShutdownHost, SnapshotBase, StoppedData } from './host.ts';
import { saveStoppedDatabase } from './save-stopped-database.ts';

interface ShutdownHostDeps {
  readonly dataDir: string;
  readonly clock: Clock;
  readonly open: () => Promise<OpenSnapshots>;
  /** Returns the version of the etcd that last ran here; null if it is not known. */
  readonly etcdVersion: () => Promise<string | null>;
}

const sha256Bytes = 32;

export function realShutdownHost(deps: ShutdownHostDeps): ShutdownHost {
  const { dataDir, open } = deps;
  return {
    readBackupEnd,
    openLog: (objects, lineage, bounds) => new ShutdownLog(objects, lineage, bounds),
    hasConditionalWrites,
    open: async (signal) => {
      const snapshots = await open();
      await snapshots.catalogue.mark({ signal });
      return snapshots;
    },
    readStoppedData: () => readStoppedData(dataDir).catch(explainMissingFile),
    history: {
      eventsFrom: (revision) => readEventsFrom(databaseIn(dataDir), revision),
      snapshot: async (bounds) => (await streamOf(databaseIn(dataDir)))(bounds),
      leases: () => readDatabaseLeases(databaseIn(dataDir)),
    },
    // Changes to users, roles and leases do not raise the revision.
    needsSnapshotAfter: async (raftIndex) =>
      (await open()).config.backupDelayMs === null &&
      (await readRequestsAfter(walIn(dataDir), raftIndex).catch(() => null))?.length !== 0,
    saveStoppedData: (base, signal) => saveStoppedData(base, deps, signal),
  };
}

const walIn = (dataDir: string) => join(dataDir, 'member', 'wal');
const databaseIn = (dataDir: string) => join(dataDir, 'member', 'snap', 'db');

async function readStoppedData(dataDir: string): Promise<StoppedData> {
  const [wal, database] = [walIn(dataDir), databaseIn(dataDir)];
  const { index, revision } = await readDatabaseEnd(database);
  const { memberId, clusterId } = await readOwner(wal);
  return {
    memberId,
    clusterId,
    memberIds: (await readDatabaseMembers(database)).map(({ id }) => id),
    appliedIndex: index,
    logIndex: (await readLogEnd(wal)).index,
    revision,
    loggedRevision: await readLoggedRevision(wal, { index, revision }),
  };
}

/** etcd keeps serving from deleted files, which are gone once it stops. */
function explainMissingFile(cause: NodeJS.ErrnoException): never {
  if (cause.code !== 'ENOENT') throw cause;
  throw new E2dError(
    `Cannot check that this member's last writes are in the backup, because ${cause.path} is missing.`,
    { code: 'E2D_DATA_DIR', cause },
  );
}

async function saveStoppedData(
  base: SnapshotBase,
  { dataDir, clock, open, etcdVersion }: ShutdownHostDeps,
  signal: AbortSignal,
): Promise<void> {
  const snapshots = await open();
  const path = databaseIn(dataDir);
  const database = {
    ...(await readDatabaseEnd(path)),
    term: await readAppliedTerm(path),
    members: await readDatabaseMembers(path),
    etcdVersion: await etcdVersion(),
    stream: await streamOf(path),
  };
  await saveStoppedDatabase(database, base, { snapshots, clock, signal });
}

/** Returns the term of the last applied entry, or 0 for etcd 3.4, which does not record it. */
function readAppliedTerm(database: string): Promise<number> {
  return withBoltTree(database, async (tree, root) =>
    numberIn(await tree.valueOf(await tree.bucket(root, 'meta'), 'term')),
  );
}

/** Reads a database file the way etcd streams it: followed by its SHA-256. */
async function streamOf(database: string): Promise<SnapshotSource['stream']> {
  const size = await usedBytes(database);
  async function* chunks(signal: AbortSignal) {
    const hash = createHash('sha256');
    for await (const chunk of createReadStream(database, {
      signal,
      end: size - 1,
      highWaterMark: 1 << 20,
    })) {
      hash.update(chunk);
      yield chunk;
    }
    yield hash.digest();
  }
  return async ({ signal }) => ({ totalBytes: size + sha256Bytes, chunks: chunks(signal) });
}

/** etcd grows its database file in steps of 16 MiB. A snapshot has only the part that is in use. */
async function usedBytes(database: string): Promise<number> {
  const file = await openFile(database);
  try {
    return (await expectedDatabaseBytes(file)) ?? (await file.stat()).size;
  } finally {
    await file.close();
  }
}
