import { expect, test } from 'vitest';
import {
  overriddenOptionWarnings,
  withClusterSettings,
} from '../../../../../src/adapters/etcd/flags/cluster-settings.ts';

const own = { extraArgs: ['--max-txn-ops', '5'], passEnv: ['ETCD_MAX_TXN_OPS', 'ETCD_DEBUG'] };

test('cluster-wide settings take precedence over those of a node', () => {
  expect(withClusterSettings(own, { 'max-txn-ops': '9' })).toEqual({
    extraArgs: ['--max-txn-ops', '5', '--max-txn-ops=9'],
    passEnv: ['ETCD_DEBUG'],
  });
  expect(withClusterSettings(own)).toEqual(own);
});

test.each([
  ['20', ['--quota-backend-bytes=20']],
  ['5', ['--quota-backend-bytes=5', '--quota-backend-bytes=10']],
])('the higher of two quotas applies: %s against 10', (quota, extraArgs) => {
  const node = { extraArgs: [`--quota-backend-bytes=${quota}`], passEnv: [] };
  expect(withClusterSettings(node, { 'quota-backend-bytes': '10' })).toEqual({
    extraArgs,
    passEnv: [],
  });
});

test('a node lists its overridden options without the values of its extra arguments', () => {
  const node = {
    extraArgs: ['--max-txn-ops=5', '--debug', '--quota-backend-bytes=20', '--snapshot-count=7'],
    passEnv: [],
    version: '3.5',
  };
  const flags = { 'max-txn-ops': '9', 'quota-backend-bytes': '10', 'snapshot-count': '7' };
  expect(overriddenOptionWarnings(node, { flags, version: '3.6.14' })).toEqual([
    '--max-txn-ops in --etcd-extra-args is ignored and can be removed: the cluster spec ' +
      'sets max-txn-ops=9.',
    '--etcd-version 3.5 is ignored and can be removed: the cluster spec sets etcd 3.6.14.',
  ]);
  expect(overriddenOptionWarnings(node, { flags: {}, version: '3.5.30' })).toEqual([]);
  expect(
    overriddenOptionWarnings({ ...node, version: '3.5.3' }, { flags: {}, version: '3.5.30' }),
  ).toHaveLength(1);
  expect(overriddenOptionWarnings(node)).toEqual([]);
});
