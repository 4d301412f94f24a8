import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { historiesOfLineage } from '../../../../../machines/backup/graph/histories.ts';
import { rangesOfBranches } from '../../../../../machines/backup/planner/ranges.ts';
import { E2dError } from '../../../../../src/base/errors/e2d-error.ts';
import { ContinuityWatch } from '../../../../../src/cluster/backup/change-log/continuity-watch.ts';
import { ForkWatch } from '../../../../../src/cluster/backup/change-log/fork-watch.ts';
import { nameOfPlan } from '../../../../../src/cluster/backup/change-log/point-names.ts';
import { BackupReader } from '../../../../../src/cluster/backup/listing/backup-reader.ts';
import { RollbackWatch } from '../../../../../src/cluster/backup/reports/rollback-watch.ts';
import { pointsGivenUp } from '../../../../../src/cluster/recovery/restore-point.ts';
import { fetchPinned } from '../../../../../src/cluster/restore/choose-from-listing.ts';
import { readBackupEnd } from '../../../../../src/cluster/shutdown/backup-end.ts';
import { second } from '../../../../support/built-backup.ts';
import { ForkedBackup, seeker } from '../../../../support/forked-backup.ts';

const { signal } = new AbortController();

async function trunk() {
  const store = new ForkedBackup();
  const base = store.snapshotOf('ab', { usersMark: 'old' });
  await store.write(base, 'ab|c');
  const stateAt = async (name: string) => (await store.restore(name)).state;
  /** Returns the refusal of a point, and the states that its choices restore. */
  const question = async (name = 'latest') => {
    const error = await store.restore(name).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(E2dError);
    const { code, message, restorePoints: names } = error as E2dError;
    return { code, message, names, states: await Promise.all(names.map(stateAt)) };
  };
  return { store, base, stateAt, question };
}

type Trunk = Awaited<ReturnType<typeof trunk>>;

describe('S35: an unverified end', () => {
  async function doubtful() {
    const built = await trunk();
    await built.store.write(built.base, 'abc|d|e', 'unverified');
    return built;
  }

  test('is offered after the last verified point, and restored only by name', async () => {
    const { store, question } = await doubtful();
    const { code, states, names } = await question();
    expect([code, ...states]).toEqual(['E2D_CHAIN_UNVERIFIED', 'abc', 'abcde']);
    const [verified, end] = await Promise.all(names.map((name) => store.restore(name)));
    expect(verified.warnings).toEqual([]);
    expect(end.warnings).toEqual([expect.stringContaining('Revision 5 is unverified')]);
    expect(await pointsGivenUp(verified, await store.reader(), null)).toMatchObject([
      { name: names[1] },
    ]);
  });

  test.each<[string, (built: Trunk) => unknown, string]>([
    ['a record', ({ store, base }) => store.note(base, 'abcde', 'verified'), 'abcde'],
    ['the footer of another writer', ({ store, base }) => store.write(base, 'abcde|f'), 'abcdef'],
    ['a longer copy', ({ store, base }) => store.write(base, 'abc|def'), 'abcdef'],
    ['a newer snapshot', ({ store }) => store.snapshotOf('abxde'), 'abxde'],
    ['a newer log', ({ store }) => store.write(store.snapshotOf('abcd'), 'abcd|e'), 'abcde'],
  ])('is settled by %s', async (_, settle, state) => {
    const built = await doubtful();
    await settle(built);
    expect(await built.store.restore('latest')).toMatchObject({ state, warnings: [] });
  });

  test('is not settled by a record of an earlier point or of another chain', async () => {
    const { store, base, question } = await doubtful();
    store.note(base, 'abc', 'verified');
    store.note(base, 'abcxy', 'verified');
    expect((await question()).states).toEqual(['abc', 'abcde']);
  });

  test.each([
    [7, 'notCovered', 3],
    [9, 'unverified', 4],
  ])('gives no point in time until it is verified: second %i', async (at, reason, revision) => {
    // Revision 3 was written at second 4, and the unverified ones at seconds 8 and 10.
    const { store, base } = await doubtful();
    const point = { kind: 'time', timeMs: second(at) } as const;
    const plan = async () => (await store.reader()).plan(point, seeker);
    expect(await plan()).toMatchObject({ reason, nearest: [{ revision: 3 }, { revision: 4 }] });
    store.note(base, 'abcde', 'verified');
    expect(await plan()).toMatchObject({ kind: 'plan', revision });
  });

  test('is restored if a revert is ruled out', async () => {
    const { store, base, stateAt } = await trunk();
    await store.write(base, 'abc|d', 'pending');
    expect(await stateAt('latest')).toBe('abcd');
  });

  test('is left out of a history that the cluster has left', async () => {
    const { store, base, stateAt } = await doubtful();
    store.snapshotOf('abxde', { ordinal: 1 });
    const { state, warnings } = await store.restore(`${base.id}@latest`);
    expect([state, warnings[0]]).toEqual(['abc', expect.stringContaining('revisions 4 to 5')]);
    expect(await stateAt('latest@5')).toBe('abxde');
  });

  test('is never replayed once it has diverged', async () => {
    const { store, base, stateAt, question } = await doubtful();
    store.note(base, 'abcd', 'diverged');
    expect(await question()).toMatchObject({ code: 'E2D_CHAIN_FORKED', states: ['abc'] });
    expect((await question(`${base.id}@5`)).states).toEqual(['abc']);
    store.snapshotOf('abxde', { ordinal: 1 });
    expect([await stateAt('latest'), await stateAt(`${base.id}@latest`)]).toEqual(['abxde', 'abc']);
  });
});

describe('S35: a snapshot and the log of another', () => {
  test.each([
    ['verified', true],
    ['earlierRelease', true],
    ['pending', false],
  ] as const)('are joined only with proof: %s', async (kind, isJoined) => {
    const { store, base } = await trunk();
    const requested = store.snapshotOf('abcd', { usersMark: 'new' });
    await store.write(base, 'abc|def', kind);
    const { state, entry } = await store.restore('latest');
    expect([state, entry.id]).toEqual(['abcdef', isJoined ? requested.id : base.id]);
  });

  test.each([
    ['abcdx', 'abcdef'],
    ['abcde', null],
  ])('are compared where the database %s ends', async (state, other) => {
    const { store, base, stateAt, question } = await trunk();
    await store.write(base, 'abc|def');
    store.snapshotOf(state, { revision: 4 });
    if (other === null) expect(await stateAt('latest')).toBe('abcdef');
    else expect((await question()).states).toEqual([state, other]);
  });

  test('are not joined after a gap if their digests differ', async () => {
    const { store, base, question } = await trunk();
    await store.write(base, 'abcd|efg');
    store.snapshotOf('abcxy');
    expect(await question()).toMatchObject({
      states: ['abcxy'],
      message: expect.stringContaining('nothing proves'),
    });
  });

  test('are joined across a lost segment only if the restore can check the result', async () => {
    const { store, base, stateAt, question } = await trunk();
    store.snapshotOf('abcd');
    await store.write(base, 'abcd|e', 'pending');
    expect((await question()).states).toEqual(['abcd']);
    await store.write(base, 'abcde|f');
    expect(await stateAt('latest')).toBe('abcdef');
  });
});

test('S26: a repeated revision is compared by its stored digests', async () => {
  const { store, base, stateAt, question } = await trunk();
  await store.write(base, 'abc|de');
  await store.write(store.snapshotOf('abc', { ordinal: 1 }), 'abc|dx');
  expect(await stateAt('latest@4')).toBe('abcd');
  expect((await question('latest@5')).states).toEqual(['abcdx', 'abcde']);
});

function writerOn({ store, base }: Trunk, revision: number) {
  const [now, onFork] = [{ ms: 0, revision }, vi.fn()];
  const clock = { nowMs: () => now.ms };
  const forks = new ForkWatch({ clock, onFork, revision: async () => now.revision });
  const watch = new ContinuityWatch(clock, () => base.id, forks);
  const refresh = async () => {
    await watch.refresh(store.view, (await store.reader()).listing, {
      lineage: base.lineage,
      signal,
    });
    now.ms += 60_000;
  };
  return { now, onFork, refresh };
}

describe.each<[string, (built: Trunk) => unknown, string]>([
  ['equal boundaries', ({ store, base }) => store.write(base, 'abc|xy|zw'), 'abcxyzw'],
  ['other boundaries', ({ store, base }) => store.write(base, 'abc|x|yz'), 'abcxyz'],
  ['a longer branch', ({ store, base }) => store.write(base, 'abc|xyzwv'), 'abcxyzwv'],
  ['two logs', ({ store }) => store.write(store.snapshotOf('abcx'), 'abcx|y'), 'abcxy'],
  ['a shared snapshot', ({ store }) => store.write(store.snapshotOf('abc'), 'abc|x'), 'abcx'],
  ['a snapshot alone', ({ store }) => store.snapshotOf('abcx'), 'abcx'],
])('S35: a fork with %s', (_, revert, later) => {
  async function forked() {
    const built = await trunk();
    await built.store.write(built.base, 'abc|de|fg');
    await revert(built);
    return built;
  }

  test('is shown as two, and every node restores the named branch whole', async () => {
    const { store, base, stateAt, question } = await forked();
    const { code, message, names, states } = await question();
    expect([code, ...states]).toEqual(['E2D_CHAIN_FORKED', later, 'abcdefg']);
    expect(message.match(/is revision \d, backed up at \S+, from the snapshot/g)).toHaveLength(2);
    for (const name of names) {
      const [plan, backup] = [await store.restore(name), await store.reader()];
      expect(await stateAt(nameOfPlan(plan))).toBe(plan.state);
      const pinned = { id: plan.entry.id, revision: plan.state.length, sha256: plan.state };
      const fetched = await fetchPinned(pinned, backup, async (one) => ({
        sha256: await store.stateOf(one, backup),
      }));
      expect(fetched.sha256).toBe(plan.state);
      expect(await pointsGivenUp(plan, backup, null)).toMatchObject([
        { name: names.find((one) => one !== name), isDiverged: true },
      ]);
    }
    expect(await stateAt('latest@3')).toBe('abc');
    expect((await question('latest@4')).states).toEqual(['abcx', 'abcd']);
    expect(await readBackupEnd(store.view, base.lineage, { signal })).toMatchObject({
      isRestorable: false,
    });
  });

  test('has a range for each branch', async () => {
    const { store, base, stateAt } = await forked();
    const backup = await store.reader();
    await backup.listLogs(base.lineage);
    const [history] = historiesOfLineage(backup.listing.entries, base.lineage);
    const names = rangesOfBranches(
      await backup.branches(history, seeker),
      backup.requester(seeker),
    ).map(
      ({ snapshotId, toRevision, branch }) =>
        `${snapshotId}@${toRevision}${branch ? `-${branch}` : ''}`,
    );
    expect((await Promise.all(names.map(stateAt))).sort()).toEqual(['abcdefg', later]);
  });

  test('is noticed by the writer, and settled by a later ordinal', async () => {
    const built = await forked();
    const { onFork, refresh } = writerOn(built, 9);
    await refresh();
    expect(onFork).toHaveBeenCalledWith(built.base.id, false);
    const { names, states } = await built.question();
    built.store.snapshotOf(later, { ordinal: 1 });
    expect(await built.stateAt('latest')).toBe(later);
    expect(await Promise.all(names.map(built.stateAt))).toEqual(states);
  });
});

test.each([
  ['one branch', true],
  ['both branches', false],
])('S38: the writer notices an unconfirmed snapshot on %s', async (_, isOnOne) => {
  const built = await trunk();
  const { store, base } = built;
  const unconfirmed = store.snapshotOf('abc', { isUnconfirmed: true });
  await store.write(unconfirmed, 'abc|xy');
  await store.write(isOnOne ? base : unconfirmed, 'abc|de|fg');
  const { onFork, refresh } = writerOn(built, 9);
  await refresh();
  expect(onFork).toHaveBeenCalledWith(base.id, isOnOne);
});

test('S38: an unconfirmed snapshot explains no fork once a later one is confirmed', async () => {
  const built = await trunk();
  const { store } = built;
  await store.write(store.snapshotOf('abc', { isUnconfirmed: true }), 'abc|d');
  await store.write(store.snapshotOf('abcd'), 'abcd|e');
  await store.write(store.snapshotOf('abcde'), 'abcde|f|GH');
  // The listing hid "GH" after a revert, so this snapshot has the same ordinal.
  await store.write(store.snapshotOf('abcdefx'), 'abcdefx|yz');
  const { onFork, refresh } = writerOn(built, 9);
  await refresh();
  expect(onFork).toHaveBeenCalledWith(built.base.id, false);
});

describe('S37: the warning about a revert', () => {
  const listRanges = 'snapshot list --ranges';

  /** Starts the next ordinal. Returns a function that waits, and gives the warning's command. */
  function watchAfterRevert({ store }: Trunk) {
    const { lineage, takenAt } = store.snapshotOf('abcdefxyzw', { ordinal: 1 });
    let nowMs = 0;
    const watch = new RollbackWatch({ nowMs: () => nowMs, wallTime: () => new Date(takenAt) });
    return async (waitMs = 0) => {
      nowMs += waitMs;
      await watch.refresh(store.view, (await store.reader()).listing, { lineage, signal });
      return /"e2d ([^"]+)"/.exec(watch.warnings.join())?.[1];
    };
  }

  test.each([
    ['GH', 'verified'],
    ['GH', 'unverified'],
    ['GH', 'pending'],
    ['GHIJKL', 'verified'],
    ['GHIJKL', 'unverified'],
  ] as const)('names no snapshot from after the revert: %s, %s', async (discarded, kind) => {
    const built = await trunk();
    const { store, base } = built;
    await store.write(base, 'abc|def');
    await store.write(base, `abcdef|${discarded}`, kind);
    await store.write(store.snapshotOf('abcdefx'), 'abcdefx|yz');
    expect(await watchAfterRevert(built)()).toBe(listRanges);
  });

  test('names no restore that would leave out unverified writes', async () => {
    const built = await trunk();
    const { store, base } = built;
    await store.write(base, 'abc|def');
    await store.write(base, 'abcdef|GH', 'unverified');
    expect(await watchAfterRevert(built)()).toBe(listRanges);
    expect(await built.stateAt(`${base.id}@latest`)).toBe('abcdef');
  });

  test('names the discarded writes only while the change logs show no fork', async () => {
    const built = await trunk();
    await built.store.write(built.base, 'abc|defGH');
    const commandAfter = watchAfterRevert(built);
    const listLogs = vi.spyOn(BackupReader.prototype, 'listLogs');
    onTestFinished(() => listLogs.mockRestore());
    listLogs.mockRejectedValueOnce(new Error('The backup store is down.'));
    expect([await commandAfter(), await commandAfter(29_000)]).toEqual([listRanges, listRanges]);
    const point = (await commandAfter(1_000)).replace('restore ', '');
    expect(await built.stateAt(point)).toBe('abcdefGH');
    await built.store.write(built.base, 'abc|defx');
    expect(await commandAfter(60_000)).toBe(listRanges);
  });
});

test('S35: a node that lists only the other branch refuses the name', async () => {
  const { store, base, question } = await trunk();
  await store.write(base, 'abc|d|e');
  const hidden = store.segmentKey(base, 4);
  await store.write(base, 'abc|xy');
  const { restorePoints } = await store.restore('latest').catch((error) => error);
  await store.lose(hidden);
  expect((await question(restorePoints[1])).message).toContain('lists no branch');
});

test('S35: a later raft term with an earlier revision is a fork', async () => {
  const { store, question } = await trunk();
  await store.write(store.snapshotOf('abcdef'), 'abcdef|g');
  store.snapshotOf('abcx', { raftTerm: 99 });
  expect((await question()).states).toEqual(['abcx', 'abcdefg']);
});

test.each([{ raftTerm: 99 }, { raftIndex: 999 }])(
  'S35: branches without a common revision are told apart by %o',
  async (position) => {
    const { store, question } = await trunk();
    store.snapshotOf('abcdefg');
    store.snapshotOf('abcx', position);
    store.snapshotOf('abcxy', position);
    expect(await question()).toMatchObject({
      code: 'E2D_CHAIN_FORKED',
      states: ['abcxy', 'abcdefg'],
    });
  },
);

test('S35: the ordinal after an unreadable snapshot also settles a fork', async () => {
  const built = await trunk();
  const { store, base } = built;
  await store.write(base, 'abc|def');
  store.snapshotOf('abcx', { ordinal: 1_000 });
  const warnings = [expect.stringContaining('The backup has forked')];
  expect(await store.restore('latest')).toMatchObject({ state: 'abcx', warnings });
  expect((await readBackupEnd(store.view, base.lineage, { signal }))?.isRestorable).toBe(true);
  const { onFork, refresh } = writerOn(built, 4);
  await refresh();
  await refresh();
  expect(onFork).not.toHaveBeenCalled();
});

test('S35: the name of a branch also selects its revisions in earlier logs', async () => {
  const { store, base, stateAt, question } = await trunk();
  await store.write(base, 'abc|defg');
  await store.write(base, 'abc|xy');
  await store.write(store.snapshotOf('abcxy'), 'abcxy|z');
  const names = (await question()).names.map((name) => name.replace(/.*@\d+/, `${base.id}@4`));
  expect(await Promise.all(names.map(stateAt))).toEqual(['abcx', 'abcd']);
});

test('S35: an unverified branch is not hidden by a longer one', async () => {
  const { store, base, question } = await trunk();
  await store.write(base, 'abc|def');
  await store.write(base, 'abc|x', 'unverified');
  expect((await question()).states).toEqual(['abcdef', 'abc', 'abcx']);
});

describe('S35: pending changes in a forked backup', () => {
  async function forked() {
    const built = await trunk();
    await built.store.write(built.base, 'abc|def');
    await built.store.write(built.base, 'abc|x');
    await built.store.write(built.base, 'abcx|y|z', 'pending');
    return built;
  }

  test('are offered last', async () => {
    const { question } = await forked();
    expect((await question()).states).toEqual(['abcx', 'abcdef', 'abcxyz']);
  });

  test('are verified if another writer has stored them with digests', async () => {
    const { store, base, question } = await trunk();
    await store.write(base, 'abc|def');
    await store.write(base, 'abc|x|y');
    store.note(base, 'abcx', 'pending');
    expect((await question()).states).toEqual(['abcxy', 'abcdef']);
  });

  test('are refused for a time, with the last verified point of their own branch', async () => {
    const { store } = await forked();
    // The last change was written at second 18.
    const point = { kind: 'time', timeMs: second(18) } as const;
    expect(await (await store.reader()).plan(point, seeker)).toMatchObject({
      message: expect.stringContaining('verified only up to revision 4.'),
      nearest: [4, 6].map((revision) => ({ revision, branch: expect.any(String) })),
    });
  });
});

test('one history with other boundaries is no fork, and is compared only once', async () => {
  const built = await trunk();
  const { store, base, stateAt } = built;
  await store.write(base, 'abc|de|fg');
  await store.write(base, 'abc|d|ef');
  await store.write(store.snapshotOf('abcde'), 'abcde|fgh');
  expect(await stateAt('latest')).toBe('abcdefgh');
  const { onFork, refresh } = writerOn(built, 8);
  await refresh();
  const read = vi.spyOn(store.objects, 'read');
  await refresh();
  expect(read.mock.calls.filter(([key]) => key.startsWith('e2d.chain'))).toEqual([]);
  expect(onFork).not.toHaveBeenCalled();
});

test.each([
  [2, 1],
  [3, 0],
])(
  'S35: a store ahead of etcd is a fork if etcd stays behind: revision %i',
  async (revision, forks) => {
    const { now, onFork, refresh } = writerOn(await trunk(), 2);
    await refresh();
    now.revision = revision;
    await refresh();
    expect(onFork).toHaveBeenCalledTimes(forks);
  },
);
