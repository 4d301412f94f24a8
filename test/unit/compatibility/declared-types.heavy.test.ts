import { resolve } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { DeclaredTypes } from './declared-types.ts';
import { fixturePath, readFixture, releases, releasesAfterFirst } from './releases.ts';

const application = fixturePath('3c31f5e0', 'shop.mjs');
let fields: Record<string, string>;
let exported: string[];
let typeErrors: string[];

// Only the results are kept. The compiler's heap would slow down later tests of this process.
beforeAll(() => {
  const current = new DeclaredTypes(resolve(import.meta.dirname, '../../..'), [application]);
  fields = current.jsonFields();
  exported = current.e2dbExports();
  typeErrors = current.typeErrors(application);
});

/** An enumeration may gain values. A field may not lose one, or gain a type such as `null`. */
function isCompatible(released: string, now: string): boolean {
  const [was, is] = [released.split('|'), now.split('|')];
  const isValue = (type: string) => type.startsWith("'");
  const widened = (type: string) => (isValue(type) ? 'string' : type);
  return (
    was.every((type) => !isValue(type) || is.includes(type) || is.includes('string')) &&
    is.every((type) => was.map(widened).includes(widened(type)))
  );
}

test.each(releases)('the reports keep the JSON fields and values of %s', (release) => {
  const broken = Object.entries<string>(readFixture(release, 'types.json').jsonFields)
    .filter(([path, was]) => !isCompatible(was, fields[path] ?? 'missing'))
    .map(([path, was]) => `${path} was ${was}, and is ${fields[path] ?? 'missing'}`);
  expect(broken).toEqual([]);
});

test.each(releasesAfterFirst)(
  'e2db keeps the exports, members and error codes of %s',
  (release) => {
    const released: string[] = readFixture(release, 'types.json').e2dbExports;
    expect(released.filter((name) => !exported.includes(name))).toEqual([]);
  },
);

test('an application written for the e2db of 3c31f5e0 still passes the type check', () => {
  expect(typeErrors).toEqual([]);
});

test.each([
  ["'a'|'b'", "'a'|'b'|'c'", true],
  ['null|number', 'number', true],
  ["'a'|'b'", "'a'", false],
  ['number', 'string', false],
  ['number', 'null|number', false],
  ['number', 'number|undefined', false],
  ['number', 'missing', false],
])('a change from %s to %s is compatible: %s', (released, now, expected) => {
  expect(isCompatible(released, now)).toBe(expected);
});
