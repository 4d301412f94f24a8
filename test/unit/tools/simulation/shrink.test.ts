import { describe, expect, test } from 'vitest';
import type { Scenario } from '../../../../src/tools/simulation/draw.ts';
import type { Fault } from '../../../../src/tools/simulation/faults.ts';
import { shrink } from '../../../../src/tools/simulation/shrink.ts';
import { defaultSettings } from './checkers/run-world.ts';
import { scriptedResult, violation } from './scripted-result.ts';

/** A scenario with `count` faults, each identified by its time. */
function scenarioOf(count: number): Scenario {
  const faults = Array.from(
    { length: count },
    (_, atMs): Fault => ({ kind: 'crash-e2d', atMs, forMs: 1, machines: [0], strength: 0.5 }),
  );
  return { seed: 7, draft: defaultSettings, faults };
}

/** Shrinks a scenario that violates S11 whenever `fails` holds for the remaining faults. */
async function shrinkWhile(count: number, fails: (left: readonly number[]) => boolean) {
  const progress: number[] = [];
  const failed = scriptedResult({ violations: [violation('S11', 'at first')] });
  const { scenario, result, runs } = await shrink(scenarioOf(count), failed, {
    onRun: (left) => void progress.push(left),
    run: async ({ faults }) => {
      const isBroken = fails(faults.map(({ atMs }) => atMs));
      const left = faults.length;
      return scriptedResult({
        violations: isBroken ? [violation('S11', `with ${left}`)] : [violation('S14', 'another')],
      });
    },
  });
  return { left: scenario.faults.map(({ atMs }) => atMs), scenario, result, runs, progress };
}

describe('shrinking', () => {
  test('finds the one relevant fault in a few runs', async () => {
    const { left, result, runs } = await shrinkWhile(16, (faults) => faults.includes(11));
    expect(left).toEqual([11]);
    expect(result.violations).toEqual([violation('S11', 'with 1')]);
    expect(runs).toBeLessThan(16);
  });

  test('keeps faults that only matter together, in their order', async () => {
    const { left } = await shrinkWhile(13, (faults) =>
      [2, 3, 12].every((one) => faults.includes(one)),
    );
    expect(left).toEqual([2, 3, 12]);
  });

  test('keeps no faults if the rule is violated without any', async () => {
    const { left, scenario } = await shrinkWhile(7, () => true);
    expect(left).toEqual([]);
    expect(scenario).toEqual({ ...scenarioOf(7), faults: [] });
  });

  test('keeps all faults and the original result if each fault matters', async () => {
    const { left, result } = await shrinkWhile(5, (faults) => faults.length === 5);
    expect(left).toHaveLength(5);
    expect(result.violations).toEqual([violation('S11', 'at first')]);
  });

  test('repeats until no fault can be dropped, even one that was needed at first', async () => {
    // The first fault can be dropped only after the third.
    const failing = ['0,1,2,3', '0,1,3', '1,3'];
    const { left } = await shrinkWhile(4, (faults) => failing.includes(faults.join()));
    expect(left).toEqual([1, 3]);
  });

  test('does not accept a violation of a different rule', async () => {
    const { left } = await shrinkWhile(4, () => false);
    expect(left).toEqual([0, 1, 2, 3]);
  });

  test('does not trade a safety violation for a failure to recover', async () => {
    const failed = scriptedResult({ violations: [violation('S28'), violation('S1')] });
    const run = async () => scriptedResult({ violations: [violation('S28')] });
    expect((await shrink(scenarioOf(2), failed, { run })).scenario.faults).toHaveLength(2);
  });

  test('reports the number of faults before each run', async () => {
    const { progress, runs } = await shrinkWhile(4, () => false);
    expect(progress).toHaveLength(runs);
    expect(progress).toEqual([2, 2, 3, 3, 3, 3]);
  });

  test('needs no custom runner, and makes no run for a scenario without faults', async () => {
    const failed = scriptedResult({ violations: [violation('S11')] });
    const { left, runs } = await shrink({ ...scenarioOf(0), faults: [] }, failed, {
      onRun: () => undefined,
    }).then(({ scenario, runs: count }) => ({ left: scenario.faults, runs: count }));
    expect([left, runs]).toEqual([[], 0]);
  });
});
