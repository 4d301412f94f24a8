import { expect, test } from 'vitest';
import { checkpointOf } from '../../../../machines/runtime/checkpoint.ts';
import { transitionNames } from '../../../../src/tools/simulation/coverage.ts';
import { coverByInjectedEvents } from '../../../../src/tools/simulation/injected-event-coverage.ts';
import { probed, settledVoter } from '../../../support/chart-run.ts';

const state = 'member.active.role.registering.savingIdentity';
const names = transitionNames().filter(
  (name) => name.startsWith(`${state} `) && name.includes('xstate.done.actor.'),
);

function savingIdentity() {
  const size = { lineage: 'l1', requiredSize: 1, wantedSize: 3 };
  const run = settledVoter(undefined, { requiredSize: 1 }).send(probed({ size }));
  return checkpointOf(run.done('recordCluster', size).snapshot);
}

test('an injected result fits an effect that returns the identity', () => {
  const { transitions } = coverByInjectedEvents({ [state]: savingIdentity() }, names);
  expect(names.some((name) => transitions.has(name))).toBe(true);
});

test('a chart that crashes on an injected result is not ignored', () => {
  const sample = savingIdentity();
  const broken = { ...sample, context: { ...sample.context, peers: null } };
  expect(() => coverByInjectedEvents({ [state]: broken }, names)).toThrow(/peers/);
});
