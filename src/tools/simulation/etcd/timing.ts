/** etcd's own timings. The Raft timings are etcd's defaults. */
export const heartbeatMs = 100;
export const electionTimeoutMs = 1_000;

/** How long a peer must be connected before etcd's health check counts it. */
export const connectedForMs = 5_000;
/** etcd's server-side request timeout. */
export const requestTimeoutMs = 7_000;
export const readRetryMs = 500;
/**
 * The maximum time until a started member serves clients. It serves earlier once it has published
 * its URLs to the cluster.
 */
export const readyTimeoutMs = 5_000;
/** How long a member keeps running after it has applied its own removal. */
export const removedLingerMs = 1_000;
/** The shortest lease that etcd grants. */
export const minLeaseSeconds = 2;

/**
 * The timeouts of a joining member that asks its peers for the member list: one for dials, and one
 * for unresponsive processes.
 */
export const dialTimeoutMs = 2_000;
export const unresponsivePeerTimeoutMs = 10_000;
/** The timeout per peer when a new cluster is formed. */
export const bootstrapQueryTimeoutMs = 1_000;

/** Returns the time of the next heartbeat after `nowMs`. All leaders use the same times. */
export function nextHeartbeatMs(nowMs: number): number {
  return (Math.floor(nowMs / heartbeatMs) + 1) * heartbeatMs;
}
