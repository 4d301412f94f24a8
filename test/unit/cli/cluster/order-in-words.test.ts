import { expect, test } from 'vitest';
import { orderInWords } from '../../../../src/cli/cluster/order-in-words.ts';

test('a request whose settings failed is not listed as in progress', () => {
  const resize = {
    by: 'ann',
    at: '2026-12-22T03:40:11Z',
    what: 'x',
    outcome: 'under way',
  } as const;
  const settings = { ...resize, about: 'settings' } as const;
  expect(orderInWords(settings, ['n1'])).toMatch(/x; failed on n1, and is still requested$/);
  expect(orderInWords(settings, [])).toMatch(/x; in progress$/);
  expect(orderInWords(resize, ['n1'])).toMatch(/x; in progress$/);
  expect(orderInWords({ ...settings, outcome: 'reached' }, ['n1'])).toContain('x; completed');
});
