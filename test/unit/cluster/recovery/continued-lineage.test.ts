import { describe, expect, test } from 'vitest';
import { historiesIn } from '../../../../machines/backup/graph/histories.ts';
import { highestRevision } from '../../../../machines/backup/highest-revision.ts';
import { renderApproval } from '../../../../src/cli/restore/preview.ts';
import {
  lastRevisionIn,
  listLatestChangeLogs,
} from '../../../../src/cluster/backup/change-log/segments/list-change-logs.ts';
import { listLogsSince } from '../../../../src/cluster/backup/key-history/changes-since.ts';
import { readStoredRevisions } from '../../../../src/cluster/backup/listing/latest-logs.ts';
import { sourceRemedies } from '../../../../src/cluster/recovery/plan-recovery.ts';
import { findRestoreTarget } from '../../../../src/cluster/recovery/plan-restore.ts';
import { bestPointFor } from '../../../../src/cluster/recovery/restore-point.ts';
import { BackupFixture, second } from '../../../support/built-backup.ts';
import { surveying } from '../../cli/status-example.ts';

const reportOf = (lineage: string | null) => ({
  ...surveying,
  cluster: { ...surveying.cluster, lineage },
});
const writeAt = (at: number) => [{ value: 'x', seen: { fromMs: second(at), toMs: second(at) } }];
const byOperator = { replaces: 'oak', leftBehind: 'a1b2c3' };

/** Lineage elm was restored from revision 10 of oak in second 100, and wrote until second 115. */
async function restoredOnce(how = {}) {
  const built = new BackupFixture();
  const oak = built.snapshot(10, { lineage: 'oak' });
  const parent = { lineage: 'oak', revision: 10, snapshotId: oak.id, ...how };
  const elm = built.snapshot(100, { lineage: 'elm', parent });
  await built.log(elm, 115);
  /** Returns what the preview for the end of a snapshot's history says is left out. */
  const leftOut = async ({ id }: { id: string }, remembered: string | null = null) => {
    const report = reportOf(remembered);
    const node = { report, mode: 'approve', askPosition: async () => null } as const;
    const target = await findRestoreTarget(
      { kind: 'latest', from: id },
      await built.reader(),
      node,
    );
    const preview = renderApproval({ ...target, nowMs: 0 });
    return [...preview.matchAll(/(\w+ \w+) that will NOT be restored: ([^.]+)/g)].map(
      ([, what, point]) => `${what}: ${point}`,
    );
  };
  const best = async () => bestPointFor(reportOf(null), await built.reader());
  return { built, oak, elm, leftOut, best };
}

describe.each([
  ['an automatic restore', {}],
  ['a manual restore', { isByHand: true }],
  ['an operator’s rollback', byOperator],
])('S15: after %s, the preview', (_, how) => {
  test.each([null, 'oak', 'elm'])('names a later snapshot on a node of %s', async (lineage) => {
    const { built, elm, leftOut } = await restoredOnce(how);
    const later = built.snapshot(200, { lineage: 'oak', suffix: 'ffffff' });
    expect(await leftOut(elm, lineage)).toEqual(['Other writes: revision 200 of lineage oak']);
    expect(await leftOut(later, lineage)).toEqual(['Other writes: revision 115 of lineage elm']);
  });

  test('names a later write that only the parent’s change log has', async () => {
    const { built, oak, elm, leftOut } = await restoredOnce(how);
    await built.segment(oak, writeAt(300));
    expect(await leftOut(elm)).toEqual(['Other writes: revision 11 of lineage oak']);
  });

  test('names a snapshot that a slow clock dated before the restore', async () => {
    const { built, elm, leftOut } = await restoredOnce(how);
    built.snapshot(50, { lineage: 'oak', suffix: 'ffffff' });
    expect(await leftOut(elm)).toEqual(['Other writes: revision 50 of lineage oak']);
  });

  test('names a parent that reused revisions after its machines were rolled back', async () => {
    const { built, elm, leftOut } = await restoredOnce(how);
    built.snapshot(8, { lineage: 'oak', ordinal: 1, takenAtMs: second(200), suffix: 'ffffff' });
    expect(await leftOut(elm)).toEqual(['Other writes: revision 8 of lineage oak']);
  });

  test('does not name a parent that the restore contains', async () => {
    const { oak, elm, leftOut } = await restoredOnce(how);
    expect(await leftOut(elm, 'oak')).toEqual([]);
    expect(await leftOut(oak, 'oak')).toEqual(['Newer backup: revision 115 of lineage elm']);
  });
});

test('S15: the preview does not name the writes that an earlier rollback discarded', async () => {
  const { built, oak, elm, leftOut } = await restoredOnce(byOperator);
  await built.log(oak, 20);
  const safety = built.snapshot(20, { lineage: 'oak', trigger: 'before-change', suffix: 'ffffff' });
  await built.log(safety, 25);
  expect(await leftOut(elm)).toEqual([]);
});

test('S15: the preview does not name a continued lineage that was restored since', async () => {
  const { built, leftOut } = await restoredOnce(byOperator);
  const { id } = built.snapshot(200, { lineage: 'oak', suffix: 'ffffff' });
  const from = { lineage: 'oak', revision: 200, snapshotId: id, leftBehind: 'ffffff' };
  const yew = built.snapshot(300, { lineage: 'yew', parent: { ...from, replaces: 'elm' } });
  expect(await leftOut(yew)).toEqual([]);
});

describe('S15: of two lineages that both continued, a recovery', () => {
  test('offers the child if the parent is almost idle', async () => {
    const { built, elm, best } = await restoredOnce();
    const idle = built.snapshot(11, { lineage: 'oak', takenAtMs: second(110) });
    built.record(idle, { kind: 'idle', atMs: second(400) });
    expect((await best())?.name).toBe(`${elm.id}@115`);
  });

  test('offers the parent if its change log has the last write', async () => {
    const { built, oak, best } = await restoredOnce();
    await built.segment(oak, writeAt(300));
    expect((await best())?.name).toBe(`${oak.id}@11`);
  });

  test('names both, and calls neither the most complete', async () => {
    const { built, elm, best } = await restoredOnce();
    const later = built.snapshot(200, { lineage: 'oak' });
    const point = await best();
    expect(point?.name).toContain(later.id);
    const [remedy] = sourceRemedies({ sources: [] } as never, {
      point: point?.name,
      rivals: point?.rivals,
      commandFor: (source) => `e2d recover --source ${source}`,
    });
    expect(remedy?.text).toContain(`${point?.name} lacks writes of ${elm.id}@115.`);
    expect(remedy?.text).not.toContain('most complete');
  });

  test('does not call the next point the most complete after a source has failed', () => {
    const [remedy] = sourceRemedies({ sources: [] } as never, {
      point: 'latest',
      failed: { kind: 'snapshot' } as never,
      commandFor: (source) => `e2d recover --source ${source}`,
    });
    expect(remedy?.text).toBe('To use another source, run "e2d recover --source latest".');
  });
});

test.each([
  ['S15: latest follows a recovery that the node has missed', '10.0.0.1', null, 'elm'],
  ['S33: latest does not follow a recovery on other machines', '10.9.0.1', null, 'oak'],
  ['S15: latest follows a missed recovery that was later copied', '10.0.0.1', '10.9.0.1', 'elm'],
])('%s', async (_, host, copyHost, expected) => {
  const membersAt = (at: string) => [
    { id: 'a1', name: 'n1', learner: false, peerUrls: [`http://${at}:2380`], clientUrls: [] },
  ];
  const built = new BackupFixture();
  const oak = built.snapshot(10, { lineage: 'oak', members: membersAt('10.0.0.1') });
  const parent = { lineage: 'oak', revision: 10, snapshotId: oak.id, replaces: 'oak' };
  const elm = built.snapshot(100, { lineage: 'elm', members: membersAt(host), parent });
  if (copyHost !== null) {
    const ofCopy = { lineage: 'elm', revision: 100, snapshotId: elm.id, replaces: 'elm' };
    built.snapshot(200, { lineage: 'fir', members: membersAt(copyHost), parent: ofCopy });
  }
  const node = { report: reportOf('oak'), mode: 'approve', askPosition: async () => null } as const;
  const { entry } = await findRestoreTarget({ kind: 'latest' }, await built.reader(), node);
  expect(entry).toMatchObject({ record: { lineage: expected } });
});

test('S1: every reader finds the change log that ran when another node took over', async () => {
  const built = new BackupFixture();
  const [first, second, third] = [built.snapshot(10), built.snapshot(20), built.snapshot(30)];
  await built.log(first, 50);
  await built.log(second, 35);
  await built.log(third, 45);
  const { signal } = new AbortController();
  const logs = await listLatestChangeLogs(built.objects, [third, second, first], { signal });
  expect(lastRevisionIn([...logs.values()].flat())).toBe(50);
  expect(highestRevision(await readStoredRevisions(await built.reader()))).toBe(50);
  const backup = await built.reader();
  const [history] = historiesIn(backup.listing.entries);
  await listLogsSince({ kind: 'revision', revision: 46 }, history, backup);
  expect([...backup.contents.logs.keys()]).toContain(first.id);
});
