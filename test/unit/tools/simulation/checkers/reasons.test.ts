import { beforeAll, expect, test } from 'vitest';
import type { StepEffect } from '../../../../../machines/runtime/run-chart.ts';
import type { DriverEntry } from '../../../../../src/cluster/shared/effects.ts';
import { EffectReasonChecker } from '../../../../../src/tools/simulation/checkers/reasons.ts';
import type { SimulatedE2dProcess } from '../../../../../src/tools/simulation/simulated-e2d-process.ts';
import { machineAt, settledWorld } from './run-world.ts';

const reason = { rule: 'S16', sentence: 'e2d was told to stop, and etcd with it' };

let e2dProcess: SimulatedE2dProcess;
let entry: DriverEntry;

beforeAll(async () => {
  const { world } = await settledWorld();
  const { e2dProcess: alive } = machineAt(world, 0);
  const last = alive?.entries.at(-1);
  if (alive === null || last === undefined) throw new Error('n1 is not running');
  [e2dProcess, entry] = [alive, last];
});

test('every effect in a forming cluster has a reason', async () => {
  const checker = new EffectReasonChecker();
  await settledWorld([checker]);
  expect(checker.violations).toEqual([]);
});

test.each<[string, unknown]>([
  ['no input', undefined],
  ['no reason', { graceMs: 10 }],
  ['a malformed reason', { reason: 'because' }],
  ['no rule', { reason: { sentence: reason.sentence } }],
  ['no sentence', { reason: { rule: 'S16' } }],
  ['an unknown rule', { reason: { ...reason, rule: 'S99' } }],
  ['a meaningless sentence', { reason: { ...reason, sentence: '-' } }],
])('an effect with %s is reported', (_, input) => {
  const effect: StepEffect = { kind: 'start', id: 'stop', src: 'stopEtcd', input };
  const checker = new EffectReasonChecker();
  checker.stepped(e2dProcess, { ...entry, effects: [effect] });
  expect(checker.violations).toEqual([
    { rule: 'reason', sentence: 'n1 started stop without a reason', atMs: 10_000 },
  ]);
});

test('accepts an effect with a reason, and requires none of observers, timers or stops', () => {
  const effects: readonly StepEffect[] = [
    { kind: 'start', id: 'a', src: 'stopEtcd', input: { reason } },
    { kind: 'start', id: 'b', src: 'observePeers', input: undefined },
    { kind: 'start', id: 'c', src: 'watchEtcd', input: { pid: 1 } },
    { kind: 'stop', id: 'd' },
    { kind: 'schedule', id: 'e', delayMs: 1, event: { type: 'later' } },
    { kind: 'cancel', id: 'f' },
  ];
  const checker = new EffectReasonChecker();
  checker.stepped(e2dProcess, { ...entry, effects });
  expect(checker.violations).toEqual([]);
});
