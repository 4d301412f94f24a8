import { isIP } from 'node:net';
import type { ConnectionOptions } from '../../adapters/etcd/client/connection.ts';
import { isUnspecified } from '../../base/config/address.ts';
import { hostOf } from '../../base/config/host-of.ts';
import type { EtcdUrls } from '../../base/config/node-config.ts';

/**
 * If the local etcd advertises a DNS name, maps it to the listen address, because others control
 * what the name resolves to (S22). The loopback address is not preferred, because it would keep
 * responding after the machine has lost the listen address.
 */
export function localDialOverrides({
  clientAdvertise,
  clientListen,
}: Pick<EtcdUrls, 'clientAdvertise' | 'clientListen'>): NonNullable<ConnectionOptions['dialled']> {
  const { protocol } = new URL(clientAdvertise);
  const listening = clientListen.find((url) => new URL(url).protocol === protocol);
  if (isIP(hostOf(clientAdvertise)) !== 0 || listening === undefined) return new Map();
  const target = new URL(listening);
  // If IPv6 is disabled, its unspecified address is unreachable, although etcd still listens.
  if (isUnspecified(hostOf(listening))) target.hostname = '127.0.0.1';
  return new Map([[clientAdvertise, target.origin]]);
}
