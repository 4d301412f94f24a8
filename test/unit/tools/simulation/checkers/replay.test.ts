import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { DriverEntry } from '../../../../../src/cluster/shared/effects.ts';
import { ReplayChecker } from '../../../../../src/tools/simulation/checkers/replay.ts';
import { Coverage } from '../../../../../src/tools/simulation/coverage.ts';
import type { World } from '../../../../../src/tools/simulation/world.ts';
import { machineAt, settledWorld } from './run-world.ts';

describe('replay of the recorded steps', () => {
  let world: World;

  let recorded: readonly DriverEntry[];

  beforeAll(async () => {
    ({ world } = await settledWorld());
    machineAt(world, 0).killE2d();
    await world.time.runUntil(20_000);
    recorded = [...(machineAt(world, 1).e2dProcess?.entries ?? [])];
  });

  beforeEach(() => {
    machineAt(world, 1).e2dProcess?.entries.splice(0, Number.POSITIVE_INFINITY, ...recorded);
  });

  function replayViolations(): readonly string[] {
    const checker = new ReplayChecker(new Coverage());
    checker.finish(world);
    expect(new Set(checker.violations.map(({ rule }) => rule)).size).toBeLessThanOrEqual(1);
    return checker.violations.map(({ rule, sentence }) => `${rule} ${sentence}`);
  }

  /** Changes the first entry of n2 that matches the condition, and returns its sequence number. */
  function editEntry(
    matches: (entry: DriverEntry) => boolean,
    change: (entry: DriverEntry) => DriverEntry,
  ): number {
    const entries = machineAt(world, 1).e2dProcess?.entries ?? [];
    const at = entries.findIndex(matches);
    const entry = entries[at];
    if (entry === undefined) throw new Error('there is no such entry');
    entries[at] = change(entry);
    return entry.seq;
  }

  const isFirstProbe = ({ event }: DriverEntry) => event.type === 'etcd.probed';
  const startsEffect = ({ effects }: DriverEntry) => effects.some(({ kind }) => kind === 'start');
  const later = (entry: DriverEntry) => entry.seq > 3;

  test('accepts an unmodified recording of every run of every node', () => {
    expect(machineAt(world, 0).processes).toHaveLength(2);
    expect(replayViolations()).toEqual([]);
  });

  test('reports a different state, with the number of its entry', () => {
    const stale = machineAt(world, 1).e2dProcess?.entries[0]?.snapshot;
    const seq = editEntry(
      (entry) => entry.snapshot.value !== stale?.value && later(entry) && startsEffect(entry),
      (entry) => ({ ...entry, snapshot: stale ?? entry.snapshot }),
    );
    expect(replayViolations()).toEqual([
      expect.stringContaining(`replay n2 diverges at entry ${seq} `),
    ]);
  });

  test('reports one missing effect', () => {
    const seq = editEntry(startsEffect, (entry) => ({ ...entry, effects: entry.effects.slice(1) }));
    expect(replayViolations()).toEqual([expect.stringContaining(`entry ${seq} `)]);
  });

  test('reports an entry whose effects are all missing', () => {
    const without = editEntry(startsEffect, (entry) => ({ ...entry, effects: [] }));
    expect(replayViolations()).toEqual([expect.stringContaining(`entry ${without} `)]);
  });

  test('reports an extra effect', () => {
    const seq = editEntry(
      ({ effects }) => effects.length === 0,
      (entry) => ({ ...entry, effects: [{ kind: 'stop', id: 'invented' }] }),
    );
    expect(replayViolations()).toEqual([expect.stringContaining(`entry ${seq} `)]);
  });

  test('reports an effect with a different input', () => {
    const seq = editEntry(startsEffect, (entry) => ({
      ...entry,
      effects: entry.effects.map((effect) =>
        effect.kind === 'start' ? { ...effect, input: { reason: 'another' } } : effect,
      ),
    }));
    expect(replayViolations()).toEqual([expect.stringContaining(`entry ${seq} `)]);
  });

  test('reports a missing event', () => {
    const { entries } = machineAt(world, 1).e2dProcess ?? { entries: [] };
    const at = entries.findIndex(({ event }) => event.type === 'xstate.done.actor.prepare');
    expect(at).toBeGreaterThan(-1);
    entries.splice(at, 1);
    expect(replayViolations()).toEqual([
      expect.stringMatching(/^replay n2 diverges at entry \d+ /),
    ]);
  });

  test('detects a changed event payload in the final context at the latest', () => {
    const entries = machineAt(world, 1).e2dProcess?.entries ?? [];
    const at = entries.findLastIndex(isFirstProbe);
    const entry = entries[at];
    if (entry === undefined) throw new Error('etcd was never probed');
    const event = JSON.parse(JSON.stringify(entry.event).replace(/"revision":\d+/, '"revision":1'));
    entries[at] = { ...entry, event };
    expect(replayViolations()).toEqual(['replay n2 ends with a different context']);
  });

  test('reports values that are not plain data, because a recording cannot hold them', () => {
    const entries = machineAt(world, 1).e2dProcess?.entries ?? [];
    const at = entries.findLastIndex(isFirstProbe);
    const entry = entries[at];
    if (entry === undefined) throw new Error('etcd was never probed');
    const { probe } = entry.snapshot.context;
    const context = { ...entry.snapshot.context, probe: { ...probe, alarms: new Set(['x']) } };
    entries.push({ ...entry, snapshot: Object.assign({}, entry.snapshot, { context }) });
    expect(replayViolations()).toEqual(['replay n2 ends with a different context']);
  });
});
