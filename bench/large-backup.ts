import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { RestoreWork } from '../machines/backup/snapshot-record.ts';
import { openFileStore } from '../src/adapters/object-stores/directory/store.ts';
import type { ObjectStore } from '../src/adapters/object-stores/object-store.ts';
import { listChangeLog } from '../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { chunksOf } from '../src/cluster/backup/change-log/segments/fetch-segments.ts';
import { estimateUnpackedBytes } from '../src/cluster/backup/change-log/unpacked-size.ts';
import { KeyChanges, type KeyDigests } from '../src/cluster/backup/digests/key-digests.ts';
import { keyFromFile } from '../src/cluster/backup/formats/snapshot-key.ts';
import { BusyLog, saveSnapshotFrom } from '../test/support/busy-backup.ts';
import { kubernetesValue } from './kubernetes-values.ts';
import { creationOf, writePodSnapshot } from './pod-snapshot.ts';
import { keyAt, keyCountOf } from './production-day/database.ts';

const { signal } = new AbortController();
const revisionsPerSegment = 500;

interface Size {
  readonly megabytes: number;
  readonly revisions: number;
}

export interface LargeBackup {
  readonly work: RestoreWork;
  readonly lastRevision: number;
}

/** Fills a directory with `plain.db`, an encrypted `store` and its `key`, unless it has them. */
export async function largeBackupIn(directory: string, size: Size): Promise<LargeBackup> {
  const summary = join(directory, 'backup.json');
  if (!existsSync(summary)) {
    await rm(directory, { recursive: true, force: true });
    await mkdir(join(directory, 'store'), { recursive: true });
    await writeFile(summary, JSON.stringify(await create(directory, size)));
  }
  return JSON.parse(await readFile(summary, 'utf8'));
}

async function create(directory: string, size: Size): Promise<LargeBackup> {
  const { megabytes, revisions } = size;
  await writeFile(join(directory, 'key'), randomBytes(32), { mode: 0o600 });
  const key = await keyFromFile(join(directory, 'key'));
  const store = openFileStore(join(directory, 'store'));
  const scanned: KeyDigests[] = [];
  const record = await saveSnapshotFrom(await writePodSnapshot(directory, megabytes), {
    ...{ store, key, compression: 'gzip' },
    onScanned: (digests) => scanned.push(digests),
  });
  const [digests] = scanned;
  if (digests === undefined) throw new Error('The snapshot has no digests.');
  await writeLog(new BusyLog(record, key), { ...size, digests, objects: store.objects });
  const source = { objects: store.objects, keys: [key], signal };
  const { segments, storedBytes: changeBytes } = await listChangeLog(store.objects, record, source);
  const unpacked = {
    snapshotBytes: record.content.sizeBytes,
    changeBytes: await estimateUnpackedBytes(segments, source),
  };
  store.objects.close();
  const work = { snapshotBytes: record.stored.sizeBytes, revisions, changeBytes, unpacked };
  return { work, lastRevision: record.revision + revisions };
}

async function writeLog(
  log: BusyLog,
  { megabytes, revisions, digests, objects }: Size & { digests: KeyDigests; objects: ObjectStore },
): Promise<void> {
  const noValue = Buffer.alloc(0);
  for (let first = 0; first < revisions; first += revisionsPerSegment) {
    const hashed = new KeyChanges();
    const length = Math.min(revisionsPerSegment, revisions - first);
    const changes = Array.from({ length }, (_, at) => {
      const index = ((first + at) * 7_919) % keyCountOf(megabytes);
      const before = log.keys.get(keyAt(index)) ?? creationOf(index, noValue);
      log.keys.set(keyAt(index), before);
      const change = log.put(keyAt(index), kubernetesValue(keyCountOf(megabytes) + first + at));
      // The log would keep every value in memory.
      log.keys.set(keyAt(index), { ...before, key: noValue, version: before.version + 1 });
      for (const event of change.events) hashed.add(change.revision, event);
      return change;
    });
    digests.apply(hashed);
    const proof = digests.range(hashed.firstRevision, hashed.lastRevision);
    const [name, bytes] = await log.segment(changes, proof);
    await objects.create(name, chunksOf([bytes]), { signal });
  }
}
