import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../../../src/clock/clock.ts';
import type { EtcdEndpoint } from '../../../../src/etcd/client/endpoint.ts';
import type { WatchAnswer, WatchedEvent } from '../../../../src/etcd/client/watch-messages.ts';
import { whyEnded } from '../../../../src/node/changes/chain-end.ts';
import { ChangeFollower } from '../../../../src/node/changes/change-follower.ts';
import { ChangeSpool } from '../../../../src/node/changes/change-spool.ts';
import { segmentFilesIn } from '../../../../src/node/changes/segment-files.ts';
import { StoreUse } from '../../../../src/node/changes/store-use.ts';
import { watchUsers } from '../../../../src/node/changes/watch-users.ts';
import { RunningHash } from '../../../../src/snapshots/chain/running-hash.ts';
import { scriptedEndpoint } from '../../etcd/scripted-endpoint.ts';

const { signal } = new AbortController();
const start = { lineage: 'one', snapshotId: 'full', revision: 10 };

const leasedKey = Buffer.from('12');
const told = (revisions: readonly number[], more: Partial<WatchAnswer> = {}): WatchAnswer => ({
  revision: 12,
  events: revisions.map((revision) => ({
    revision,
    event: { kind: 'delete', key: Buffer.from(String(revision)) },
  })),
  isPartial: false,
  ...more,
});

const leasedBy = (leaseId: string): WatchedEvent => ({
  revision: 12,
  event: {
    ...{ kind: 'put', key: leasedKey, value: leasedKey },
    createRevision: 12,
    version: 1,
    leaseId,
  },
});
/** A change whose lease is asked for: then this follower is stopped. */
const leased = leasedBy('7');
const held = { ...told([]), events: [leasedBy('8')] };

/** Follows a watch that answers so and breaks off, as often as there are answers. */
async function follow(...watches: (readonly WatchAnswer[])[]) {
  const folder = await mkdtemp(join(tmpdir(), 'e2d-follower-'));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const spool = new ChangeSpool(segmentFilesIn(folder));
  await spool.files.clear();
  const asked: number[] = [];
  const left = [...watches];
  const watch: EtcdEndpoint['watch'] = async ({ from }) => {
    asked.push(from);
    const answers = left.shift() ?? [];
    return (async function* () {
      yield* answers;
      throw new Error('it broke off');
    })();
  };
  const ending = new AbortController();
  const leases: string[] = [];
  const grantedTime = async (id: string) => {
    leases.push(id);
    if (id === '7') ending.abort();
    return 9;
  };
  const linearizableRead = async () => undefined;
  const endpoint = scriptedEndpoint('http://a', { watch, grantedTime, linearizableRead });
  const hash = RunningHash.from(start, null);
  const before = { revision: hash.revision, digest: hash.digest };
  const parts = { endpoint, spool, start, key: null, clock: systemClock, delayMs: 60_000 };
  const follower = new ChangeFollower(
    { ...parts, onProgress: () => undefined, watchForEnd: () => new Promise(() => undefined) },
    { before, after: hash.point, seenMs: 0 },
  );
  const problems: unknown[] = [];
  for (const _ of watches) await follower.follow(ending.signal).catch((one) => problems.push(one));
  const segments = spool.waiting.map(({ name }) => `${name.first}-${name.last}`);
  return { follower, asked, leases, segments, ended: problems.map(whyEnded) };
}

test.each<[string, WatchAnswer[][], object]>([
  [
    'goes on behind what has come, after reading it once more',
    [
      [told([]), told([11, 12])],
      [told([]), told([11, 12]), told([13])],
    ],
    { asked: [11, 11], segments: ['11-12', '13-13'], ended: [null, null] },
  ],
  [
    'forgets a part of a revision that did not come whole',
    [
      [told([]), told([11, 12, 12], { isPartial: true })],
      [told([]), told([11, 12])],
    ],
    { asked: [11, 11], segments: ['11-12'], ended: [null, null] },
  ],
  [
    'forgets a part of a revision also when it is stopped just before the rest',
    [[told([]), told([11, 12], { isPartial: true }), { ...told([]), events: [leased] }]],
    { segments: [] },
  ],
  [
    'asks again for a lease that was told in a segment which it has given up',
    [
      [told([]), told([11]), { ...held, isPartial: true }],
      [told([]), told([11]), held],
    ],
    { leases: ['8', '8'], segments: ['11-12'] },
  ],
  [
    'ends at a revision without a change: one was missed',
    [[told([]), told([11, 13])]],
    { segments: ['11-11'], ended: ['revision 13 came after 11: changes were missed'] },
  ],
  [
    'ends where etcd has another past',
    [
      [told([]), told([11, 12])],
      [told([]), told([11, 11, 12, 13])],
    ],
    { segments: ['11-12'], ended: [null, 'what etcd has as revision 12 is not what is stored'] },
  ],
])('a follower %s', async (_, watches, expected) => {
  expect(await follow(...watches)).toMatchObject(expected);
});

test('S24: a follower is behind while etcd has more than its watch has told', async () => {
  const { follower } = await follow([told([]), told([11, 12])]);
  follower.noteRevision(12);
  expect(follower.openSinceMs).toBeNull();
  follower.noteRevision(13);
  expect(follower.openSinceMs).toBeGreaterThan(0);
});

test('other users end a chain, and are asked for only when something was written to the log', async () => {
  let asked = 0;
  let looks = 0;
  const endpoint = scriptedEndpoint('http://a', {
    status: async () => {
      looks += 1;
      const raftAppliedIndex = looks < 5 ? 20 + asked : 90;
      return { raftAppliedIndex, revision: 10 } as Awaited<ReturnType<EtcdEndpoint['status']>>;
    },
    usersMark: async () => {
      asked += 1;
      return looks < 5 ? '1' : '2 on';
    },
  });
  const clock = { ...systemClock, setTimeout: (run: () => void) => setImmediate(run) };
  await expect(watchUsers(endpoint, '1', { clock, signal })).rejects.toThrow(
    'users or roles have changed',
  );
  expect({ looks, asked }).toEqual({ looks: 5, asked: 2 });
});

test('a month is reckoned by the last hour', () => {
  let nowMs = 0;
  const use = new StoreUse({ nowMs: () => nowMs });
  expect(use.monthly()).toEqual({ requests: 0, bytes: 0 });
  for (; nowMs < 7_200_000; nowMs += 5_000) use.note(1_000);
  expect(use.monthly()).toEqual({ requests: 517_680, bytes: 517_680_000 });
});
