import { dirname, join } from 'node:path';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { readBinaryVersion } from '../../adapters/etcd/binaries/probe-binaries.ts';
import { identityPath } from '../../adapters/etcd/data-dir/identity-file.ts';
import { isStateLockHeld } from '../../adapters/etcd/data-dir/state-lock.ts';
import { pidOfEtcdOn } from '../../adapters/etcd/process/adopt.ts';
import { allPids, readCredentials, readProcessLink } from '../../adapters/etcd/process/proc.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { isKnownToExist } from '../../base/files/exists.ts';
import { isAtOrAbove, realPathOf } from '../../base/files/mounts.ts';
import { runningEtcd } from '../adoption/find-etcd.ts';
import { findSupervisor } from '../adoption/supervisor.ts';
import { propertyOf } from '../adoption/systemd.ts';
import { refused } from '../recovery/refusals.ts';
import { memberOfUnit, possibleEtcdUnits } from './etcd-service.ts';
import {
  memberAt,
  memberFromFlags,
  type Owner,
  separateWalDir,
  type UnmanagedMember,
} from './member.ts';
import { ownerOfData } from './owner.ts';
import { memberOfPod, readStaticPods } from './static-pods.ts';

/** What the operator has said about the member. All paths are absolute. */
export interface MemberRequest {
  readonly name: string | null;
  readonly dataDir: string | null;
  readonly walDir: string | null;
  readonly owner: Owner | null;
  readonly unit: string | null;
  readonly manifest: string | null;
}

/** Finds the member to restore. Throws `E2D_BAD_CONFIG` if it needs another flag for that. */
export async function findMember(
  request: MemberRequest,
  signal: AbortSignal,
): Promise<UnmanagedMember> {
  const found = await chooseAmong(await candidatesFor(request, signal), request, signal);
  await refuseRancher(found?.dataDir ?? request.dataDir);
  const base = found ?? (request.dataDir === null ? null : memberAt(request.dataDir));
  if (base === null) {
    throw needsFlag(
      'Cannot find an etcd process, static pod or systemd unit that shows its data directory.',
      `${process.geteuid?.() === 0 ? 'Pass' : 'Run this command as root, or pass'} --data-dir and --name.`,
    );
  }
  const { unit, manifest } = request;
  return {
    ...base,
    name: request.name ?? base.name,
    walDir: separateWalDir(base.dataDir, request.walDir ?? base.walDir),
    owner: request.owner ?? base.owner ?? (await ownerOfData(base)),
    ...(unit !== null && { supervisor: { kind: 'unit', name: unit } }),
    ...(manifest !== null && { supervisor: { kind: 'manifest', path: manifest } }),
  };
}

/** Lists the members on this machine. For each data directory, the best description is first. */
async function candidatesFor(
  { unit, manifest, dataDir }: MemberRequest,
  signal: AbortSignal,
): Promise<readonly UnmanagedMember[]> {
  const pods = await Promise.all((await readStaticPods(manifest)).map(memberOfPod));
  const running = await Promise.all((await allPids()).map((pid) => memberOfProcess(pid, signal)));
  const names = unit === null ? await possibleEtcdUnits(signal) : [unit];
  const units = await Promise.all(names.map((name) => memberOfUnit(name, signal)));
  return [...pods, ...running, ...units]
    .flatMap((one) => one ?? [])
    .filter(({ supervisor }) => {
      if (dataDir !== null && supervisor.kind === 'other') return true;
      if (unit !== null) return supervisor.kind === 'unit' && supervisor.name === unit;
      return manifest === null || (supervisor.kind === 'manifest' && supervisor.path === manifest);
    });
}

async function memberOfProcess(pid: number, signal: AbortSignal): Promise<UnmanagedMember | null> {
  // If its paths are gone or are in a container, its unit or its pod still describes it.
  const etcd = await runningEtcd(pid).catch(() => null);
  // A restore test of "e2d backup" runs an etcd too.
  if (etcd === null || /\/scratch-\d+-\d+-[^/]+\/data$/.test(etcd.dataDir)) return null;
  const found = await findSupervisor(etcd, signal);
  // systemd forgets a transient unit when it stops.
  const isUnit =
    found.kind === 'unit' && (await propertyOf(found.name, 'Transient', signal)) !== 'yes';
  const credentials = await readCredentials(pid);
  // Any user can start a process named etcd, and root must not run its binary.
  const binary = isUnit ? await readProcessLink(pid, 'exe') : null;
  return memberFromFlags(etcd.flags, (path) => path, {
    owner: credentials && { uid: credentials.uid, gid: credentials.gid },
    version: binary && (await readBinaryVersion(`/proc/${pid}/exe`, signal).catch(() => null)),
    binDir: binary && dirname(binary),
    supervisor: isUnit ? found : { kind: 'other' },
  });
}

async function chooseAmong(
  candidates: readonly UnmanagedMember[],
  { name, dataDir }: MemberRequest,
  signal: AbortSignal,
): Promise<UnmanagedMember | null> {
  const byDirectory = new Map<string, UnmanagedMember>();
  for (const one of await byLikelihood(candidates, signal)) {
    const directory = await realPathOf(one.dataDir);
    if (!byDirectory.has(directory)) byDirectory.set(directory, one);
  }
  if (dataDir !== null) return byDirectory.get(await realPathOf(dataDir)) ?? null;
  const all = [...byDirectory.values()];
  const named = all.filter((one) => one.name === name);
  const matching = named.length > 0 ? named : all;
  const inUse: UnmanagedMember[] = [];
  for (const one of matching) if (await isInUse(one, signal)) inUse.push(one);
  const [only = null, ...others] = inUse.length > 0 ? inUse : matching;
  if (others.length === 0) return only;
  const list = joinWithAnd(matching.map((one) => `${one.name} in ${one.dataDir}`));
  throw needsFlag(
    `This machine has several etcd members: ${list}.`,
    'Choose one with --name or --data-dir.',
  );
}

async function byLikelihood(candidates: readonly UnmanagedMember[], signal: AbortSignal) {
  const inUse = await Promise.all(candidates.map((one) => isInUse(one, signal)));
  return [...candidates.filter((_, at) => inUse[at]), ...candidates.filter((_, at) => !inUse[at])];
}

/** A package may have left a unit that is neither enabled nor was ever given data. */
async function isInUse({ supervisor, dataDir }: UnmanagedMember, signal: AbortSignal) {
  if (supervisor.kind !== 'unit' || (await isKnownToExist(dataDir))) return true;
  const states = await propertyOf(supervisor.name, 'UnitFileState,ActiveState', signal);
  return /^(enabled|activ|failed)/m.test(states);
}

export function needsFlag(message: string, remedy: string): E2dError {
  return new E2dError(`${message} Nothing was changed.`, { code: 'E2D_BAD_CONFIG', remedy });
}

/** Their etcd is part of the server, which must reset the cluster itself. */
async function refuseRancher(dataDir: string | null): Promise<void> {
  for (const program of ['k3s', 'rke2']) {
    const server = `/var/lib/rancher/${program}/server`;
    if (!(dataDir === null ? await isKnownToExist(server) : isAtOrAbove(server, dataDir))) continue;
    const kill = program === 'rke2' ? ' Also run rke2-killall.sh on each.' : '';
    throw refused(
      `This etcd belongs to ${program}, which restores it with its own command.`,
      'Export the restore point with "e2d snapshot get POINT --bump-revision 1000000000 --output ' +
        `FILE". Stop ${program} on all servers.${kill} Keep a copy of each ${server}/db. On one ` +
        `server, run "${program} server --cluster-reset --cluster-reset-restore-path=FILE ` +
        `--etcd-s3=false", then follow its instructions to start it and rejoin the others.`,
    );
  }
}

/** Refuses a member that e2d runs. `stateDirs` may have the state of its node. */
export async function refuseManaged(
  { dataDir, supervisor }: UnmanagedMember,
  stateDirs: readonly string[],
): Promise<void> {
  const pid = await pidOfEtcdOn(dataDir);
  // e2d keeps the log of its etcd in its state directory.
  const log = pid === null ? null : await readProcessLink(pid, 'fd/2');
  const ofLog = log?.endsWith('/etcd.log') ? [dirname(log)] : [];
  for (const stateDir of [join(dataDir, 'e2d'), ...ofLog, ...stateDirs]) {
    if (!(await isKnownToExist(identityPath(stateDir)))) continue;
    // After "e2d release", a unit or the kubelet runs the member, and the identity is still there.
    if (supervisor.kind !== 'other' && !(await isStateLockHeld(stateDir))) continue;
    throw refused(
      `e2d runs the member in ${dataDir}: its state is in ${stateDir}.`,
      'Run this command without --unmanaged. If e2d no longer runs this member, move that ' +
        'directory away first.',
    );
  }
}
