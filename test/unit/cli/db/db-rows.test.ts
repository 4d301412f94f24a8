import { expect, test } from 'vitest';
import { plainRow } from '../../../../src/cli/db/inspection.ts';

test('a row with null in a JSON column can be printed', () => {
  const row = { id: 1n, details: { note: null, tags: [null, 'a'] }, parent: null };
  expect(plainRow(row)).toEqual({ ...row, id: '1' });
});
