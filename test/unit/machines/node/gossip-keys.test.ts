import { expect, test } from 'vitest';
import type { GossipKeyReading } from '../../../../machines/gossip-key-facts.ts';
import type { StepEffect } from '../../../../machines/runtime/run-chart.ts';
import type { NodeSnapshot } from '../../../../machines/runtime/snapshot.ts';
import { firstStep, nextStep } from '../../../../machines/runtime/step.ts';
import { settings } from '../../../support/builders.ts';
import { prepared, settledVoter } from '../../../support/chart-run.ts';

const reading = { inFile: ['b', 'a'], inUse: ['a'], warnings: [], problem: null };

/** Returns the effects that a node starts after this reading of its key file. */
function effectsOf(
  snapshot: NodeSnapshot,
  overrides: Partial<GossipKeyReading>,
): readonly StepEffect[] {
  const event = { type: 'gossipKeys.read', atMs: 9, reading: { ...reading, ...overrides } };
  const step = nextStep(snapshot, event);
  expect(step.snapshot.value).toEqual(snapshot.value);
  expect(step.snapshot.context).toEqual(snapshot.context);
  return step.effects;
}

function deciding(): NodeSnapshot {
  const done = { type: 'xstate.done.actor.prepare', output: prepared(), actorId: 'prepare' };
  return nextStep(firstStep(settings()).snapshot, done).snapshot;
}

test.each([
  ['that runs etcd', () => settledVoter().snapshot],
  ['that has yet to decide', deciding],
])('S22: a node %s switches to the gossip keys in its file when they change', (_, makeSnapshot) => {
  const input = { ids: ['b', 'a'], reason: { rule: 'S22' } };
  const start = { kind: 'start', id: 'useGossipKeys', src: 'useGossipKeys', input };
  expect(effectsOf(makeSnapshot(), {})).toMatchObject([start]);
  expect(effectsOf(makeSnapshot(), { inUse: ['b', 'a'] })).toEqual([]);
  expect(effectsOf(makeSnapshot(), { inFile: [], problem: 'it is open to others' })).toEqual([]);
});

test('the keys can change repeatedly', () => {
  const changed = { type: 'gossipKeys.read', atMs: 9, reading };
  const done = { type: 'xstate.done.actor.useGossipKeys', output: null, actorId: 'useGossipKeys' };
  const { snapshot } = nextStep(nextStep(settledVoter().snapshot, changed).snapshot, done);
  expect(snapshot.status).toBe('active');
  expect(effectsOf(snapshot, { inFile: ['c'] })).toMatchObject([{ input: { ids: ['c'] } }]);
});
