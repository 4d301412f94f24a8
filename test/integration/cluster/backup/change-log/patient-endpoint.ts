import { createEtcdEndpoint } from '../../../../../src/adapters/etcd/client/create-endpoint.ts';
import type {
  CallOptions,
  EtcdEndpoint,
} from '../../../../../src/adapters/etcd/client/endpoint.ts';

const timeoutMs = 60_000;
const withLongTimeout = (options?: CallOptions): CallOptions => ({ ...options, timeoutMs });

/** These tests are not about timeouts, and a busy machine can exceed the usual 1 to 4 seconds. */
export function longTimeoutEndpoint(url: string): EtcdEndpoint {
  const endpoint = createEtcdEndpoint(url, { timeoutMs });
  return {
    ...endpoint,
    status: (options) => endpoint.status(withLongTimeout(options)),
    linearizableRead: (options) => endpoint.linearizableRead(withLongTimeout(options)),
    usersMark: (options) => endpoint.usersMark(withLongTimeout(options)),
    put: (key, value, options) => endpoint.put(key, value, withLongTimeout(options)),
    addRole: (name, options) => endpoint.addRole(name, withLongTimeout(options)),
  };
}
