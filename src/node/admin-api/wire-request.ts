import type { OperatorRestoreRequest } from '../../../machines/facts.ts';

/**
 * The wire `kind` of a request to copy all keys for another etcd version. Older versions of e2d
 * reject this kind. Otherwise they would ignore the version and restore a snapshot.
 */
export const copyKeysKind = 'copyKeys';

/** Converts a restore request to its wire format. */
export function toWireRequest(request: OperatorRestoreRequest): object {
  return request.etcdVersion === undefined ? request : { ...request, kind: copyKeysKind };
}
