import { remoteFlags } from '../client/remote-node.ts';
import { nodeSelectionFlags, ownEtcd } from '../common-flags.ts';

/** Flags to reach a cluster through the local node or a remote one. */
export const clusterFlags = { ...ownEtcd, endpoint: remoteFlags.endpoint, ...nodeSelectionFlags };
