import { createHash } from 'node:crypto';
import { open, readdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import type { DataOwner, LogHighWaterMark } from '../../../machines/disk-facts.ts';
import { isSameMember } from '../../../machines/lifecycle/older-copy.ts';
import { hasMember } from '../../adapters/etcd/data-dir/member-layout.ts';
import { readSmallFile } from '../../adapters/etcd/data-dir/small-file.ts';
import { readOwner } from '../../adapters/etcd/data-dir/wal-owner.ts';
import { isEtcdOn } from '../../adapters/etcd/process/adopt.ts';
import { respondsAt } from '../../adapters/etcd/process/process-condition.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { isDiskUnwritable } from '../../base/errors/disk-errors.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { jsonOrNull } from '../../base/errors/json-or-null.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import { exists } from '../../base/files/exists.ts';
import { makeDirectories } from '../../base/files/make-directories.ts';
import { realPathOf } from '../../base/files/mounts.ts';
import { directoriesToWrite, markerDirectories } from './marker-directories.ts';

const voterSchema = z
  .object({ id: z.string(), name: z.string(), peerUrls: z.array(z.string()).readonly() })
  .readonly();
const votersSchema = z.array(voterSchema).readonly();

/** Unknown fields from a later e2d are preserved when the marker is rewritten. */
const markerSchema = z.looseObject({
  dataDir: z.string(),
  /** The mount point of the data dir's file system, or null for the root file system. */
  mountPoint: z.string().nullable(),
  /** True if the data dir was on a different file system than the marker. */
  isApart: z.boolean().default(false),
  /** The same three facts for `--wal-dir`, while the WAL is there. */
  walDisk: z
    .object({ dataDir: z.string(), mountPoint: z.string().nullable(), isApart: z.boolean() })
    .nullish(),
  /** The mount point of a disk that was mounted over the data dir while etcd used it. */
  hiddenBy: z.string().nullish(),
  /** The node's peer URL, because several nodes may share a machine. Null in older markers. */
  peerUrl: z.string().nullable().default(null),
  /** The backup store in use: its URL without secrets, and the ID in its own marker. */
  store: z
    .object({
      url: z.string(),
      id: z.string(),
      /** The cluster's newest snapshot that was seen in this backup store or the previous one. */
      newest: z
        .object({
          id: z.string(),
          lineage: z.string(),
          /** The revision that the lineage had reached by then, or was restored at. */
          revision: z.int().exactOptional(),
          /** The URL of the previous backup store, if the snapshot was seen there. */
          seenAt: z.string().exactOptional(),
          /**
           * An operator restored the lineage from this snapshot. It has had quorum, but has no
           * snapshot of its own yet.
           */
          isChosen: z.literal(true).exactOptional(),
          /** The record of that restore, if the backup store did not have it at first. */
          rollbackKey: z.string().exactOptional(),
        })
        .readonly()
        .optional(),
    })
    .readonly()
    .nullable(),
  /**
   * The furthest position of the member's raft log. An older copy of the disk does not reach it.
   */
  reach: z
    .object({
      memberId: z.string(),
      clusterId: z.string(),
      index: z.int(),
      lineage: z.string().exactOptional(),
      requiredSize: z.int().exactOptional(),
      voters: votersSchema.exactOptional(),
      /** The voters that were down while the cluster kept writing, and have not returned. */
      without: votersSchema.exactOptional(),
    })
    .readonly()
    .nullable()
    .default(null),
  /**
   * Incremented on each change. It identifies the newer of two markers if a disk was not writable.
   */
  edition: z.int().default(0),
});

/**
 * A machine's record of a data dir, stored outside that disk: the mount point, the backup store,
 * and the position of the member's raft log. Without it, an empty mount point looks like a new
 * machine.
 */
export type MachineMarker = Readonly<z.infer<typeof markerSchema>>;

export type SeenSnapshot = NonNullable<NonNullable<MachineMarker['store']>['newest']>;

export interface MarkerLocation {
  readonly dataDir: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /**
   * The node's advertised peer URL. In containers, several nodes can have the same data dir path,
   * and only their ports differ. If absent, any marker of the data dir matches.
   */
  readonly peerUrl?: string;
}

/** Returns the location of a node's marker on this machine. */
export function markerLocationOf({
  dataDir,
  urls,
}: Pick<NodeConfig, 'dataDir' | 'urls'>): MarkerLocation {
  return { dataDir, env: process.env, peerUrl: urls.peerAdvertise };
}

const emptyMarker = {
  mountPoint: null,
  isApart: false,
  peerUrl: null,
  store: null,
  reach: null,
  edition: 0,
} as const;

/**
 * Reads a data dir's marker, or returns null if there is none. Rejects if it is unreadable. If the
 * data dir has data, a damaged marker counts as absent, because no disk is missing and it will be
 * rewritten.
 */
export async function readMachineMarker(location: MarkerLocation): Promise<MachineMarker | null> {
  return (await readOwnMarker(location))?.mark ?? null;
}

/** Like `readMachineMarker`, with the marker's path. */
export async function readOwnMarker(location: MarkerLocation): Promise<FoundMarker | null> {
  return refuseDamaged(await findMarker(location, await realPathOf(location.dataDir)), location);
}

async function refuseDamaged(found: FoundMarker | null, { dataDir }: MarkerLocation) {
  if (found === null || found.mark !== null || (await hasMember(dataDir))) return found;
  throw new E2dError(`The marker file ${found.path} is damaged.`, {
    code: 'E2D_MARK_DAMAGED',
    remedy: `put the data back in ${dataDir}, or delete the marker file if there was no data`,
  });
}

export async function markerPathOf(location: MarkerLocation): Promise<string | null> {
  return (await findMarker(location, await realPathOf(location.dataDir)))?.path ?? null;
}

/**
 * This is called every second, so it reads all of the machine's markers only if none matches the
 * node's own name and port. `dataDir` is the real path.
 */
async function findMarker(location: MarkerLocation, dataDir: string): Promise<FoundMarker | null> {
  const foundByName = await markersByName(location, dataDir);
  const isOwnMarker = ({ mark }: FoundMarker) => matchesPort(mark, location.peerUrl);
  const [ownMarker] = foundByName
    .filter(isOwnMarker)
    .sort((a, b) => writeCountOf(b) - writeCountOf(a));
  if (ownMarker !== undefined) return ownMarker;
  const foundByDataDir = (await readAllMarkers(location.env)).filter(
    ({ mark }) => mark.dataDir === dataDir,
  );
  const renamed = foundByDataDir.find(isOwnMarker);
  if (renamed !== undefined) return renamed;
  for (const found of [...foundByName, ...foundByDataDir])
    if (!(await belongsToOtherNode(found.mark, location))) return found;
  return null;
}

/**
 * Returns every marker that a start of this node could read, the latest first. There are several
 * after a marker directory was read-only for a while. A damaged marker has `mark: null`.
 */
export async function markersOfNode(location: MarkerLocation): Promise<readonly FoundMarker[]> {
  const dataDir = await realPathOf(location.dataDir);
  const foundByDataDir = (await readAllMarkers(location.env)).filter(
    ({ mark }) => mark.dataDir === dataDir,
  );
  const foundByName = await markersByName(location, dataDir);
  const all = [
    ...new Map([...foundByName, ...foundByDataDir].map((one) => [one.path, one])).values(),
  ];
  const ownMarkers = all.filter(({ mark }) => matchesPort(mark, location.peerUrl));
  if (ownMarkers.length > 0) return ownMarkers.sort((a, b) => writeCountOf(b) - writeCountOf(a));
  const path = await markerPathOf(location);
  return all.filter((one) => one.path === path);
}

async function markersByName(
  location: MarkerLocation,
  dataDir: string,
): Promise<readonly FoundMarker[]> {
  const directories = markerDirectories(location.env);
  const paths = namesFor(dataDir, location.peerUrl).flatMap((name) =>
    directories.map((directory) => join(directory, name)),
  );
  const read = async (path: string) =>
    (await exists(path)) ? [{ path, mark: parseMarker(await readSmallFile(path)) }] : [];
  return (await Promise.all(paths.map(read))).flat();
}

function writeCountOf({ mark }: FoundMarker): number {
  return mark?.edition ?? 0;
}

/** Checks whether a marker belongs to the node at this peer URL, or does not name a node. */
function matchesPort(marker: MachineMarker | null, peerUrl: string | undefined): boolean {
  return !marker?.peerUrl || peerUrl === undefined || portOf(marker.peerUrl) === portOf(peerUrl);
}

const probeTimeoutMs = 1_000;

/**
 * Checks whether a marker with a different port belongs to another node with the same data dir
 * path. If there is local data, its member ID decides. Otherwise a node must respond at that port,
 * because this node may have changed its port and its disk may be unmounted (S1).
 */
async function belongsToOtherNode(
  marker: MachineMarker | null,
  { dataDir, peerUrl }: MarkerLocation,
): Promise<boolean> {
  if (!marker?.peerUrl || peerUrl === undefined) return false;
  const owner = await readOwner(join(dataDir, 'member', 'wal')).catch(() => null);
  if (owner !== null && marker.reach !== null) return !isSameMember(marker.reach, owner);
  const probeUrl = new URL(peerUrl);
  probeUrl.port = portOf(marker.peerUrl);
  return (await respondsAt(probeUrl.href, probeTimeoutMs)) === true;
}

/**
 * Returns the furthest raft log position that a member has reached in any data dir on this machine,
 * or null. Its data may have been copied to a bigger disk and grown there.
 */
export async function furthestLogPosition(
  { env }: Pick<MarkerLocation, 'env'>,
  { memberId, clusterId }: DataOwner,
): Promise<LogHighWaterMark | null> {
  return (await readAllMarkers(env))
    .flatMap(({ mark: { reach } }) => (reach === null ? [] : [reach]))
    .filter((reach) => reach.memberId === memberId && reach.clusterId === clusterId)
    .reduce<LogHighWaterMark | null>((a, b) => (a !== null && a.index >= b.index ? a : b), null);
}

export interface OtherDataDir {
  readonly dataDir: string;
  /** The peer URL of that data dir's member. */
  readonly peerUrl: string;
  /** The path of the marker that records it. */
  readonly rememberedIn: string;
}

/**
 * Finds another data dir that may hold this node's data, or returns null. It matches if its member
 * had this peer URL, or if its etcd is not running, because this node's address may have changed
 * too. Without this check, a node started on an empty data dir would look like a new machine.
 */
export async function findPreviousDataDir(
  { dataDir, env }: MarkerLocation,
  peerUrl: string,
): Promise<OtherDataDir | null> {
  const ownDataDir = await realPathOf(dataDir);
  for (const { mark, path: rememberedIn } of await readAllMarkers(env)) {
    const { dataDir: otherDataDir, reach, peerUrl: previousPeerUrl } = mark;
    if (
      previousPeerUrl === null ||
      reach === null ||
      otherDataDir === ownDataDir ||
      !mayBeSameNode(previousPeerUrl, peerUrl)
    )
      continue;
    if (!(await hasMember(otherDataDir))) continue;
    if (previousPeerUrl !== peerUrl && (await isEtcdOn(otherDataDir))) continue;
    return { dataDir: otherDataDir, peerUrl: previousPeerUrl, rememberedIn };
  }
  return null;
}

/**
 * Checks whether one node could have had both peer URLs. In trials and tests, many nodes share a
 * machine and each has its own loopback address.
 */
function mayBeSameNode(before: string, now: string): boolean {
  const [a, b] = [new URL(before).hostname, new URL(now).hostname];
  return a === b || !(a.startsWith('127.') || b.startsWith('127.'));
}

export interface FoundMarker<Marker = MachineMarker | null> {
  readonly path: string;
  /** The content of the marker file. Null if it is damaged. */
  readonly mark: Marker;
}

/** Reads all readable markers on this machine. */
export async function readAllMarkers(
  env: MarkerLocation['env'],
): Promise<readonly FoundMarker<MachineMarker>[]> {
  return (await Promise.all(markerDirectories(env).map(readMarkersIn))).flat();
}

/**
 * Reads all markers in a directory. Unreadable ones are skipped, because they say nothing about
 * this data dir.
 */
async function readMarkersIn(directory: string): Promise<readonly FoundMarker<MachineMarker>[]> {
  const names = await readdir(directory).catch(() => []);
  const found = names
    .filter((name) => /^mark-[0-9a-f]+\.json$/.test(name))
    .map(async (name) => {
      const path = join(directory, name);
      const marker = parseMarker(await readSmallFile(path).catch(() => ''));
      return marker === null ? [] : [{ path, mark: marker }];
    });
  return (await Promise.all(found)).flat();
}

/** The file is read for every use, but its text is mostly the same. */
let lastParsed: { text: string; marker: MachineMarker | null } = { text: '', marker: null };

/** Returns null if the marker is damaged. */
function parseMarker(text: string): MachineMarker | null {
  if (text !== lastParsed.text)
    lastParsed = { text, marker: markerSchema.safeParse(jsonOrNull(text)).data ?? null };
  return lastParsed.marker;
}

type Changes = Partial<Omit<MachineMarker, 'dataDir' | 'edition'>>;

let lastWrite: Promise<unknown> = Promise.resolve();

/** Updates some fields of the marker, and returns its path. */
export function writeMachineMarker(location: MarkerLocation, changes: Changes): Promise<string> {
  // Serialize writes, because concurrent ones would overwrite each other's changes.
  const written = lastWrite.then(() => updateMarker(location, changes));
  lastWrite = written.catch(() => null);
  return written;
}

async function updateMarker(location: MarkerLocation, changes: Changes): Promise<string> {
  const dataDir = await realPathOf(location.dataDir);
  const found = await refuseDamaged(await findMarker(location, dataDir), location);
  const { path: previousPath = null, mark: before = null } = found ?? {};
  const peerUrl = before?.peerUrl ?? location.peerUrl ?? null;
  const marker: MachineMarker = { ...emptyMarker, ...before, peerUrl, ...changes, dataDir };
  if (previousPath !== null && JSON.stringify(before) === JSON.stringify(marker))
    return previousPath;
  const name = previousPath ? basename(previousPath) : await unusedName(location, dataDir);
  let firstError: unknown;
  for (const { directory, isApart } of await directoriesToWrite(location.env, dataDir)) {
    const path = join(directory, name);
    const isOnOtherDisk = marker.isApart && (firstError === undefined || isApart);
    const next = { ...marker, isApart: isOnOtherDisk, edition: marker.edition + 1 };
    const text = `${JSON.stringify(next)}\n`;
    try {
      if (path !== previousPath) await makeDirectories(directory);
      await writeFileAtomically(path, text).catch((problem) => writeInPlace(path, text, problem));
    } catch (problem) {
      // Try another disk. Without any marker, an older copy of the data could vote (S2).
      if (!isDiskUnwritable(problem)) throw problem;
      firstError ??= problem;
      continue;
    }
    // If the preferred directory is just not writable, its marker stays. `edition` identifies the
    // newer one.
    const isMoved = previousPath !== null && previousPath !== path && firstError === undefined;
    if (isMoved) await rm(previousPath, { force: true });
    return path;
  }
  throw firstError;
}

/**
 * Overwrites a marker in place if the disk is too full for a second file. A power failure could
 * damage it, but a stale marker would let an older copy of the disk vote (S2).
 */
async function writeInPlace(path: string, text: string, problem: unknown): Promise<void> {
  if (!isDiskUnwritable(problem)) throw problem;
  const file = await open(path, 'r+').catch(() => {
    throw problem;
  });
  try {
    const { size } = await file.stat();
    // Pad with spaces to overwrite the rest of a longer text.
    await file.write(Buffer.from(text.padEnd(size)), 0, null, 0);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Returns the data dir's marker name, or a node-specific name if another node already uses it. */
async function unusedName({ env, peerUrl }: MarkerLocation, dataDir: string): Promise<string> {
  const [sharedName = '', nodeName = sharedName] = namesFor(dataDir, peerUrl).reverse();
  const taken = await Promise.all(
    markerDirectories(env).map((directory) => exists(join(directory, sharedName))),
  );
  return taken.includes(true) ? nodeName : sharedName;
}

/**
 * Returns the possible names of a node's marker: first the node-specific one, then the data dir's.
 */
function namesFor(dataDir: string, peerUrl: string | undefined): string[] {
  const nodeKeys = peerUrl === undefined ? [] : [`${dataDir}:${portOf(peerUrl)}`];
  return [...nodeKeys, dataDir].map(
    (text) => `mark-${createHash('sha256').update(text).digest('hex').slice(0, 12)}.json`,
  );
}

function portOf(url: string): string {
  const { port, protocol } = new URL(url);
  return port || (protocol === 'https:' ? '443' : '80');
}
