import { expect, onTestFinished, test } from 'vitest';
import { callE2d } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { identityOf, waitForNewLineage } from '../../../support/recovery.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { presumeLost } from '../../../support/snapshot-library.ts';
import { longTimeoutFlags } from '../../../support/total-loss.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const restoreLine = 'restored or reverted';

test('earlier points in time stay readable after a rollback, a lost disk and an undo', async () => {
  const store = fileTestStore(['--backup-delay', '1s', ...presumeLost]);
  onTestFinished(store.remove);
  const cluster = new TestCluster({ size: 1, flags: store.shelf.flags });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const node = cluster.node(0);
  await node.isSettled();
  const call = (...args: readonly string[]) =>
    callE2d(...args, '--data-dir', node.dataDir, ...store.shelf.access);
  const snapshotCommand = async (...args: readonly string[]) => {
    const { exit, out, err } = await call('snapshot', ...args);
    const warnings = err.replace(/^Changes from revision .*\n/, '');
    expect({ exit, warnings }, args.join(' ')).toEqual({ exit: 0, warnings: '' });
    return out;
  };
  const remove = async (key: string): Promise<string> => {
    const body = JSON.stringify({ key: Buffer.from(key).toString('base64') });
    const url = `http://${node.endpoint}/v3/kv/deleterange`;
    const response = await fetch(url, { method: 'POST', body });
    const { header } = (await response.json()) as { header: { revision: string } };
    const readLog = async () => (await call('snapshot', 'log', '--since', '10m')).out;
    await waitUntil(async () => (await readLog()).includes(`  ${header.revision}  delete`), {
      what: `the deletion of ${key} is stored`,
      withinMs: 20_000,
      everyMs: 500,
      explain: readLog,
    });
    return header.revision;
  };
  const rollBack = async (...target: readonly string[]) => {
    const lineage = (await identityOf(node)).lineage ?? '';
    const confirmation = ['--yes', '--lineage', lineage];
    const { exit, err } = await call('restore', ...target, ...confirmation, ...longTimeoutFlags);
    expect({ exit, err: exit === 0 ? '' : err }).toEqual({ exit: 0, err: '' });
    const next = await waitForNewLineage(cluster, lineage);
    await cluster.isHealthy();
    await store.shelf.hasSnapshot(1, { lineage: next, cluster });
    return lineage;
  };
  await store.shelf.hasSnapshot(1, { cluster });
  for (const key of ['/app/a', '/app/b']) await node.gateway.put(key, `value of ${key}`, 5_000);
  const deleted = Number(await remove('/app/a'));
  const first = await rollBack('--to-revision', String(deleted - 1));
  await remove('/app/b');
  const pointInTime = new Date(Date.now() + 1_000).toISOString();
  const getValueAtTime = () => call('snapshot', 'get-key', '/app/a', '--at', pointInTime);
  await waitUntil(async () => (await getValueAtTime()).exit === 0, {
    what: 'an idle record covers that time',
    withinMs: 30_000,
    everyMs: 1_000,
    explain: async () => (await getValueAtTime()).err,
  });
  expect(await snapshotCommand('diff', String(deleted - 1), '0s')).toMatch(/^- \/app\/b$/m);
  const second = (await identityOf(node)).lineage ?? '';
  await node.killBoth();
  await node.loseDisk();
  const lostAt = new Date().toISOString();
  node.start();
  const third = await waitForNewLineage(cluster, second);
  await node.hasLogged(
    /and the changes after it, up to revision \d+\. Any later writes are not restored/,
    5_000,
  );
  await store.shelf.hasSnapshot(1, { lineage: third, cluster });
  const safetySnapshot = (await store.shelf.snapshots()).find(({ lineage }) => lineage === first);
  await rollBack(safetySnapshot?.id ?? '');
  expect(await snapshotCommand('get-key', '/app/a', '--at', pointInTime)).toBe('value of /app/a\n');
  // Nothing was stored while the cluster was down, so nothing shows what it held (S26).
  const unknown = await call('snapshot', 'get-key', '/app/a', '--at', lostAt);
  expect(unknown).toMatchObject({
    exit: 1,
    out: '',
    err: expect.stringContaining('restored or reverted'),
  });
  const { out: log } = await call('snapshot', 'log', '--since', '10m');
  const logEntries = log.match(/delete {2}\/app\/\w|restored or reverted/g);
  expect(logEntries).toEqual([
    'delete  /app/a',
    restoreLine,
    'delete  /app/b',
    restoreLine,
    restoreLine,
  ]);
  expect(await snapshotCommand('get-key', '/app/b')).toBe('value of /app/b\n');
  await rollBack('--to-time', pointInTime);
  expect((await node.gateway.list('/app/')).map(({ key }) => key)).toEqual(['/app/a']);
});
