import { expect, test } from 'vitest';
import { originOf } from '../../../../../machines/backup/graph/series.ts';
import { readStoredBackupHealth } from '../../../../../src/cluster/backup/reports/stored-backup-health.ts';
import { BackupFixture, second } from '../../../../support/built-backup.ts';

/** In a fixture, revision N is written at second N. The second cluster starts at second 50. */
async function healthOfBoth(lastOfFirst: number) {
  const store = new BackupFixture();
  const begin = async (lineage: string, revision: number, fields = {}) => {
    const source = { clusterId: `of-${lineage}`, endpoints: [`http://${lineage}:2379`] };
    const external = originOf((await store.reader()).listing.entries, lineage, source);
    return store.snapshot(revision, { lineage, parent: null, external, ...fields });
  };
  await store.log(await begin('old', 10), lastOfFirst);
  const replacedClusters = [{ clusterId: 'of-old', endedByMs: second(51) }];
  await store.log(await begin('new', 50, { replacedClusters }), 100);
  const query = { maxAgeMs: 10_000, nowMs: second(101), lineage: null };
  const healths = await readStoredBackupHealth(await store.reader(), query);
  return healths.map(({ lineage, isHealthy }) => [lineage, isHealthy]);
}

test('a cluster that was replaced at another address needs no recent backup', async () => {
  expect(await healthOfBoth(30)).toEqual([['new', true]]);
});

test('S33: a cluster that ran alongside the later one still needs a recent backup', async () => {
  expect(await healthOfBoth(70)).toEqual([
    ['new', true],
    ['old', false],
  ]);
});
