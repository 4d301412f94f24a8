import { execFileSync } from 'node:child_process';
import { relative } from 'node:path';
import { expect, test } from 'vitest';
import { projectDirectory, projectFiles, readFiles } from './project-files.ts';

const advice = 'See "Name a test file" in docs/development/testing.md.';

test('every test file belongs to exactly one tier', () => {
  const options = { cwd: projectDirectory, encoding: 'utf8' } as const;
  const json = execFileSync('node_modules/.bin/vitest', ['list', '--filesOnly', '--json'], options);
  const listed = JSON.parse(json).map(({ file }) => relative(projectDirectory, file));
  // The pod tests have their own configuration.
  const files = projectFiles(/^(?!test\/pods\/).*\.(test|spec)\.[jt]s$/);
  expect(listed.sort(), advice).toEqual(files);
});

// Anywhere else, the modules are compiled in advance, so the code under test would miss the mock.
test('a file replaces modules only if its name ends in .mocks.test.ts', () => {
  const paths = readFiles(/^test\/.*\.ts$/)
    .filter(({ text }) => /\bvi\.(mock|doMock)\(/.test(text))
    .map(({ path }) => path);
  expect(paths).not.toEqual([]);
  const misnamed = paths.filter((path) => !path.endsWith('.mocks.test.ts'));
  expect(misnamed, advice).toEqual([]);
});
