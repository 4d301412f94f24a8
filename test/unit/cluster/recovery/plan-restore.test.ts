import { expect, test } from 'vitest';
import { memberVerdictKey } from '../../../../machines/backup/verdict-records.ts';
import { renderApproval } from '../../../../src/cli/restore/preview.ts';
import { pointInsteadOfLatest } from '../../../../src/cluster/backup/listing/restorable-points.ts';
import { recoveryViewOf } from '../../../../src/cluster/recovery/plan-recovery.ts';
import {
  discardedRangeOf,
  findRestoreTarget,
} from '../../../../src/cluster/recovery/plan-restore.ts';
import { plannedSources } from '../../../../src/cluster/recovery/stored-sources.ts';
import { BackupFixture } from '../../../support/built-backup.ts';
import { ForkedBackup } from '../../../support/forked-backup.ts';
import { SharedStore } from '../../../support/shared-store.ts';
import { surveying } from '../../cli/status-example.ts';

/** A cluster that was restored once, and whose second lineage has a change log. */
async function twoLineages() {
  const built = new BackupFixture();
  const old = built.snapshot(10, { lineage: 'oak' });
  const parent = { lineage: 'oak', revision: 10, snapshotId: old.id };
  const current = built.snapshot(100, { lineage: 'elm', parent });
  await built.log(current, 115);
  return { built, old, current };
}

test('S15: the preview names the newer restorable data that a restore gives up', async () => {
  const { built, old, current } = await twoLineages();
  const node = { report: surveying, mode: 'approve', askPosition: async () => null } as const;
  const previewOf = async (request: Parameters<typeof findRestoreTarget>[0]) =>
    renderApproval({ ...(await findRestoreTarget(request, await built.reader(), node)), nowMs: 0 });
  const newer = `NOT be restored: revision 115 of lineage elm. To restore it instead, pass ${current.id}@115.`;
  expect(await previewOf({ kind: 'latest', from: old.id })).toContain(newer);
  expect(await previewOf({ kind: 'snapshot', id: current.id })).toContain(newer);
  expect(await previewOf({ kind: 'latest' })).not.toContain('NOT be restored');
});

test('S28: a remedy names another point only if the planner refuses "latest"', async () => {
  const { built, current } = await twoLineages();
  const requester = { lineages: ['elm'], etcdVersion: '3.6.14' };
  expect(await pointInsteadOfLatest(await built.reader(), requester)).toBeNull();
  await built.lose(built.segmentKey(current, 106));
  const point = await pointInsteadOfLatest(await built.reader(), requester);
  expect(point?.name).toBe(`${current.id}@105`);
});

test('S28: a remedy names a point if only the node can tell which lineage is its own', async () => {
  const built = new BackupFixture();
  built.snapshot(10, { lineage: 'oak' });
  const seen = built.snapshot(20, { lineage: 'elm' });
  const lastSeen = { id: seen.id, lineage: 'elm', revision: 20 };
  const requester = { lineages: [], lastSeen, etcdVersion: '3.6.14' };
  const point = await pointInsteadOfLatest(await built.reader(), requester);
  expect(point?.name).toContain(seen.id);
});

test('S33: the preview says whose snapshot it is, and names the other cluster', async () => {
  const store = new SharedStore().alive('live', 'copy');
  const report = { ...surveying, cluster: { ...surveying.cluster, lineage: 'live' } };
  const node = { report, mode: 'approve', askPosition: async () => null } as const;
  const previewOf = async (request: Parameters<typeof findRestoreTarget>[0]) =>
    renderApproval({ ...(await findRestoreTarget(request, await store.reader(), node)), nowMs: 0 });
  const own = await previewOf({ kind: 'latest' });
  expect(own).toMatch(/taken by +a1 at .*Not restored: lineage copy of b1 at/s);
  expect(own).not.toMatch(/Newer backup|ANOTHER CLUSTER/);
  expect(await previewOf({ kind: 'latest', from: store.copy.id })).toMatch(
    /ANOTHER CLUSTER.* b1 at/,
  );
});

test('S35: a recovery asks about an unverified end whose record is lost', async () => {
  const store = new ForkedBackup();
  const base = store.snapshotOf('ab');
  await store.write(base, 'ab|c');
  await store.write(base, 'abc|d', 'unverified');
  await store.lose(store.objects.keys.find((key) => key.includes('unverified')) ?? '');
  const report = { ...surveying, cluster: { ...surveying.cluster, lineage: base.lineage } };
  const query = { report, identity: null, named: null, nowMs: 0 };
  expect((await plannedSources(await store.reader(), query)).refusal).toMatchObject({
    code: 'E2D_CHAIN_UNVERIFIED',
    restorePoints: [`${base.id}@3`, `${base.id}@4`],
  });
});

test('S35: no range of revisions describes the loss for an undone history', async () => {
  const store = new ForkedBackup();
  const { id, lineage } = store.snapshotOf('abc');
  store.snapshotOf('axyzw', { ordinal: 1 });
  const report = { ...surveying, cluster: { ...surveying.cluster, lineage } };
  const node = { report, mode: 'goBack', askPosition: async () => null } as const;
  const target = await findRestoreTarget({ kind: 'snapshot', id }, await store.reader(), node);
  expect(discardedRangeOf(target)).toBeNull();
});

test('S38: a recovery prefers intact sources to a damaged member, and warns', async () => {
  const store = new BackupFixture();
  const [clusterId, voter] = ['c1', { learner: false, peerUrls: [], clientUrls: [] }];
  const members = ['a', 'b'].map((id) => ({ ...voter, id, name: id }));
  const { lineage } = store.snapshot(10, { clusterId, members });
  store.objects.put(
    memberVerdictKey({ clusterId, memberId: 'a', number: 1, kind: 'damaged' }),
    '{}',
  );
  const cluster = { ...surveying.cluster, id: clusterId, lineage };
  const report = { ...surveying, cluster, members: [] };
  const query = { report, identity: null, named: null, nowMs: 0 };
  const stored = await plannedSources(await store.reader(), query);
  expect(stored.warnings?.join()).toContain('The data of a is damaged');
  const status = {
    clusterId,
    raftTerm: 2,
    index: 30,
    revision: 20,
    dbSizeBytes: 1,
    isAtRest: false,
  };
  const common = { clusterId, status, clientUrl: '', hasData: true, problem: null };
  const survivors = members.map(({ name }) => ({ ...common, name, isOwn: name === 'a' }));
  const { ranked } = recoveryViewOf(report, { survivors, stored, movedAside: [] });
  expect(ranked.best?.source).toMatchObject({ survivor: { name: 'b' } });
  expect(ranked.sources[1], 'it can still be used').toMatchObject({
    revision: 20,
    excludedBecause: null,
  });
});
