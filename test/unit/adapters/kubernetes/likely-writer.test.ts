import { expect, test } from 'vitest';
import { lastManagersOf, likelyWriter } from '../../../../src/adapters/kubernetes/likely-writer.ts';
import { storedValue, storedValues } from '../../../support/kubernetes/stored-values.ts';

type Managers = Readonly<Record<string, number>>;

function managersOf(seconds: Managers | null) {
  const managedFields = Object.entries(seconds ?? {}).map(([manager, second]) => ({
    manager,
    time: new Date(second * 1_000).toISOString(),
  }));
  return lastManagersOf(Buffer.from(JSON.stringify({ metadata: { managedFields } })));
}

test.each(storedValues)('reads the managers in protobuf as in JSON: $key', ({ key, object }) => {
  const managers = lastManagersOf(storedValue(key));
  expect(managers?.names).toEqual(['managerValue']);
  expect(managers).toEqual(lastManagersOf(Buffer.from(JSON.stringify(object))));
});

test.each([
  ['encrypted', Buffer.from('k8s:enc:aescbc:v1:key1:managedFields')],
  ['truncated', storedValue('core.v1.Secret').subarray(0, 60)],
  ['of another shape', Buffer.from('{"metadata":{"managedFields":7}}')],
  ['empty', Buffer.alloc(0)],
])('a value that is %s has no managers', (_, value) => {
  expect(lastManagersOf(value)).toBeNull();
});

test.each<[string, Managers | null, Managers, string | null]>([
  ['the newest manager', null, { old: 50, edit: 100, older: 10 }, 'edit'],
  ['both managers of one second', null, { b: 100, a: 100 }, 'a or b'],
  ['the manager that was not there yet', { a: 100, b: 50 }, { a: 100, b: 100 }, 'b'],
  ['a manager that writes twice in a second', { a: 100 }, { a: 100 }, 'a'],
  ['nobody if the write left the managers alone', { a: 50 }, { a: 50 }, null],
  ['nobody if it left a recent manager alone', { a: 94 }, { a: 94 }, null],
  ['nobody for an old entry', null, { a: 50 }, null],
  ['a manager whose clock is behind', { a: 20 }, { a: 30 }, 'a'],
])('a write in second 100 names %s', (_, before, after, writer) => {
  const seen = { fromMs: 100_400, toMs: 100_400 };
  expect(likelyWriter(managersOf(after), managersOf(before), seen)).toBe(writer);
});
