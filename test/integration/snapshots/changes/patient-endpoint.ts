import { createEtcdEndpoint } from '../../../../src/etcd/client/create-endpoint.ts';
import type { CallOptions, EtcdEndpoint } from '../../../../src/etcd/client/endpoint.ts';

const timeoutMs = 60_000;
const patient = (options?: CallOptions): CallOptions => ({ ...options, timeoutMs });

/** These tests are not about timeouts, and a busy machine can exceed the usual 1 to 4 seconds. */
export function patientEndpoint(url: string): EtcdEndpoint {
  const endpoint = createEtcdEndpoint(url, { timeoutMs });
  return {
    ...endpoint,
    status: (options) => endpoint.status(patient(options)),
    linearizableRead: (options) => endpoint.linearizableRead(patient(options)),
    usersMark: (options) => endpoint.usersMark(patient(options)),
    put: (key, value, options) => endpoint.put(key, value, patient(options)),
    addRole: (name, options) => endpoint.addRole(name, patient(options)),
  };
}
