import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { Etcd3 } from 'etcd3';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openSnapshot } from '../../../../../src/adapters/etcd/client/snapshot-stream.ts';
import { watchKeys } from '../../../../../src/adapters/etcd/client/watch-stream.ts';
import {
  KeyChanges,
  type KeyDigests,
} from '../../../../../src/cluster/backup/digests/key-digests.ts';
import {
  databaseScanIn,
  digestsOfFile,
} from '../../../../../src/cluster/backup/digests/scan-database.ts';
import { startEtcdCluster } from '../../../../support/etcd-launcher.ts';
import { cacheDir, etcd36, etcdVersions } from '../../../../support/etcd-versions.ts';
import { expectedDigest } from '../../../../support/expected-digest.ts';
import { RandomHistory } from '../../../../support/random-history.ts';

const { signal } = new AbortController();
const megabyte = 2 ** 20;

async function start(version: string, flags: readonly string[] = []) {
  vi.stubEnv('E2D_ETCD_BIN_DIR', join(cacheDir, version));
  const cluster = await startEtcdCluster(1, flags).finally(() => vi.unstubAllEnvs());
  const etcd = cluster.member(0);
  const grpcOptions = { 'grpc.max_receive_message_length': -1 };
  const client = new Etcd3({ hosts: etcd.clientUrl, grpcOptions });
  onTestFinished(() => {
    client.close();
    return cluster.stop();
  });
  return { etcd, client, url: etcd.clientUrl };
}

async function scanned(url: string, afterChunk?: () => Promise<unknown>): Promise<KeyDigests> {
  const scan = databaseScanIn()({ from: 0, signal });
  onTestFinished(() => scan.discard());
  for await (const chunk of (await openSnapshot(url, { signal })).chunks) {
    await scan.add(chunk);
    await afterChunk?.();
  }
  return scan.finish();
}

async function digestByRange(client: Etcd3, revision: number): Promise<string> {
  const { kvs } = await client.kv.range({ key: Buffer.of(0), range_end: Buffer.of(0), revision });
  return expectedDigest(
    kvs.map(({ key, value, lease: leaseId, ...kv }) => {
      const [createRevision, version] = [Number(kv.create_revision), Number(kv.version)];
      const event = { kind: 'put', key, value, createRevision, version, leaseId } as const;
      return { revision: Number(kv.mod_revision), event };
    }),
  );
}

/** Updates the digests from a watch until the returned function is called. */
function follow(url: string, digests: KeyDigests): () => Promise<void> {
  const stop = new AbortController();
  const read = async () => {
    for await (const { events } of watchKeys(url, { from: 1, signal: stop.signal })) {
      const changes = new KeyChanges();
      for (const { revision, event } of events) changes.add(revision, event);
      digests.apply(changes);
    }
  };
  const reading = read().catch((error) => expect(stop.signal.aborted, String(error)).toBe(true));
  return () => {
    stop.abort();
    return reading;
  };
}

test.each(etcdVersions)('S35: scan, watch and range agree on etcd %s', async (version) => {
  const { etcd, client, url } = await start(version);
  const history = new RandomHistory(url, etcdVersions.indexOf(version), 3_600);
  const followed = await scanned(url);
  const stopFollowing = follow(url, followed);
  const compare = async () => {
    const digests = await scanned(url);
    expect(digests.revision).toBe(await history.revision());
    await expect.poll(() => followed.revision, { interval: 10 }).toBe(digests.revision);
    expect(digests.range(0, Infinity)).toEqual(followed.range(digests.first, Infinity));
    for (let revision = digests.first; revision <= digests.revision; revision += 1) {
      expect(digests.at(revision), `at ${revision}`).toBe(await digestByRange(client, revision));
    }
  };
  await history.call('lease/grant', { ID: '-77', TTL: 3_600 });
  await client.put('empty').value('').lease('-77');
  await compare();
  for (let round = 0; round < 4; round += 1) {
    await history.steps(60);
    for (const name of 'abc') await client.put(`large/${name}`).value(randomBytes(megabyte));
    await client.delete().prefix('large/');
    await compare();
    await client.kv.compact({ revision: followed.revision, physical: round % 2 === 0 });
    if (round === 2) await client.maintenance.defragment();
    await compare();
  }
  await stopFollowing();
  await etcd.kill();
  const stopped = await digestsOfFile(join(etcd.dataDir, 'member/snap/db'), { from: 0, signal });
  expect(stopped.range(0, Infinity)).toEqual(followed.range(followed.revision, Infinity));
});

test('S36: etcd accepts writes during a read at 90% of its quota, with values of 1 MB', async () => {
  const quotaBytes = 64 * megabyte;
  const { client, url } = await start(etcd36, [`--quota-backend-bytes=${quotaBytes}`]);
  // etcd rewrites its last leaf at each commit, so small keys come last.
  for (let at = 0; Number((await client.maintenance.status()).dbSize) < 0.9 * quotaBytes; at += 1) {
    await client.put(`large/${at}`).value(randomBytes(megabyte));
    for (const name of 'abcd') await client.put(name).value(randomBytes(2_000));
    // This commits, which updates the size.
    await client.kv.compact({ revision: 2 + at, physical: true });
  }
  let chunks = 0;
  const digests = await scanned(url, async () => chunks++ % 16 === 0 && client.put('a').value(''));
  expect(digests.at(digests.revision)).toBe(await digestByRange(client, digests.revision));
  expect(await client.maintenance.status()).toMatchObject({ errors: [] });
});
