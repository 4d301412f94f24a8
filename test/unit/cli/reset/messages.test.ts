import { expect, test } from 'vitest';
import { previewLines, type ResetPlan } from '../../../../src/cli/reset/messages.ts';

test('a reset promises no empty cluster while --restore-from is set', () => {
  const plan = {
    cluster: 'left',
    membership: { members: [] },
    found: { data: null, files: [], missingDisk: null },
  } as unknown as ResetPlan;
  expect(previewLines(plan).at(-1)).toMatch(/To create an empty cluster.*remove --restore-from/);
});
