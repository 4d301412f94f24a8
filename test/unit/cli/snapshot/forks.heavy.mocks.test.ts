import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { historiesOfLineage } from '../../../../machines/backup/graph/histories.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { rangesOfLineage } from '../../../../src/cli/inspect/backup-ranges.ts';
import { checkAge } from '../../../../src/cli/snapshot/verify-age.ts';
import { Compactor } from '../../../../src/cluster/backup/change-log/segments/compactor.ts';
import {
  branchesSince,
  changesSince,
} from '../../../../src/cluster/backup/key-history/changes-since.ts';
import { pruneStore } from '../../../../src/cluster/backup/retention/prune.ts';
import { recordedSpans } from '../../../../src/cluster/usage/over-time/recorded-spans.ts';
import { second } from '../../../support/built-backup.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { ForkedBackup, seeker } from '../../../support/forked-backup.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

// The snapshots of a `ForkedBackup` have no database, so all keys come from its change log.
vi.mock('../../../../src/cluster/backup/snapshots/fetch-snapshot.ts');
vi.mock('../../../../src/adapters/etcd/data-dir/database-keys.ts', async (original) => ({
  ...(await original<object>()),
  readKeysAt: async () => new Map(),
}));

const { signal } = new AbortController();
const start = { kind: 'revision', revision: 0 } as const;

async function call({ objects }: ForkedBackup, ...args: readonly string[]) {
  const directory = temporaryDirectory();
  for (const key of objects.keys) {
    await mkdir(dirname(join(directory, key)), { recursive: true });
    await writeFile(join(directory, key), objects.bytes(key) ?? '');
  }
  const { exit, out, err } = await callE2d(
    'snapshot',
    ...args,
    '--snapshot-backup-url',
    `file://${directory}`,
  );
  expect(exit, err).toBe(0);
  return out;
}

async function branchEnds(store: ForkedBackup): Promise<string[]> {
  const lines = (await call(store, 'log', '--since', '2', '--json')).trim().split('\n');
  return lines.flatMap((line) => JSON.parse(line).branchEnd ?? []);
}

async function timelineOf(store: ForkedBackup, { lineage }: SnapshotRecord) {
  const backup = await store.reader();
  return { backup, seeker, lived: historiesOfLineage(backup.listing.entries, lineage) };
}

/** Returns what is read of each branch of the oldest history. `?` is a gap. */
async function valuesRead(store: ForkedBackup, base: SnapshotRecord) {
  const timeline = await timelineOf(store, base);
  const selection = { names: ['key'], prefixes: [], component: null };
  const texts = [];
  for (const history of await branchesSince(start, timeline.lived.at(-1)!, timeline)) {
    let text = '';
    for await (const step of changesSince(start, history, timeline, { selection })) {
      const event = step.kind === 'change' ? step.change.events[0] : undefined;
      text += event?.kind === 'put' ? Buffer.from(event.value) : '?';
    }
    texts.push(text);
  }
  return texts;
}

describe.each<[string, (store: ForkedBackup, base: SnapshotRecord) => unknown, string, string]>([
  ['in one log', (store, base) => store.write(base, 'abc|xy'), 'abcxy', 'xy'],
  ['inside a segment', (store, base) => store.write(base, 'abc|dxy'), 'abcdxy', 'xy'],
  ['in two logs', (store) => store.write(store.snapshotOf('abcx'), 'abcx|y'), 'abcxy', 'y'],
])('S35: a fork %s, three snapshots before the end', (_, revert, later, ownWrites) => {
  async function forked() {
    const store = new ForkedBackup();
    const base = store.snapshotOf('ab');
    await store.write(base, 'ab|c|de|fg');
    for (const log of ['abcdefg|h', 'abcdefgh|i', 'abcdefghi|j'])
      await store.write(store.snapshotOf(log.slice(0, -2)), log);
    await revert(store, base);
    return { store, base };
  }

  const statesAt = (store: ForkedBackup, names: readonly string[]) =>
    Promise.all(names.map(async (name) => (await store.restore(name)).state));

  test('is read as two histories, whose names select them', async () => {
    const { store, base } = await forked();
    expect(await valuesRead(store, base)).toEqual(['cdefghij', ownWrites]);
    const names = await branchEnds(store);
    expect(await statesAt(store, names).catch(String)).toEqual(['abcdefghij', later]);
    expect(await call(store, 'get-key', 'key', '--at', names[1])).toBe('y\n');
    expect(await call(store, 'list', '--ranges')).not.toContain('missing');
  });

  test('has a range for each branch on the web page', async () => {
    const { store, base } = await forked();
    const ranges = await rangesOfLineage(await store.reader(), base.lineage);
    const ends = ranges.map(
      ({ snapshotId, toRevision, branch }) =>
        `${snapshotId}@${toRevision}${branch ? `-${branch}` : ''}`,
    );
    expect((await statesAt(store, ends)).sort()).toEqual(['abcdefghij', later]);
  });

  test('stops a search that needs one history', async () => {
    const { store, base } = await forked();
    const timeline = await timelineOf(store, base);
    await expect(changesSince(start, timeline.lived[0], timeline).next()).rejects.toMatchObject({
      code: 'E2D_CHAIN_FORKED',
    });
  });

  test('has each write in one span of usage', async () => {
    const { store, base } = await forked();
    const spans = await recordedSpans(
      { fromMs: second(0), toMs: second(99) },
      await timelineOf(store, base),
    );
    expect(spans).toMatchObject([
      { fromRevision: 2, toRevision: 10 },
      {
        fromRevision: later.length - ownWrites.length,
        toRevision: later.length,
        gapBefore: 'new-lineage',
      },
    ]);
  });

  test('keeps both branches until the window has passed', async () => {
    const { store, base } = await forked();
    const names = await branchEnds(store);
    const policy = { allMs: 0, hourlyMs: 3_000, dailyMs: 0, count: null };
    const prune = ({ takenAt }: SnapshotRecord) =>
      pruneStore(store.view.catalogue, {
        lineage: base.lineage,
        policy,
        nowMs: Date.parse(takenAt),
        force: true,
        signal,
      });
    const settled = store.snapshotOf(later, { ordinal: 1 });
    await store.write(settled, `${later}|z`);
    await prune(settled);
    expect(await statesAt(store, names).catch(String)).toEqual(['abcdefghij', later]);
    for (const takenAtMs of [100, 200, 300].map(second))
      await prune(store.snapshotOf(`${later}z`, { ordinal: 1, takenAtMs }));
    const segments = store.objects.keys.filter((key) => key.startsWith('e2d.chain'));
    expect(segments.filter((key) => !key.includes(settled.id))).toEqual([]);
  });
});

test('S35: "snapshot diff" compares two branches at the same revision', async () => {
  const store = new ForkedBackup();
  const base = store.snapshotOf('ab');
  await store.write(base, 'ab|c|de');
  await store.write(base, 'abc|xy');
  const [first, last] = await branchEnds(store);
  expect(await call(store, 'diff', first, last)).toBe('~ key\n');
  expect(await call(store, 'diff', last, last)).toBe('');
});

test('S35: a merged object with both branches does not mix them', async () => {
  const store = new ForkedBackup();
  const base = store.snapshotOf('ab');
  await store.write(base, 'ab|c|d|e|f|g|h|i');
  await store.write(base, 'abc|t|uv|w|x|y|z');
  const deps = { objects: store.objects, key: null, onStored: () => {}, onProblem: expect.fail };
  const { id: snapshotId, lineage, revision } = base;
  await new Compactor({ ...deps, start: { snapshotId, lineage, revision } }).run({
    signal,
    maxMerges: 1,
  });
  expect(store.objects.keys.join()).toContain('merged');
  expect(await valuesRead(store, base)).toEqual(['cdefghi', 'tuvwxyz']);
});

test('S35: the changes after a gap do not continue another history', async () => {
  const store = new ForkedBackup();
  const base = store.snapshotOf('ab');
  await store.write(base, 'ab|c');
  await store.write(base, 'abcd|efg');
  await store.write(store.snapshotOf('abcx'), 'abcx|y');
  expect(await valuesRead(store, base)).toEqual(['c?efg', '?y']);
});

test('S35: unverified changes count neither as verified nor in an undone history', async () => {
  const store = new ForkedBackup();
  const base = store.snapshotOf('ab');
  const query = { maxAgeMs: 60_000, nowMs: second(20), lineage: null };
  const verified = async () =>
    (await checkAge(await store.reader(), query)).clusters[0].verifiedRevision;
  expect(await verified()).toBe(2);
  await store.write(base, 'ab|c');
  expect(await verified()).toBe(3);
  await store.write(base, 'abc|y', 'unverified');
  expect(await verified()).toBe(3);
  store.snapshotOf('abxy', { ordinal: 1 });
  expect(await valuesRead(store, base)).toEqual(['c']);
});

test.each(['GH', 'GHIJKL'])(
  'S37: the range with the earliest TO time has the writes that a revert discarded: %s',
  async (discarded) => {
    const store = new ForkedBackup();
    await store.write(store.snapshotOf('abc'), `abc|def|${discarded}`);
    await store.write(store.snapshotOf('abcdefx'), 'abcdefx|y');
    await store.write(store.snapshotOf('abcdefxy', { ordinal: 1 }), 'abcdefxy|zw');
    const out = await call(store, 'list', '--ranges');
    const rows = [...out.matchAll(/^\S+Z +(\S+Z) +(\d+) to (\d+)/gm)];
    const [[, , first, last]] = rows.sort((a, b) => a[1].localeCompare(b[1]));
    const [, name] = new RegExp(`^Revisions ${first} to ${last} .* pass (\\S+)\\.$`, 'm').exec(out);
    const { state } = await store.restore(name.replace('REVISION', last));
    expect(state).toBe(`abcdef${discarded}`);
  },
);
