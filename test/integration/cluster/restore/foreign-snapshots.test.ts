import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { allPairs, clientPairs, type Pair } from '../../../support/keyspace.ts';
import {
  type BackupStoreView,
  fileTestStore,
  s3TestStore,
  testStoreAt,
  writeGoSnapshot,
} from '../../../support/shelf.ts';
import {
  expectNewLineageSnapshot,
  expectSameKeys,
  longTimeoutFlags,
  newLineage,
} from '../../../support/total-loss.ts';

const run = promisify(execFile);
const fixtures = new URL('../../../fixtures/e2d-go-snapshots/', import.meta.url);

function pairsOf(name: string): Pair[] {
  const lines = readFileSync(new URL(`${name}.keys`, fixtures), 'utf8')
    .trim()
    .split('\n');
  return lines.map((line) => {
    const [key = '', value = ''] = line.split(' ');
    return [`/app/${key}`, value];
  });
}

/** Writes the DER fixture as a PEM file, which is the form that operators have. */
function writeCaKey(directory: string): string {
  const base64 = readFileSync(new URL('ca-key.der', fixtures)).toString('base64');
  const lines = base64.match(/.{1,64}/g) ?? [];
  const path = join(directory, 'ca.key');
  const pem = ['-----BEGIN RSA PRIVATE KEY-----', ...lines, '-----END RSA PRIVATE KEY-----', ''];
  writeFileSync(path, pem.join('\n'), { mode: 0o600 });
  return path;
}

async function expectRestoredFrom(shelf: BackupStoreView, size: number, pairs: readonly Pair[]) {
  const fingerprints = await shelf.fingerprints();
  const cluster = new TestCluster({ size, flags: shelf.flags });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const lineage = await newLineage(cluster, null);
  await expectSameKeys(cluster, { pairs });
  const keysInEtcd = (await allPairs(cluster.node(0).endpoint)).map(([key]) => key);
  expect(keysInEtcd.filter((key) => key.startsWith('/_e2d'))).toEqual([
    '/_e2d/cluster',
    '/_e2d/snapshot',
  ]);
  await expectNewLineageSnapshot(shelf, lineage, { fingerprints });
}

describe('a snapshot of the first e2d is restored onto empty disks and left unchanged', () => {
  test('encrypted, from a file, into one node', async () => {
    const { directory, remove } = fileTestStore();
    onTestFinished(remove);
    const file = join(directory, 'etcd.snapshot');
    copyFileSync(new URL('encrypted', fixtures), file);
    const keys = ['--snapshot-encryption', '--ca-key', writeCaKey(directory)];
    await expectRestoredFrom(testStoreAt(directory, file, keys), 1, pairsOf('encrypted'));
  });

  test('S34: with encryption on, an unencrypted one needs an operator', async () => {
    const { directory, remove } = fileTestStore();
    onTestFinished(remove);
    const file = join(directory, 'etcd.snapshot');
    copyFileSync(new URL('gzip', fixtures), file);
    const keys = ['--snapshot-encryption', '--ca-key', writeCaKey(directory)];
    const shelf = testStoreAt(directory, file, keys);
    const cluster = new TestCluster({ size: 3, flags: shelf.flags });
    onTestFinished(() => cluster.destroy());
    cluster.start();
    const node = cluster.node(1);
    const { waitingFor } = await node.isInState(/awaitingOperator/);
    expect(waitingFor?.rule).toBe('S34');
    const [offer] = waitingFor?.remedies ?? [];
    const restored = await node.run(
      ...(offer?.kind === 'command' ? offer.args : []),
      ...longTimeoutFlags,
    );
    expect(restored.code, restored.stderr).toBe(0);
    expect(restored.stderr).toContain(`Backup ${file} is not encrypted`);
    await cluster.isHealthy();
    await expectSameKeys(cluster, { pairs: pairsOf('gzip') });
    expect((await shelf.hasSnapshot(0)).encryptionKeyId).not.toBeNull();
  });

  test('compressed, from a single object in a bucket, into three nodes', async () => {
    const { server, shelf } = await s3TestStore(['--snapshot-compression']);
    onTestFinished(() => server.close());
    await writeGoSnapshot(server, readFileSync(new URL('gzip', fixtures)));
    await expectRestoredFrom(shelf, 3, pairsOf('gzip'));
  });
});

describe('a backup store written by etcd-manager', () => {
  let pairs: Pair[];
  const { directory, shelf, remove } = fileTestStore();

  beforeAll(async () => {
    const cluster = new TestCluster({ size: 1 });
    try {
      await cluster.startHealthy();
      const { endpoint, gateway } = cluster.node(0);
      await gateway.put('/app/first', 'of both');
      await backUp(endpoint, '2019-05-07T18:28:01Z-000977');
      await gateway.put('/app/second', 'of the later one');
      await backUp(endpoint, '2019-05-07T18:43:01Z-000978');
      pairs = await clientPairs(endpoint);
    } finally {
      await cluster.destroy();
    }
    mkdirSync(join(directory, 'control'));
    writeFileSync(
      join(directory, 'control', 'etcd-cluster-created'),
      '{"timestamp":1547480961703}',
    );
    mkdirSync(join(directory, '2019-05-07T18:58:01Z-000979'));
    writeFileSync(join(directory, '2019-05-07T18:58:01Z-000979', 'etcd.backup.gz'), 'half of it');
    return remove;
  });

  /** Writes a backup as etcd-manager does: first the data, then the metadata that completes it. */
  async function backUp(endpoint: string, name: string): Promise<void> {
    const raw = join(directory, 'raw');
    const etcdctl = join(process.env['E2D_ETCD_BIN_DIR'] ?? '', 'etcdctl');
    await run(etcdctl, ['--endpoints', endpoint, 'snapshot', 'save', raw]);
    mkdirSync(join(directory, name));
    writeFileSync(join(directory, name, 'etcd.backup.gz'), gzipSync(readFileSync(raw)));
    const clusterSpec = { memberCount: 1, etcdVersion: '3.5.7' };
    const meta = { etcdVersion: '3.5.7', timestamp: '1557254581', clusterSpec };
    writeFileSync(join(directory, name, '_etcd_backup.meta'), JSON.stringify(meta, null, 2));
  }

  test('has its last complete backup restored into three nodes', async () => {
    expect(pairs).toHaveLength(2);
    await expectRestoredFrom(shelf, 3, pairs);
  });
});
