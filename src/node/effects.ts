import type { NodeDisk } from '../../machines/defrag/disk-space.ts';
import type { ChangeOutcome, NodeEffects, TurnOutcome } from '../../machines/node/effects.ts';
import { versionsOrdered } from '../../machines/rolling-restart/next-settings.ts';
import type { Refusal } from '../../machines/rules.ts';
import { confirmAbsence, confirmLoss } from '../backup/restore/confirm-loss.ts';
import { chooseAsOfNow, refuseLaterWrites } from '../backup/restore/later-writes.ts';
import { takeDataBack } from '../backup/restore/way-back.ts';
import { storeOf } from '../backup/snapshots/store-of.ts';
import { takeSnapshot } from '../backup/snapshots/take-snapshot.ts';
import { endOf } from '../clock/end-of.ts';
import { defragment, weighFragmented } from '../defrag/defragment.ts';
import { freeSpace } from '../defrag/free-space.ts';
import { expireMovedAside } from '../disk/expire-moved-aside.ts';
import { rememberReach } from '../disk/remember-reach.ts';
import type { CallOptions, EtcdEndpoint } from '../etcd/client/endpoint.ts';
import { EtcdFault } from '../etcd/client/etcd-fault.ts';
import { requireQuorumOf } from '../etcd/client/quorum-of.ts';
import { changeMembership, replaceMember } from '../etcd/membership/change-membership.ts';
import { readClusterRecord } from '../etcd/membership/cluster-record.ts';
import { readClusterVersions } from '../etcd/membership/cluster-versions.ts';
import { handOverOwn } from '../etcd/membership/hand-over.ts';
import { leaderTimeoutMs, type MembershipDeps } from '../etcd/membership/locked-work.ts';
import { checkOrder, writeOrder } from '../etcd/membership/restore-order.ts';
import { writeRestoredRecord } from '../etcd/membership/restored-record.ts';
import { readmitClients } from '../etcd/membership/shut-out.ts';
import { endHungEtcd } from '../member/hung-etcd.ts';
import { launchOwnEtcd } from '../member/launch-own-etcd.ts';
import { keepRecord, recordCluster } from '../membership/keep-record.ts';
import { leaveCluster } from '../membership/leave-cluster.ts';
import { gossipEffects } from '../peers/effects.ts';
import { endRestoredDowngrade, lowerStorage } from '../rolling-restart/downgrade.ts';
import { checkFetched, restartGate } from '../rolling-restart/preflight/before-restart.ts';
import { takeTurn, yieldTurn } from '../rolling-restart/restart-turn.ts';
import type { Effects } from '../runtime/driver.ts';
import type { CertificateManager, EtcdProcess } from '../runtime/host.ts';
import { type NodeResources, peersOf } from '../runtime/resources.ts';
import { toFault } from '../runtime/to-fault.ts';
import { recordShutdown, reportStop } from '../shutdown/record-shutdown.ts';
import { awaitSilence, takeOver } from '../shutdown/take-over.ts';
import { orderEffects } from './order-effects.ts';
import { prepareNode } from './prepare.ts';

/** Creates the implementations of all effects of the chart. */
export function createEffects(resources: NodeResources): Effects {
  const { host, own } = resources;
  // Several may be under way: the chart may have left the state of the first one.
  const noted = <T>(work: Promise<T>): Promise<T> => {
    const all = Promise.allSettled([resources.underWay, work]);
    resources.underWay = all.then(() => undefined);
    return work;
  };

  return {
    ...membershipEffects(resources),
    ...roomEffects(resources),
    prepare: (_, signal) => noted(prepareNode(resources, signal)),
    writeIdentity: async ({ identity }) => {
      await noted(host.writeIdentity(identity));
      return identity;
    },
    moveDataAside: async ({ cause }) => ({ movedTo: await host.moveDataAside(cause) }),
    expireMovedAside: (_, signal) => expireMovedAside(resources, signal),
    ...restoreEffects(resources),
    awaitMachinesGone: ({ machines }, signal) =>
      machines.length === 0 ? endOf(signal) : resources.awaitMachinesGone(machines, signal),
    awaitSilence: (request, signal) => awaitSilence(resources, request, signal),
    reportStop: (request, signal) => reportStop(resources, request, signal),
    recordShutdown: (request, signal) => recordShutdown(resources, request, signal),
    takeDataBack: () => noted(takeDataBack(host)),
    takeSnapshot: (request, signal) => takeSnapshot(resources, request, signal),
    storeChanges: ({ areLast = false, lineage }, signal) => {
      const owner = lineage === undefined ? undefined : { lineage, endpoint: resources.own };
      return storeOf(host).storeChanges(signal, { areLast, owner });
    },
    thinStore: ({ lineage }, signal) => storeOf(host).prune(lineage, signal),
    readProofs: ({ lineage }, signal) => storeOf(host).proofs(lineage, signal),
    proveSnapshot: ({ snapshotId }, signal) => storeOf(host).prove(snapshotId, signal),
    launchEtcd: (request, signal) =>
      noted(launchOwnEtcd(resources, request, { before: resources.underWay, signal })),
    recordCluster: async ({ record, restored }, signal) => {
      if (restored === null) return recordCluster(resources, record, signal);
      await endRestoredDowngrade(own, { signal });
      const written = await writeRestoredRecord(own, { record, restored }, { signal });
      await host.concludeRestore(written, own);
      return written;
    },
    keepRecord: ({ record }, signal) => keepRecord(resources, record, signal),
    ...orderEffects(resources),
    meetPeers: async ({ identity }) => {
      resources.gossip ??= await noted(resources.meetPeers(identity));
      return null;
    },
    rememberReach: (input, signal) => rememberReach(resources, input, signal),
    rememberListing: async ({ tlsListing }) => {
      await host.writeListing(tlsListing);
      return { tlsListing };
    },
    ...certificateEffects(resources),
    publishEndpoints: (request, signal) => resources.publishEndpoints(request, signal),
    handOverLeadership: ({ passedBy = [] }, signal) => handOverOwn(resources, passedBy, signal),
    stopEtcd: async ({ graceMs, untilMs }) => {
      if (untilMs !== undefined && resources.clock.nowMs() >= untilMs) {
        throw new EtcdFault('deadline', 'The turn to restart etcd was over before it began.');
      }
      // What was under way when the chart left its state has come to an end by now, or will.
      await resources.underWay?.catch(() => null);
      await (resources.etcd ?? (await leftRunning(resources)))?.stop({ graceMs });
      return null;
    },
    endHungEtcd: (request, signal) => endHungEtcd(resources, request, signal),
    ...gossipEffects(resources),
  };
}

type RestoreEffect =
  | 'chooseSnapshot'
  | 'fetchAhead'
  | 'stageSnapshot'
  | 'discardStaged'
  | 'vouchForOrder'
  | 'confirmLoss'
  | 'installSnapshot';

function restoreEffects(resources: NodeResources): Pick<Effects, RestoreEffect> {
  const { host, own } = resources;
  return {
    chooseSnapshot: (request, signal) =>
      request.order?.kind === 'rebuild'
        ? chooseAsOfNow(host, request, signal)
        : host.chooseSnapshot(request, signal),
    fetchAhead: async ({ lineages }, signal) => ({
      fit: await host.fetchAhead(lineages, signal),
    }),
    stageSnapshot: async ({ plan }, signal) => {
      await host.stageSnapshot(plan, signal);
      return { planId: plan.id };
    },
    discardStaged: async () => {
      await host.discardStaged(null);
      return null;
    },
    vouchForOrder: async (order, signal) => {
      await vouch(order, own, signal);
      return { planId: order.plan.id };
    },
    confirmLoss: async ({ formerMembers, takeover, ...request }, signal) => {
      if (formerMembers === undefined) return confirmLoss(resources, request, signal);
      await confirmAbsence(formerMembers, resources, signal);
      if (takeover !== undefined) await takeOver(resources, takeover, signal);
      return null;
    },
    installSnapshot: async ({ plan }) => {
      if (plan.snapshot?.isRebuild) refuseLaterWrites(await host.surveyData(), plan.snapshot);
      return host.installSnapshot(plan);
    },
  };
}

/** Has the cluster hold an order to go back, or rejects where it holds none that is told of. */
function vouch(
  { plan, isOwn }: Omit<NodeEffects['vouchForOrder']['input'], 'reason'>,
  own: EtcdEndpoint,
  signal: AbortSignal,
): Promise<void> {
  return (isOwn ? writeOrder : checkOrder)(own, plan, { signal });
}

type MembershipEffect = 'leaveCluster' | 'addLearner' | 'replaceMember' | 'changeMembership';

function membershipEffects(resources: NodeResources): Pick<Effects, MembershipEffect> {
  const changed = (
    request: NodeEffects['changeMembership']['input'],
    signal: AbortSignal,
  ): Promise<ChangeOutcome> =>
    throughFirst(resources, request, signal, (deps) => changeMembership(request.change, deps));
  const admitted = (
    request: Request,
    signal: AbortSignal,
    change: (deps: MembershipDeps) => Promise<ChangeOutcome>,
  ): Promise<ChangeOutcome> =>
    throughFirst(resources, request, signal, async (deps) => {
      try {
        // Whoever cannot write down who he is asks nobody to make him somebody (S8).
        const identity = await resources.host.readIdentity();
        if (identity !== null) await resources.host.writeIdentity(identity);
        const refusal = await refuseVersion(resources, { ...deps, signal });
        if (refusal !== null) return { kind: 'refused', refusal };
      } catch (problem) {
        return { kind: 'failed', fault: toFault(problem) };
      }
      return change(deps);
    });
  return {
    addLearner: ({ peerUrl, ...request }, signal) =>
      admitted(request, signal, (deps) => changeMembership({ kind: 'addLearner', peerUrl }, deps)),
    replaceMember: ({ memberId, peerUrl, ...request }, signal) =>
      admitted(request, signal, (deps) => replaceMember({ memberId, peerUrl }, deps)),
    changeMembership: changed,
    leaveCluster: ({ name }, signal) => leaveCluster(resources, name, signal),
  };
}

/** Work on the databases goes through our own etcd. */
function roomEffects(
  resources: NodeResources,
): Pick<Effects, 'freeSpace' | 'readmitClients' | 'weighDefragmentation' | 'defragment'> {
  const through = (request: Request, signal: AbortSignal) => ({
    ...depsOf(resources, request, { endpoint: resources.own, signal }),
    disks: async () => disksOf(resources),
  });
  return {
    freeSpace: ({ absentIds, ...request }, signal) =>
      freeSpace(through(request, signal), absentIds),
    readmitClients: async (_, signal) => {
      await readmitClients(resources.own, { signal });
      return null;
    },
    weighDefragmentation: (_, signal) => weighFragmented(resources, disksOf(resources), signal),
    defragment: ({ memberIds, maxStallMs, ...request }, signal) =>
      defragment(through(request, signal), { memberIds, maxStallMs }),
  };
}

function disksOf(resources: NodeResources): readonly NodeDisk[] {
  const { peerAdvertise: peerUrl, clientAdvertise: clientUrl } = resources.config.urls;
  const diskFreeBytes = resources.host.disk?.freeBytes() ?? null;
  if (diskFreeBytes === null) return peersOf(resources);
  return [{ peerUrl, clientUrl, liveness: 'alive', diskFreeBytes }, ...peersOf(resources)];
}

/**
 * S23: refuses a version of etcd that cannot join the cluster, before any change is asked for. Null
 * when it can join.
 */
async function refuseVersion(
  { host, endpoints }: NodeResources,
  { endpoint, signal }: Pick<MembershipDeps, 'endpoint'> & { readonly signal: AbortSignal },
): Promise<Refusal | null> {
  const bounds = { signal, timeoutMs: leaderTimeoutMs };
  const versions = await readClusterVersions(endpoint, endpoints, bounds);
  const misfit =
    (await host.fitEtcd(versions, signal)) &&
    // An operator's order for the cluster goes before what this node was told to run.
    (await host.fitEtcd({ ...versions, ordered: await readOrdered(endpoint, bounds) }, signal));
  return misfit && { rule: 'S23', sentence: `${misfit.sentence}: ${misfit.remedy}` };
}

async function readOrdered(
  endpoint: EtcdEndpoint,
  bounds: CallOptions,
): Promise<readonly string[]> {
  return versionsOrdered(await readClusterRecord(endpoint, bounds));
}

type Request = Pick<
  NodeEffects['changeMembership']['input'],
  'requiredSize' | 'policy' | 'endpoints' | 'clusterId' | 'place'
>;

/**
 * Makes a guarded change through the first endpoint that has quorum. Once the change has begun, no
 * other endpoint is tried.
 */
async function throughFirst(
  resources: NodeResources,
  request: Request,
  signal: AbortSignal,
  change: (deps: MembershipDeps) => Promise<ChangeOutcome>,
): Promise<ChangeOutcome> {
  for (const url of request.endpoints) {
    const endpoint = resources.endpoints.at(url);
    if (signal.aborted) break;
    const bounds = { signal, timeoutMs: leaderTimeoutMs };
    // Without quorum, an attempt would only use up the time of the lock.
    const asked = requireQuorumOf(request.clusterId, endpoint, bounds);
    if (!(await succeeds(asked))) continue;
    return change(depsOf(resources, request, { endpoint, signal }));
  }
  return {
    kind: 'failed',
    fault: { code: 'unavailable', message: 'no other member is known to ask' },
  };
}

function depsOf(
  resources: NodeResources,
  { requiredSize, policy, place }: Request,
  through: { readonly endpoint: EtcdEndpoint; readonly signal: AbortSignal },
) {
  const { clock, config, endpoints, gossip, machines } = resources;
  const nodeName = gossip?.name ?? config.host;
  const peers = () => peersOf(resources);
  const isTerminated = async (name: string, until: AbortSignal) => {
    const machine = machines.get(name);
    return machine !== undefined && resources.isTerminated(machine, until);
  };
  const asked = { endpoints, peers, isTerminated };
  return { ...through, ...asked, ...(place && { place }), requiredSize, policy, nodeName, clock };
}

type CertificateEffect =
  | 'publishCertificates'
  | 'renewCertificates'
  | 'followRotation'
  | 'fetchEtcd'
  | 'lowerStorage'
  | 'takeTurn'
  | 'yieldTurn';

function certificateEffects(resources: NodeResources): Pick<Effects, CertificateEffect> {
  const { certificates } = resources.host;
  const blockerOf = restartGate(resources);
  return {
    publishCertificates: ({ member }, signal) =>
      certificates?.publish(member, signal) ?? endOf(signal),
    renewCertificates: async ({ roles }) => {
      await certificates?.renew(roles);
      return null;
    },
    followRotation: async ({ work }) => {
      await certificates?.follow(work);
      return null;
    },
    fetchEtcd: async (request, signal) => {
      const { version, order } = request;
      if (order !== undefined) await vouch(order, resources.own, signal);
      await resources.host.fetchEtcd(version, signal);
      await checkFetched(resources.host, request, signal);
      return version;
    },
    lowerStorage: async (to, signal) => {
      await lowerStorage(resources.own, to, { clock: resources.clock, signal });
      return null;
    },
    takeTurn: async (request, signal) =>
      (await blockerOf(request, signal)) ?? askForTurn(resources, request, signal),
    yieldTurn: async ({ leaseId }, signal) => {
      await yieldTurn(resources.own, leaseId, signal);
      return null;
    },
  };
}

/**
 * Asks for the turn to restart etcd, through our own etcd alone: a node that cannot reach it has no
 * turn.
 */
async function askForTurn(
  resources: NodeResources,
  request: NodeEffects['takeTurn']['input'],
  signal: AbortSignal,
): Promise<TurnOutcome> {
  const { certificates } = resources.host;
  const deps = depsOf(resources, request, { endpoint: resources.own, signal });
  const examineTrust = async (...asked: Parameters<CertificateManager['examineTrust']>) =>
    certificates?.examineTrust(...asked) ?? { refusal: null, trustedAnew: [] };
  return takeTurn({ ...deps, examineTrust });
}

function succeeds(asked: Promise<unknown>): Promise<boolean> {
  return asked.then(
    () => true,
    () => false,
  );
}

/**
 * Finds the etcd that an earlier e2d left running, for a node that is told to stop before it has
 * adopted that etcd.
 */
async function leftRunning({ host, config }: NodeResources): Promise<EtcdProcess | null> {
  const identity = await host.readIdentity();
  return identity === null ? null : host.adoptEtcd(config.name ?? identity.name);
}
