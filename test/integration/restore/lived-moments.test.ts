import { expect, onTestFinished, test } from 'vitest';
import { callE2d } from '../../support/call-e2d.ts';
import { TestCluster } from '../../support/cluster.ts';
import { hasLeft, identityOf } from '../../support/recovery.ts';
import { fileTestStore } from '../../support/shelf.ts';
import { presumeLost } from '../../support/snapshot-library.ts';
import { patiently } from '../../support/total-loss.ts';
import { waitUntil } from '../../support/wait-until.ts';

const back = 'restored or rolled back';

test('earlier points in time stay readable after a rollback, a lost disk and an undo', async () => {
  const kept = fileTestStore(['--backup-delay', '1s', ...presumeLost]);
  onTestFinished(kept.remove);
  const cluster = new TestCluster({ size: 1, flags: kept.shelf.flags });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const node = cluster.node(0);
  await node.isSettled();
  const call = (...args: readonly string[]) =>
    callE2d(...args, '--data-dir', node.dataDir, ...kept.shelf.access);
  const ask = async (...args: readonly string[]) => {
    const { exit, out, err } = await call('snapshot', ...args);
    expect({ exit, err }, args.join(' ')).toEqual({ exit: 0, err: '' });
    return out;
  };
  const remove = async (key: string): Promise<string> => {
    const body = JSON.stringify({ key: Buffer.from(key).toString('base64') });
    const url = `http://${node.endpoint}/v3/kv/deleterange`;
    const answer = await fetch(url, { method: 'POST', body });
    const { header } = (await answer.json()) as { header: { revision: string } };
    const isStored = async () => (await call('snapshot', 'log', '--since', '10m')).out;
    await waitUntil(async () => (await isStored()).includes(`  ${header.revision}  delete`), {
      what: `the deletion of ${key} is stored`,
      withinMs: 20_000,
      explain: isStored,
    });
    return header.revision;
  };
  const goBack = async (...moment: readonly string[]) => {
    const lineage = (await identityOf(node)).lineage ?? '';
    const confirmation = ['--yes', '--lineage', lineage];
    const { exit, err } = await call('restore', ...moment, ...confirmation, ...patiently);
    expect({ exit, err: exit === 0 ? '' : err }).toEqual({ exit: 0, err: '' });
    const next = await hasLeft(cluster, lineage);
    await cluster.isHealthy();
    await kept.shelf.hasSnapshot(1, { lineage: next, cluster });
    return lineage;
  };
  await kept.shelf.hasSnapshot(1, { cluster });
  for (const key of ['/app/a', '/app/b']) await node.gateway.put(key, `value of ${key}`, 5_000);
  const deleted = Number(await remove('/app/a'));
  const first = await goBack('--to-revision', String(deleted - 1));
  await remove('/app/b');
  const then = new Date(Date.now() + 1_000).toISOString();
  const valueThen = () => call('snapshot', 'get-key', '/app/a', '--at', then);
  await waitUntil(async () => (await valueThen()).exit === 0, {
    what: 'an idle record covers that time',
    withinMs: 30_000,
    explain: async () => (await valueThen()).err,
  });
  expect(await ask('diff', String(deleted - 1), '0s')).toMatch(/^- \/app\/b$/m);
  const second = (await identityOf(node)).lineage ?? '';
  await node.killBoth();
  await node.loseDisk();
  const lost = new Date().toISOString();
  node.start();
  const third = await hasLeft(cluster, second);
  await node.hasLogged(
    /and the changes after it, up to revision \d+\. Later writes are not restored/,
    5_000,
  );
  await kept.shelf.hasSnapshot(1, { lineage: third, cluster });
  const secured = (await kept.shelf.snapshots()).find(({ lineage }) => lineage === first);
  await goBack(secured?.id ?? '');
  expect(await ask('get-key', '/app/a', '--at', then)).toBe('value of /app/a\n');
  // Nothing was stored while the cluster was down, so nothing shows what it held (S26).
  const unknown = await call('snapshot', 'get-key', '/app/a', '--at', lost);
  expect(unknown).toMatchObject({ exit: 1, out: '', err: expect.stringContaining('rolled back') });
  const { out: log } = await call('snapshot', 'log', '--since', '10m');
  const told = log.match(/delete {2}\/app\/\w|restored or rolled back/g);
  expect(told).toEqual(['delete  /app/a', back, 'delete  /app/b', back, back]);
  expect(await ask('get-key', '/app/b')).toBe('value of /app/b\n');
  await goBack('--to-time', then);
  expect((await node.gateway.list('/app/')).map(({ key }) => key)).toEqual(['/app/a']);
});
