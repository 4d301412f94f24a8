import { createHash, randomBytes } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { appendFile, mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { RestoreWork } from '../machines/backup/snapshot-record.ts';
import { createEtcdEndpoint } from '../src/adapters/etcd/client/create-endpoint.ts';
import { BoltSource } from '../src/adapters/etcd/data-dir/bolt-copy.ts';
import { BoltWriter, bucketValue, TreeWriter } from '../src/adapters/etcd/data-dir/bolt-writer.ts';
import { MessageWriter } from '../src/adapters/etcd/data-dir/protobuf.ts';
import { openFileStore } from '../src/adapters/object-stores/directory/store.ts';
import type { ObjectStore } from '../src/adapters/object-stores/object-store.ts';
import { listChangeLog } from '../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { chunksOf } from '../src/cluster/backup/change-log/segments/fetch-segments.ts';
import { estimateUnpackedBytes } from '../src/cluster/backup/change-log/unpacked-size.ts';
import { KeyChanges, type KeyDigests } from '../src/cluster/backup/digests/key-digests.ts';
import { keyFromFile } from '../src/cluster/backup/formats/snapshot-key.ts';
import { snapshotSourceOf } from '../src/cluster/backup/snapshots/member-snapshot-source.ts';
import type { SnapshotSource } from '../src/cluster/backup/snapshots/snapshot-source.ts';
import { encodeRecord, recordName } from '../src/cluster/restore/builder/stored-form.ts';
import { BusyLog, saveSnapshotFrom } from '../test/support/busy-backup.ts';
import { startEtcdCluster } from '../test/support/etcd-launcher.ts';
import { kubernetesValue } from './kubernetes-values.ts';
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

/**
 * Fills a directory with `plain.db`, an encrypted `store` and its `key`, unless it has them. The keys
 * are written straight into the file, because etcd would take many minutes.
 */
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
  const record = await saveSnapshotFrom(await filledSource(directory, keyCountOf(megabytes)), {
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

function creationOf(index: number, value: Buffer) {
  const key = Buffer.from(keyAt(index));
  return { kind: 'put', key, value, createRevision: 2 + index, version: 1 } as const;
}

async function saveEmptyEtcd(file: string) {
  const cluster = await startEtcdCluster(1);
  const endpoint = createEtcdEndpoint(cluster.member(0).clientUrl);
  try {
    const source = snapshotSourceOf(endpoint);
    await writeFile(file, (await source.stream({ signal })).chunks);
    return { status: await source.status({ signal }), members: await source.members({ signal }) };
  } finally {
    endpoint.close();
    await cluster.stop();
  }
}

async function filledSource(directory: string, keyCount: number): Promise<SnapshotSource> {
  const [empty, file] = [join(directory, 'empty.db'), join(directory, 'plain.db')];
  const { status, members } = await saveEmptyEtcd(empty);
  await BoltSource.read(empty, signal, (source) =>
    BoltWriter.write(file, source.pageSize, async (writer) => {
      const root = new TreeWriter(writer);
      for (const [name, bucket] of source.buckets) {
        const writing = name === 'key' ? writeKeys(writer, keyCount) : source.copy(bucket, writer);
        root.add(Buffer.from(name), await writing, true);
      }
      return root.finish();
    }),
  );
  const read = () => createReadStream(file, { highWaterMark: 2 ** 20 });
  const hash = createHash('sha256');
  for await (const chunk of read()) hash.update(chunk);
  await appendFile(file, hash.digest());
  return {
    status: async () => ({ ...status, revision: 1 + keyCount }),
    members: async () => members,
    stream: async () => ({ totalBytes: (await stat(file)).size, chunks: read() }),
    isSilent: async () => false,
  };
}

async function writeKeys(writer: BoltWriter, keyCount: number): Promise<Buffer> {
  const [tree, out] = [new TreeWriter(writer), new MessageWriter()];
  for (let index = 0; index < keyCount; index += 1) {
    const event = creationOf(index, kubernetesValue(index));
    tree.add(recordName(event.createRevision), encodeRecord(out, event.createRevision, event));
    if (writer.isFull) await writer.flush();
  }
  return bucketValue(tree.finish());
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
