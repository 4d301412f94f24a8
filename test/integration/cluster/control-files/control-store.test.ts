import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { controlKey } from '../../../../src/adapters/etcd/e2d-keys/keys.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { testStoreAt } from '../../../support/shelf.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { longTimeoutFlags } from '../../../support/total-loss.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** The tests run in order on one node and its backup store. */
describe('a cluster that follows the control files of etcd-manager', () => {
  let cluster: TestCluster;
  let node: TestNode;
  let store: string;
  const specFile = 'control/etcd-cluster-spec';
  const createdMarker = 'control/etcd-cluster-created';
  const oldCommandFile = 'control/2019-01-14T15:29:48Z-000000/_command.json';

  beforeAll(async () => {
    cluster = new TestCluster({ size: 1 });
    store = join(cluster.directory, 'store');
    node = cluster.node(0);
    put(specFile, '{"member_count":1}');
    put(oldCommandFile, '{"timestamp":"1547480961703914946","restoreBackup":{"backup":"2019"}}');
    start();
    await node.isSettled();
  });

  afterAll(() => cluster.destroy());

  function start(...more: string[]): void {
    const url = `file://${store}`;
    const flags = ['--snapshot-backup-url', url, '--control-store', '--snapshot-interval', '1s'];
    node.start(...flags, ...more);
  }

  function put(path: string, text: string): void {
    mkdirSync(dirname(join(store, path)), { recursive: true });
    writeFileSync(join(store, path), text);
  }

  const ctl = async (...args: string[]) => {
    const { exit, out, err } = await callE2d('ctl', '-backup-store', store, ...args);
    if (exit !== 0) throw new Error(err);
    return { out, err };
  };

  const waitForResponse = (pattern: RegExp) =>
    waitUntil(async () => pattern.test((await ctl('list-commands')).err), {
      what: `the response to a command matches ${pattern}`,
      withinMs: 15_000,
      explain: () => node.explain(),
    });

  const waitForFields = (path: string, expected: object) =>
    waitUntil(
      () => {
        const found: object = JSON.parse(readFileSync(join(store, path), 'utf8'));
        return Object.entries(expected).every(([key, value]) => Reflect.get(found, key) === value);
      },
      { what: `${path} contains ${JSON.stringify(expected)}`, withinMs: 15_000 },
    );

  test('ignores a command that is older than the cluster', async () => {
    await waitForResponse(
      /\(backup 2019\): ignored, because the command is older than the cluster's lineage/,
    );
    // The node writes the answer first, and then removes the command.
    await expect.poll(async () => (await ctl('list-commands')).out).not.toContain('restore_backup');
  });

  test('keeps running with its keys when the cluster-created marker is deleted', async () => {
    await waitUntil(() => readFileSync(join(store, createdMarker), 'utf8').includes('timestamp'), {
      what: 'the cluster is marked as created',
      withinMs: 15_000,
    });
    await node.gateway.put('before', '1', 30_000);
    const { etcdPid } = node;
    rmSync(join(store, createdMarker));
    await waitUntil(() => readFileSync(join(store, createdMarker), 'utf8').includes('timestamp'), {
      what: 'the marker is written again',
      withinMs: 15_000,
    });
    expect(node.etcdPid).toBe(etcdPid);
    expect(await node.gateway.list('before')).toHaveLength(1);
  });

  test('takes its size from the spec file, and writes a size set elsewhere back to it', async () => {
    // Until the file and the cluster have agreed once, e2d cannot tell which of them changed.
    await waitUntil(
      async () => (await node.gateway.list(controlKey))[0]?.value.includes('memberCount'),
      {
        what: 'the file and the cluster have agreed',
        withinMs: 15_000,
      },
    );
    await ctl('-member-count=3', 'configure-cluster');
    await waitUntil(async () => (await node.report()).cluster.wantedSize === 3, {
      what: 'the desired size is three',
      withinMs: 15_000,
      explain: () => node.explain(),
    });
    const history = await node.run('cluster', 'history');
    expect(history.stdout).toMatch(/the control store.*from 1 to 3 members/);
    expect((await node.run('cluster', 'set', '--size', '1', '--yes')).code).toBe(0);
    await waitForFields(specFile, { memberCount: 1 });
  });

  test('rolls back a live cluster only if the command confirms the lineage', async () => {
    await waitUntil(async () => (await node.report()).cluster.wantedSize === undefined, {
      what: 'the size is reached',
      withinMs: 15_000,
    });
    await node.gateway.put('kept', '1', 30_000);
    expect((await node.run('snapshot', 'save')).code).toBe(0);
    const { out } = await ctl('list-backups');
    const backup = out.trim().split('\n').at(-1) ?? '';
    await node.gateway.put('late', '1', 30_000);
    await ctl('restore-backup', backup);
    await waitForResponse(
      /the cluster is running, and the restore would discard the writes of lineage/,
    );
    expect(await node.gateway.list('late')).toHaveLength(1);
    const { lineage } = (await node.report()).cluster;
    await ctl('--lineage', String(lineage), 'restore-backup', backup);
    await waitUntil(async () => (await node.report()).cluster.lineage !== lineage, {
      what: 'the cluster is rolled back',
      withinMs: 30_000,
      explain: () => node.explain(),
    });
    await node.isSettled();
    expect(await node.gateway.list('kept')).toHaveLength(1);
    expect(await node.gateway.list('late')).toHaveLength(0);
    expect((await ctl('list-commands')).out).not.toContain('restore_backup');
  });

  test('restores the backup named in a command after all data is lost', async () => {
    const { out } = await ctl('list-backups');
    await node.killBoth();
    await node.loseDisk();
    start('--restore-policy', 'manual');
    await node.isInState(/awaitingOperator/);
    await ctl('restore-backup', out.trim().split('\n').at(-1) ?? '');
    await node.isSettled();
    expect(await node.gateway.list('kept')).toHaveLength(1);
    await waitForResponse(
      /Response to the last command .*: the cluster was restored from this backup/,
    );
  });

  test('S34: with a key, neither a loss nor a command restores unencrypted data', async () => {
    const keyFile = join(cluster.directory, 'backup.key');
    writeFileSync(keyFile, randomBytes(32), { mode: 0o600 });
    const withKey = ['--snapshot-encryption-key-file', keyFile];
    const shelf = testStoreAt(store, store, []);
    const lineage = String((await node.report()).cluster.lineage);
    const plain = await shelf.hasSnapshot(0, { lineage });
    const expectRefused = async (id: string) => {
      await ctl('--lineage', lineage, 'restore-backup', id);
      await node.hasLogged(new RegExp(`Snapshot ${id} is not encrypted`), 20_000);
    };
    await node.killE2d();
    start(...withKey);
    await waitUntil(async () => (await shelf.snapshots()).some((one) => one.encryptionKeyId), {
      what: 'the idle cluster has an encrypted snapshot',
      withinMs: 15_000,
    });
    await expectRefused(plain.id);
    await node.isSettled();
    await shelf.hasSnapshot(await node.gateway.put('genuine', '1', 30_000), { lineage });

    // Only an unencrypted snapshot gets this key.
    await node.killE2d();
    await node.gateway.put('forged', '1', 30_000);
    const direct = ['--host', node.host, '--client-addr', node.endpoint, ...shelf.access, '--json'];
    const saved = await callE2d('snapshot', 'save', ...direct, '--snapshot-encryption=false');
    expect(saved.exit, saved.err).toBe(0);
    await node.killEtcd();
    await node.loseDisk();
    start(...withKey);
    await node.isInState(/awaitingOperator/);
    const { id } = JSON.parse(saved.out).record;
    await expectRefused(id);
    const exported = await node.run('snapshot', 'get', `${id}@latest`, '--output', `${keyFile}.db`);
    expect(exported.stderr).toContain(`Backup ${id} is not encrypted`);

    const { waitingFor } = await node.isInState(/awaitingOperator/);
    expect(waitingFor).toMatchObject({ rule: 'S34', sentence: expect.stringContaining(id) });
    expect(node.etcdPids).toEqual([]);
    const [offer] = waitingFor?.remedies ?? [];
    const restored = await node.run(
      ...(offer?.kind === 'command' ? offer.args : []),
      ...longTimeoutFlags,
    );
    expect(restored.code, restored.stderr).toBe(0);
    expect(restored.stderr).toContain(`The newer backup ${id} is not encrypted`);
    expect(await node.gateway.list('genuine')).toHaveLength(1);
    expect(await node.gateway.list('forged')).toHaveLength(0);
  });
});
