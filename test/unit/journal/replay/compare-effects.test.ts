import { expect, test } from 'vitest';
import type { Entry } from '../../../../src/journal/entry.ts';
import { compareEffects } from '../../../../src/journal/replay/compare-effects.ts';

type Effect = Entry['effects'][number];
type Case = readonly [string, readonly Effect[], readonly Effect[]];

const start = (input: unknown, id = 'a', src = id): Effect => ({ kind: 'start', id, src, input });
const stop = (id: string): Effect => ({ kind: 'stop', id });
const timer = (id: string, delayMs: number): Effect => ({
  kind: 'schedule',
  id,
  delayMs,
  event: { type: id },
});
const because = (rule: string, sentence: string) => start({ reason: { rule, sentence } });
const running = new Set(['running']);

test.each<Case>([
  ['another order', [start(null), start(null, 'b')], [start(null, 'b'), start(null)]],
  ['a reworded reason', [because('S1', 'old')], [because('S1', 'new')]],
  [
    'a reworded cause',
    [start({ x: { cause: 'no room' } })],
    [start({ x: { cause: 'disk full' } })],
  ],
  ['a new input field', [start({ x: 1 })], [start({ x: 1, y: 2 })]],
  ['a first input field', [start(null)], [start({ y: 2 })]],
  ['an effect that stops in the step that starts it', [start(null), stop('a')], []],
  ['the stop of a finished effect', [stop('finished')], []],
  ['a shorter back-off', [timer('restartBackoff', 2)], [timer('restartBackoff', 1)]],
  ['a longer timeout', [timer('presumeLost', 1)], [timer('presumeLost', 2)]],
])('%s is the same decision', (_, recorded, replayed) => {
  expect(compareEffects(recorded, replayed, running)).toBeNull();
});

test.each<readonly [...Case, string | null]>([
  ['a missing effect', [start(null)], [], null],
  ['an additional effect', [], [start(null)], null],
  ['a missing cancellation', [stop('running')], [], null],
  ['a restart', [], [stop('running'), start(null, 'running')], null],
  ['another source', [start(null)], [start(null, 'a', 'b')], 'src'],
  ['another rule', [because('S1', '')], [because('S2', '')], 'input.reason.rule'],
  ['another member', [start({ ids: ['a'] })], [start({ ids: ['b'] })], 'input.ids.0'],
  ['one more member', [start({ ids: ['a'] })], [start({ ids: ['a', 'b'] })], 'input.ids'],
  ['another code', [start({ cause: 'removed' })], [start({ cause: 'stale' })], 'input.cause'],
  ['one more flag', [start({ flags: {} })], [start({ flags: { a: '1' } })], 'input.flags'],
  ['a dropped field', [start({ x: 1 })], [start({})], 'input.x'],
  ['a shorter timeout', [timer('presumeLost', 2)], [timer('presumeLost', 1)], 'delayMs'],
])('%s is a different decision', (_, recorded, replayed, field) => {
  expect(compareEffects(recorded, replayed, running)).toMatchObject({ field });
});
