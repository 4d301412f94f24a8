import { expect, test } from 'vitest';
import { EtcdError, toEtcdError } from '../../../src/adapters/etcd/client/etcd-error.ts';
import { etcdFailedError } from '../../../src/cli/etcd-failed.ts';

test('a lost quorum suggests saving a snapshot file instead of checking flags', () => {
  const { message, remedy } = etcdFailedError(new EtcdError('no-leader', 'etcdserver: no leader'));
  expect(message).toContain('has no leader, so requests that need quorum fail');
  expect(remedy).toContain('"e2d snapshot save --output FILE"');
  expect(remedy).not.toContain('--client-addr');
  const differing = etcdFailedError(toEtcdError(new Error('etcdserver: corrupt cluster')));
  expect(differing.remedy).toContain('"e2d etcd check"');
  expect(etcdFailedError(new EtcdError('unavailable', 'refused')).remedy).toContain(
    '--client-addr',
  );
});

test('a missing key is not blamed on flags, and a message has one final period', () => {
  const missing = etcdFailedError(
    new EtcdError('not-found', 'The cluster has no record of e2d yet.'),
  );
  expect(missing.message).toBe('The cluster has no record of e2d yet.');
  expect(missing.remedy).not.toContain('--client-addr');
  const { message } = etcdFailedError(new EtcdError('unavailable', 'Others give orders.'));
  expect(message).toMatch(/: Others give orders\.$/);
});
