import { allReadVersion2 } from '../../../machines/backup/format-readers.ts';
import type { Peer } from '../../../machines/facts.ts';
import { e2dVersion } from '../../base/config/e2d-version.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { openSnapshots } from './open-snapshots.ts';

/** A node opens its backup store with this, so that it writes only what its peers can restore. */
export function openerForNode(
  { urls }: NodeConfig,
  peers: () => readonly Peer[],
): typeof openSnapshots {
  const { peerAdvertise: peerUrl, clientAdvertise: clientUrl } = urls;
  const own = { liveness: 'alive', peerUrl, clientUrl, e2dVersion: e2dVersion() } as const;
  return async (...args) => ({
    ...(await openSnapshots(...args)),
    allReadVersion2: (members) => allReadVersion2([own, ...peers()], members),
  });
}
