import { expect, test } from 'vitest';
import { readProjectFile } from '../../architecture/project-files.ts';
import { referenceFile, referenceText } from '../../reference/e2db-reference.ts';

test('the API reference matches the types (regenerate it with npm run reference)', () => {
  const text = referenceText();
  expect(readProjectFile(referenceFile)).toBe(text);
  expect(text.match(/^### \w+\n\n\n/gm), 'every export says what it is').toBeNull();
});
