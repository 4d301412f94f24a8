import { readFile, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { assertValidHistory, buildChecker, violationKinds } from './check-history.ts';
import { corruptions } from './corruptions.ts';
import type { History, Operation } from './history.ts';

type Step = Partial<Operation> & { value?: string; expected?: string };

const put = (value: string, revision: number): Step => ({ kind: 'put', value, revision });
const get = (value: string, revision: number): Step => ({
  kind: 'get',
  revision,
  found: { value, revision },
});
const swap = (expected: string, value: string, revision: number): Step => ({
  kind: 'cas',
  expected,
  value,
  revision,
  swapped: true,
});
const unknownPut = (value: string): Step => ({ kind: 'put', value, outcome: 'unknown' });

/** Runs the steps in turn, unless they have times. Each watch maps value to revision. */
function historyOf(steps: Step[], ...watches: Record<string, number>[]): History {
  const common = { endpoint: 'n1', key: 'k' };
  return {
    operations: steps.map((step, client) => {
      const times = { start: 10 * client, end: 10 * client + 5 };
      return { ...common, client, outcome: 'ok', ...times, ...step } as Operation;
    }),
    watches: watches.map((watch) => ({
      events: Object.entries(watch).map(([value, revision]) => ({ ...common, value, revision })),
    })),
  };
}

const validHistory = () =>
  historyOf([put('a', 2), swap('a', 'b', 3), get('b', 3), swap('b', 'c', 4), put('d', 5)], {
    a: 2,
    b: 3,
    c: 4,
    d: 5,
  });

beforeAll(() => buildChecker(), 600_000);

describe('the checker accepts', () => {
  test.each([
    ['sequential operations', validHistory()],
    [
      'a read of the old value during a write',
      historyOf([put('a', 2), { ...put('b', 3), end: 100 }, get('a', 2), get('b', 3)]),
    ],
    [
      'a compare-and-swap that loses to a newer value',
      historyOf([put('a', 2), { ...get('a', 2), kind: 'cas', expected: '', value: 'b' }]),
    ],
    [
      'an unknown write that never takes effect',
      historyOf([put('a', 2), unknownPut('b'), get('a', 2)], { a: 2 }),
    ],
    [
      'an unknown write that takes effect long after its client gave up',
      historyOf([unknownPut('a'), put('b', 2), get('b', 2), get('a', 3)], { b: 2, a: 3 }),
    ],
    [
      'an unknown write that only a watcher saw',
      historyOf([unknownPut('a'), swap('a', 'b', 3)], { a: 2, b: 3 }),
    ],
    [
      'an unknown write that commits after one watcher has stopped',
      historyOf([unknownPut('a'), put('b', 2)], { b: 2 }, { b: 2, a: 3 }),
    ],
  ])('%s', (_, history) => assertValidHistory(history));
});

describe('the checker rejects', () => {
  test.each(corruptions)('$name', async ({ apply, violation }) => {
    const history = validHistory();
    apply(history);
    expect(await violationKinds(history)).toContain(violation);
  });

  test.each([
    [
      'an acknowledged write that a later read misses',
      historyOf([put('a', 2), { ...get('', 0), revision: 2 }]),
      'not-linearizable',
    ],
    [
      'two concurrent winners of one compare-and-swap',
      historyOf([put('a', 2), { ...swap('a', 'b', 3), end: 100 }, swap('a', 'c', 4)]),
      'not-linearizable',
    ],
    [
      'a compare-and-swap that fails on the expected value',
      historyOf([put('a', 2), { ...get('a', 2), kind: 'cas', expected: 'a', value: 'b' }]),
      'not-linearizable',
    ],
    [
      'an unknown write that is read before it starts',
      historyOf([get('a', 2), unknownPut('a')]),
      'not-linearizable',
    ],
    [
      'an unknown write that is read and then disappears',
      historyOf([put('a', 2), unknownPut('b'), get('b', 3), { ...get('a', 2), revision: 3 }]),
      'not-linearizable',
    ],
    [
      'an unknown write that is applied twice',
      historyOf([unknownPut('a'), get('a', 2), put('b', 3), get('a', 4)]),
      'not-linearizable',
    ],
    [
      'an unknown compare-and-swap that wins against the wrong value',
      historyOf([put('a', 2), { ...unknownPut('b'), kind: 'cas', expected: '' }, get('b', 3)]),
      'not-linearizable',
    ],
    [
      'a read of a write that was never sent',
      historyOf([{ ...unknownPut('a'), outcome: 'failed' }, get('a', 2)]),
      'not-linearizable',
    ],
    [
      'an unknown write that only one of two watchers received',
      historyOf([unknownPut('a'), put('b', 3)], { a: 2, b: 3 }, { b: 3 }),
      'lost-event',
    ],
    [
      'a watch event for a compare-and-swap that lost',
      historyOf([put('a', 2), { ...get('a', 2), kind: 'cas', expected: '', value: 'b' }], {
        a: 2,
        b: 3,
      }),
      'invented-event',
    ],
  ])('%s', async (_, history, violation) => {
    expect(await violationKinds(history)).toEqual([violation]);
  });

  test('a history that it cannot decide in time', async () => {
    // The search must try every subset of the concurrent reads before it can reject the last one.
    const reads = Array.from({ length: 60 }, () => ({ ...get('a', 2), start: 10, end: 20 }));
    const history = historyOf([put('a', 2), ...reads, get('b', 3)]);
    expect(await violationKinds(history, '50ms')).toEqual(['timeout']);
  });

  test.each([
    [historyOf([]), 'it has no operations'],
    [historyOf([put('a', 2), put('a', 3)]), 'not unique'],
    [historyOf([{ ...put('a', 2), end: -1 }]), 'ends before it starts'],
  ])('a malformed history (%#)', async (history, message) => {
    await expect(violationKinds(history)).rejects.toThrow(message);
  });
});

test('a failed check keeps the history and says where it is', async () => {
  const history = historyOf([put('a', 2), get('b', 3)]);
  const message = await assertValidHistory(history).then(String, (error) => error.message);
  const [, file] = /^History: (.*)$/m.exec(message)!;
  const [, page] = /not linearizable; see (.*)$/m.exec(message)!;
  expect(JSON.parse(await readFile(file!, 'utf8'))).toEqual(history);
  expect(await readFile(page!, 'utf8')).toContain('<html');
  await rm(dirname(file!), { recursive: true });
});
