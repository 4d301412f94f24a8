/** The backup chart names IPv4 addresses, because Helm does not know the cluster's IP family. */
import type { Endpoint } from '../../base/config/node-config.ts';
import type { Environment } from '../../base/config/variables.ts';

/**
 * Adds `::1` to `ETCDCTL_ENDPOINTS` for a preset. The variable cannot list both addresses,
 * because many commands of etcdctl would then fail in the pod.
 */
export function endpointsInPod(list: string | undefined, env: Environment): string | undefined {
  const [, port] = /^https:\/\/127\.0\.0\.1:(\d+)$/.exec(list ?? '') ?? [];
  return port && env['POD_ETCD_ON_LOOPBACK'] ? `${list},https://[::1]:${port}` : list;
}

/** The kubelet and Prometheus connect to the pod's first address, which may be an IPv6 address. */
export function listenerInPod(http: Endpoint | null, env: Environment): Endpoint | null {
  return http?.host === '0.0.0.0' && env['POD_IP']?.includes(':') ? { ...http, host: '::' } : http;
}
