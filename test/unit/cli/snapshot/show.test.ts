import { expect, test } from 'vitest';
import { restoreEligibility } from '../../../../src/cli/snapshot/show.ts';

test.each([
  ['s1', 'Yes, this is the first choice. It is sound.'],
  ['s2', 'Only as a fallback, after s1. It is sound.'],
  ['s3', 'Only as a fallback, after 2 others (the last is s2). It is sound.'],
])('%s would be restored: %s', (id, message) => {
  const candidates = ['s1', 's2', 's3'].map((one) => ({ id: one }));
  const reasons = new Map([[id, 'It is sound.']]);
  const ranked = { candidates, reasons, ambiguous: null, passedOver: [] };
  expect(restoreEligibility(id, ranked).sentence).toBe(message);
});
