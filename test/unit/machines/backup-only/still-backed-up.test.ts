import { expect, test } from 'vitest';
import { originOf } from '../../../../machines/backup/graph/series.ts';
import {
  isStillBackedUp,
  lineageOfLost,
} from '../../../../machines/backup-only/still-backed-up.ts';
import { BackupFixture, second } from '../../../support/built-backup.ts';

type Later = readonly [lineage: string, clusterId: string, reportsLoss: boolean];

/** Lineage `a` is reported as lost at second 50. In a fixture, revision N is written at second N. */
async function isRunning(lastOfLost: number, ...later: readonly Later[]): Promise<boolean> {
  const store = new BackupFixture();
  const begin = async (lineage: string, clusterId: string, revision: number, fields = {}) => {
    const source = { clusterId, endpoints: ['http://a:2379'] };
    const external = originOf((await store.reader()).listing.entries, lineage, source);
    return store.snapshot(revision, { lineage, parent: null, external, ...fields });
  };
  const first = await begin('a', 'c1', 10);
  await store.log(first, lastOfLost);
  const times = { backedUpAtMs: second(30), endedByMs: second(51) };
  const lost = {
    lineage: 'a',
    snapshotId: first.id,
    clusterId: 'c1',
    revision: 30,
    keys: 5,
    ...times,
  };
  for (const [at, [lineage, clusterId, reportsLoss]] of later.entries()) {
    const fields = reportsLoss ? { dataLoss: { keys: 0, lost: [lost] } } : {};
    await store.log(await begin(lineage, clusterId, 50 + 20 * at, fields), 60 + 20 * at);
  }
  const backup = await store.reader();
  const last = lineageOfLost(lost, 'own', backup.listing.entries) ?? expect.unreachable();
  await backup.listLogs(last.name);
  return isStillBackedUp(lost, last, backup.contents);
}

test('S40: a lost cluster is running if it is backed up after the loss', async () => {
  expect(await isRunning(30, ['own', 'c2', true])).toBe(false);
  expect(await isRunning(70, ['own', 'c2', true])).toBe(true);
  expect(await isRunning(30, ['own', 'c2', true], ['restarted', 'c1', false])).toBe(true);
});

test('S40: an empty cluster with the same ID does not pass for the lost one', async () => {
  expect(await isRunning(30, ['wiped', 'c1', true], ['own', 'c2', true])).toBe(false);
  expect(await isRunning(30, ['own', 'c2', true], ['wiped', 'c1', true])).toBe(false);
});
