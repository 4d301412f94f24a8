import type { EtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { connectionHints } from '../../cluster/backup-only/connection-hints.ts';

/** Like `etcdFailedError`, for `--etcd-endpoints`, where no node's flags or commands can help. */
export function externalEtcdFailedError(error: EtcdError): E2dError {
  const why = error.message.replace(/\.$/, '');
  if (error.code === 'wrong-password') {
    return new E2dError(`Cannot log in to etcd: ${why}.`, {
      code: 'E2D_WRONG_PASSWORD',
      remedy: 'Correct the user or the password.',
      cause: error,
    });
  }
  const check = 'Check that etcd runs with quorum, and check --etcd-endpoints and the credentials.';
  const hasAlarm = error.code === 'no-space' || error.code === 'corrupt';
  return new E2dError(`The etcd request failed: ${why}.`, {
    code: 'E2D_ETCD_FAILED',
    remedy: hasAlarm ? 'Run "etcdctl alarm list".' : connectionHints([error]).join(' ') || check,
    cause: error,
  });
}
