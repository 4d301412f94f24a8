import { repeatIfBusy } from '../../adapters/etcd/client/repeat-if-busy.ts';
import { isInContainer } from '../../base/config/container.ts';
import { requireSpaceForFile } from '../../cluster/backup/snapshots/disk-space.ts';
import { snapshotSourceOf } from '../../cluster/backup/snapshots/member-snapshot-source.ts';
import { saveToFile } from '../../cluster/backup/snapshots/save-to-file.ts';
import { withTemporaryFile } from '../../cluster/backup/temporary-file.ts';
import { externalEtcdOf } from '../backup/external-etcd.ts';
import { type EtcdAccess, withOwnCluster } from '../etcd/own-cluster.ts';
import { namesExternalEtcd } from '../own-flags.ts';
import { backedUpRevisionOf } from './backed-up-revision.ts';
import { preferFollower, reachMembers } from './reach-members.ts';
import type { Credentials, ReadDatabase, SourceContext } from './source.ts';

/** Reads a running cluster through one snapshot. */
export function readCluster<T>(context: SourceContext, read: ReadDatabase<T>): Promise<T> {
  const { invocation, session, progress } = context;
  const { signal } = session;
  return withTemporaryFile(async (path) => {
    const { source, ...facts } = await withOwnCluster(
      invocation,
      session,
      async (cluster, node, access) => {
        const own = { endpoint: cluster.own, status: await cluster.own.status({ signal }) };
        const isExternal = namesExternalEtcd(invocation);
        const givenUrls = isExternal ? externalEtcdOf(invocation, session).urls : [];
        const { members, memberNames } = await reachMembers(own, { ...cluster, givenUrls }, signal);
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
        const usage = await repeatIfBusy(() => own.endpoint.quotaUsage({ signal })).catch(
          () => null,
        );
        // The image's etcdctl finds its node's credentials, even while the password changes.
        const isPreset = isLocalNode && isInContainer(session.environment.env);
        const credentials = isPreset ? {} : credentialsOf(access);
        return {
          source: { ...origin, clusterId, isLocalNode, memberUrls, memberNames, credentials },
          quotaBytes: usage !== null && usage.quotaBytes > 0 ? usage.quotaBytes : null,
          largestMemberBytes: Math.max(...members.map((member) => member?.status.dbSizeBytes ?? 0)),
          backedUpRevision: await backedUpRevisionOf(clusterId, reached.report, context),
        };
      },
    );
    return read(source, { path, isVerified: true, ...facts });
  });
}

function credentialsOf({ files = {}, options: { login } }: EtcdAccess): Credentials {
  // Setting this variable to the name alone would drop the password in it.
  if (login === undefined || login.passwordFile === '$ETCDCTL_USER') return files;
  const { user, passwordFile, password } = login;
  return { ...files, user, ...(password === undefined && { passwordFile }) };
}
