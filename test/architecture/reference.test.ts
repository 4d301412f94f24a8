import { expect, test } from 'vitest';
import { metricsReference } from '../reference/metrics-reference.ts';
import { referencePages } from '../reference/pages.ts';
import { readProjectFile } from './project-files.ts';

test.each(Object.entries(referencePages))(
  '%s matches the code (regenerate it with npm run reference)',
  (path, render) => {
    expect(readProjectFile(path)).toBe(render());
  },
);

test('the metrics reference lists every metric in the source', () => {
  const source = readProjectFile('src/node/reports/metrics-text.ts');
  const listed = metricsReference().match(/(?<=^\| `)e2d_\w+/gm) ?? [];
  expect(listed.length).toBeGreaterThan(40);
  expect(new Set(listed)).toEqual(new Set(source.match(/(?<=')e2d_\w+(?=')/g)));
});
