import { E2dError } from '../errors/e2d-error.ts';
import type { EtcdFault } from '../etcd/client/etcd-fault.ts';

/** Converts a failed etcd request into an error for the operator. */
export function etcdFailed(fault: EtcdFault): E2dError {
  // etcd answered, so the connection flags are correct.
  if (fault.code === 'no-leader') {
    return new E2dError(
      `etcd has no leader, and serves nothing that takes a quorum: ${fault.message}.`,
      {
        code: 'E2D_ETCD_FAILED',
        remedy:
          'Bring the missing members back: "e2d status" names them. "e2d snapshot save --output FILE" ' +
          'saves what this member holds even now, into a file; do so before anything else.',
        cause: fault,
      },
    );
  }
  if (fault.code === 'no-space') {
    return new E2dError(`etcd takes no writes, because its database is full: ${fault.message}.`, {
      code: 'E2D_ETCD_FAILED',
      remedy: 'e2d makes room where it can; "e2d status" says if a person has to.',
      cause: fault,
    });
  }
  if (fault.code === 'corrupt') {
    return new E2dError(
      `etcd takes no writes, because the data of its members differs: ${fault.message}.`,
      {
        code: 'E2D_ETCD_FAILED',
        remedy: '"e2d etcd check" names the member to replace, and "e2d node replace" does it.',
        cause: fault,
      },
    );
  }
  const why = fault.message.replace(/\.$/, '');
  if (fault.code === 'not-found') {
    return new E2dError(`${why}.`, {
      code: 'E2D_ETCD_FAILED',
      remedy: 'This takes a cluster that e2d looks after: "e2d status" tells whether it does.',
      cause: fault,
    });
  }
  return new E2dError(`etcd did not do what it was asked (${fault.code}): ${why}.`, {
    code: 'E2D_ETCD_FAILED',
    remedy:
      'Check that it runs, and that --client-addr, --host, -n and the TLS files are the node’s.',
    cause: fault,
  });
}
