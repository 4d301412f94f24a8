import type { MemberId } from '../../../../machines/facts.ts';

/** e2d's own keys in etcd. They are volatile: a restore clears them. */
export const clusterRecordKey = '/_e2d/cluster';
/** The latest operator requests about the cluster's members. */
export const requestsKey = '/_e2d/orders';
/** The spec on which the backup store's control files and the cluster last agreed. */
export const controlKey = '/_e2d/control';
/** The etcd version on each member's node, for `--etcd-follow-installed`. */
export const installedKey = '/_e2d/installed';
export const lockKey = '/_e2d/membership/lock';
export const changeKey = '/_e2d/membership/change';
/** Why the last holder of the lock refused a removal that an operator requested. */
export const refusalKey = '/_e2d/membership/refusal';
/** Written after a leaving member has transferred leadership, so that every node notices it. */
export const handOverKey = '/_e2d/membership/handover';
/** A write to this key makes the backup's writer upload its changes at once. */
export const flushKey = '/_e2d/flush';
/** An operator's request that e2d changes nothing in the cluster. It expires with its lease. */
export const pauseKey = '/_e2d/pause';
/** The prefix for the result of each member's latest defragmentation. */
export const defragmentationPrefix = '/_e2d/defragmentation/';
/** The prefix for each member's request to have its data compared with the others'. */
export const comparisonsPrefix = '/_e2d/comparisons/';
/** The snapshot that the cluster was restored from. The original e2d stored its time here. */
export const snapshotMarkerKey = '/_e2d/snapshot';
/** The plan for a restore of the running cluster that an operator requested. */
export const restoreRequestKey = '/_e2d/restore';
/** The prefix under which each node reports the end of the data that a rollback moved aside. */
export const discardedPrefix = '/_e2d/discarded/';
/** The prefix of all e2d keys, including those of the original e2d. */
export const volatilePrefix = '/_e2d';
export const removalsPrefix = '/_e2d/membership/removals/';
/** Learners that were added in the last hour and are not yet promoted, by peer URL. */
export const additionsPrefix = '/_e2d/membership/additions/';
/** The prefix under which each member's e2d reports its etcd user name. */
export const e2dUsersPrefix = '/_e2d/users/';

/** The current or most recent CA rotation. */
export const rotationKey = '/_e2d/pki/rotation';
/**
 * The prefix for certificates issued during a CA rotation, each stored under the fingerprint of the
 * certificate that it replaces.
 */
export const reissuedPrefix = '/_e2d/pki/rotation/certificates/';
/**
 * The prefix under which each member's e2d reports the CAs that its node trusts and the
 * certificates that it presents.
 */
export const pkiNodesPrefix = '/_e2d/pki/nodes/';

export function removalKey(memberId: MemberId): string {
  return `${removalsPrefix}${memberId}`;
}

/** Returns the prefix for attempts to add a learner at an address. Each attempt has its own key. */
export function additionsPrefixOf(peerUrl: string): string {
  return `${additionsPrefix}${encodeURIComponent(peerUrl)}/`;
}

/**
 * Returns the peer URL of a key under `additionsPrefixOf`. Null for a malformed key, which any
 * client could have written.
 */
export function addedUrlOf(key: string): string | null {
  try {
    return decodeURIComponent(key.slice(additionsPrefix.length, key.lastIndexOf('/')));
  } catch {
    return null;
  }
}

export function e2dUserKey(memberId: MemberId): string {
  return `${e2dUsersPrefix}${memberId}`;
}
