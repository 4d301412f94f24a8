import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { codes } from '../../../../src/base/errors/codes.ts';

const sources = ['../../../../src/', '../../../../machines/']
  .map((directory) => fileURLToPath(new URL(directory, import.meta.url)))
  .flatMap((root) =>
    readdirSync(root, { recursive: true, encoding: 'utf8' }).map((path) => root + path),
  )
  .filter((path) => path.endsWith('.ts') && !/errors\/(codes|snapshot-codes)\.ts$/.test(path))
  .map((path) => readFileSync(path, 'utf8'));

/** Every code that is thrown: by its name, as a default, by `pkiError`, or by a `blocker`. */
const thrown = sources.flatMap((source) =>
  [
    /code: (?:[\w.]+ \?\? )?'(E2D_[A-Z_]+)'/g,
    /'(E2D_PKI_[A-Z]+)'/g,
    /\bblocker\([^;]*?'(E2D_[A-Z_]+)'/g,
  ].flatMap((pattern) => [...source.matchAll(pattern)].map(([, code]) => code)),
);

test('the table holds the codes that are thrown, and no others', () => {
  expect(Object.keys(codes)).toEqual([...new Set(thrown)].sort());
});

test('a running node exits with 2 only for configuration errors', () => {
  const commandOnlyCodes =
    /^E2D_(ACTION_UNKNOWN|LOG|NO|NOT_CONFIRMED|OBJECT_NAME|ONLY_OBSERVES|OTHER_CLUSTER|SNAPSHOT|UNKNOWN|PKI|BAD_USER|BUNDLE|DB|DATA_IN_USE|WRONG_PASSWORD)(_|$)/;
  const final = Object.keys(codes).filter((code) => codes[code]?.exit === 2);
  expect(final.filter((code) => !commandOnlyCodes.test(code))).toEqual([
    'E2D_BAD_CONFIG',
    'E2D_BAD_ETCD_ARGS',
    'E2D_ETCD_RELEASES_URL',
    'E2D_ETCD_VERSION',
  ]);
});

test.each(Object.entries(codes))(
  '%s has a full-sentence description and remedy',
  (_, { sentence, remedy }) => {
    for (const text of [sentence, remedy]) expect(text).toMatch(/^(?:[A-Z"]|etcd|e2d).*\.$/);
  },
);
