import { expect, test } from 'vitest';
import {
  differingKeys,
  type KeySource,
} from '../../../../../src/cluster/backup/key-history/differing-keys.ts';
import type { Written } from '../../../../support/expected-digest.ts';
import { database, deletion, leaf, put, record, root } from '../digests/bolt-pages.ts';

/** Page 5 is free. */
function member(revision: number, events: readonly Written[], freed: Written[] = []): KeySource {
  const bytes = database({ 3: root(4), 4: leaf(events.map(record)), 5: leaf(freed.map(record)) });
  return {
    revision,
    async *database() {
      yield bytes;
    },
  };
}

function history(revision: number, snapshot: Written[], changes: Written[]): KeySource {
  const stored = changes.map(({ revision, event }) => ({ revision, events: [event] }));
  return {
    ...member(revision, snapshot),
    async *changes() {
      yield* stored as never[];
    },
  };
}

async function compare(sources: readonly KeySource[], limit = 20) {
  const { signal } = new AbortController();
  const { keys, ...rest } = await differingKeys(sources, { limit, withValues: true, signal });
  const shown = keys.map(({ key, held }) => [
    key,
    held.map((state) => (state && state !== 'later' ? `${state.value}@${state.revision}` : state)),
  ]);
  return { ...rest, keys: Object.fromEntries(shown) };
}

test('lists missing keys and other values, and only counts the keys that were renumbered', async () => {
  const intact = member(6, [put(2, 'a'), put(3, 'b'), put(4, 'lost'), put(5, 'c'), put(6, 'd')]);
  const skipped = member(5, [put(2, 'a', 'w'), put(3, 'b'), put(4, 'c'), put(5, 'd')]);
  expect(await compare([intact, skipped])).toMatchObject({
    keys: { a: ['v@2', 'w@2'], lost: ['v@4', null] },
    count: 2,
    renumbered: 2,
  });
  const limited = await compare([intact, skipped], 1);
  expect([Object.keys(limited.keys).length, limited.count]).toEqual([1, 2]);
});

test('names the keys of a database so small that they are in its root page', async () => {
  const small = (value: string) => ({
    revision: 2,
    async *database() {
      yield database({ 3: root([record(put(2, 'a', value))]) });
    },
  });
  expect((await compare([small('v'), small('w')])).keys).toEqual({ a: ['v@2', 'w@2'] });
});

test('a skipped deletion is a difference, and an empty value is not a missing one', async () => {
  const intact = member(4, [put(2, 'a'), put(3, 'b', ''), deletion(4, 'a')]);
  const { keys } = await compare([intact, member(2, [put(2, 'a')])]);
  expect(keys).toEqual({ a: [null, 'v@2'], b: ['@3', null] });
});

test('old versions, free pages and writes during the check are no difference', async () => {
  const first = member(3, [put(2, 'a', 'old'), put(3, 'a')], [put(3, 'a', 'freed')]);
  const second = member(3, [put(3, 'a'), put(4, 'new'), deletion(5, 'a')]);
  expect(await compare([first, second])).toMatchObject({ count: 0, renumbered: 0 });
  const { keys } = await compare([first, member(3, [put(3, 'a', 'w')], [put(3, 'a')])]);
  expect(keys).toEqual({ a: ['v@3', 'w@3'] });
});

test('a history includes its change log, and says nothing about later writes', async () => {
  const earlier = history(3, [put(2, 'a', 'old')], [put(3, 'a')]);
  const intact = member(5, [put(3, 'a'), put(4, 'b'), put(5, 'c')]);
  const damaged = member(5, [put(3, 'a', 'w'), put(4, 'b', 'w'), put(5, 'c')]);
  expect(await compare([intact, damaged, earlier])).toEqual({
    keys: { a: ['v@3', 'w@3', 'v@3'], b: ['v@4', 'w@4', 'later'] },
    count: 2,
    renumbered: 0,
    isLikeLast: [true, false, true],
  });
});
