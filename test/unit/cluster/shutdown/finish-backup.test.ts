import { expect, test, vi } from 'vitest';
import type { HistoryVerdict } from '../../../../src/cluster/backup/digests/compare-history.ts';
import { finishBackup } from '../../../../src/cluster/shutdown/finish-backup.ts';
import { BackupAheadError } from '../../../../src/cluster/shutdown/host.ts';
import { recordShutdown } from '../../../../src/cluster/shutdown/record-shutdown.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

interface Given {
  readonly verdict: HistoryVerdict | 'fails';
  readonly revision?: number;
  readonly memberIds?: readonly string[];
  /** The revisions of the members that have reported their stop. */
  readonly reported?: readonly number[];
  readonly hadQuorum?: boolean;
  readonly etcd?: null;
  readonly listMs?: number;
  readonly compareMs?: number;
  readonly saveMs?: number;
}

/** A stopped member, whose backup ends at revision 100. */
function stopped({ revision = 95, memberIds = ['m1', 'm2', 'm3'], ...given }: Given) {
  const { verdict, reported = [], hadQuorum = true, etcd = {} } = given;
  const clock = new VirtualClock();
  const wait = (ms = 0) => new Promise<void>((resolve) => clock.setTimeout(resolve, ms));
  const endAt = (last: number, ordinal: number) => ({
    newest: { id: `s${ordinal}`, record: { ordinal, members: memberIds.map((id) => ({ id })) } },
    revision: last,
    isRestorable: true,
  });
  const reports = reported.map((last, index) => ({
    memberId: memberIds[index],
    memberIds,
    acknowledgedRevision: last,
    loggedRevision: last,
  }));
  const log = {
    latest: async () => ({ claim: null }),
    reportsOf: async () => reports,
    addRecord: vi.fn(),
  };
  const shutdown = {
    readStoppedData: async () => ({ revision, loggedRevision: revision, memberIds }),
    open: () => wait(given.listMs).then(() => ({ catalogue: { store: {} } })),
    openLog: () => log,
    readBackupEnd: vi.fn(async () => endAt(100, 0)),
    saveStoppedData: vi.fn((_: { isUndone?: true }) => wait(given.saveMs)),
  };
  const snapshots = {
    storeChanges: vi.fn(() => wait(given.listMs)),
    compareStopped: vi.fn(async () => {
      await wait(given.compareMs);
      if (verdict === 'fails') throw new Error('EIO');
      return verdict;
    }),
  };
  const host = {
    shutdown,
    readIdentity: async () => null,
    snapshots,
    runs: { hadQuorum, runOf: () => null },
  };
  const resources = { host, etcd, clock };
  async function run(effect: typeof finishBackup | typeof recordShutdown = finishBackup) {
    const request = { lineage: 'oak', endpoints: [] };
    const result = effect(resources as never, request as never, new AbortController().signal);
    await clock.run(90_000);
    return result;
  }
  const saved = () => shutdown.saveStoppedData.mock.calls.map(([base]) => base.isUndone === true);
  return { ...shutdown, ...snapshots, ...log, run, saved, endAt };
}

test.each([
  [50_000, { storedRevision: 120 }],
  [55_000, { storedRevision: 100, problem: expect.stringContaining('timed out') }],
])(
  'S30: after slow listings, a snapshot of %i ms has the remaining time',
  async (saveMs, result) => {
    const { run } = stopped({ verdict: 'same', revision: 120, listMs: 9_000, saveMs });
    expect(await run()).toMatchObject({ revision: 120, ...result });
  },
);

test.each([
  [130, 1],
  [110, 2],
])('S38: a member at 120 compares again if the backup reaches %i', async (revision, saves) => {
  const { run, saveStoppedData, readBackupEnd, endAt } = stopped({
    verdict: 'same',
    revision: 120,
  });
  saveStoppedData.mockImplementationOnce(async () => {
    readBackupEnd.mockResolvedValue(endAt(revision, 0));
    throw new BackupAheadError();
  });
  expect(await run()).toMatchObject({ storedRevision: Math.max(revision, 120) });
  expect(saveStoppedData).toHaveBeenCalledTimes(saves);
});

test.each<Given>([
  { verdict: 'different' },
  { verdict: 'different', compareMs: 40_000, saveMs: 45_000 },
  { verdict: 'unknown', memberIds: ['m1'] },
  { verdict: 'undigested', memberIds: ['m1'] },
  { verdict: 'unknown', reported: [95, 94] },
  { verdict: 'fails', reported: [95, 94] },
])('S35: a stop after a revert starts a new history: %j', async (given) => {
  const { run, saved } = stopped(given);
  expect([await run(), saved()]).toMatchObject([{ storedRevision: 95 }, [true]]);
});

test.each([
  [[95, 94], true],
  [[95], false],
])('S38: the reports %j show that every member is behind: %s', async (reported, areAllBehind) => {
  const { run, saveStoppedData } = stopped({ verdict: 'different', reported });
  await run();
  expect(saveStoppedData.mock.lastCall?.[0]).toMatchObject({ areAllBehind });
});

test.each<[Given, boolean]>([
  [{ verdict: 'different', hadQuorum: false }, false],
  [{ verdict: 'unknown', reported: [95] }, false],
  [{ verdict: 'unknown', memberIds: ['m1'], etcd: null }, false],
  [{ verdict: 'fails' }, false],
  [{ verdict: 'fails', revision: 100, hadQuorum: false }, false],
  [{ verdict: 'same', compareMs: 100_000 }, false],
  [{ verdict: 'unknown', hadQuorum: false }, true],
  [{ verdict: 'unknown', reported: [95, 100] }, true],
  [{ verdict: 'different', reported: [95, 100] }, true],
])('S35: without proof, a stop claims and displaces nothing: %j', async (given, isLeftToPeers) => {
  const { run, saved } = stopped(given);
  const finished = await run();
  expect(finished).toMatchObject({ storedRevision: null, isUnconfirmed: true });
  expect(['isLeftToPeers' in finished, saved()]).toEqual([isLeftToPeers, []]);
});

test.each<[Given, boolean[]]>([
  [{ verdict: 'same' }, []],
  [{ verdict: 'undigested' }, []],
  [{ verdict: 'unknown', revision: 100 }, [false]],
  [{ verdict: 'fails', revision: 100 }, [false]],
])('S30: a comparison or a snapshot completes the backup: %j', async (given, snapshots) => {
  const { run, saved } = stopped(given);
  expect([await run(), saved()]).toMatchObject([{ storedRevision: 100 }, snapshots]);
});

test('S30: the last writes are uploaded although the comparison never ends', async () => {
  const { run, storeChanges } = stopped({ verdict: 'same', revision: 120, compareMs: 100_000 });
  await run();
  expect(storeChanges).toHaveBeenCalledOnce();
});

test('S35: a history that another member starts meanwhile is compared too', async () => {
  const { run, saved, readBackupEnd, compareStopped, endAt } = stopped({ verdict: 'same' });
  readBackupEnd.mockResolvedValueOnce(endAt(100, 0)).mockResolvedValue(endAt(97, 1));
  compareStopped.mockResolvedValueOnce('different');
  expect([await run(), saved()]).toMatchObject([{ storedRevision: 97 }, []]);
});

test.each<[Given, number]>([
  [{ verdict: 'same', revision: 100 }, 1],
  [{ verdict: 'unknown' }, 1],
  [{ verdict: 'unknown', revision: 100 }, 0],
  [{ verdict: 'different' }, 0],
])('S29: a shutdown record needs more than an equal revision: %j', async (given, records) => {
  const { run, addRecord } = stopped({ ...given, reported: [given.revision ?? 95, 100] });
  await run(recordShutdown);
  expect(addRecord).toHaveBeenCalledTimes(records);
});
