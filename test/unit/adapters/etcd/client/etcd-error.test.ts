import { describe, expect, test } from 'vitest';
import {
  EtcdError,
  errorAtEndpoint,
  isCertificateError,
  plainErrorOf,
  toEtcdError,
  wasNeverSent,
} from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { toErrorInfo } from '../../../../../src/cluster/shared/to-error-data.ts';

describe('the classification of an etcd error', () => {
  test.each([
    ['14 UNAVAILABLE: No connection established', 'unavailable'],
    ['14 UNAVAILABLE: etcdserver: no leader', 'no-leader'],
    ['14 UNAVAILABLE: etcdserver: leader changed', 'no-leader'],
    ['14 UNAVAILABLE: etcdserver: request timed out', 'deadline'],
    [
      '14 UNAVAILABLE: etcdserver: request timed out, possibly due to previous leader failure',
      'no-leader',
    ],
    ['14 UNAVAILABLE: etcdserver: unhealthy cluster', 'unhealthy-cluster'],
    [
      '9 FAILED_PRECONDITION: etcdserver: re-configuration failed due to not enough started members',
      'unhealthy-cluster',
    ],
    ['4 DEADLINE_EXCEEDED: Deadline exceeded after 1.0s', 'deadline'],
    ['1 CANCELLED: Call cancelled', 'deadline'],
    ['5 NOT_FOUND: etcdserver: member not found', 'not-found'],
    [
      '9 FAILED_PRECONDITION: etcdserver: can only promote a learner member which is in sync with leader',
      'learner-not-ready',
    ],
    ['9 FAILED_PRECONDITION: etcdserver: can only promote a learner member', 'not-learner'],
    ['9 FAILED_PRECONDITION: etcdserver: too many learner members in cluster', 'too-many-learners'],
    ['9 FAILED_PRECONDITION: etcdserver: Peer URLs already exists', 'already-exists'],
    ['9 FAILED_PRECONDITION: etcdserver: member ID already exist', 'already-exists'],
    ['8 RESOURCE_EXHAUSTED: etcdserver: mvcc: database space exceeded', 'no-space'],
    ['7 PERMISSION_DENIED: etcdserver: permission denied', 'permission'],
    ['16 UNAUTHENTICATED: etcdserver: invalid auth token', 'unauthenticated'],
    ['13 INTERNAL: something new', 'unknown'],
    ['Lease 12 is expired or revoked', 'unknown'],
  ])('%s is %s', (text, code) => {
    expect(plainErrorOf(new Error(text)).code).toBe(code);
  });

  test('keeps etcd’s message without the gRPC noise', () => {
    expect(plainErrorOf(new Error('14 UNAVAILABLE: etcdserver: no leader'))).toEqual({
      code: 'no-leader',
      message: 'etcdserver: no leader',
    });
    const refused = 'connect ECONNREFUSED 10.0.0.5:2379';
    const grpcMessage = `14 UNAVAILABLE: No connection established. Last error: Error: ${refused}. Resolution note: `;
    expect(plainErrorOf(new Error(grpcMessage)).message).toBe(`no connection (${refused})`);
  });

  test('does not wrap an EtcdError again, and keeps the cause', () => {
    const error = new EtcdError('lock-lost', 'gone');
    expect(toEtcdError(error)).toBe(error);
    const cause = new Error('4 DEADLINE_EXCEEDED: late');
    expect(toEtcdError(cause).cause).toBe(cause);
  });
});

test.each([
  ['no connection (unable to verify the first certificate)', true],
  ['no connection (804C:error:0A000418:SSL routines::tlsv1 alert unknown ca: 48)', true],
  ['no connection (804C:error:0A00045C:SSL routines::tlsv13 alert certificate required)', true],
  ['no connection (connect ECONNREFUSED 127.0.0.1:2379)', false],
])('%s is a certificate error: %s', (message, expected) => {
  expect(isCertificateError({ code: 'unavailable', message })).toBe(expected);
});

test.each([
  ['No connection established. Last error: connect ECONNREFUSED. Resolution note: ', true],
  ['Connection dropped', false],
])('a request that failed with "%s" was never sent: %s', (text, expected) => {
  const error = toEtcdError(new Error(`14 UNAVAILABLE: ${text}`));
  expect(wasNeverSent(errorAtEndpoint('http://a:1', error))).toBe(expected);
});

test.each([
  [
    '4 DEADLINE_EXCEEDED: Deadline exceeded after 2.003s,metadata filters: 0.053s,LB pick: 0.001s',
    'no answer within 2s',
  ],
  [
    '4 DEADLINE_EXCEEDED: Deadline exceeded after 0.999s,Waiting for LB pick',
    'no connection within 1s',
  ],
  ['14 UNAVAILABLE: Name resolution failed for target dns:a:2379', 'cannot resolve a:2379'],
  [
    '13 INTERNAL: Received RST_STREAM with code 2 triggered by internal client error: Protocol error',
    'the request was interrupted: Protocol error',
  ],
  [
    '14 UNAVAILABLE: No connection established. Last error: 804C:error:0A000418:SSL routines:read:tlsv1 alert unknown ca:s3.c:9:\n. Resolution note: ',
    'no connection (tlsv1 alert unknown ca)',
  ],
])('rewords %j', (text, message) => {
  expect(toEtcdError(new Error(text)).message).toBe(message);
});

test.each([plainErrorOf, toErrorInfo])(
  'a JavaScript error does not stand alone (%#)',
  (convert) => {
    expect(convert(new TypeError('x is null')).message).toMatch(/internal error \(x is null\)/);
  },
);
