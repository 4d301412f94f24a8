/**
 * Finds the addresses of possible peers: hosts, or `host:port` if the source knows the gossip port.
 * The list may include this node and machines that are powered off. Only machines that are
 * permanently gone are left out: any other may still run a cluster, and a node that missed it would
 * bootstrap a second one. If the source cannot be queried, it rejects and never returns an empty
 * list (S1).
 */
export type FindPeers = (signal: AbortSignal) => Promise<readonly string[]>;
