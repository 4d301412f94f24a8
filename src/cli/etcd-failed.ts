import type { EtcdError } from '../adapters/etcd/client/etcd-error.ts';
import { E2dError } from '../base/errors/e2d-error.ts';

/** Converts a failed etcd request into an error for the operator. */
export function etcdFailedError(error: EtcdError): E2dError {
  // etcd answered, so the connection flags are correct.
  if (error.code === 'no-leader') {
    return new E2dError(
      `etcd has no leader, so requests that need quorum fail: ${error.message}.`,
      {
        code: 'E2D_ETCD_FAILED',
        remedy:
          'First run "e2d snapshot save --output FILE" to save this member\'s data; that works ' +
          'without quorum. Then bring back the missing members, which "e2d status" lists.',
        cause: error,
      },
    );
  }
  if (error.code === 'no-space') {
    return new E2dError(`etcd rejects writes because its database is full: ${error.message}.`, {
      code: 'E2D_ETCD_FAILED',
      remedy:
        'e2d frees space automatically if it can. Run "e2d status" to see if you need to act.',
      cause: error,
    });
  }
  if (error.code === 'corrupt') {
    return new E2dError(
      `etcd rejects writes because the members' data is inconsistent: ${error.message}.`,
      {
        code: 'E2D_ETCD_FAILED',
        remedy: 'Run "e2d etcd check" to find the affected member, then "e2d node replace".',
        cause: error,
      },
    );
  }
  const why = error.message.replace(/\.$/, '');
  if (error.code === 'wrong-password') {
    return new E2dError(`Cannot log in to etcd: ${why}.`, {
      code: 'E2D_WRONG_PASSWORD',
      cause: error,
    });
  }
  if (error.code === 'wrong-member') {
    return new E2dError(`${why}.`, {
      code: 'E2D_ETCD_FAILED',
      remedy:
        'The request was not sent. Check that --data-dir, --host and --client-addr name the ' +
        'same node, and that its etcd is running.',
      cause: error,
    });
  }
  if (error.code === 'not-found') {
    return new E2dError(`${why}.`, {
      code: 'E2D_ETCD_FAILED',
      remedy: 'This command needs a cluster that e2d manages. Run "e2d status" to check.',
      cause: error,
    });
  }
  return new E2dError(`The etcd request failed: ${why}.`, {
    code: 'E2D_ETCD_FAILED',
    remedy:
      'Check that etcd is running, and that --client-addr, --host, -n and the TLS files match ' +
      "the node's configuration.",
    cause: error,
  });
}
