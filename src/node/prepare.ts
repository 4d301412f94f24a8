import { roundDatabaseBytes } from '../../machines/database-time.ts';
import type { OwnData } from '../../machines/disk-facts.ts';
import type { Identity } from '../../machines/facts.ts';
import {
  identityAtStart,
  newIdentity,
  withIdsOfData,
} from '../../machines/lifecycle/identity-at-start.ts';
import {
  hasLeftLineage,
  identityAfterUndo,
  withoutNeedlessRestore,
  withoutStaleRollback,
} from '../../machines/lifecycle/rollback.ts';
import { beforeLaunch } from '../../machines/node/identities.ts';
import type { Prepared } from '../../machines/node/prepared.ts';
import { deadline } from '../base/clock/deadline.ts';
import { pause } from '../base/clock/pause.ts';
import { explainDiskError } from '../base/errors/disk-errors.ts';
import { E2dError, textOf } from '../base/errors/e2d-error.ts';
import type { FoundEtcd } from '../cluster/local-member/host.ts';
import { currentGossipState } from '../cluster/peers/peerless-etcds.ts';
import { isSingleNode } from '../cluster/peers/single-node.ts';
import type { NodeResources } from '../cluster/shared/resources.ts';
import type { Host } from './host.ts';

/**
 * Reads the state of this machine. On failure, it releases everything, so that it can be retried.
 */
export async function prepareNode(
  resources: NodeResources<Host>,
  signal: AbortSignal,
): Promise<Prepared> {
  // Installing etcd may take minutes, and the chart does nothing else in that time.
  const keySubscription = resources.gossipKeys?.follow();
  try {
    return await readMachine(resources, signal);
  } catch (problem) {
    const { gossip, etcd } = resources;
    resources.gossip = null;
    resources.etcd = null;
    etcd?.release();
    await gossip?.stop();
    throw explainDiskError(problem);
  } finally {
    keySubscription?.unsubscribe();
  }
}

/** Finds the identity of this node, its data, and the etcd that it can run or already runs. */
async function readMachine(resources: NodeResources<Host>, signal: AbortSignal): Promise<Prepared> {
  const { host } = resources;
  await host.ensureDirectories();
  const [saved, hostCheck] = await Promise.all([host.readIdentity(), host.inspectData()]);
  refuseUnreadableRestore(saved, hostCheck.data);
  const known = saved && withIdsOfData(saved, hostCheck.data);
  let identity = await withoutStaleAuthWait(host, identify(resources, known, hostCheck.data));
  // S18: `withIdsOfData` drops the plan, which was the only sign that authentication may be off.
  if (known !== saved && resources.config.login?.isInitial) {
    identity = { ...identity, awaitsAuth: true };
  }
  resources.etcd = await host.adoptEtcd(identity.name);
  const adoptedPid = resources.etcd?.pid ?? null;
  if (adoptedPid !== null) host.runs?.begin();
  resources.hasYetToCompare = resources.etcd?.isUncompared === true;
  // Gossip can start while etcd is being located. Nothing is announced until everything is known.
  const gossipStart = meetPeers(resources, identity);
  const [found] = await Promise.allSettled([findEtcdBinary(host, adoptedPid, signal), gossipStart]);
  await gossipStart;
  if (found.status === 'rejected') throw found.reason;
  signal.throwIfAborted();
  // The next launch moves the leftovers of the abandoned start aside.
  if (hostCheck.abandonedStart && adoptedPid === null) identity = beforeLaunch(identity);
  if (hostCheck.data.kind !== 'unknown') {
    identity = withoutStaleRollback(await cleanUpDataDir(host, identity), hostCheck.data);
    identity = withoutNeedlessRestore(identity, hostCheck.data);
    identity = await finishUndoingRestore(host, identity);
  }
  const isMoved = identity.movedFrom !== undefined && adoptedPid === null && !identity.mayBeCopy;
  if (isMoved && !(await host.hasLastEtcdEnded())) identity = { ...identity, mayBeCopy: true };
  if (identity !== saved) await host.writeIdentity(identity);
  const yieldedTo = identity.clusterId && (await lookAround(resources, identity.clusterId, signal));
  // Check the data last: installing etcd may take minutes, and a disk may be mounted meanwhile.
  const { data, occupied } = await host.inspectData();
  const { outdatedFlags, startedWith, fallback } = resources.etcd ?? {};
  const tlsListing = await host.readTlsListing();
  const databaseBytes = roundDatabaseBytes(host.disk?.databaseBytes?.() ?? 0);
  return {
    identity,
    data:
      adoptedPid === null || data.kind === 'readable' ? data : { kind: 'readable', member: null },
    ...(occupied === undefined ? {} : { occupied }),
    ...(databaseBytes > 0 && { databaseBytes }),
    adoptedPid,
    ...(outdatedFlags === undefined ? {} : { outdatedFlags }),
    ...(startedWith === undefined ? {} : { startedWith }),
    ...(fallback && { fallback }),
    ...(tlsListing === null ? {} : { tlsListing }),
    ...currentGossipState(resources),
    ...(yieldedTo && { yieldedTo }),
    store: host.snapshots === null ? 'none' : 'unread',
    ...(host.shutdown && identity.lineage && identity.memberId
      ? { shutdownCheck: { kind: 'pending' } }
      : {}),
    etcdVersion: found.value.version,
    lastEtcdVersion: found.value.last,
  };
}

/** An earlier release keeps `awaitsAuth` as an unknown field, even after it has registered. */
async function withoutStaleAuthWait(host: Host, identity: Identity): Promise<Identity> {
  const { awaitsAuth, ...registered } = identity;
  const { memberId, clusterId } = identity;
  if (!awaitsAuth || memberId === null || clusterId === null) return identity;
  return (await host.hasRegistered?.({ memberId, clusterId })) ? registered : identity;
}

/**
 * An installation may take minutes, and peers must not consider a node with a serving etcd missing.
 */
const binarySearchTimeoutMs = 60_000;

/**
 * Finds the etcd binary. An etcd that already runs is supervised even without it (S16), and the
 * search is repeated before the next launch.
 */
async function findEtcdBinary(
  host: Host,
  adoptedPid: number | null,
  signal: AbortSignal,
): Promise<FoundEtcd> {
  if (adoptedPid === null) return host.findEtcd(signal);
  const searchSignal = deadline(binarySearchTimeoutMs, signal);
  return host.findEtcd(searchSignal).catch(() => ({ version: 'unknown', last: null }));
}

/**
 * S4: an interrupted restore continues from what is on disk. While the disk is unreadable, it is
 * unknown whether the old or the restored data is in place.
 */
function refuseUnreadableRestore(saved: Identity | null, data: OwnData): void {
  if (data.kind !== 'unknown' || saved?.plan?.plan.snapshot === undefined) return;
  const { problem, remedy = 'e2d retries automatically.' } = data;
  const message = `Cannot read the data directory to resume an interrupted restore: ${problem}.`;
  throw new E2dError(message, { code: 'E2D_DISK', remedy });
}

/**
 * Removes what earlier restores and moves left in the data dir, except for a restore in progress.
 */
async function cleanUpDataDir(host: Host, identity: Identity): Promise<Identity> {
  const restoring = identity.plan?.plan.snapshot === undefined ? null : identity.plan.plan;
  const isStaged = restoring !== null && (await host.hasStaged(restoring));
  await host.discardStaged(restoring);
  await host.expireMovedAside();
  return isStaged ? beforeLaunch(identity) : identity;
}

/**
 * Finishes undoing a restore that too few nodes joined, if the undo was interrupted before the
 * identity was written. The data there would otherwise be mistaken for the restored data.
 */
async function finishUndoingRestore(host: Host, identity: Identity): Promise<Identity> {
  if (!hasLeftLineage(identity)) return identity;
  const owner = await host.resumeTakingBack();
  return owner === null ? identity : identityAfterUndo(identity, owner);
}

/** Starts gossip. A single-node cluster needs it only to notice a split, which needs a label. */
async function meetPeers(resources: NodeResources<Host>, identity: Identity): Promise<void> {
  const { config, host, ungossipedEtcds } = resources;
  if (isSingleNode(config, identity)) {
    // Earlier releases did not need the port, so a failure to bind it must not keep etcd down.
    if (config.gossipLabel !== null) {
      resources.gossip = await resources.meetPeers(identity).catch((error: unknown) => {
        resources.gossipWarnings = [`cannot detect a split (rule S33): ${textOf(error)}`];
        return null;
      });
    }
    return;
  }
  for (const [url, etcd] of await host.ungossipedEtcds.read()) ungossipedEtcds.set(url, etcd);
  resources.gossip = await resources.meetPeers(identity);
}

const lookAroundMs = 5_000;
/** As long as a running node waits for a stopped cluster before it takes the clients. */
const readyClusterWaitMs = 30_000;
const lookAroundEveryMs = 20;

/**
 * S33: gives gossip a moment to show another cluster with this label, before etcd is started or
 * reported ready. Silence delays the start only briefly (S9). Returns the cluster that had the
 * clients before this start, if that was another one. It gets more time, as it may be restarting.
 */
async function lookAround(
  { config, gossip, clock, host }: NodeResources<Host>,
  ownId: string,
  signal: AbortSignal,
): Promise<string | null> {
  if (config.gossipLabel === null || gossip === null) return null;
  const readyId = host.splitChoice ? await host.splitChoice.read(ownId) : null;
  const isDone = () =>
    readyId === null
      ? gossip.hasLookedAround()
      : gossip.peers().some(({ clusterId }) => clusterId === readyId);
  const untilMs = clock.nowMs() + (readyId === null ? lookAroundMs : readyClusterWaitMs);
  while (!isDone() && clock.nowMs() < untilMs) await pause(lookAroundEveryMs, clock, signal);
  return readyId;
}

/**
 * Returns this node's identity. Throws if its flags contradict the identity that its peers know.
 */
function identify(
  { config, host }: NodeResources<Host>,
  saved: Identity | null,
  data: OwnData,
): Identity {
  const { name, urls, requiredSize, dataDir } = config;
  const configured = { name, peerUrl: urls.peerAdvertise, requiredSize, dataDir };
  const found = identityAtStart(configured, saved, data);
  switch (found.kind) {
    case 'known':
      return found.identity;
    case 'new':
      return newIdentity(configured, found.nodeId ?? host.newNodeId(), found.keptFields);
    case 'refused': {
      const { sentence, code, remedy } = found;
      throw new E2dError(sentence, { code, remedy });
    }
  }
}
