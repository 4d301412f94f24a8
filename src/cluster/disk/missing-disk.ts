import { readdir, stat } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { ownerOfDenied, ownerRemedy } from '../../adapters/etcd/data-dir/ensure-data-dir.ts';
import { hasMember } from '../../adapters/etcd/data-dir/member-layout.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import {
  isAtOrAbove,
  missingMount,
  mountPointOf,
  readMounts,
  realPathOf,
} from '../../base/files/mounts.ts';
import type { Log } from '../../base/log/create-log.ts';
import {
  type FoundMarker,
  type MachineMarker,
  type MarkerLocation,
  readAllMarkers,
  readMachineMarker,
  readOwnMarker,
  writeMachineMarker,
} from './machine-marker.ts';

/** The fields of a marker that describe the data dir's disk. */
type DiskMarker = Pick<MachineMarker, 'dataDir' | 'mountPoint' | 'isApart' | 'hiddenBy'>;

export interface MissingDisk {
  readonly problem: string;
  readonly remedy: string;
}

/**
 * Finds an unmounted disk that `path` belongs on, using `/etc/fstab` and the data dir's previous
 * mount point. Returns null if none is known to be missing. An empty mount point must not be
 * mistaken for an empty disk (S1).
 */
export async function findMissingDisk(
  path: string,
  location: MarkerLocation,
): Promise<MissingDisk | null> {
  const found = await readOwnMarker(location);
  return findMissingDiskByMarkers(path, found?.mark ? [{ ...found, mark: found.mark }] : []);
}

/**
 * Like `findMissingDisk`, for a caller that knows only the state dir. It uses the markers of all
 * nodes on this machine. A state dir that has files is not missing, even if a marker from an
 * earlier version names a mount that existed only for the service.
 */
export async function findMissingStateDisk(
  stateDir: string,
  env: MarkerLocation['env'],
): Promise<MissingDisk | null> {
  const hasFiles = (await readdir(stateDir).catch(() => [])).length > 0;
  const markers = (await readAllMarkers(env)).filter(
    ({ mark }) => mark.isApart || mark.hiddenBy || !hasFiles,
  );
  return findMissingDiskByMarkers(stateDir, markers);
}

/**
 * Finds a path's missing disk using `/etc/fstab` and these markers, or returns null. With `disks`,
 * a directory that systemd mounts onto itself does not count as mounted.
 */
export async function findMissingDiskByMarkers(
  path: string,
  markers: readonly FoundMarker<DiskMarker>[],
  counted: 'mounted' | 'disks' = 'mounted',
): Promise<MissingDisk | null> {
  const [realPath, all] = await Promise.all([realPathOf(path), readMounts()]);
  const mounts = { ...all, mounted: all[counted] };
  const unmounted = missingMount(realPath, mounts);
  if (unmounted !== null) {
    return {
      problem: `${path} belongs on ${unmounted}, which is listed in /etc/fstab but not mounted`,
      remedy:
        `mount ${shellQuote(unmounted)}. ` +
        'If that disk is permanently lost, mount an empty one there',
    };
  }
  for (const { mark: marker, path: markerPath } of markers) {
    const { dataDir, hiddenBy } = marker;
    const isCovered = hiddenBy && all.disks.includes(hiddenBy) && isAtOrAbove(dataDir, realPath);
    if (isCovered && !(await hasMember(dataDir))) {
      const hidden = hiddenData(dataDir, hiddenBy);
      const discard = say`To continue without that data, run "rm ${shellQuote(markerPath)}" and ${{ action: 'restart' }}`;
      return { ...hidden, remedy: `${hidden.remedy}. ${discard}` };
    }
    const remedy =
      'mount the disk again. If it is permanently lost, mount an empty one, or run ' +
      `"rm ${shellQuote(markerPath)}" to continue without it`;
    const recordedMount = marker.mountPoint;
    if (
      recordedMount !== null &&
      !mounts.mounted.includes(recordedMount) &&
      isAtOrAbove(recordedMount, realPath)
    ) {
      const problem = `${path} was on a disk mounted at ${recordedMount}, and nothing is mounted there now`;
      return { problem, remedy };
    }
    // In a container the path is always a mount. Without the disk, it is the underlying directory.
    const isUnderDataDir = marker.isApart && isAtOrAbove(marker.dataDir, realPath);
    if (isUnderDataDir && (await areOnSameDevice(marker.dataDir, markerPath))) {
      return {
        problem: `${path} was on a separate disk, but is now on the same disk as ${markerPath}`,
        remedy,
      };
    }
  }
  return null;
}

/** A running e2d recreates its control socket on the new mount, which keeps that mount busy. */
export function hiddenData(dataDir: string, mountPoint: string): MissingDisk {
  return {
    problem: `a mount at ${mountPoint} hides the data that etcd wrote to ${dataDir}`,
    remedy:
      say`run "umount --lazy ${shellQuote(mountPoint)}", and then ${{ action: 'restart' }}. ` +
      'To move the data to that disk afterwards, see docs/runbooks/a-disk-is-not-mounted.md',
  };
}

async function areOnSameDevice(path: string, other: string): Promise<boolean> {
  const [one, two] = await Promise.all([path, other].map((at) => stat(at).catch(() => null)));
  return one?.dev !== undefined && one.dev === two?.dev;
}

/** Describes the data dir's current disk, for a marker at `markerPath`. */
export async function diskOf(
  dataDir: string,
  markerPath: string,
): Promise<Pick<DiskMarker, 'mountPoint' | 'isApart'>> {
  const { disks } = await readMounts();
  const mountPoint = mountPointOf(await realPathOf(dataDir), disks);
  if (mountPoint === '/') return { mountPoint: null, isApart: false };
  return { mountPoint, isApart: !(await areOnSameDevice(dataDir, markerPath)) };
}

/** Records where the data dir is mounted, unless it is on the root file system. */
export async function recordDisk(location: MarkerLocation): Promise<void> {
  if ((await findMissingDisk(location.dataDir, location)) !== null) return;
  const { disks } = await readMounts();
  const mountPoint = mountPointOf(await realPathOf(location.dataDir), disks);
  if (mountPoint === '/') {
    // Earlier versions recorded a service's private mount as a disk.
    const recorded = (await readMachineMarker(location))?.mountPoint ?? null;
    if (recorded !== null) await writeMachineMarker(location, { mountPoint: null });
    return;
  }
  const markerPath = await writeMachineMarker(location, { mountPoint });
  const isApart = !(await areOnSameDevice(location.dataDir, markerPath));
  await writeMachineMarker(location, { isApart });
}

/** Treats an unreadable marker as a missing disk, because it may record one. */
async function unknownDisk(error: unknown): Promise<MissingDisk> {
  const problem = textOf(error);
  if (error instanceof E2dError && error.remedy) return { problem, remedy: error.remedy };
  const remedy = 'make that file readable by the user that runs e2d';
  return { problem, remedy: ownerRemedy(await ownerOfDenied(error), remedy) };
}

const pollIntervalMs = 1_000;

export interface DiskWait {
  readonly log: Log;
  readonly signal: AbortSignal;
  /** Called after each check that finds the disk missing. */
  readonly onMissing: (missing: MissingDisk) => Promise<void>;
}

/**
 * Waits for the state dir's disk to be mounted. Otherwise the identity, lock and event log would be
 * written where the mount later hides them. Returns false if `signal` aborts first.
 */
export async function waitForDisk(
  stateDir: string,
  location: MarkerLocation,
  { log, signal, onMissing }: DiskWait,
): Promise<boolean> {
  let lastWarning = '';
  while (!signal.aborted) {
    const missing = await findMissingDisk(stateDir, location).catch(unknownDisk);
    if (missing === null) return true;
    if (missing.problem !== lastWarning) log.warn({ rule: 'S1', ...missing }, 'A disk is missing.');
    lastWarning = missing.problem;
    await onMissing(missing);
    await pause(pollIntervalMs, null, { signal }).catch(() => null);
  }
  return false;
}
