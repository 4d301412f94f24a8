import { expect, test } from 'vitest';
import {
  installedOn,
  withInstalled,
} from '../../../../../src/adapters/etcd/e2d-keys/installed-versions.ts';

const report = { id: 'a', installed: '3.6.14', running: '3.6.13' };
const reported = withInstalled({ members: {} }, report, ['a']);

test('S23: a report counts only while its member runs a version that it names', () => {
  expect(installedOn(reported, { id: 'a', running: '3.6.14' })).toBe('3.6.14');
  expect(installedOn(reported, { id: 'a', running: '3.6.13' })).toBe('3.6.14');
  expect(installedOn(reported, { id: 'a', running: '3.6.15' })).toBeNull();
  expect(installedOn(reported, { id: 'b', running: '3.6.13' })).toBeNull();
});

test('a report from an earlier release counts, whatever its member runs', () => {
  const member = { id: 'a', running: '3.6.12' };
  expect(installedOn({ members: { a: '3.6.15' } }, member)).toBe('3.6.15');
  expect(installedOn({ ...reported, members: { a: '3.6.15' } }, member)).toBe('3.6.15');
});

test('only a new installed version drops the outcome of the last rollout', () => {
  const followed = { ...reported, followed: '3.6.13' };
  expect(withInstalled(followed, { ...report, running: '3.6.14' }, ['a']).followed).toBe('3.6.13');
  expect(withInstalled(followed, { ...report, id: 'b', installed: '3.6.15' }, ['b'])).toEqual({
    members: { b: '3.6.15' },
    reportedWith: { b: { installed: '3.6.15', running: '3.6.13' } },
  });
});
