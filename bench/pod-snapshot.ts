import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { appendFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createEtcdEndpoint } from '../src/adapters/etcd/client/create-endpoint.ts';
import { BoltSource } from '../src/adapters/etcd/data-dir/bolt-copy.ts';
import { BoltWriter, bucketValue, TreeWriter } from '../src/adapters/etcd/data-dir/bolt-writer.ts';
import { MessageWriter } from '../src/adapters/etcd/data-dir/protobuf.ts';
import { snapshotSourceOf } from '../src/cluster/backup/snapshots/member-snapshot-source.ts';
import type { SnapshotSource } from '../src/cluster/backup/snapshots/snapshot-source.ts';
import { encodeRecord, recordName } from '../src/cluster/restore/builder/stored-form.ts';
import {
  type EtcdProcess,
  initialClusterOf,
  startEtcdCluster,
  waitUntilEtcdHealthy,
} from '../test/support/etcd-launcher.ts';
import { runTool } from './digest-database.ts';
import { kubernetesValue } from './kubernetes-values.ts';
import { keyAt, keyCountOf, quotaFlag } from './production-day/database.ts';

const { signal } = new AbortController();

export function creationOf(index: number, value: Buffer) {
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

/** Writes a snapshot of Pods to `plain.db`. It bypasses etcd, which would take many minutes. */
export async function writePodSnapshot(
  directory: string,
  megabytes: number,
): Promise<SnapshotSource> {
  const keyCount = keyCountOf(megabytes);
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

/** Creates the data directory of a cluster of one member. */
export function restoreWithEtcdutl(file: string, member: EtcdProcess): Promise<unknown> {
  return runTool(
    'etcdutl',
    ...['snapshot', 'restore', file, '--data-dir', member.dataDir],
    ...['--name', member.name, '--initial-cluster', initialClusterOf([member])],
    ...['--initial-advertise-peer-urls', member.peerUrl],
  );
}

/** Starts a restored member, and waits until it serves. */
export function serve(member: EtcdProcess): Promise<void> {
  member.start('new', initialClusterOf([member]), [quotaFlag]);
  return waitUntilEtcdHealthy(member, 600_000);
}
