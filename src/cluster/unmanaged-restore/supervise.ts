import { basename } from 'node:path';
import { isEtcdOn } from '../../adapters/etcd/process/adopt.ts';
import { commandLines } from '../../adapters/etcd/process/proc.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { isFile } from '../../base/files/exists.ts';
import { neverAborts } from '../adoption/restart.ts';
import { propertyOf, systemctl } from '../adoption/systemd.ts';
import { isLocked } from '../restore/offline/is-locked.ts';
import { dependentsOf, isUnitStopped, memberOfUnit, releaseUnit } from './etcd-service.ts';
import { needsFlag } from './find-member.ts';
import { databaseOf, type UnmanagedMember } from './member.ts';
import type { RestoreRecord } from './record.ts';
import {
  controlPlaneOf,
  memberOfPod,
  readStaticPods,
  returnManifest,
  stoppedPathOf,
} from './static-pods.ts';

type Stopping = Pick<RestoreRecord, 'manifests' | 'dependents'>;

/** Finds what a restore must stop and start, besides etcd's unit. */
export async function findWhatStops(
  member: UnmanagedMember,
  signal: AbortSignal,
): Promise<Stopping> {
  const { supervisor, dataDir } = member;
  const manifest = supervisor.kind === 'manifest' ? supervisor.path : null;
  const pods = supervisor.kind === 'other' ? [] : await readStaticPods(manifest);
  const etcd = new Set(manifest === null ? [] : [manifest]);
  // The kubelet also runs a copy such as etcd.yaml.bak.
  for (const pod of pods) if ((await memberOfPod(pod))?.dataDir === dataDir) etcd.add(pod.path);
  return {
    manifests: { controlPlane: controlPlaneOf(member, pods), etcd: [...etcd] },
    dependents: supervisor.kind === 'unit' ? await dependentsOf(supervisor.name, signal) : [],
  };
}

/** Refuses a unit that cannot be started, or a manifest that does not exist. */
export async function requireSupervisor({ supervisor }: UnmanagedMember, signal: AbortSignal) {
  if (supervisor.kind === 'unit') {
    const state = await propertyOf(supervisor.name, 'LoadState', signal);
    if (state === 'loaded') return;
    throw needsFlag(
      `systemd cannot start ${supervisor.name}: its state is ${state}.`,
      "Repair or unmask it, or pass etcd's unit with --unit.",
    );
  }
  if (supervisor.kind !== 'manifest') return;
  if ((await isFile(supervisor.path)) || (await isFile(stoppedPathOf(supervisor.path)))) return;
  throw needsFlag(`${supervisor.path} does not exist.`, "Pass etcd's manifest with --manifest.");
}

/** The unit may have changed since the running etcd started. */
export async function forcesNewCluster(member: UnmanagedMember, signal: AbortSignal) {
  const { supervisor } = member;
  const next = supervisor.kind === 'unit' ? await memberOfUnit(supervisor.name, signal) : null;
  return (next ?? member).forcesNewCluster;
}

/** The lock also shows an etcd in a container, whose paths differ. */
export async function isEtcdRunning(member: UnmanagedMember): Promise<boolean> {
  const { supervisor, dataDir } = member;
  if (supervisor.kind === 'unit' && !(await isUnitStopped(supervisor.name))) return true;
  const database = databaseOf(member);
  return (await isEtcdOn(dataDir)) || ((await isFile(database)) && (await isLocked(database)));
}

/** Gives etcd and the control plane back to their supervisors. It can be repeated. */
export async function startMember({ member, manifests, dependents }: RestoreRecord): Promise<void> {
  const paths = [...manifests.etcd, ...manifests.controlPlane];
  if (member.supervisor.kind === 'unit') await releaseUnit(member.supervisor.name, dependents);
  for (const path of paths) await returnManifest(path);
  if (paths.length === 0) return;
  // The kubelet's cache may hold objects that the restore has discarded.
  const state = await systemctl(['is-active', 'kubelet'], neverAborts).catch(() => null);
  if (state !== null) await systemctl(['restart', 'kubelet'], neverAborts);
}

/** Before "kubeadm init" has configured it, the kubelet exits as soon as it starts. */
export async function isKubeletRunning(signal: AbortSignal): Promise<boolean> {
  const before = await kubeletPids();
  if (before.length === 0) return false;
  await pause(2_000, systemClock, signal);
  return (await kubeletPids()).some((pid) => before.includes(pid));
}

async function kubeletPids(): Promise<readonly number[]> {
  const pids: number[] = [];
  for await (const { pid, args } of commandLines()) {
    if (args.slice(0, 2).some((word) => basename(word) === 'kubelet')) pids.push(pid);
  }
  return pids;
}
