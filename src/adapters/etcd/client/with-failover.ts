import type { EtcdEndpoint } from './endpoint.ts';
import { toEtcdError, wasNeverSent } from './etcd-error.ts';
import { isReadOnlyCall, methodsThrough, type Send } from './read-only-endpoint.ts';

/**
 * Wraps an endpoint so that it moves to another member when this one stops, as it does in a rolling
 * restart. A write is repeated only if it was never sent. Use it only where any member will do.
 */
export function withFailover(
  first: EtcdEndpoint,
  findMember: () => Promise<EtcdEndpoint>,
): EtcdEndpoint {
  let current = first;
  const send: Send = async (method, args) => {
    try {
      return await Reflect.apply(current[method], current, args);
    } catch (error) {
      const isRead = isReadOnlyCall(method, args);
      const failure = toEtcdError(error);
      if (!(isRead ? failure.code === 'unavailable' : wasNeverSent(failure))) throw error;
      current = await findMember().catch(() => Promise.reject(error));
      return Reflect.apply(current[method], current, args);
    }
  };
  return {
    ...methodsThrough(send),
    get url() {
      return current.url;
    },
    close: () => current.close(),
  };
}
