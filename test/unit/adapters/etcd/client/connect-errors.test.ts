import { expect, test } from 'vitest';
import { toEtcdError, withKnownCause } from '../../../../../src/adapters/etcd/client/etcd-error.ts';

function failure(cause: string) {
  const details = `No connection established. Last error: ${cause}. Resolution note: `;
  return toEtcdError(new Error(`14 UNAVAILABLE: ${details}`));
}

test('S24: a failed connection keeps its cause while gRPC reports none', () => {
  const [tls, refused] = [failure('certificate has expired'), failure('connect ECONNREFUSED')];
  expect(withKnownCause(failure('null'), tls)).toBe(tls);
  expect(withKnownCause(refused, tls)).toBe(refused);
});
