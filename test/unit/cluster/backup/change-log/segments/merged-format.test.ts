import { expect, test } from 'vitest';
import { chunksOf } from '../../../../../../src/cluster/backup/change-log/segments/fetch-segments.ts';
import { IndexBuilder } from '../../../../../../src/cluster/backup/change-log/segments/key-index.ts';
import {
  encodeMerged,
  readIndex,
} from '../../../../../../src/cluster/backup/change-log/segments/merged-format.ts';

test('an index that is written in several parts has every key and position', async () => {
  const keys = Array.from({ length: 10_000 }, (_, at) => `/"é/${at}`);
  const builder = new IndexBuilder();
  for (const [name, count] of [
    ['a', keys.length],
    ['b', 5_000],
  ] as const) {
    const entries = keys.slice(0, count).map((key): [string, number[]] => [key, [0]]);
    const segments = [{ name, bytes: 0, isIndexed: true }];
    builder.add({ version: 1, segments, puts: entries, deletes: entries });
  }
  const index = await readIndex(chunksOf(await encodeMerged(builder.index, [], null)), null);
  const expected = keys.map((key, at) => [key, at < 5_000 ? [0, 1] : [0]]);
  expect(index.puts).toEqual(expected);
  expect(index.deletes).toEqual(expected);
});
