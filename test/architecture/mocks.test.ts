import { expect, test } from 'vitest';
import { readFiles } from './project-files.ts';

// Anywhere else, the modules are compiled in advance, and the mock would silently have no effect.
test('a file replaces modules only if its name ends in .mocks.test.ts', () => {
  const mocking = readFiles(/^test\/.*\.ts$/).filter(({ text }) =>
    /\bvi\.(mock|doMock)\(/.test(text),
  );
  const paths = mocking.map(({ path }) => path);
  expect(paths).not.toEqual([]);
  expect(paths.filter((path) => !path.endsWith('.mocks.test.ts'))).toEqual([]);
});
