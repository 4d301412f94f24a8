import { isIP } from 'node:net';
import { isUnspecified } from '../config/address.ts';
import type { EtcdUrls } from '../config/node-config.ts';
import type { ConnectionOptions } from '../etcd/client/connection.ts';
import { hostOf } from '../runtime/host-of.ts';

/**
 * Returns the URL at which our own etcd is dialled, where it advertises a name. It is asked at the
 * address at which it listens: others decide where a name leads (S22). Another one, such as its
 * loopback address, would go on answering when the machine has lost this one.
 */
export function dialledOwn({
  clientAdvertise,
  clientListen,
}: Pick<EtcdUrls, 'clientAdvertise' | 'clientListen'>): NonNullable<ConnectionOptions['dialled']> {
  const { protocol } = new URL(clientAdvertise);
  const listening = clientListen.find((url) => new URL(url).protocol === protocol);
  if (isIP(hostOf(clientAdvertise)) !== 0 || listening === undefined) return new Map();
  const dialled = new URL(listening);
  // Where IPv6 is off, nothing is behind its unspecified address, and etcd listens all the same.
  if (isUnspecified(hostOf(listening))) dialled.hostname = '127.0.0.1';
  return new Map([[clientAdvertise, dialled.origin]]);
}
