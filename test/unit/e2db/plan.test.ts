import { expect, test } from 'vitest';
import { above, and, below, oneOf, or, startsWith } from '../../../src/e2db/filter.ts';
import { date, integer, serial, table, text } from '../../../src/e2db/index.ts';
import { explain, planFor } from '../../../src/e2db/plan.ts';
import { RowStore } from '../../../src/e2db/row-store.ts';

const people = new RowStore(
  table(
    { id: serial(), name: text().unique(), team: text().index(), age: integer(), joined: date() },
    { indexes: [['team', 'age']] },
  ),
  { root: '/e2db/shop/', name: 'people', folder: 'people', secrets: undefined },
);

test('an index that starts with the primary key returns rows in primary key order', () => {
  const indexes = [['id', 'age']] as const;
  const location = { root: '/e2db/shop/', name: 'dogs', folder: 'dogs', secrets: undefined };
  const dogs = new RowStore(table({ id: serial(), age: integer() }, { indexes }), location);
  const isSorted = (column: string) =>
    planFor(dogs, {}, { columns: [column], backwards: false }).isSorted;
  expect([isSorted('id'), isSorted('age')]).toEqual([true, false]);
});

test.each<readonly [object, string | undefined, string]>([
  [{}, undefined, 'reads all rows of people'],
  [{ id: 1 }, undefined, 'reads people by the primary key id'],
  [{ id: oneOf([1, 5]) }, undefined, 'reads people by 2 ranges of the primary key id'],
  [{ name: 'Ada', team: 'x' }, undefined, 'by the index name, skips rows that do not match'],
  [{ name: startsWith('A') }, undefined, 'reads people by the index name'],
  [{ team: 'x' }, undefined, 'reads people by the index team'],
  [{ team: 'x' }, 'age', 'reads people by the index team+age'],
  [{ team: 'x', age: above(1) }, 'age', 'reads people by the index team+age'],
  [{ team: 'x', age: above(1) }, 'name', 'team+age, sorts the rows in memory by name'],
  [and({ age: above(1) }, { age: below(9) }), undefined, 'reads all rows of people, skips'],
  [or({ id: 1 }, { id: 2 }), undefined, 'reads all rows of people, skips'],
  [{}, 'name', 'reads people by the index name'],
  [{}, 'joined', 'reads all rows of people, sorts the rows in memory by joined'],
])('%j, ordered by %s: %s', (filter, orderBy, expected) => {
  const ordering = orderBy === undefined ? undefined : { columns: [orderBy], backwards: false };
  const plan = planFor(people, filter, ordering);
  const explanation = explain(people, plan);
  if (expected.startsWith('reads') && !expected.endsWith('skips'))
    expect(explanation).toBe(expected);
  else expect(explanation).toContain(expected);
});
