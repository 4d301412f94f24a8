import { expect, test } from 'vitest';
import type { StoredEvent } from '../../../../../machines/backup/change-log-segments.ts';
import { lostClusters } from '../../../../../machines/backup-only/data-loss.ts';
import {
  CurrentKeys,
  StoredKeys,
} from '../../../../../src/cluster/backup-only/data-loss/key-sample.ts';

/** A cluster's writes, one for each revision. Null deletes a key, and `lease` gives it a lease. */
type Writes = readonly (readonly [key: string, value: string | null])[];

const puts = (count: number, value: string, prefix = 'k'): Writes =>
  Array.from({ length: count }, (_, at) => [`${prefix}${at}`, value]);

function eventsOf(writes: Writes, after = 1): [number, StoredEvent][] {
  const live = new Map<string, { createRevision: number; version: number }>();
  return writes.map(([name, text], at) => {
    const [revision, key] = [after + at + 1, Buffer.from(name)];
    const { createRevision = revision, version = 0 } = live.get(name) ?? {};
    live.set(name, { createRevision, version: version + 1 });
    if (text === null) live.delete(name);
    if (text === null) return [revision, { kind: 'delete', key }];
    const put = { key, value: Buffer.from(text), createRevision, version: version + 1 };
    return [revision, { kind: 'put', ...put, ...(text === 'lease' && { leaseId: '7' }) }];
  });
}

interface Now {
  /** The revision of the snapshot that etcd was restored from. */
  readonly restoredAt?: number;
  readonly bumpedTo?: number;
  /** The writes after the bump. */
  readonly later?: Writes;
  readonly isBroken?: boolean;
  readonly mayBeDamaged?: boolean;
  readonly hasOtherDigest?: boolean;
}

/** Returns the indexes of the lost backups. All but the last were already known to be lost. */
function lostOf(backups: readonly (Writes | null)[], writes: Writes, now: Now = {}): number[] {
  const { restoredAt = 0, bumpedTo = 0, isBroken = true, mayBeDamaged = false } = now;
  const current = new CurrentKeys();
  for (const [revision, event] of eventsOf(writes)) current.add(revision, event);
  if (bumpedTo > 0) current.add(bumpedTo, { kind: 'delete', key: Buffer.alloc(0) });
  for (const [revision, event] of eventsOf(now.later ?? [], bumpedTo)) current.add(revision, event);
  const earlier = backups.map((backup, at) => {
    const stored = new StoredKeys(current);
    for (const [revision, event] of eventsOf(backup ?? [])) stored.add(revision, event);
    const revision = (backup?.length ?? 100) + 1;
    const names = { lineage: String(at), snapshotId: '', clusterId: '' };
    const cluster = { ...names, revision, keys: stored.count, backedUpAtMs: 0, endedByMs: 0 };
    return { cluster, keys: backup && stored.compare(revision) };
  });
  const revision = Math.max(writes.length + 1, bumpedTo) + (now.later?.length ?? 0);
  const position = { revision, raftTerm: 2, raftIndex: revision + 3 - restoredAt };
  const last = earlier.at(-1) ?? expect.unreachable();
  const keyCounts = { now: new Map(writes).size, afterLoss: 0 };
  const evidence = {
    keyCounts,
    last,
    lost: earlier.slice(0, -1),
    position,
    bumpedTo: current.bumpedTo,
  };
  return lostClusters({
    ...evidence,
    hasOtherPosition: isBroken,
    hasOtherDigest: now.hasOtherDigest ?? false,
    mayBeDamaged,
  }).map(({ lineage }) => Number(lineage));
}

const data = puts(60, 'a');
const installer = data.slice(0, 3);
const rewritten = [...data, ...puts(60, 'b'), ...puts(60, 'c')];
const rotated = [
  ...puts(20, 'a', 'old'),
  ...puts(20, 'a', 'old').map(([key]) => [key, null] as const),
  ...data,
];

test.each<[string, Writes | null, Writes, Now?]>([
  ['an empty etcd', data, []],
  ['a gap after which a few keys are all gone', installer, [], { isBroken: false }],
  [
    'a new cluster that is past the old revision with only leases',
    data,
    puts(90, 'lease', 'l'),
    { isBroken: false },
  ],
  [
    'an installer that repeats a few keys, and passes the old revision with leases',
    data,
    [...installer, ...puts(90, 'lease', 'l')],
    { isBroken: false },
  ],
  [
    'a cluster of few keys with another digest',
    installer,
    [],
    { isBroken: false, hasOtherDigest: true },
  ],
  [
    'a restore that shares only an installer',
    data,
    [...installer, ...puts(40, 'x', 'other')],
    { restoredAt: 44 },
  ],
  ['another value of the only key', puts(1, 'a'), puts(1, 'b'), { isBroken: false }],
  [
    'other values that most members have',
    data,
    puts(60, 'b'),
    { isBroken: false, mayBeDamaged: true },
  ],
  ['an installer that writes a few keys identically', data, installer],
  ['an installer that writes every key with its first value', rewritten, data],
  ['a new installation that is past the old revision', data, puts(90, 'new'), { isBroken: false }],
  ['a restore of unrelated data', data, puts(30, 'x', 'other'), { restoredAt: 31 }],
  ['a restore of a larger, unrelated cluster', data, puts(90, 'x', 'other'), { restoredAt: 91 }],
  ['a broken history whose backup is unreadable', null, installer],
  ['an empty etcd after a large one', puts(25_000, 'a'), []],
  ['a few keys among many with a lease', [...installer, ...puts(999, 'lease', 'l')], []],
])('S40: %s is a loss', (_, backup, writes, now) => {
  expect(lostOf([backup], writes, now)).toEqual([0]);
});

test.each<[string, Writes | null, Writes, Now?]>([
  ['a gap in which every key was rewritten', data, rewritten, { isBroken: false }],
  ['a gap whose backup is unreadable', null, data, { isBroken: false }],
  ['damage to the only value', puts(1, 'a'), puts(1, 'b'), { isBroken: false, mayBeDamaged: true }],
  [
    'a gap in which most of a few keys were deleted',
    installer,
    installer.slice(0, 1),
    { isBroken: false },
  ],
  ['the end of a cluster without keys', [], []],
  ['the end of a cluster whose keys all had a lease', puts(60, 'lease'), []],
  ['a revert that leaves a tenth of the keys', data, data.slice(0, 6)],
  [
    'a revert to earlier values of all keys',
    rewritten,
    [...rewritten.slice(0, 120), ...puts(60, 'd')],
  ],
  ['a restore of a snapshot with few of the keys', puts(999, 'a'), data, { restoredAt: 61 }],
  ['a restore of a snapshot with the first values', rewritten, data, { restoredAt: 61 }],
  ['a restore of keys that were deleted since', rotated, rotated.slice(0, 20), { restoredAt: 21 }],
  ['a restore whose backup is unreadable', null, data, { restoredAt: 61 }],
  [
    'a bumped export whose keys the backup has forgotten',
    data,
    puts(5, 'x', 'old'),
    { bumpedTo: 62 },
  ],
  ['a bumped export of an empty cluster', data, [], { bumpedTo: 1_000 }],
  ['a revert of a large etcd', puts(25_000, 'a'), puts(5_000, 'a')],
])('S40: %s is no loss', (_, backup, writes, now) => {
  expect(lostOf([backup], writes, now)).toEqual([]);
});

const installed = [...installer, ...puts(20, 'new', 'n')];

test.each<[string, Writes | null, Writes, Now, number[]]>([
  ['a bump of the empty cluster, with new writes', [], [], { bumpedTo: 1_000, later: data }, [0]],
  [
    'a small bumped export that cannot be compared',
    null,
    puts(5, 'x', 'new'),
    { bumpedTo: 1_000 },
    [0],
  ],
  [
    'a large bumped export that cannot be compared',
    null,
    puts(3_000, 'x', 'old'),
    { bumpedTo: 9_000 },
    [],
  ],
  ['a restore of another cluster', [], puts(90, 'x', 'other'), { restoredAt: 91 }, [0]],
  ['a second loss', installed, [], {}, [0, 1]],
  ['a second loss of an empty cluster', [], [], {}, [0]],
  ['a gap', installed, installed, { isBroken: false }, [0]],
  ['an installer that has since repeated a fifth', [], data.slice(0, 12), { isBroken: false }, [0]],
  ['a bumped export of the new cluster', installed, installed, { bumpedTo: 1_000 }, [0]],
  ['a bumped export of the empty cluster', [], [], { bumpedTo: 1_000 }, [0]],
  ['a restore of the lost cluster', installed, data, { restoredAt: 61 }, []],
  ['the return of the old disks', [], data, { isBroken: false }, []],
  ['a very old bumped export', installed, puts(5, 'x', 'old'), { bumpedTo: 1_000 }, []],
])('S40: a known loss, and then %s', (_, between, writes, now, lost) => {
  expect(lostOf([data, between], writes, now)).toEqual(lost);
});

test('S40: repeated losses keep the first cluster and the latest ones', () => {
  const backups = Array.from({ length: 5 }, (_, at) => puts(10, `value ${at}`));
  expect(lostOf(backups, [])).toEqual([0, 2, 3, 4]);
});
