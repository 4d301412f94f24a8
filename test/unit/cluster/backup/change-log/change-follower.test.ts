import { expect, test } from 'vitest';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import type {
  WatchedEvent,
  WatchResponse,
} from '../../../../../src/adapters/etcd/client/watch-messages.ts';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { ChangeFollower } from '../../../../../src/cluster/backup/change-log/change-follower.ts';
import { changeLogEndReason } from '../../../../../src/cluster/backup/change-log/change-log-end.ts';
import { ChangeSpool } from '../../../../../src/cluster/backup/change-log/change-spool.ts';
import { CommitTimes } from '../../../../../src/cluster/backup/change-log/commit-times.ts';
import { startOfEmptyLog } from '../../../../../src/cluster/backup/change-log/log-start.ts';
import { LogVerifier } from '../../../../../src/cluster/backup/change-log/log-verifier.ts';
import { losesDeletions } from '../../../../../src/cluster/backup/change-log/lost-deletions.ts';
import { segmentFilesIn } from '../../../../../src/cluster/backup/change-log/segment-files.ts';
import { StoreUsageMeter } from '../../../../../src/cluster/backup/change-log/store-usage-meter.ts';
import { UsersWatch } from '../../../../../src/cluster/backup/change-log/watch-users.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { scriptedEndpoint } from '../../../adapters/etcd/scripted-endpoint.ts';

const { signal } = new AbortController();
const start = { lineage: 'one', snapshotId: 'full', revision: 10 };

const leasedKey = Buffer.from('12');
const watchResponse = (
  revisions: readonly number[],
  overrides: Partial<WatchResponse> = {},
): WatchResponse => ({
  revision: 12,
  events: revisions.map((revision) => ({
    revision,
    event: { kind: 'delete', key: Buffer.from(String(revision)) },
  })),
  isPartial: false,
  ...overrides,
});

const leasedBy = (leaseId: string): WatchedEvent => ({
  revision: 12,
  event: {
    kind: 'put',
    key: leasedKey,
    value: leasedKey,
    createRevision: 12,
    version: 1,
    leaseId,
  },
});
/** The follower is stopped when it looks up the lease of this change. */
const leased = leasedBy('7');
const held = { ...watchResponse([]), events: [leasedBy('8')] };

const largePut = (revision: number): WatchedEvent => ({
  revision,
  event: { kind: 'put', key: leasedKey, value: Buffer.alloc(3e6), createRevision: 1, version: 1 },
});

const clockStep = watchResponse([]);
const oneDelay = watchResponse([]);
/** After this response, etcd has compacted every revision. */
const compaction = watchResponse([]);

/** Runs the follower once for each list of responses. Each watch fails after its last response. */
async function follow(watches: (readonly WatchResponse[])[], version = '3.6.0') {
  const directory = temporaryDirectory('follower');
  const spool = new ChangeSpool(segmentFilesIn(directory));
  await spool.files.clear();
  const asked: number[] = [];
  const remaining = [...watches];
  let [offsetMs, pausedMs, isCompacted] = [0, 0, false];
  const clock = {
    ...systemClock,
    nowMs: () => systemClock.nowMs() + pausedMs,
    wallTime: () => new Date(Date.now() + offsetMs + pausedMs),
  };
  const watch: EtcdEndpoint['watch'] = async ({ from }) => {
    asked.push(from);
    const responses = remaining.shift() ?? [];
    return (async function* () {
      for (const response of responses) {
        if (response === clockStep) offsetMs += 3_600_000;
        if (response === oneDelay) pausedMs += 60_000;
        if (response === compaction) isCompacted = true;
        yield response;
      }
      throw new Error('it broke off');
    })();
  };
  const controller = new AbortController();
  const leases: string[] = [];
  const grantedTime = async (id: string) => {
    leases.push(id);
    if (id === '7') controller.abort();
    return 9;
  };
  const linearizableRead = async () => undefined;
  const serializableRead = async () => {
    if (isCompacted) throw new EtcdError('compacted', 'The revision was compacted.');
  };
  const status = async () => ({ version, revision: 20 });
  const calls = { watch, grantedTime, linearizableRead, serializableRead, status };
  const endpoint = scriptedEndpoint('http://a', calls);
  const log = startOfEmptyLog({ start, key: null, usersMark: undefined, takenAtMs: 0 });
  // The read of the digests never ends here. `digests/writer.heavy.test.ts` covers its results.
  const reader = { runOf: () => null, read: () => new Promise(() => undefined), cancel() {} };
  const verifier = new LogVerifier(
    { endpoint, clock, reader, records: { add() {} } } as never,
    log,
  );
  const parts = { endpoint, spool, clock, verifier, delayMs: 60_000 };
  const follower = new ChangeFollower(
    { ...parts, onProgress: () => undefined, watchForEnd: () => new Promise(() => undefined) },
    log,
  );
  const problems: unknown[] = [];
  for (const _ of watches)
    await follower.follow(controller.signal).catch((one) => problems.push(one));
  const segments = spool.waiting.map(({ name }) => `${name.first}-${name.last}`);
  return { asked, leases, segments, ended: problems.map(changeLogEndReason) };
}

test.each<[string, WatchResponse[][], object]>([
  [
    'resumes after the last received revision',
    [
      [watchResponse([]), watchResponse([11, 12])],
      [watchResponse([]), watchResponse([13])],
    ],
    // The last watch is the comparison's, which reads the unverified changes again.
    { asked: [11, 13, 11], segments: ['11-12', '13-13'], ended: [null, null] },
  ],
  [
    'S26: ends a segment on each side of a step of the clock',
    [[watchResponse([11]), clockStep, ...[12, 13, 14].map((one) => watchResponse([one]))]],
    { segments: ['11-11', '12-12', '13-14'] },
  ],
  [
    'discards an incomplete revision',
    [
      [watchResponse([]), watchResponse([11, 12, 12], { isPartial: true })],
      [watchResponse([]), watchResponse([11, 12])],
    ],
    { asked: [11, 11], segments: ['11-12'], ended: [null, null] },
  ],
  [
    'discards an incomplete revision when it is stopped just before the rest arrives',
    [
      [
        watchResponse([]),
        watchResponse([11, 12], { isPartial: true }),
        { ...watchResponse([]), events: [leased] },
      ],
    ],
    { segments: [] },
  ],
  [
    'looks up a lease again if it was recorded in a discarded segment',
    [
      [watchResponse([]), watchResponse([11]), { ...held, isPartial: true }],
      [watchResponse([]), watchResponse([11]), held],
    ],
    { leases: ['8', '8'], segments: ['11-12'] },
  ],
  [
    'closes a full segment between two revisions of a long response',
    [[watchResponse([], { events: [11, 12, 12, 13].map(largePut), isPartial: true })]],
    { segments: ['11-12'] },
  ],
  [
    'stops when a revision is skipped',
    [[watchResponse([]), watchResponse([11, 13])]],
    { segments: ['11-11'], ended: ['revision 13 came after 11: changes were missed'] },
  ],
])('a follower %s', async (_, watches, expected) => {
  expect(await follow(watches)).toMatchObject(expected);
});

const backlog = watchResponse([13, 14], { revision: 20 });

test('S30: a backlog that may lack deletions does not cost the changes of a long outage', async () => {
  const watch = [watchResponse([11, 12]), oneDelay, oneDelay, compaction, backlog];
  expect(await follow([watch], '3.5.17')).toMatchObject({
    segments: ['11-12'],
    ended: [expect.stringContaining('compacted')],
  });
});

test('such a backlog adds no segment within the delay', async () => {
  const watch = [watchResponse([11, 12]), oneDelay, backlog];
  expect(await follow([watch], '3.5.17')).toMatchObject({ segments: ['11-14'] });
});

test('queries etcd’s users only if the raft log suggests a change, and rate-limits that', async () => {
  let [asked, nowMs, mark] = [0, 0, '1'];
  const usersMark = async () => {
    asked += 1;
    return mark;
  };
  const users = new UsersWatch({ usersMark }, '1', { nowMs: () => nowMs });
  const check = (entries: number, isUrgent = false) =>
    users.check({ raftAppliedIndex: entries + asked, revision: 10 }, { signal, isUrgent });
  expect([await check(20), await check(20), await check(20, true), asked]).toEqual([
    'same',
    'same',
    'same',
    1,
  ]);
  expect([await check(21), await check(22), asked]).toEqual(['same', 'unknown', 2]);
  expect([await check(22, true), asked]).toEqual(['same', 3]);
  [nowMs, mark] = [5_000, '2'];
  expect(await check(23)).toBe('changed');
});

test('a revision gets a time span unless a recent read shows that it arrived promptly', () => {
  const times = new CommitTimes({ revision: 10, atMs: 1_000 });
  const fromMs = (revision: number, toMs: number, isLate = false) =>
    times.spanOf(revision, { toMs, isLate }).fromMs;
  expect(fromMs(11, 1_500, true), 'written before the watch began').toBe(1_000);
  times.note({ revision: 11, atMs: 5_000 });
  expect(fromMs(12, 5_400), 'prompt').toBe(5_400);
  expect(fromMs(13, 60_000), 'e2d was frozen, or its member cut off').toBe(5_000);
  times.note({ revision: 13, atMs: 61_000 });
  times.note({ revision: 20, atMs: 61_500 });
  times.note({ revision: 30, atMs: 70_000 });
  expect(fromMs(14, 70_100), 'the watch lags').toBe(61_000);
  expect(fromMs(21, 70_100)).toBe(61_500);
  expect(fromMs(31, 70_200), 'caught up').toBe(70_200);
  expect(fromMs(32, 9_000, true), 'late, and the clock was set back').toBe(0);
});

test.each([
  ['3.4.35', true],
  ['3.4.36', false],
  ['3.5.17', true],
  ['3.5.18', false],
  ['3.6.0-rc.1', false],
])('a watch of etcd %s can lose deletions: %s', (version, expected) => {
  expect(losesDeletions(version)).toBe(expected);
});

test('monthly usage is extrapolated from the last hour', () => {
  let nowMs = 0;
  const use = new StoreUsageMeter({ nowMs: () => nowMs });
  expect(use.monthly()).toEqual({ requests: 0, bytes: 0 });
  for (; nowMs < 7_200_000; nowMs += 5_000) use.note(1_000);
  expect(use.monthly()).toEqual({ requests: 517_680, bytes: 517_680_000 });
});
