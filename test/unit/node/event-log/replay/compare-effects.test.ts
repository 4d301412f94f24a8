import { expect, test } from 'vitest';
import { decisionRevision, type Entry } from '../../../../../src/node/event-log/entry.ts';
import { allowancesFor } from '../../../../../src/node/event-log/replay/allowances.ts';
import { compareEffects } from '../../../../../src/node/event-log/replay/compare-effects.ts';
import { describeEffect } from '../../../../../src/node/event-log/replay/divergence.ts';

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
const startWithReason = (rule: string, sentence: string) => start({ reason: { rule, sentence } });
const running = new Set(['running']);
const current = allowancesFor(decisionRevision);
const older = allowancesFor(0);
const launch = (fields: object) => start({ launch: fields }, 'launchEtcd');

test.each<Case>([
  ['a different order', [start(null), start(null, 'b')], [start(null, 'b'), start(null)]],
  ['a reworded reason', [startWithReason('S1', 'old')], [startWithReason('S1', 'new')]],
  [
    'a reworded cause',
    [start({ x: { cause: 'no room' } })],
    [start({ x: { cause: 'disk full' } })],
  ],
  ['a new message', [start({ x: 1 })], [start({ x: 1, message: 'new' })]],
  ['an effect that stops in the step that starts it', [start(null), stop('a')], []],
  ['the stop of a finished effect', [stop('finished')], []],
  ['a shorter back-off', [timer('restartBackoff', 2)], [timer('restartBackoff', 1)]],
  ['a timer that is cancelled at once', [timer('trial', 1), { kind: 'cancel', id: 'trial' }], []],
])('%s is the same decision', (_, recorded, replayed) => {
  expect(compareEffects(recorded, replayed, running, current)).toBeNull();
});

test.each<readonly [...Case, string | null]>([
  ['a missing effect', [start(null)], [], null],
  ['an additional effect', [], [start(null)], null],
  ['a missing cancellation', [stop('running')], [], null],
  ['a restart', [], [stop('running'), start(null, 'running')], null],
  ['another source', [start(null)], [start(null, 'a', 'b')], 'src'],
  ['another rule', [startWithReason('S1', '')], [startWithReason('S2', '')], 'input.reason.rule'],
  ['another member', [start({ ids: ['a'] })], [start({ ids: ['b'] })], 'input.ids.0'],
  ['one more member', [start({ ids: ['a'] })], [start({ ids: ['a', 'b'] })], 'input.ids'],
  ['another code', [start({ cause: 'removed' })], [start({ cause: 'stale' })], 'input.cause'],
  ['one more flag', [start({ flags: {} })], [start({ flags: { a: '1' } })], 'input.flags'],
  ['a dropped field', [start({ x: 1 })], [start({})], 'input.x'],
  ['a shorter timeout', [timer('presumeLost', 2)], [timer('presumeLost', 1)], 'delayMs'],
  ['a longer timeout', [timer('presumeLost', 1)], [timer('presumeLost', 2)], 'delayMs'],
  ...['cutOffPause', 'removalDoubt', 'snapshotPause'].map(
    (id) => [`another ${id}`, [timer(id, 2)], [timer(id, 1)], 'delayMs'] as const,
  ),
  ['a missing timer', [timer('snapshotPause', 1)], [], null],
  ['a new timer', [], [timer('hangTimeout', 1)], null],
  ['another stand-in pause', [timer('standInPause', 2)], [timer('standInPause', 1)], 'delayMs'],
  ['a first input field', [start(null)], [start({ y: 2 })], 'input.y'],
  ['an optional field', [launch({})], [launch({ isRestored: true })], 'input.launch.isRestored'],
  [
    'a version change without a version',
    [launch({})],
    [launch({ isVersionChange: true })],
    'input.launch.isVersionChange',
  ],
  ['a new field of another effect', [start({})], [start({ startsLog: true })], 'input.startsLog'],
])('%s is a different decision', (_, recorded, replayed, field) => {
  expect(compareEffects(recorded, replayed, running, current)).toMatchObject({ field });
  expect(compareEffects(recorded, replayed, running, older)).toMatchObject({ field });
});

const settings = { version: '3.6.15' };

test.each<Case>([
  ['a listed field', [start({}, 'takeSnapshot')], [start({ startsLog: true }, 'takeSnapshot')]],
  ['a version change', [launch({ settings })], [launch({ settings, isVersionChange: true })]],
  ['a failed initial check', [launch({})], [launch({ isDisputed: true })]],
  ['a listed delay', [timer('standInPause', 20_000)], [timer('standInPause', 1_000)]],
  ['a listed timer', [], [timer('replacementPause', 0)]],
  ['a replaced timer', [timer('snapshotPause', 250)], [timer('replacementPause', 0)]],
])('%s is accepted only in a log from before the change', (_, recorded, replayed) => {
  expect(compareEffects(recorded, replayed, running, older)).toBeNull();
  expect(compareEffects(recorded, replayed, running, current)).not.toBeNull();
});

test('a delay is described in whole milliseconds', () => {
  const event = { type: 'timer.pause' };
  expect(describeEffect({ kind: 'schedule', id: 'pause', delayMs: 245_171.988, event })).toBe(
    'schedule timer.pause in 245172 ms',
  );
});

test('only an older log may skip the initial check, and only at a planned restart', () => {
  const differs = (rule: string, revision: number) => {
    const effects = (fields: object) => [start({ launch: fields, reason: { rule } }, 'launchEtcd')];
    const allowed = allowancesFor(revision);
    return compareEffects(effects({ isRestored: true }), effects({}), running, allowed) !== null;
  };
  expect([differs('S14', 3), differs('S14', 4), differs('S9', 3)]).toEqual([false, true, true]);
});

test.each([20_000, 600_000])('a log of 0.6.0 may have rested longer than %i ms', (delayMs) => {
  const [then, now] = [3_600_000, delayMs].map((ms) => [timer('defragmentationPause', ms)]);
  expect(compareEffects(then, now, running, allowancesFor(5))).toBeNull();
  expect(compareEffects(then, now, running, current)).toMatchObject({ field: 'delayMs' });
});
