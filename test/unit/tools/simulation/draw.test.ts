import { describe, expect, test } from 'vitest';
import { drawScenario, healAtMs } from '../../../../src/tools/simulation/draw.ts';
import { type Fault, faultKinds } from '../../../../src/tools/simulation/faults.ts';

const scenarios = Array.from({ length: 500 }, (_, at) => drawScenario(at + 1));
const faults = scenarios.flatMap((scenario) => scenario.faults);

const setOf = <T>(values: readonly T[]) => [...new Set(values)].sort();

describe('the scenario generated from a seed', () => {
  test('is deterministic, and differs between seeds', () => {
    expect(drawScenario(12)).toEqual(drawScenario(12));
    const texts = scenarios.map(({ draft, faults: list }) => JSON.stringify([draft, list]));
    expect(new Set(texts).size).toBe(scenarios.length);
  });

  test('is plain data that survives JSON serialisation', () => {
    for (const scenario of scenarios) {
      expect(JSON.parse(JSON.stringify(scenario))).toEqual(scenario);
    }
  });

  test('covers every kind of fault and every cluster size', () => {
    expect(setOf(faults.map(({ kind }) => kind))).toEqual([...faultKinds].sort());
    expect(setOf(scenarios.map(({ draft }) => draft.size))).toEqual([1, 3, 5]);
  });

  test('varies the cluster settings', () => {
    const varied = (of: (draft: (typeof scenarios)[number]['draft']) => unknown) =>
      setOf(scenarios.map(({ draft }) => of(draft))).length;
    expect(varied(({ healthCheckTimeoutMs }) => healthCheckTimeoutMs)).toBeGreaterThan(1);
    expect(varied(({ learnerTimeoutMs }) => learnerTimeoutMs)).toBeGreaterThan(1);
    expect(varied(({ bootstrapTimeoutMs }) => bootstrapTimeoutMs)).toBeGreaterThan(1);
    expect(varied(({ onExit }) => onExit)).toBe(2);
    const caps = scenarios.map(({ draft }) => draft.maxRemovalsPerHour);
    expect(caps).toContain(0);
    expect(Math.max(...caps)).toBeGreaterThan(1);
  });

  test('varies the number of faults, and always has at least one', () => {
    const counts = scenarios.map((scenario) => scenario.faults.length);
    expect(Math.min(...counts)).toBeGreaterThan(0);
    expect(Math.max(...counts)).toBeGreaterThanOrEqual(3 * Math.min(...counts));
  });

  test('has its own mix of faults: a busy seed omits some kinds and repeats others', () => {
    const busy = scenarios.filter((scenario) => scenario.faults.length >= 12);
    const kindsOf = busy.map((scenario) => setOf(scenario.faults.map(({ kind }) => kind)).length);
    expect(busy.length).toBeGreaterThan(20);
    expect(Math.max(...kindsOf)).toBeLessThan(faultKinds.length / 2);
    expect(busy.some((scenario, at) => (kindsOf[at] ?? 0) < scenario.faults.length)).toBe(true);
  });

  test('is sorted by time, and each fault has a duration and ends by the healing time', () => {
    for (const { faults: list } of scenarios) {
      expect(list.map(({ atMs }) => atMs)).toEqual(
        list.map(({ atMs }) => atMs).sort((a, b) => a - b),
      );
    }
    expect(Math.min(...faults.map(({ atMs }) => atMs))).toBeGreaterThanOrEqual(0);
    expect(Math.min(...faults.map(({ forMs }) => forMs))).toBeGreaterThan(0);
    expect(Math.max(...faults.map(({ atMs, forMs }) => atMs + forMs))).toBeLessThanOrEqual(
      healAtMs,
    );
  });

  test('targets at least one existing machine per fault, without duplicates', () => {
    for (const { draft, faults: list } of scenarios) {
      for (const { machines } of list) {
        expect(machines.length).toBeGreaterThan(0);
        expect(new Set(machines).size).toBe(machines.length);
        expect(Math.min(...machines)).toBeGreaterThanOrEqual(0);
        expect(Math.max(...machines)).toBeLessThan(draft.size);
      }
    }
    expect(setOf(faults.map(({ machines }) => machines.length)).length).toBeGreaterThan(2);
  });

  test('has a second deployment in about a quarter of the seeds', () => {
    const plans = scenarios.flatMap(({ second }) => second ?? []);
    expect(setOf(plans.map(({ kind }) => kind))).toEqual(['copy', 'old-volumes']);
    expect(plans.length / scenarios.length).toBeCloseTo(0.25, 1);
  });

  test('has an Auto Scaling group in about a tenth of the seeds, with every activity', () => {
    const inGroup = scenarios.filter(({ group }) => group);
    expect(inGroup.length / scenarios.length).toBeCloseTo(0.1, 1);
    const activities = inGroup.flatMap(({ group }) => group?.activities ?? []);
    expect(setOf(activities.map(({ kind }) => kind))).toEqual(['rebalance', 'refresh', 'scale-in']);
    expect(setOf(inGroup.map(({ draft }) => draft.onExit))).toEqual(['stop-etcd']);
  });

  test.each([
    ['image-replaced', 0.12],
    ['value-damaged', 0.09],
    ['writes-skipped', 0.03],
    ['damage-copied', 0.02],
  ])('has %s in some seeds, which changes nothing else about them', (added, share) => {
    const isAdded = ({ kind }: Fault) => kind === added;
    const affected = scenarios.filter((scenario) => scenario.faults.some(isAdded));
    expect(affected.length / scenarios.length).toBeCloseTo(share, 1);
    const otherKinds = faultKinds.filter((kind) => kind !== added);
    for (const scenario of affected) {
      const others = scenario.faults.filter((fault) => !isAdded(fault));
      expect({ ...scenario, faults: others }).toEqual(drawScenario(scenario.seed, otherKinds));
    }
  });

  test('gives a copy a backup store, and old volumes a gossip label', () => {
    for (const { draft, second } of scenarios) {
      if (second?.kind === 'copy') expect(draft.snapshots).not.toBeNull();
      if (second?.kind === 'old-volumes') expect(draft.gossipLabel).toBeDefined();
    }
  });

  test('covers the whole range of strengths', () => {
    const tenths = setOf(faults.map(({ strength }) => Math.floor(strength * 10)));
    expect(tenths).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  });
});
