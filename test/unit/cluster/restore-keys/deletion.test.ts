import { expect, test } from 'vitest';
import { Deletion, type KeyChange } from '../../../../src/cluster/restore-keys/deletion.ts';

/** Each step is `SECOND KIND KEY`. Its revision is its position, and `ns` is the namespace. */
function startOf(steps: string): number {
  const [last, ...earlier] = steps
    .split(', ')
    .map((step, index): KeyChange => {
      const [second, kind, key = ''] = step.split(' ');
      const seenMs = Number(second) * 1_000;
      return { key, kind: kind as KeyChange['kind'], seenMs, revision: index + 1 };
    })
    .reverse();
  const deletion = new Deletion(last as KeyChange, 'ns');
  for (const change of earlier) deletion.addEarlier(change);
  return deletion.start.revision;
}

test.each([
  ['a script deletes one key at a time', '0 delete a, 20 delete b, 40 delete c', 1],
  ['a pause separates two deletions', '0 delete a, 31 delete b, 32 delete c', 2],
  ['a key is created again in between', '0 delete a, 1 write a, 2 delete a', 3],
  ['a later key is written in between', '0 delete a, 1 write b, 2 delete b', 3],
  ['a surviving key is written in between', '0 delete a, 1 write c, 2 delete b', 1],
  ['a controller updates an object in between', '0 delete a, 1 update b, 2 delete b', 1],
  ['a finalizer delays it', '0 update a, 1 mark a, 900 mark a, 999 delete a', 2],
  ['an earlier object had the same name', '0 mark a, 1 delete a, 2 write a, 3 mark a', 4],
  ['a namespace is marked', '0 delete a, 1 mark ns, 6 delete b, 7 mark ns, 8 delete ns', 2],
  ['a namespace is stuck', '0 mark ns, 5 delete a, 900 delete b', 1],
  ['an object was stuck before its namespace', '0 mark a, 90 mark ns, 95 delete a', 2],
  ['the namespace was restored since', '0 mark ns, 5 delete ns, 60 write ns, 90 delete a', 4],
])('finds the start of a deletion when %s', (_, steps, revision) => {
  expect(startOf(steps)).toBe(revision);
});
