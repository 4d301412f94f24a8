import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { charts } from '../../machines/index.ts';
import { generateFiles } from '../../src/tools/visualize/files.ts';
import { projectDirectory, readProjectFile } from './project-files.ts';

test('the diagrams match the charts: run `npm run visualize` when this fails', async () => {
  const expected = await generateFiles(charts);
  const present = readdirSync(`${projectDirectory}visualizations`);
  const missing = [...expected.keys()].filter((name) => !present.includes(name));
  const stale = present.filter((name) => !expected.has(name));
  const different = [...expected]
    .filter(([name]) => present.includes(name))
    .filter(([name, text]) => readProjectFile(`visualizations/${name}`) !== text)
    .map(([name]) => name);
  expect(
    { missing, stale, different },
    'run `npm run visualize`, and look at what changed',
  ).toEqual({ missing: [], stale: [], different: [] });
});
