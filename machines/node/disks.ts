import type { StoreReading } from '../backup/snapshot-facts.ts';
import type { NodeContext } from '../context.ts';
import type { HostCheck, OwnData } from '../disk-facts.ts';
import type { ErrorInfo } from '../facts.ts';
import { withoutNeedlessRestore } from '../lifecycle/rollback.ts';
import { firstLaunchNeverServed } from '../local-member/status.ts';
import { message } from '../messages.ts';
import type { MachinePlacement } from '../probe-facts.ts';
import type { SupervisorContext, SupervisorUpdate } from './context.ts';
import { anyData, type SupervisorFacts } from './facts.ts';
import { beforeLaunch } from './identities.ts';
import { recordPeers } from './peers.ts';
import type { Prepared } from './prepared.ts';

export function recordPrepared(context: SupervisorContext, prepared: Prepared): SupervisorUpdate {
  const { identity, data, peers = [], unheard, undiscovered, yieldedTo } = prepared;
  const servingStrangers = yieldedTo ? [yieldedTo] : context.servingStrangers;
  return {
    identity,
    data,
    dataIsSeen: true,
    occupied: prepared.occupied ?? null,
    adoptedPid: prepared.adoptedPid,
    store: prepared.store,
    shutdownCheck: prepared.shutdownCheck,
    etcdVersion: prepared.etcdVersion,
    lastEtcdVersion: prepared.lastEtcdVersion,
    ...recordPeers(
      { ...context, identity, data, servingStrangers },
      { peers, unheard, undiscovered },
    ),
    send: [message('node.prepared', prepared)],
  };
}

export function diskHasProblem(_: SupervisorContext, { code }: ErrorInfo): boolean {
  return ['E2D_DISK', 'E2D_DATA_DIR'].includes(code);
}

export function recordDiskError(context: SupervisorContext, fault: ErrorInfo): SupervisorUpdate {
  return { fault, failedPreparations: context.failedPreparations + 1 };
}

export function recordError(_: SupervisorContext, fault: ErrorInfo): SupervisorUpdate {
  return { fault };
}

export function recordDiskCheck(
  context: SupervisorContext,
  hostCheck: HostCheck,
): SupervisorUpdate {
  const condemned = rejectionIfDataUnchanged(context, hostCheck);
  const data = observedData(context, hostCheck, condemned);
  // This node never acknowledged a write, so the launch may be repeated (S18).
  const isUnused =
    data.kind === 'none' && (hostCheck.abandonedStart || firstLaunchNeverServed(context));
  return {
    dataIsSeen: true,
    condemned,
    occupied: hostCheck.occupied ?? null,
    lostAddress: hostCheck.lostAddress ?? null,
    data,
    identity: isUnused
      ? beforeLaunch(context.identity)
      : withoutNeedlessRestore(context.identity, data),
    etcdVersion: hostCheck.etcd?.version ?? context.etcdVersion,
    lastEtcdVersion: hostCheck.etcd === undefined ? context.lastEtcdVersion : hostCheck.etcd.last,
    ...recordPlace(context, hostCheck.place),
  };
}

/** Records what the cloud provider has reported about this machine since the start. */
export function recordPlace(
  { settings }: SupervisorContext,
  place: MachinePlacement | undefined,
): SupervisorUpdate {
  if (place === undefined) return {};
  const { machineIsUnknown: _, ...rest } = settings;
  // A zone that the operator configured takes precedence.
  return { settings: { ...place, ...rest } };
}

/**
 * Keeps etcd's verdict that the data is damaged for as long as the data is unchanged. Repaired or
 * replaced data is checked again.
 */
function rejectionIfDataUnchanged(
  { condemned: rejection }: SupervisorContext,
  { stamp }: HostCheck,
): SupervisorFacts['condemned'] {
  if (rejection === null || stamp === null) return null;
  return rejection.stamp === null || rejection.stamp === stamp ? { ...rejection, stamp } : null;
}

function observedData(
  { adoptedPid }: SupervisorContext,
  { data, check, checkError }: HostCheck,
  rejection: SupervisorFacts['condemned'],
): OwnData {
  // etcd is running on this data, so the state of the files does not matter.
  if (adoptedPid !== null) return data.kind === 'readable' ? data : anyData;
  const seen: OwnData = rejection ? { kind: 'unreadable', problem: rejection.problem } : data;
  if (seen.kind !== 'unreadable' || check === undefined) return seen;
  // etcd's last error often names the wrong file, so the check has precedence.
  const isExplained = typeof check === 'object' && check.damaged !== null;
  const problem = isExplained ? check.problem : seen.problem;
  return { kind: 'unreadable', problem, check, ...(checkError !== undefined && { checkError }) };
}

export function recordDamage(_: SupervisorContext, problem: string): SupervisorUpdate {
  return { condemned: { problem, stamp: null }, answer: { kind: 'silent' } };
}

export function forgetData(_: SupervisorContext): SupervisorUpdate {
  return { data: { kind: 'none' }, removedByCluster: false };
}

/**
 * Marks the last check of disks and addresses as outdated. Once this node has acted, the process at
 * its addresses may be its own etcd.
 */
export function forgetDiskCheck(_: SupervisorContext): SupervisorUpdate {
  return { dataIsSeen: false, occupied: null, lostAddress: null };
}

/** A node that has data restarts from it, and never reads the backup store (S9). */
export function storeIsNeeded({
  data,
  store,
  settings,
}: Pick<NodeContext, 'data' | 'store' | 'settings'>): boolean {
  return data.kind !== 'readable' && (store !== 'none' || settings.restoreFrom !== undefined);
}

export function storeNeedChanges(context: SupervisorContext, hostCheck: HostCheck): boolean {
  return (
    storeIsNeeded(context) !== storeIsNeeded({ ...context, ...recordDiskCheck(context, hostCheck) })
  );
}

/** Members that have taken a new snapshot since they went missing are not lost (S2). */
export function recordBackupStore(
  { indexWhenMissed }: SupervisorContext,
  { fact, sentence, ...more }: StoreReading,
): SupervisorUpdate {
  const { origin = null, content = null, point = null, commands } = more;
  const read = { store: fact, storeSentence: sentence, storeOrigin: origin, storeContent: content };
  const areAlive = origin !== null && (origin.raftIndex ?? null) !== indexWhenMissed;
  return {
    ...read,
    storePoint: point,
    unencryptedPoint: more.unencrypted,
    restoreSource: more.restoreSource,
    storesDiffer: false,
    ...(areAlive && { membersPresumedLost: null }),
    ...(commands && { commandsSeen: commands.map(({ key }) => key) }),
  };
}

/**
 * Forgets the answers of the cluster and the backup store, so that the next decision asks again.
 */
export function forgetClusterAndStore({ store }: SupervisorContext): SupervisorUpdate {
  return {
    answer: { kind: 'silent' },
    store: store === 'none' ? 'none' : 'unread',
    storeSentence: null,
    storePoint: null,
    unencryptedPoint: undefined,
    storeOrigin: null,
    storeContent: null,
    restoreSource: undefined,
  };
}

/** The cloud provider has reported this machine's instance id or zone. */
export function placeIsKnown(_: SupervisorContext, place: MachinePlacement | undefined): boolean {
  return place !== undefined;
}
