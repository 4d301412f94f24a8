import { RawKeys } from '../../adapters/etcd/client/raw-keys.ts';
import type { Invocation } from '../command.ts';
import { resolveEtcdAccess } from '../etcd/own-cluster.ts';
import type { Session } from '../session.ts';

/** A transaction of a megabyte has to reach the disks of a quorum. */
const callTimeoutMs = 15_000;

/** Runs `work` with access to the keys of this node's etcd, or of the member at `memberUrl`. */
export async function withRawKeys<T>(
  invocation: Invocation,
  session: Session,
  work: (cluster: RawKeys) => Promise<T>,
  memberUrl?: string,
): Promise<T> {
  const { url, options } = await resolveEtcdAccess(invocation, session);
  const cluster = new RawKeys(
    memberUrl ?? url,
    { ...options, timeoutMs: callTimeoutMs },
    session.signal,
  );
  try {
    return await work(cluster);
  } finally {
    cluster.close();
  }
}
