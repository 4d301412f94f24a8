import { requireSpaceForFile } from '../../cluster/backup/snapshots/disk-space.ts';
import { snapshotSourceOf } from '../../cluster/backup/snapshots/member-snapshot-source.ts';
import { saveToFile } from '../../cluster/backup/snapshots/save-to-file.ts';
import { withTemporaryFile } from '../../cluster/backup/temporary-file.ts';
import { externalEtcdOf } from '../backup/external-etcd.ts';
import { withOwnCluster } from '../etcd/own-cluster.ts';
import { namesExternalEtcd } from '../own-flags.ts';
import { backedUpRevisionOf } from './backed-up-revision.ts';
import { preferFollower, reachMembers } from './reach-members.ts';
import type { ReadDatabase, SourceContext } from './source.ts';

/** Reads a running cluster through one snapshot. */
export function readCluster<T>(context: SourceContext, read: ReadDatabase<T>): Promise<T> {
  const { invocation, session, progress } = context;
  const { signal } = session;
  return withTemporaryFile(async (path) => {
    const { source, ...facts } = await withOwnCluster(
      invocation,
      session,
      async (cluster, node) => {
        const own = { endpoint: cluster.own, status: await cluster.own.status({ signal }) };
        const isExternal = namesExternalEtcd(invocation);
        const givenUrls = isExternal ? externalEtcdOf(invocation, session).urls : [];
        const members = await reachMembers(own, { ...cluster, givenUrls }, signal);
        const { endpoint: etcd, status } = await preferFollower(own, members, signal);
        await requireSpaceForFile(path, status.dbSizeBytes);
        await saveToFile({
          ...{ source: snapshotSourceOf(etcd), path, compression: 'none', signal },
          onProgress: ({ phase, ...bytes }) =>
            progress.show({ what: phase === 'checking' ? 'Verifying' : 'Fetching', ...bytes }),
        });
        // With --host or --client-addr, the node has no cluster ID here, because any is accepted.
        const reached = await node();
        const isLocalNode = !isExternal && reached.clusterId !== null && !session.values.observe;
        const { clusterId } = status;
        const memberUrls = members.map((member) => member?.endpoint.url ?? null);
        const origin = { kind: 'cluster', name: etcd.url, isRebuilt: false } as const;
        // Some ports serve no metrics, and a negative quota turns it off.
        const usage = await own.endpoint.quotaUsage({ signal }).catch(() => null);
        return {
          source: { ...origin, clusterId, isLocalNode, memberUrls },
          quotaBytes: usage !== null && usage.quotaBytes > 0 ? usage.quotaBytes : null,
          largestMemberBytes: Math.max(...members.map((member) => member?.status.dbSizeBytes ?? 0)),
          backedUpRevision: await backedUpRevisionOf(clusterId, reached.report, context),
        };
      },
    );
    return read(source, { path, isVerified: true, ...facts });
  });
}
