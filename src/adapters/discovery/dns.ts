import { lookup, resolveSrv } from 'node:dns/promises';
import { hostPort } from '../../base/config/address.ts';
import type { FindPeers } from './find-peers.ts';

/**
 * Finds all addresses of a name such as `etcd.internal` or a headless service. A port is optional.
 */
export function byName(argument: string): FindPeers {
  const [name = '', port] = argument.split(':');
  return async () => {
    const found = await lookup(name, { all: true });
    return found.map(({ address }) =>
      port === undefined ? address : hostPort(address, Number(port)),
    );
  };
}

/** Finds the hosts and ports of an SRV record, such as `_e2d._tcp.example.org`. */
export function byService(name: string): FindPeers {
  return async () => (await resolveSrv(name)).map((one) => hostPort(one.name, one.port));
}
