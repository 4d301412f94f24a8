import type { HostCheck } from '../../../machines/disk-facts.ts';
import type { NodeEffects } from '../../../machines/effects.ts';
import { cancelDowngrade } from '../../adapters/etcd/client/downgrade.ts';
import { firstWithQuorum } from '../../adapters/etcd/client/require-quorum.ts';
import { withClusterCheck } from '../../adapters/etcd/client/with-cluster-check.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { MemberResources } from './host.ts';
import { arePeersServing } from './peers-serving.ts';
import { avoidV2EntriesOnJoin } from './raft-snapshot.ts';
import { refuseNeedlessRebuild, refuseSecondCluster } from './second-cluster.ts';

type LaunchInput = NodeEffects['launchEtcd']['input'];

/** Short, because no client has used that etcd yet. */
const abandonedGraceMs = 5_000;

/**
 * Starts etcd if the data still matches `premise`, which is what the decision to start assumed.
 * `before` is the previous pending operation.
 */
export async function launchOwnEtcd(
  resources: MemberResources,
  { launch: spec, name, premise, ...joining }: LaunchInput,
  { before, signal }: { readonly before: Promise<unknown> | null; readonly signal: AbortSignal },
): Promise<{ readonly pid: number }> {
  // A launch that the chart abandoned may still have started an etcd on this data dir.
  await before?.catch(() => null);
  await (await resources.host.adoptEtcd(name))?.stop({ graceMs: abandonedGraceMs });
  const hostCheck = await resources.host.inspectData();
  refuseOtherData(hostCheck, premise);
  if (premise === 'data') await refuseSecondCluster(resources);
  await refuseNeedlessRebuild(resources);
  if (hostCheck.abandonedStart) await resources.host.clearAbandonedStart();
  await recordMember(resources, hostCheck, spec);
  await prepareCluster(resources, joining, signal);
  if (premise === 'no-data') await resources.host.dispute?.write(null);
  // S2: etcd's own comparison would take a damaged leader and its copy for a majority.
  const isDisputed = ((await resources.host.dispute?.read()) ?? null) !== null;
  // S36: hashing would pause the writes of a single node, which has no peer to compare with.
  const isRestoredWithPeers = spec.isRestored === true && resources.requiredSize !== 1;
  resources.hasYetToCompare =
    premise === 'data' &&
    (isRestoredWithPeers || isDisputed || !(await arePeersServing(resources, hostCheck)));
  const launch = resources.hasYetToCompare ? { ...spec, isRestored: true as const } : spec;
  const { host, voters, belonging } = resources;
  const isInDoubt = isDisputed || host.snapshots?.isContradicted(voters, belonging);
  host.runs?.begin();
  const etcd = await host.launchEtcd({ ...launch, ...(isInDoubt && { isInDoubt }) }, name, signal);
  if (etcd.isTrusted) resources.hasYetToCompare = false;
  resources.etcd = etcd;
  return { pid: etcd.pid };
}

/** Prepares the cluster that this member joins, if it joins one. */
async function prepareCluster(
  { endpoints }: MemberResources,
  { joins, joinsBySnapshot }: Pick<LaunchInput, 'joins' | 'joinsBySnapshot'>,
  signal: AbortSignal,
): Promise<void> {
  const cluster = joins ?? joinsBySnapshot;
  if (cluster === undefined) return;
  const callOptions = { signal, timeoutMs: 2_000 };
  const members = cluster.endpoints.map((url) =>
    withClusterCheck(endpoints.at(url), cluster.clusterId),
  );
  const member = await firstWithQuorum(cluster.clusterId, members, callOptions);
  // etcd rejects new members during a downgrade, so cancel it. The members restart it afterwards.
  if (joins !== undefined) await cancelDowngrade(member, callOptions);
  if (joinsBySnapshot !== undefined)
    await avoidV2EntriesOnJoin(joinsBySnapshot.version, member, callOptions);
}

/**
 * S2: records which member this machine now runs, before etcd can acknowledge anything as that
 * member. This lets it recognize an older disk that comes back. A member of a new cluster
 * has no ID yet, so the record of a lost one is removed: after a crash, the new data would
 * otherwise look like the wrong disk.
 */
async function recordMember(
  { host }: MemberResources,
  { data }: HostCheck,
  { clusterState }: LaunchInput['launch'],
): Promise<void> {
  const owner = data.kind === 'readable' ? data.member : await host.readIdentity();
  const { memberId = null, clusterId = null } = owner ?? {};
  if (memberId !== null && clusterId !== null) await host.rememberMember({ memberId, clusterId });
  else if (data.kind === 'none' && clusterState === 'new') await host.rememberMember(null);
}

/**
 * S8: throws `E2D_DATA_CHANGED` if the data has changed since the start was decided. An etcd whose
 * data is gone would start empty under its old name.
 */
export function refuseOtherData({ data }: HostCheck, premise: 'data' | 'no-data'): void {
  const isExpected = premise === 'data' ? data.kind === 'readable' : data.kind === 'none';
  if (isExpected) return;
  const found =
    'problem' in data
      ? data.problem
      : `${data.kind === 'none' ? 'the data is gone' : 'data has appeared'}`;
  throw new E2dError(`The data directory changed after e2d decided to start etcd (S8): ${found}.`, {
    code: 'E2D_DATA_CHANGED',
    remedy: 'etcd was not started. e2d checks the data again automatically.',
  });
}
