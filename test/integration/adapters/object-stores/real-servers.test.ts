import { randomUUID } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { S3 } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { utcSeconds } from '../../../../machines/backup/snapshot-id.ts';
import { openStore } from '../../../../src/adapters/object-stores/open-store.ts';
import { lastRevisionIn } from '../../../../src/cluster/backup/change-log/segments/list-change-logs.ts';
import { BackupFixture } from '../../../support/built-backup.ts';
import { callE2d, callE2dJson } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { defaultBounds, describeStoreContract, textOf } from '../../../support/store-contract.ts';
import {
  azurite,
  moto,
  type StoreServer,
  type StoreServerKind,
  seaweedFs,
} from '../../../support/store-servers/store-servers.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { noSettings } from './s3-fixture.ts';

/** Runs the contract on a server. Returns a function that opens an empty store there. */
function describeServer(kind: StoreServerKind, traits: { verifiesChecksums?: boolean } = {}) {
  let server: StoreServer;
  beforeAll(async () => {
    server = await kind.start();
    for (const [variable, value] of Object.entries(server.env)) vi.stubEnv(variable, value);
    return server.stop;
  });
  afterAll(() => void vi.unstubAllEnvs());

  const openEmpty = async () => {
    const url = `${server.url}/${randomUUID()}/etcd`;
    const { s3Endpoint: endpoint } = server;
    return { url, endpoint, ...(await openStore(url, { s3: { ...noSettings, endpoint } })) };
  };
  const make = async () => ({ store: (await openEmpty()).objects, end: async () => undefined });
  describeStoreContract(kind.name, make, traits);

  test('does not mistake the directory of the store for a single snapshot', async () => {
    const { objects, single } = await openEmpty();
    onTestFinished(() => objects.close());
    await objects.create('a/x', textOf('x'), defaultBounds());
    expect(await single(defaultBounds())).toBeNull();
  });
  return openEmpty;
}

/** Creates a bucket with versioning, and opens the backup store `e2d` in it. */
async function versionedBucket(openEmpty: ReturnType<typeof describeServer>) {
  const empty = await openEmpty();
  empty.objects.close();
  const endpoint = String(empty.endpoint);
  const s3 = new S3({ endpoint, forcePathStyle: true });
  onTestFinished(() => s3.destroy());
  const Bucket = randomUUID();
  await s3.createBucket({ Bucket });
  await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
  const open = async (url: string) => {
    const { objects } = await openStore(url, { s3: { ...noSettings, endpoint } });
    onTestFinished(() => objects.close());
    return objects;
  };
  const url = `s3://${Bucket}/e2d`;
  const put = (key: string, Body: Uint8Array | string) =>
    s3.putObject({ Bucket, Key: `e2d/${key}`, Body });
  /** Returns a URL that shows what has been written until now, and nothing later. */
  const pin = async () => {
    const time = utcSeconds(Date.now() + 1_000);
    const waitOptions = { what: `it is ${time}`, withinMs: 30_000, everyMs: 50 };
    await waitUntil(async () => Date.now() > Date.parse(time), waitOptions);
    return `${url}?as-of=${time}`;
  };
  return { url, endpoint, objects: await open(url), open, put, pin };
}

/** Deletes every object, overwrites every second one, and plants a backup. */
async function ruin({ objects, put }: Awaited<ReturnType<typeof versionedBucket>>) {
  for (const [at, { key }] of (await objects.list('', defaultBounds())).entries()) {
    await objects.remove(key, defaultBounds());
    if (at % 2 === 0) await put(key, 'overwritten');
  }
  const planted = new BackupFixture();
  planted.snapshot(9_000);
  for (const key of planted.objects.keys) await put(key, planted.objects.bytes(key) ?? '');
}

describe.skipIf(!moto.isInstalled)('moto', () => {
  const openEmpty = describeServer(moto, { verifiesChecksums: false });

  test('reads a ruined bucket as it was before', async () => {
    const bucket = await versionedBucket(openEmpty);
    for (const text of ['first', 'second']) for (const key of 'ab') await bucket.put(key, text);
    const past = await bucket.open(await bucket.pin());
    await ruin(bucket);
    expect(await past.list('', defaultBounds())).toMatchObject([{ key: 'a' }, { key: 'b' }]);
    for (const key of 'ab')
      expect(String(await buffer(await past.read(key, defaultBounds())))).toBe('second');
  });
});

describe.skipIf(!azurite.isInstalled)('Azurite', () => {
  describeServer(azurite);
});

describe.skipIf(!seaweedFs.isInstalled)('SeaweedFS', () => {
  const openEmpty = describeServer(seaweedFs);

  test('restores all writes after a crash, and after the bucket is ruined', async () => {
    const bucket = await versionedBucket(openEmpty);
    const { url, endpoint, objects } = bucket;
    const storeAt = (at: string) => ['--snapshot-backup-url', at, '--s3-endpoint', endpoint];
    const store = storeAt(url);
    const cluster = new TestCluster({ size: 1, flags: ['--backup-delay', '1s'] });
    onTestFinished(() => cluster.destroy());
    const node = cluster.node(0);
    node.start(...store);
    await cluster.isHealthy();
    const stored = () => objects.list('', defaultBounds());
    const waitOptions = { withinMs: 120_000, everyMs: 250, explain: () => cluster.explain() };
    await waitUntil(async () => (await stored()).some(({ key }) => key.endsWith('.meta')), {
      what: 'the first snapshot is stored',
      ...waitOptions,
    });
    for (const round of ['first', 'second']) {
      let revision = 0;
      for (const key of ['a', 'b', 'c']) {
        revision = await node.gateway.put(`/data/${round}/${key}`, key, 30_000);
      }
      await waitUntil(async () => lastRevisionIn(await stored()) >= revision, {
        what: `revision ${revision} is in the change log`,
        ...waitOptions,
      });
    }
    const written = await node.gateway.list('/data/');
    await node.killBoth();
    await node.loseDisk();
    const past = await bucket.pin();

    const restored = await node.run(
      ...['snapshot', 'restore', 'latest', '--yes', ...store],
      ...['--name', String(node.name), '--host', node.host],
    );
    expect(restored.code, restored.stderr).toBe(0);
    node.start(...store);
    await cluster.isHealthy();
    expect(written).toHaveLength(6);
    expect(await node.gateway.list('/data/')).toEqual(written);

    await node.killBoth();
    await node.loseDisk();
    await ruin(bucket);
    expect(await callE2dJson('snapshot', 'list', ...store)).toMatchObject({
      entries: [{ record: { revision: 9_000 } }],
    });
    const ranges = await callE2d('snapshot', 'list', '--ranges', ...storeAt(past));
    expect(ranges).toMatchObject({ exit: 0, err: '' });
    const verified = await node.run('snapshot', 'verify', '--restore', '--json', ...storeAt(past));
    expect(JSON.parse(verified.stdout), verified.stderr).toMatchObject({
      verdicts: [{ sound: true, verifiedRevision: expect.any(Number) }],
      problems: [],
    });
    const { lineage } = JSON.parse(
      (await node.runWithMarkers('reset', '--dry-run', '--json')).stdout,
    );
    const reset = await node.runWithMarkers('reset', '--yes', '--lineage', lineage);
    expect(reset.code, reset.stderr).toBe(0);
    node.start('--restore-from', past, ...storeAt(`${url}/2`));
    await cluster.isHealthy();
    expect(await node.gateway.list('/data/')).toEqual(written);
    expect(node.log).toContain(`Creating the cluster from ${past}`);
  });
});
