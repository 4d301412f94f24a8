import { isDeepStrictEqual } from 'node:util';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { type AnyStateNode, createMachine } from 'xstate';
import { chartNames, charts } from '../../../../machines/index.ts';
import type { ChartInput } from '../../../../machines/runtime/chart-input.ts';
import { runInPlace } from '../../../../machines/runtime/in-place.ts';
import { type Action, runInXState, startChart } from '../../../../machines/runtime/run-chart.ts';
import { drawScenario } from '../../../../src/tools/simulation/draw.ts';
import { FaultSchedule } from '../../../../src/tools/simulation/fault-schedule.ts';
import { Trace } from '../../../../src/tools/simulation/trace.ts';
import { World } from '../../../../src/tools/simulation/world.ts';
import { readScenario, recordingSets } from '../../../replay/read-story.ts';
import { scenarioNames } from '../../../replay/stories.ts';
import { autoScalingWalks } from '../../../support/auto-scaling-walks.ts';
import { backupOnlyWalks } from '../../../support/backup-only-walks.ts';
import { backupWalks } from '../../../support/backup-walks.ts';
import { chartScenarios } from '../../../support/chart-walks.ts';
import { installedEtcdWalks } from '../../../support/installed-etcd-walks.ts';

type Result = NonNullable<ReturnType<typeof runInPlace>>;

/** Every input that the runtime has handled in place during the current test. */
const handled = vi.hoisted((): [ChartInput, Result][] => []);
/** The charts that got an input. Some have only transitions with a target. */
const reached = vi.hoisted(() => new Set<string>());

vi.mock('../../../../machines/runtime/in-place.ts', async (importOriginal) => {
  const original = await importOriginal<{ runInPlace: typeof runInPlace }>();
  const recording = (input: ChartInput) => {
    reached.add(input.snapshot.machine.id);
    const result = original.runInPlace(input);
    if (result !== null) handled.push([input, result]);
    return result;
  };
  return { ...original, runInPlace: recording };
});

afterEach(() => void handled.splice(0));

const plain = (actions: readonly Action[]) => actions.map(({ type, params }) => ({ type, params }));

/** Gives all those inputs to XState too. */
function compareWithXState(): void {
  for (const [input, { context, actions }] of handled) {
    const { snapshot, event } = input;
    const [after, expected] = runInXState(input);
    const staysPut = after._nodes === snapshot._nodes && after.children === snapshot.children;
    const own = { staysPut: true, context, actions: plain(actions) };
    const reference = { staysPut, context: after.context, actions: plain(expected) };
    // `expect` is too slow to call for each input.
    if (isDeepStrictEqual(own, reference)) continue;
    expect(own, `${event.type} in ${snapshot.machine.id}`).toStrictEqual(reference);
  }
}

describe('an event in place has the result of XState', () => {
  test('in the walks, which reach every chart', () => {
    const withStates = Object.values({ ...backupWalks, ...backupOnlyWalks }).map(([walk]) => walk);
    const others = Object.values({ ...chartScenarios, ...autoScalingWalks, ...installedEtcdWalks });
    for (const walk of [...withStates, ...others]) walk();
    expect(handled.length).toBeGreaterThan(100);
    compareWithXState();
    expect(chartNames.filter((name) => !reached.has(charts[name].id))).toEqual([]);
  });

  test('in the frozen recordings', async () => {
    for (const set of recordingSets()) {
      for (const name of scenarioNames) await readScenario(name, set);
    }
    expect(handled.length).toBeGreaterThan(5_000);
    compareWithXState();
  }, 60_000);

  test('in the first minute of a simulated scenario', async () => {
    const { seed, draft, faults } = drawScenario(1);
    const world = new World(seed, draft, []);
    new FaultSchedule(world, new Trace()).add(faults);
    for (const machine of world.machines) machine.startE2d();
    await world.time.runUntil(60_000);
    expect(handled.length).toBeGreaterThan(1_000);
    compareWithXState();
  }, 60_000);
});

describe('the choice of transitions', () => {
  const machine = createMachine(
    {
      type: 'parallel',
      on: { both: { actions: 'root' }, one: { actions: 'root' }, none: { actions: 'root' } },
      states: {
        left: {
          initial: 'inner',
          on: { forbidden: { actions: 'left' }, guarded: { actions: 'left' } },
          states: {
            inner: {
              entry: 'entered',
              on: {
                both: { actions: 'inner' },
                forbidden: undefined,
                guarded: { guard: 'never', actions: 'inner' },
                reenter: { reenter: true, actions: 'inner' },
                self: { target: 'inner', reenter: true },
                mixed: { actions: 'inner' },
              },
            },
          },
        },
        right: {
          on: { both: { actions: 'right' }, one: { actions: 'right' }, mixed: { target: 'right' } },
        },
      },
    },
    { guards: { never: () => false } },
  );

  function actionsOn(type: string) {
    const [snapshot] = startChart(machine, {});
    const { context } = snapshot;
    const result = runInPlace({
      snapshot,
      context,
      event: { type },
      mustPause: () => false,
    });
    compareWithXState();
    return result?.actions.map((action) => action.type) ?? null;
  }

  test.each([
    ['both', ['inner', 'right']],
    ['one', ['right']],
    ['none', ['root']],
    ['forbidden', []],
    ['guarded', ['left']],
    ['reenter', ['inner']],
  ])('is that of XState for the event "%s"', (type, actions) => {
    expect(actionsOn(type)).toEqual(actions);
  });

  test.each(['self', 'mixed'])('is left to XState for "%s", which has a target', (type) => {
    expect(actionsOn(type)).toBeNull();
  });
});

function statesOf(state: AnyStateNode): readonly AnyStateNode[] {
  return [state, ...Object.values(state.states).flatMap(statesOf)];
}

test.each(chartNames)('the chart %s has no wildcard, and only plain named guards', (name) => {
  const { root, implementations } = charts[name];
  const unsupported = statesOf(root)
    .flatMap(({ transitions, always = [] }) => [...[...transitions.values()].flat(), ...always])
    .filter(({ eventType, guard }) => {
      if (eventType.includes('*')) return true;
      if (guard === undefined) return false;
      const check = implementations.guards[typeof guard === 'string' ? guard : guard.type];
      // XState's `and`, `or`, `not` and `stateIn` are functions with a `check` method.
      return typeof check !== 'function' || 'check' in check;
    });
  expect(unsupported.map(({ source, eventType }) => `${source.id} ${eventType}`)).toEqual([]);
});
