import { existsSync } from 'node:fs';
import { cp, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import { askE2d, callE2d } from '../../support/call-e2d.ts';
import { TestCluster } from '../../support/cluster.ts';
import { ownKeys, type Pair } from '../../support/keyspace.ts';
import { RandomHistory, unleasedPairs } from '../../support/random-history.ts';
import { hasLeft } from '../../support/recovery.ts';
import { presumeLost } from '../../support/snapshot-library.ts';
import { segmentsIn, storeChanges } from '../../support/stored-history.ts';
import { newLineage, patiently } from '../../support/total-loss.ts';
import { waitUntil } from '../../support/wait-until.ts';

/**
 * The fixture is a single-member cluster, and a backup store with a snapshot and all later changes.
 */
let cluster: TestCluster;
let history: RandomHistory;
let store: string;
let record: SnapshotRecord;
/** The directory of a snapshot taken later. The change log does not start from it. */
let another: string;
const moments: { readonly revision: number; readonly pairs: readonly Pair[] }[] = [];

const noText = Buffer.of(0x61, 0, 0xff);

const shelf = () => ['--snapshot-backup-url', `file://${store}`];

beforeAll(async () => {
  cluster = new TestCluster({ size: 1 });
  await cluster.startHealthy();
  const node = cluster.node(0);
  await node.isSettled();
  store = join(cluster.folder, 'store');
  const url = `http://${node.endpoint}`;
  history = new RandomHistory(url, 5);
  await history.steps(50);
  const saveInto = async (folder: string) => {
    const to = ['--to', `file://${folder}`, '--host', node.host];
    return (await askE2d('snapshot', 'save', ...to))['record'] as SnapshotRecord;
  };
  record = await saveInto(store);
  await history.follow(record.revision + 1);
  const gone = { key: Buffer.from('gone').toString('base64') };
  const put = { ...gone, value: noText.toString('base64') };
  await fetch(`${url}/v3/kv/put`, { method: 'POST', body: JSON.stringify(put) });
  await fetch(`${url}/v3/kv/deleterange`, { method: 'POST', body: JSON.stringify(gone) });
  for (let part = 0; part < 3; part += 1) {
    await history.steps(60);
    const revision = await history.revision();
    moments.push({ revision, pairs: await unleasedPairs(url, revision) });
  }
  const aside = join(cluster.folder, 'aside');
  another = join(aside, (await saveInto(aside)).id);
  // Enough for several segments, so that this snapshot cannot bridge a gap near the end.
  await history.steps(80);
  const last = await history.close();
  moments.push({ revision: last, pairs: await unleasedPairs(url, last) });
  await storeChanges(store, record, history.changes);
  await node.stop();
});
afterAll(() => cluster.destroy());

function look(...args: readonly string[]) {
  const node = cluster.node(0);
  const own = ['--host', node.host, '--name', node.name ?? '', '--data-dir', node.dataDir];
  return callE2d('snapshot', 'restore', ...args, ...own, ...shelf());
}

const restore = (...args: readonly string[]) => look(...args, '--yes');

/** Damages the file with `harm`, runs `work`, and restores the file. */
async function damaged(path: string, harm: (path: string) => Promise<void>, work: () => unknown) {
  const bytes = await readFile(path);
  await harm(path);
  try {
    await work();
  } finally {
    await writeFile(path, bytes);
  }
}

test('diff, log and get-key work from the backup store alone', async () => {
  const ask = async (...args: readonly string[]) => {
    const { exit, out, err } = await callE2d('snapshot', ...args, ...shelf());
    expect({ exit, err }).toEqual({ exit: 0, err: '' });
    return out;
  };
  const [first, , , last] = moments;
  const [before, after] = [new Map(first?.pairs), new Map(last?.pairs)];
  const changed = (await ask('diff', String(first?.revision), String(last?.revision))).split('\n');
  const withSign = (sign: string) =>
    changed.filter((line) => line[0] === sign).map((line) => line.slice(2));
  expect(withSign('-').length + withSign('+').length).toBeGreaterThan(0);
  for (const key of withSign('-')) expect(after.has(key), key).toBe(false);
  for (const key of withSign('+')) expect(before.has(key), key).toBe(false);
  for (const [key, value] of before) {
    const then = await ask('get-key', key, '--at', String(first?.revision));
    expect(then).toBe(`${value}\n`);
  }
  const log = await ask('log', '--prefix', 'key-1');
  expect(log).toMatch(/^\S+Z {2}\d+ {2}put {5}key-1/m);
  expect(log).not.toContain('key-2');
  const got = await ask('get', 'latest', '--output', join(cluster.folder, 'latest.db'));
  expect(got).toContain(`Saved snapshot ${record.id}@${last?.revision} to`);
  expect(await ask('show', record.id)).toContain(`any point up to revision ${last?.revision},`);
});

test('get-key returns a deleted binary value unchanged or not at all, despite later snapshots', async () => {
  const getKey = (...args: readonly string[]) =>
    callE2d('snapshot', 'get-key', ...args, ...shelf());
  const later = join(store, basename(another));
  await cp(another, later, { recursive: true });
  onTestFinished(() => rm(later, { recursive: true }));
  expect(await getKey('gone')).toMatchObject({
    out: '',
    err: expect.stringContaining('is binary'),
  });
  const output = join(cluster.folder, 'value');
  expect(await getKey('gone', '--output', output)).toMatchObject({ exit: 0 });
  expect(await readFile(output)).toEqual(noText);
  expect((await getKey('gone', '--output', output)).err).toContain('Use a new file name');
});

test('missing, truncated and mismatched change log segments are reported before anything changes', async () => {
  const last = moments.at(-1)?.revision ?? 0;
  const segments = await segmentsIn(store, record);
  const [, , third = '', fourth = ''] = segments;
  const firstOf = (path: string) => Number(path.split('/').at(-1)?.slice(0, 12));
  const refused = async () => {
    const { exit, err } = await restore('--to-revision', String(last));
    expect(exit).toBe(1);
    expect(err).toMatch(new RegExp(`revision ${firstOf(third) - 1}\\b`, 'i'));
    expect(await cluster.node(0).movedAside()).toEqual([]);
    expect(existsSync(join(cluster.node(0).dataDir, 'restoring'))).toBe(false);
  };
  await damaged(third, rm, refused);
  await damaged(third, rm, async () => {
    const output = ['--output', join(cluster.folder, 'refused.db')];
    for (const answer of [
      await restore('latest', '--json'),
      await callE2d('snapshot', 'get', 'latest', ...output, ...shelf()),
      await callE2d('snapshot', 'get-key', 'gone', ...shelf()),
    ]) {
      expect(answer.exit).toBe(1);
      const said = `${answer.err}${answer.out}`.replace(/\s+/g, ' ');
      expect(said).toContain(`missing revisions ${firstOf(third)} to ${firstOf(fourth) - 1}`);
      expect(said).toContain(`point is revision ${firstOf(third) - 1}.`);
    }
    const { err } = await callE2d('snapshot', 'log', ...shelf());
    expect(err).toContain(`revisions ${firstOf(third)} to ${firstOf(fourth) - 1}`);
  });
  await damaged(third, (path) => truncate(path, 100), refused);
  await damaged(third, async (path) => writeFile(path, await readFile(fourth)), refused);
});

test('a node is restored to two different revisions from the same change log', async () => {
  const node = cluster.node(0);
  for (const { revision, pairs } of [...moments].reverse().slice(1, 3)) {
    const { exit, err, out } = await restore('--to-revision', String(revision));
    expect({ exit, err }).toMatchObject({ exit: 0 });
    expect(err).toMatch(new RegExp(`^will keep +revision ${revision},`, 'm'));
    expect(out).toContain(`at revision ${revision} into`);
    node.start();
    await cluster.isHealthy();
    await node.isSettled();
    expect(await unleasedPairs(`http://${node.endpoint}`)).toEqual(pairs);
    await node.stop();
  }
});

test('a lost cluster is restored to its last change, and then to an earlier revision on request', async () => {
  await cp(another, join(store, basename(another)), { recursive: true });
  const flags = [...shelf(), '--snapshot-interval', '1h', '--snapshot-verify-interval', 'off'];
  const heirs = new TestCluster({ size: 3, flags: [...flags, ...presumeLost] });
  onTestFinished(() => heirs.destroy());
  const { dataDir } = heirs.node(0);
  await damaged((await segmentsIn(store, record)).at(-2) ?? '', rm, async () => {
    heirs.start();
    // S1: even a manual restore does not discard the changes after a gap unless the operator says
    // so.
    const refusal = async () =>
      (await callE2d('restore', 'latest', '--dry-run', '--data-dir', dataDir, ...shelf())).err;
    await waitUntil(async () => /Cannot restore the latest revision/.test(await refusal()), {
      what: '"latest" is refused',
      withinMs: 30_000,
      explain: refusal,
    });
  });
  await heirs.isHealthy();
  const expectPairsOf = async (moment: (typeof moments)[number] | undefined) => {
    for (const { endpoint } of heirs.nodes) {
      expect(await unleasedPairs(`http://${endpoint}`)).toEqual(moment?.pairs);
    }
    const { revision } = (await ownKeys(heirs.node(0).endpoint))['/_e2d/snapshot'] as {
      revision: number;
    };
    expect(revision).toBe(moment?.revision);
  };
  const lineage = await newLineage(heirs, record.lineage);
  await expectPairsOf(moments.at(-1));
  await Promise.all(heirs.nodes.map((node) => node.isSettled()));
  const wanted = ['--to-revision', String(moments[1]?.revision), '--yes', '--lineage', lineage];
  const where = ['--data-dir', dataDir, ...shelf()];
  const { exit, out, err } = await callE2d('restore', ...wanted, ...where, ...patiently);
  expect({ exit, err: exit === 0 ? '' : err, out }).toMatchObject({ exit: 0, err: '' });
  await hasLeft(heirs, lineage);
  await heirs.isHealthy();
  await newLineage(heirs, lineage);
  await expectPairsOf(moments[1]);
});
