import { expect, test } from 'vitest';
import { aliveRecordKey } from '../../../../../machines/backup/graph/alive-records.ts';
import { rollbackRecordKey } from '../../../../../machines/backup/graph/rollback-records.ts';
import { revisionJump } from '../../../../../machines/backup/stored-lineage.ts';
import type { PinnedSnapshot } from '../../../../../machines/facts.ts';
import { advise, runCommand } from '../../../../../machines/remedy.ts';
import { namedPoint } from '../../../../../machines/suggested-command.ts';
import {
  anyEtcdVersion,
  type RestoreRequester,
} from '../../../../../src/cluster/backup/listing/backup-reader.ts';
import { pointInsteadOfLatest } from '../../../../../src/cluster/backup/listing/restorable-points.ts';
import { waitingFor } from '../../../../../src/node/reports/waiting-for.ts';
import { BackupFixture } from '../../../../support/built-backup.ts';
import { parentAt } from '../../../../support/shared-store.ts';

/** Lineage `old` has revisions 10 and 20, and a recorded rollback to the first. */
function rolledBack(pinned: Partial<PinnedSnapshot> = { replaces: 'old' }) {
  const store = new BackupFixture();
  const source = store.snapshot(10, { lineage: 'old' });
  store.snapshot(20, { lineage: 'old' });
  const { id } = source;
  const snapshot = { id, sha256: '', revision: 10, isOrdered: true, ...pinned } as const;
  const key = rollbackRecordKey({ id: 'new', snapshot });
  store.objects.put(String(key), '{}');
  const lastSeen = { id, lineage: 'new', revision: 10 + revisionJump, isChosen: true } as const;
  return {
    store,
    source,
    witness: { lineages: ['new', 'old'], lastSeen },
    outlive: () =>
      store.objects.put(aliveRecordKey({ lineage: 'old', other: 'new', number: 1 }), '{}'),
    /** Returns the planned revision, or the choices. */
    async latest(more: Partial<RestoreRequester> = {}) {
      const requester = { lineages: [], etcdVersion: anyEtcdVersion, ...more };
      const outcome = await (await store.reader()).plan({ kind: 'latest' }, requester);
      return outcome.kind === 'plan'
        ? outcome.revision
        : outcome.nearest.map(({ revision }) => revision);
    },
  };
}

test('S35: a record alone neither repeats a rollback nor lets its writes return', async () => {
  const { latest, store } = rolledBack();
  for (const lineages of [[], ['old'], ['new', 'old']])
    expect(await latest({ lineages })).toEqual([20, 10]);
  expect((await store.reader()).listing.problems).toEqual([]);
});

test('an earlier point that was approved for a lost cluster counts as a rollback', async () => {
  expect(await rolledBack({ leftBehind: '1' }).latest()).toEqual([20, 10]);
});

test('a rollback whose snapshot is gone still asks', async () => {
  expect(await rolledBack({ replaces: 'old', id: 'gone' }).latest()).toEqual([20]);
});

test('a record does not affect a running cluster, another one, or the point that it names', async () => {
  expect(await rolledBack().latest({ lineages: ['old'], isLineageCertain: true })).toBe(20);
  expect(await rolledBack({ replaces: 'other' }).latest()).toBe(20);
  expect(await rolledBack({ replaces: 'old', revision: 20 }).latest()).toBe(20);
});

test('the first snapshot after a rollback ends the question', async () => {
  const { store, source, latest } = rolledBack();
  store.snapshot(100, { lineage: 'new', parent: { ...parentAt(source), replaces: 'old' } });
  expect(await latest()).toBe(100);
});

test('S1: a rollback that the old cluster outlived discards nothing automatically', async () => {
  const { latest, witness, outlive } = rolledBack();
  expect(await latest(witness)).toBe(10);
  outlive();
  expect(await latest()).toBe(20);
  expect(await latest(witness)).toEqual([20, 10]);
});

test('S35: a new machine that waits for old members names the rollback and both points', async () => {
  const { store, source } = rolledBack();
  const requester = { lineages: [], etcdVersion: anyEtcdVersion };
  const storePoint = await pointInsteadOfLatest(await store.reader(), requester);
  const advice = advise(runCommand(['restore', namedPoint(String(storePoint?.name))]));
  const decision = { kind: 'ask', rule: 'S2', reason: 'a member is missing', ...advice };
  const context = { decision, storePoint, fault: null };
  const wait = waitingFor({ context, hasTag: () => true } as never);
  expect(wait?.sentence).toContain('records a rollback to revision 10');
  expect(wait?.sentence).toContain(`"e2d restore ${source.id}`);
  expect(wait?.remedies).toMatchObject([advice.remedies[0], { args: ['restore', source.id] }]);
  for (const { text } of wait?.remedies ?? []) expect(wait?.command).toContain(text);
});
