import { describe, expect, test } from 'vitest';
import { chartNames } from '../../../../machines/index.ts';
import type { Checkpoint } from '../../../../machines/runtime/checkpoint.ts';
import { checkpointOf, snapshotOf } from '../../../../machines/runtime/checkpoint.ts';
import { isActive, type NodeSnapshot } from '../../../../machines/runtime/snapshot.ts';
import type { Step } from '../../../../machines/runtime/step.ts';
import { autoScalingWalks } from '../../../support/auto-scaling-walks.ts';
import { backupOnlyWalks } from '../../../support/backup-only-walks.ts';
import { settledVoter } from '../../../support/chart-run.ts';
import { chartScenarios, stepsFrom, stepsOf } from '../../../support/chart-walks.ts';
import { installedEtcdWalks } from '../../../support/installed-etcd-walks.ts';

function stored(checkpoint: object): Checkpoint {
  return JSON.parse(JSON.stringify(checkpoint));
}

/** Format 1 had one context, which included the private fields and the restart lock. */
function inFormat1(snapshot: NodeSnapshot): Checkpoint {
  const { actors, context, ...rest } = checkpointOf(snapshot);
  const { restart, certificates, ...facts } = context;
  const { turn, lastTurn, deniedRestarts } = restart;
  const lock = { turn, lastTurn, vainTurns: deniedRestarts };
  const actorFields = Object.values(actors ?? {}).flatMap((actor) => Object.entries(actor.context));
  // If several charts have a field with the same name, the one that has set it wins.
  const fields = actorFields.toSorted(([, a], [, b]) => Number(Boolean(a)) - Number(Boolean(b)));
  const { reading, fault } = certificates;
  const chartFields = Object.fromEntries(fields);
  return stored({
    ...rest,
    context: { ...chartFields, ...facts, certificates: { ...lock, reading, fault } },
  });
}

function statesOf({ charts, value }: NodeSnapshot) {
  const inCharts = chartNames.map((name) => [charts[name].value, [...charts[name].tags]]);
  return { value, inCharts };
}

function decisionsOf({ snapshot, effects }: Step) {
  return { ...statesOf(snapshot), effects };
}

const backupWalks = Object.entries(backupOnlyWalks).map(([name, [walk]]) => [name, walk] as const);
const walks = {
  ...chartScenarios,
  ...autoScalingWalks,
  ...installedEtcdWalks,
  ...Object.fromEntries(backupWalks),
};

describe.each(Object.entries(walks))('%s continues from every checkpoint', (name, walk) => {
  function compare(save: (snapshot: NodeSnapshot) => Checkpoint, view: (step: Step) => object) {
    const run = walk();
    const steps = stepsOf(run);
    for (const [at, { snapshot }] of steps.entries()) {
      const restored = snapshotOf(save(snapshot));
      expect(statesOf(restored), `at ${at}`).toEqual(statesOf(snapshot));
      const continued = stepsFrom(restored, run.events.slice(at));
      expect(continued.map(view), `from ${at}`).toEqual(steps.slice(at + 1).map(view));
    }
  }

  test('with the same effects, states and contexts', () => {
    compare(
      (snapshot) => stored(checkpointOf(snapshot)),
      (step) => {
        const { children, ...checkpoint } = checkpointOf(step.snapshot);
        return { ...decisionsOf(step), checkpoint, children: children.toSorted() };
      },
    );
  });

  // No release that wrote format 1 had these charts.
  if (name in autoScalingWalks || name in installedEtcdWalks || name in backupOnlyWalks) return;

  test('of format 1 with the same effects and states', () => {
    compare(inFormat1, decisionsOf);
  });
});

test('these checkpoints include every chart that lasts longer than a step', () => {
  const steps = Object.values(walks).flatMap((walk) => stepsOf(walk()));
  const missed = chartNames.filter(
    (name) => !steps.some(({ snapshot }) => isActive(snapshot.charts[name])),
  );
  expect(missed).toEqual(['restart-existing']);
});

describe('a checkpoint with an unknown state is refused', () => {
  test.each(['node', 'defrag'])('in the %s chart', (name) => {
    const checkpoint = checkpointOf(settledVoter().snapshot);
    const unknown = { value: { active: 'elsewhere' }, context: {} };
    const actors = { ...checkpoint.actors, [name]: unknown };
    expect(() => snapshotOf({ ...checkpoint, actors })).toThrow('elsewhere');
  });

  test.each([
    { active: 'elsewhere' },
    { active: { running: { space: 'elsewhere' } } },
    { active: { running: { certificates: 'elsewhere' } } },
  ])('in format 1: %j', (value) => {
    const checkpoint = inFormat1(settledVoter().snapshot);
    expect(() => snapshotOf({ ...checkpoint, value })).toThrow('elsewhere');
  });
});
