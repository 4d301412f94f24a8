import { expect, test } from 'vitest';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { blockerToCopy } from '../../../../../src/adapters/etcd/e2d-keys/client-lockout.ts';
import { status } from '../../../../support/builders.ts';
import { scriptedEndpoint } from '../scripted-endpoint.ts';

test.each<[string, EtcdEndpoint['usersMark'], string, string | null]>([
  ['authentication is off', async () => '1', 'corrupt', null],
  ['etcd before 3.5 does not report it', async () => null, 'corrupt', null],
  ['authentication is on', async () => '5 on', 'corrupt', 'authentication is enabled'],
  [
    'etcd lets only root ask',
    () => Promise.reject(new EtcdError('permission', 'permission denied')),
    'corrupt',
    'authentication is enabled',
  ],
  ['the database is full', async () => '1', 'nospace', 'the database is full'],
])('S2: checks whether clients can be locked out for a copy: %s', async (...given) => {
  const [, usersMark, kind, expected] = given;
  const alarms = [{ memberId: '0', kind }];
  const endpoint = scriptedEndpoint('http://a:2379', {
    usersMark,
    status: async () => ({ ...status('a'), alarms }),
  });
  const blocker = await blockerToCopy(endpoint);
  expect(expected === null ? blocker : blocker?.includes(expected)).toBe(expected && true);
});
