import type { MemberList } from '../../../machines/facts.ts';
import type { ChangeOutcome } from '../../../machines/membership/effects.ts';
import { requestedVersions } from '../../../machines/rolling-restart/next-settings.ts';
import type { Refusal } from '../../../machines/rules.ts';
import { cancelRestoredDowngrade } from '../../adapters/etcd/client/downgrade.ts';
import { requireQuorumOf } from '../../adapters/etcd/client/require-quorum.ts';
import { withClusterCheck } from '../../adapters/etcd/client/with-cluster-check.ts';
import { readClusterRecord } from '../../adapters/etcd/e2d-keys/cluster-record.ts';
import { writeRestoredRecord } from '../../adapters/etcd/e2d-keys/restored-record.ts';
import { say } from '../../base/errors/say.ts';
import type { Effects } from '../shared/effects.ts';
import { peersOf } from '../shared/resources.ts';
import { toErrorInfo } from '../shared/to-error-data.ts';
import { enableInitialAuth } from '../users/initial-auth.ts';
import { changeMembership, replaceMember } from './change-membership.ts';
import { concludeSize } from './complete-requests.ts';
import { disarmRestoredAlarms } from './corrupt-alarm.ts';
import type { MembershipResources } from './host.ts';
import { learnerRefusal, readJoinConditions } from './join-check.ts';
import { leaveCluster } from './leave-cluster.ts';
import { type LockRequest, lockDeps, lockHolderName, ownNodeOf } from './lock-deps.ts';
import { leaderTimeoutMs, type MembershipDeps } from './locked-work.ts';
import { keepRecord, recordCluster } from './maintain-cluster-record.ts';

type Change = (deps: MembershipDeps) => Promise<ChangeOutcome>;

export function membershipEffects(resources: MembershipResources) {
  const { host, own: localEtcd, clock } = resources;
  return {
    addLearner: ({ peerUrl, ...request }, signal) =>
      addSelf(resources, request, signal, (deps) =>
        changeMembership({ kind: 'addLearner', peerUrl }, deps),
      ),
    replaceMember: ({ memberId, peerUrl, ...request }, signal) =>
      addSelf(resources, request, signal, (deps) => replaceMember({ memberId, peerUrl }, deps)),
    changeMembership: (request, signal) =>
      changeWithQuorum(resources, request, signal, (deps) =>
        changeMembership(request.change, deps),
      ),
    leaveCluster: ({ name }, signal) => leaveCluster(resources, name, signal),
    concludeSize: async ({ size }, signal) => {
      const deps = {
        endpoint: localEtcd,
        nodeName: lockHolderName(resources),
        processes: host.processes,
      };
      await concludeSize(deps, { size, at: clock.wallTime() }, signal);
      return null;
    },
    recordCluster: async ({ record, restored }, signal) => {
      if (restored !== null) await disarmRestoredAlarms(localEtcd, record.lineage, { signal });
      if (resources.config.login?.isInitial) {
        await enableInitialAuth(resources, restored, signal);
      }
      if (restored === null) return recordCluster(resources, record, signal);
      await cancelRestoredDowngrade(localEtcd, { signal });
      const written = await writeRestoredRecord(localEtcd, { record, restored }, { signal });
      await host.concludeRestore(written, restored, localEtcd);
      return written;
    },
    keepRecord: ({ record }, signal) => keepRecord(resources, record, signal),
  } satisfies Partial<Effects>;
}

/** Makes a change that adds this node, after checking that it could start as a member. */
function addSelf(
  resources: MembershipResources,
  request: LockRequest,
  signal: AbortSignal,
  change: Change,
): Promise<ChangeOutcome> {
  return changeWithQuorum(resources, request, signal, async (deps) => {
    try {
      // S8: a node that cannot write its identity file must not be added.
      const identity = await resources.host.readIdentity();
      if (identity !== null) await resources.host.writeIdentity(identity);
      // S22: the checks can take long, and another etcd may take the address meanwhile.
      const callOptions = { signal, timeoutMs: leaderTimeoutMs };
      const requireOwnCluster = () =>
        requireQuorumOf(request.clusterId, deps.endpoint, callOptions);
      const refusal = await refuseJoin(resources, { ...deps, requireOwnCluster }, signal);
      if (refusal !== null) return { kind: 'refused', refusal };
    } catch (problem) {
      return { kind: 'failed', fault: toErrorInfo(problem) };
    }
    const damagedIds = ({ members, clusterId }: MemberList) =>
      (
        resources.host.snapshots?.damagedAmong(members, { ...resources.belonging, clusterId }) ?? []
      ).map(({ id }) => id);
    return change({ ...deps, damagedIds });
  });
}

interface JoinChecks extends Pick<MembershipDeps, 'endpoint'> {
  /** Rejects if another cluster answers at the endpoint. Call it before an answer is used. */
  readonly requireOwnCluster: () => Promise<void>;
}

/** Returns a refusal if the members accept no node, or not this node's version of etcd (S23). */
async function refuseJoin(
  resources: MembershipResources,
  { endpoint, requireOwnCluster }: JoinChecks,
  signal: AbortSignal,
): Promise<Refusal | null> {
  const callOptions = { signal, timeoutMs: leaderTimeoutMs };
  const { host, endpoints } = resources;
  const own = ownNodeOf(resources);
  // Such an etcd cannot start as a learner.
  if (own.forbidsLearners) return learnerRefusal(own.name);
  const probe = { endpoints, callOptions, nodes: [...peersOf(resources), own] };
  const { versions, refusal } = await readJoinConditions(endpoint, probe);
  await requireOwnCluster();
  if (refusal !== null) return refusal;
  // An unknown release must also match the cluster's checksum, or its launch would fail.
  if ((await host.fitEtcd(versions, signal)) === null && !host.hasUnknownEtcd?.()) return null;
  // The version requested for the cluster takes precedence over this node's configuration.
  const record = await readClusterRecord(endpoint, callOptions);
  await requireOwnCluster();
  const requested = { ordered: requestedVersions(record), checksums: record?.etcdChecksums };
  const conflict = await host.fitEtcd({ ...versions, ...requested }, signal);
  return conflict && { rule: 'S23', sentence: say`${conflict.sentence}: ${conflict.remedy}` };
}

/**
 * Makes a change through the first endpoint that has quorum. Once the change has begun, no other
 * endpoint is tried.
 */
async function changeWithQuorum(
  resources: MembershipResources,
  request: LockRequest,
  signal: AbortSignal,
  change: Change,
): Promise<ChangeOutcome> {
  for (const url of request.endpoints) {
    const endpoint = withClusterCheck(resources.endpoints.at(url), request.clusterId);
    if (signal.aborted) break;
    const callOptions = { signal, timeoutMs: leaderTimeoutMs };
    // Without quorum, an attempt would only wait until the lock times out.
    const hasQuorum = await requireQuorumOf(request.clusterId, endpoint, callOptions).then(
      () => true,
      () => false,
    );
    if (hasQuorum) return change(lockDeps(resources, request, { endpoint, signal }));
  }
  return {
    kind: 'failed',
    fault: { code: 'unavailable', message: 'no member with quorum is reachable' },
  };
}
