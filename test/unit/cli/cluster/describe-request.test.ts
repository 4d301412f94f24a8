import { expect, test } from 'vitest';
import { describeRequest } from '../../../../src/cli/cluster/describe-request.ts';

test('a request whose settings failed is not listed as in progress', () => {
  const resize = {
    by: 'ann',
    at: '2026-12-22T03:40:11Z',
    what: 'x',
    outcome: 'under way',
  } as const;
  const settings = { ...resize, about: 'settings' } as const;
  expect(describeRequest(settings, ['n1'])).toMatch(/x; failed on n1, and is still requested$/);
  expect(describeRequest(settings, [])).toMatch(/x; in progress$/);
  expect(describeRequest(resize, ['n1'])).toMatch(/x; in progress$/);
  expect(describeRequest({ ...settings, outcome: 'reached' }, ['n1'])).toContain('x; completed');
});
