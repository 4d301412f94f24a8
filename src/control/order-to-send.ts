import type { OperatorRestoreRequest } from '../../machines/facts.ts';

/**
 * The wire `kind` of a request to copy all keys for another etcd version. Older versions of e2d
 * reject this kind. Otherwise they would ignore the version and restore a snapshot.
 */
export const copying = 'copyKeys';

/** Converts a restore request to its wire format. */
export function orderToSend(order: OperatorRestoreRequest): object {
  return order.etcdVersion === undefined ? order : { ...order, kind: copying };
}
