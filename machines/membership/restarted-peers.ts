import type { Peer } from '../facts.ts';

/** The largest cluster has this many other voters. */
const maxRemembered = 6;

/** Returns the names of the peers that were seen to stop in an orderly way, the latest first. */
export function withStoppedPeers(
  before: readonly string[],
  peers: readonly Peer[],
): readonly string[] {
  const stopped = peers.filter(
    ({ liveness, status }) => liveness === 'left' || status === 'stopping',
  );
  return [...new Set([...stopped.map(({ name }) => name), ...before])].slice(0, maxRemembered);
}

/**
 * Returns the stopped peers that are back, as the best choices for the next leader. Kubernetes or
 * an operator chooses the order of a rollout, but does not restart the same node twice.
 */
export function restartedPeers(
  stopped: readonly string[],
  peers: readonly Peer[],
): readonly string[] {
  const fit = peers.filter(
    ({ liveness, status, isDamaged }) =>
      liveness === 'alive' && status !== 'stopping' && !isDamaged,
  );
  return stopped.filter((name) => fit.some((peer) => peer.name === name));
}
