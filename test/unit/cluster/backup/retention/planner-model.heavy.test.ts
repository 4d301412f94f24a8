import { expect, test } from 'vitest';
import { historiesOfLineage } from '../../../../../machines/backup/graph/histories.ts';
import { rangesOf } from '../../../../../machines/backup/planner/ranges.ts';
import type { RestorePlan, RestoreRequest } from '../../../../../machines/backup/planner/types.ts';
import type { SnapshotRecord } from '../../../../../machines/backup/snapshot-record.ts';
import { restoreTestKey } from '../../../../../src/cluster/backup/listing/layout.ts';
import { pruneStore } from '../../../../../src/cluster/backup/retention/prune.ts';
import { BackupFixture, second, type Write } from '../../../../support/built-backup.ts';
import { randomRuns } from '../../../../support/samples.ts';
import { buildRestoreTest } from '../listing/build-entries.ts';

/** A revision that the cluster reached, and every write that it held then. */
interface State {
  readonly lineage: string;
  readonly revision: number;
  readonly sinceMs: number;
  readonly writes: string;
}

/** A cluster and its backup, which random events act on. It shares no logic with the planner. */
class World {
  readonly store = new BackupFixture();
  readonly states: State[] = [{ lineage: 'l0', revision: 1, sinceMs: second(0), writes: '' }];
  readonly snapshots: SnapshotRecord[] = [];
  readonly segments: { key: string; first: number; last: number }[] = [];
  /** Times at which the store noted the cluster's revision. */
  readonly noted: { revision: number; atMs: number }[] = [];
  /** Revisions that some log recorded late, so that their times are only spans. */
  readonly late = new Set<number>();
  seconds = 0;
  #seed: number;
  #parent: SnapshotRecord['parent'] = null;
  #users = 0;
  #followed: SnapshotRecord | null = null;
  #spool: Write[] = [];

  constructor(seed: number) {
    this.#seed = seed * 7_919;
  }

  below(limit: number): number {
    this.#seed = (this.#seed * 48_271) % 2_147_483_647;
    return this.#seed % limit;
  }

  get now(): State {
    return this.states[this.states.length - 1];
  }

  stateOf(revision: number): State | undefined {
    return this.states.find((state) => state.revision === revision);
  }

  write({ isSeenLate = false } = {}): void {
    const { lineage, revision, writes } = this.now;
    const [value, sinceMs] = [`w${this.states.length} `, second(this.seconds)];
    this.states.push({ lineage, revision: revision + 1, sinceMs, writes: writes + value });
    const slackMs = isSeenLate ? 1_500 : 0;
    if (isSeenLate) this.late.add(revision + 1);
    this.#spool.push({ value, seen: { fromMs: sinceMs - slackMs, toMs: sinceMs + slackMs } });
  }

  /** Uploads the spool, or an idle record. Long periods without this model store outages. */
  async upload(): Promise<void> {
    const [followed, writes, { revision }] = [this.#followed, this.#spool, this.now];
    if (followed === null) return;
    this.#spool = [];
    if (writes.length > 0) {
      const key = await this.store.segment(followed, writes);
      this.segments.push({ key, first: revision - writes.length + 1, last: revision });
      return;
    }
    this.store.record(followed, { kind: 'idle', atMs: second(this.seconds) });
    this.noted.push({ revision, atMs: second(this.seconds) });
  }

  snapshot({ startsLog = true, usersChanged = false } = {}): void {
    const { lineage, revision } = this.now;
    if (usersChanged) this.#users += 1;
    const takenAtMs = second(this.seconds);
    const facts = { lineage, parent: this.#parent, takenAtMs, raftIndex: this.seconds };
    const trigger = startsLog ? 'interval' : 'request';
    const record = this.store.snapshot(revision, {
      ...facts,
      trigger,
      usersMark: `${this.#users}`,
    });
    this.snapshots.push(record);
    this.noted.push({ revision, atMs: takenAtMs });
    if (startsLog) [this.#followed, this.#spool] = [record, []];
  }

  crash(): void {
    this.#followed = null;
  }

  async loseSegment(): Promise<void> {
    const [lost] = this.segments.splice(this.below(this.segments.length + 1), 1);
    if (lost !== undefined) await this.store.lose(lost.key);
  }

  /** Restores any stored point of any lineage, so it can also undo a restore. */
  restore({ isTotalLoss = false } = {}): void {
    const { lineage, revision } = this.now;
    const stored = this.states.filter((state) => this.covers(state.revision));
    const source = isTotalLoss
      ? stored.findLast((state) => state.lineage === lineage)
      : stored[this.below(stored.length)];
    if (source === undefined || (isTotalLoss && source.revision !== this.newestStored)) return;
    const base = this.snapshots.findLast(
      (one) => one.lineage === source.lineage && one.revision <= source.revision,
    );
    const origin = {
      lineage: source.lineage,
      snapshotId: base?.id ?? '',
      revision: source.revision,
    };
    this.#parent = isTotalLoss ? origin : { ...origin, replaces: lineage };
    const next = (Math.floor(revision / 1e9) + 1) * 1e9;
    this.states.push({
      ...source,
      lineage: `l${next / 1e9}`,
      revision: next,
      sinceMs: second(this.seconds),
    });
    this.crash();
    // Clients write before the first snapshot of the new lineage.
    for (const step of [() => this.write(), () => this.snapshot()]) {
      this.seconds += 4;
      step();
    }
  }

  has(revision: number): boolean {
    return this.segments.some(({ first, last }) => first <= revision && revision <= last);
  }

  covers(revision: number): boolean {
    if (this.snapshots.some((snapshot) => snapshot.revision === revision)) return true;
    return this.has(revision) && this.covers(revision - 1);
  }

  coversTime(timeMs: number, { revision }: State): boolean {
    const notes = this.noted.filter((note) => note.revision === revision);
    const isTimed = (one: number) => this.has(one) && !this.late.has(one);
    const hasBegun = isTimed(revision) || notes.some(({ atMs }) => atMs + 1_000 <= timeMs);
    const hasLasted = isTimed(revision + 1) || notes.some(({ atMs }) => atMs >= timeMs);
    return this.covers(revision) && hasBegun && hasLasted;
  }

  get newestStored(): number {
    const revisions = [
      ...this.segments.map(({ last }) => last),
      ...this.noted.map(({ revision }) => revision),
    ];
    return Math.max(...revisions);
  }
}

async function randomWorld(seed: number, requests = 4): Promise<World> {
  const world = new World(seed);
  const events: readonly (readonly [number, () => unknown])[] = [
    [40, () => world.write()],
    [4, () => world.write({ isSeenLate: true })],
    [30, () => world.upload()],
    [4, () => world.snapshot()],
    [requests, () => world.snapshot({ startsLog: false })],
    [3, () => world.snapshot({ startsLog: world.below(2) === 0, usersChanged: true })],
    [2, () => world.crash()],
    [3, () => world.loseSegment()],
    [2, () => world.restore()],
    [2, () => world.restore({ isTotalLoss: true })],
  ];
  const deck = events.flatMap(([weight, event]) => Array(weight).fill(event));
  world.snapshot();
  for (let step = 0; step < 70; step += 1) {
    world.seconds += 4;
    await deck[world.below(deck.length)]();
  }
  return world;
}

const seeds = Array.from({ length: randomRuns(120) }, (_, index) => index + 1);

test.each(seeds)(
  'S26: seed %i: every answer is exact, and only uncovered points are refused',
  async (seed) => {
    const world = await randomWorld(seed);
    let backup = await world.store.reader();
    const seeker = {
      lineages: [world.now.lineage],
      isLineageCertain: seed % 2 === 0,
      etcdVersion: '3.6.14',
    };
    const writesOf = async ({ entry, ranges }: RestorePlan) => {
      let writes = entry.kind === 'e2d' ? world.stateOf(entry.record.revision)?.writes : undefined;
      for await (const { events } of backup.changes(ranges)) {
        for (const event of events)
          if (event.kind === 'put') writes += Buffer.from(event.value).toString();
      }
      return writes;
    };
    const check = async (request: RestoreRequest, state: State | undefined, isCovered: boolean) => {
      // A new reader has listed nothing yet, and a reused one has listed more than it needs.
      if (world.below(4) === 0) backup = await world.store.reader();
      const outcome = await backup.plan(request, seeker);
      const label = JSON.stringify(request);
      if (outcome.kind === 'plan') {
        expect([outcome.revision, await writesOf(outcome)], label).toEqual([
          state?.revision,
          state?.writes,
        ]);
        return;
      }
      expect(isCovered, `${label}: ${outcome.message}`).toBe(false);
      expect(outcome.nearest.length, label).toBeGreaterThan(0);
      for (const { revision } of outcome.nearest) expect(world.covers(revision), label).toBe(true);
    };
    const { newestStored } = world;
    await check({ kind: 'latest' }, world.stateOf(newestStored), world.covers(newestStored));
    for (const { revision } of [...world.states, { revision: world.now.revision + 1 }]) {
      await check({ kind: 'revision', revision }, world.stateOf(revision), world.covers(revision));
    }
    const histories = historiesOfLineage(backup.listing.entries, world.now.lineage);
    for (const { lineage } of histories) await backup.listLogs(lineage);
    const ranges = histories.flatMap((one) =>
      rangesOf(one, backup.contents, backup.requester(seeker)),
    );
    const listed = ranges.flatMap(({ fromRevision, toRevision }) =>
      Array.from({ length: toRevision - fromRevision + 1 }, (_, index) => fromRevision + index),
    );
    expect(listed.sort((a, b) => a - b)).toEqual(
      world.states.map(({ revision }) => revision).filter((revision) => world.covers(revision)),
    );
    for (let query = 0; query < 50; query += 1) {
      const timeMs = second(-2) + world.below((world.seconds + 10) * 1_000);
      const state = world.states.findLast(({ sinceMs }) => sinceMs <= timeMs);
      await check(
        { kind: 'time', timeMs },
        state,
        state !== undefined && world.coversTime(timeMs, state),
      );
    }
  },
);

/** In seed 56, the first round prunes the only scheduled snapshot before a gap. */
test.each([...new Set([...seeds.slice(0, randomRuns(60)), 56])])(
  'S30: seed %i: pruning changes no answer inside the window',
  async (seed) => {
    const world = await randomWorld(seed, 20);
    const { store, snapshots, states, now } = world;
    const [nowMs, windowMs] = [second(world.seconds), (20 + world.below(200)) * 1_000];
    const first = Math.max(
      0,
      states.findLastIndex(({ sinceMs }) => sinceMs <= nowMs - windowMs),
    );
    const requests: RestoreRequest[] = [
      { kind: 'latest' },
      ...states.slice(first + 1).map(({ revision }) => ({ kind: 'revision', revision }) as const),
      ...Array.from(
        { length: 40 },
        () => ({ kind: 'time', timeMs: nowMs - world.below(windowMs) }) as const,
      ),
    ];
    const answers = async () => {
      const backup = await store.reader();
      const found: (string | null)[] = [];
      for (const request of requests) {
        const plan = await backup.plan(request, { lineages: [], etcdVersion: '3.6.14' });
        const isPlan = plan.kind === 'plan' && plan.entry.kind === 'e2d';
        found.push(isPlan ? `${plan.revision}, warnings: ${plan.warnings.length}` : null);
      }
      return found;
    };
    const before = await answers();
    const prunesAncestors = seed % 2 === 0;
    const testKey = restoreTestKey(snapshots[snapshots.length - 1].id, nowMs);
    store.objects.put(testKey, JSON.stringify(buildRestoreTest('proven')));
    const policy = { allMs: 0, hourlyMs: windowMs, dailyMs: 0, count: null, prunesAncestors };
    const lineages = prunesAncestors ? [now.lineage] : new Set(states.map((one) => one.lineage));
    const { signal } = new AbortController();
    // The second round sees what the first one left.
    for (const lineage of [...lineages, ...lineages]) {
      await pruneStore(store.view.catalogue, { lineage, policy, nowMs, force: true, signal });
    }
    const after = await answers();
    for (const [index, answer] of before.entries()) {
      if (answer !== null) expect(after[index], JSON.stringify(requests[index])).toBe(answer);
    }
  },
);

test('S30: requested snapshots stay in the window if continuous backup is turned off', async () => {
  const store = new BackupFixture();
  store.snapshot(10, { trigger: 'interval', usersMark: 'a' });
  for (const revision of [20, 30, 60, 70])
    store.snapshot(revision, { trigger: 'request', usersMark: 'a' });
  const { lineage } = store.snapshot(90, { trigger: 'interval' });
  const policy = { allMs: 0, hourlyMs: 40_000, dailyMs: 0, count: null };
  const { signal } = new AbortController();
  for (const round of ['first', 'second']) {
    await pruneStore(store.view.catalogue, {
      lineage,
      policy,
      nowMs: second(95),
      force: true,
      signal,
    });
    const { entries } = (await store.reader()).listing;
    expect(
      entries.map(({ record }) => record.revision),
      round,
    ).toEqual([90, 70, 60, 30, 20]);
  }
});
