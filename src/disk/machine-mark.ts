import { createHash } from 'node:crypto';
import { mkdir, open, readdir, rm, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import type { DataOwner, LogReach } from '../../machines/disk-facts.ts';
import { isSameMember } from '../../machines/lifecycle/older-copy.ts';
import type { NodeConfig } from '../config/node-config.ts';
import { takesNoWrites } from '../errors/disk-trouble.ts';
import { E2dError } from '../errors/e2d-error.ts';
import { jsonOrNull } from '../errors/json-or-null.ts';
import { writeFileAtomically } from '../etcd/data-dir/atomic-file.ts';
import { readSmallFile } from '../etcd/data-dir/small-file.ts';
import { readOwner } from '../etcd/data-dir/wal-owner.ts';
import { isEtcdOn } from '../etcd/process/adopt.ts';
import { respondsAt } from '../etcd/process/vital-signs.ts';
import { foldersFor, foldersToWrite } from './mark-folders.ts';
import { realPathOf } from './mounts.ts';

const voterSchema = z
  .object({ id: z.string(), name: z.string(), peerUrls: z.array(z.string()).readonly() })
  .readonly();
const votersSchema = z.array(voterSchema).readonly();

/** A field of a later e2d stays when this one writes the mark back. */
const markSchema = z.looseObject({
  dataDir: z.string(),
  /** The mount point of the file system that the data dir was on; null for the root file system. */
  mountPoint: z.string().nullable(),
  /** True when the data dir was on another file system than the mark itself. */
  isApart: z.boolean().default(false),
  /** The peer URL of the node, since several may share a machine. Null in older marks. */
  peerUrl: z.string().nullable().default(null),
  /** The snapshot store that was in use, by its URL without secrets and the id of its own mark. */
  store: z
    .object({
      url: z.string(),
      id: z.string(),
      /** The newest snapshot of this cluster that was seen, there or in the store before it. */
      newest: z
        .object({
          id: z.string(),
          lineage: z.string(),
          /** The revision that the lineage had come to by then, or was restored at. */
          revision: z.int().exactOptional(),
          /** The URL of that earlier store. */
          seenAt: z.string().exactOptional(),
          /** An operator had the lineage restored from it, which has no snapshot of its own yet. */
          isChosen: z.literal(true).exactOptional(),
        })
        .readonly()
        .optional(),
    })
    .readonly()
    .nullable(),
  /** The furthest point of the member's log; an older copy of the disk does not reach it. */
  reach: z
    .object({
      memberId: z.string(),
      clusterId: z.string(),
      index: z.int(),
      lineage: z.string().exactOptional(),
      requiredSize: z.int().exactOptional(),
      voters: votersSchema.exactOptional(),
      without: votersSchema.exactOptional(),
    })
    .readonly()
    .nullable()
    .default(null),
  /** Grows with each change, and tells the later of two marks, where a disk took no writes. */
  edition: z.int().default(0),
});

/**
 * A machine's record of a data dir, kept outside of its disks: the mount point, the snapshot store,
 * and how far the member's log had come. Without it an empty mount point looks like a new machine.
 */
export type MachineMark = Readonly<z.infer<typeof markSchema>>;

export type SeenSnapshot = NonNullable<NonNullable<MachineMark['store']>['newest']>;

export interface MarkPlace {
  readonly dataDir: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /**
   * The peer URL that the node advertises. In containers the data dirs of several nodes have one
   * path, and their ports tell them apart. Without it any mark of the data dir will do.
   */
  readonly peerUrl?: string;
}

/** Returns the place where this machine remembers a node of its own. */
export function markPlaceOf({ dataDir, urls }: Pick<NodeConfig, 'dataDir' | 'urls'>): MarkPlace {
  return { dataDir, env: process.env, peerUrl: urls.peerAdvertise };
}

const nothing = {
  mountPoint: null,
  isApart: false,
  peerUrl: null,
  store: null,
  reach: null,
  edition: 0,
} as const;

/**
 * Reads the mark of a data dir; null when there is none. Rejects when it cannot be read. A damaged
 * mark beside data counts as none: nothing is missing there, and it is written anew.
 */
export async function readMark(place: MarkPlace): Promise<MachineMark | null> {
  return readMarkAt(await markPathOf(place), place);
}

async function readMarkAt(
  path: string | null,
  { dataDir }: MarkPlace,
): Promise<MachineMark | null> {
  if (path === null) return null;
  const mark = parseMark(await readSmallFile(path));
  if (mark !== null) return mark;
  if (await isThere(join(dataDir, 'member'))) return null;
  throw new E2dError(`What this machine remembers of its disks is damaged: ${path}.`, {
    code: 'E2D_MARK_DAMAGED',
    remedy: `bring back the data that was in ${dataDir}, or remove that file if there was none`,
  });
}

/**
 * Returns the path of a node's mark; null when there is none. Only where none has the node's own
 * name and port are all marks of the machine read: this is asked once a second.
 */
export async function markPathOf(place: MarkPlace): Promise<string | null> {
  const dataDir = await realPathOf(place.dataDir);
  const named = await namedMarks(place, dataDir);
  const isOwn = ({ mark }: FoundMark) => isAtPort(mark, place.peerUrl);
  const [own] = named.filter(isOwn).sort((a, b) => editionOf(b) - editionOf(a));
  if (own !== undefined) return own.path;
  const others = (await marksOf(place.env)).filter(({ mark }) => mark.dataDir === dataDir);
  const renamed = others.find(isOwn);
  if (renamed !== undefined) return renamed.path;
  for (const { path, mark } of [...named, ...others])
    if (!(await isOfAnother(mark, place))) return path;
  return null;
}

/**
 * Returns every marker that a start of this node could read, the latest first. There are several
 * after a marker directory was read-only for a while. A damaged marker has `mark: null`.
 */
export async function marksOfNode(place: MarkPlace): Promise<readonly FoundMark[]> {
  const dataDir = await realPathOf(place.dataDir);
  const others = (await marksOf(place.env)).filter(({ mark }) => mark.dataDir === dataDir);
  const named = await namedMarks(place, dataDir);
  const all = [...new Map([...named, ...others].map((one) => [one.path, one])).values()];
  const own = all.filter(({ mark }) => isAtPort(mark, place.peerUrl));
  if (own.length > 0) return own.sort((a, b) => editionOf(b) - editionOf(a));
  const path = await markPathOf(place);
  return all.filter((one) => one.path === path);
}

async function namedMarks(place: MarkPlace, dataDir: string): Promise<readonly FoundMark[]> {
  const folders = foldersFor(place.env);
  const paths = namesFor(dataDir, place.peerUrl).flatMap((name) =>
    folders.map((folder) => join(folder, name)),
  );
  const named: FoundMark[] = [];
  for (const path of paths) {
    if (await isThere(path)) named.push({ path, mark: parseMark(await readSmallFile(path)) });
  }
  return named;
}

function editionOf({ mark }: FoundMark): number {
  return mark?.edition ?? 0;
}

/** Tells whether a mark is of the node at this peer URL, or does not say of which one it is. */
function isAtPort(mark: MachineMark | null, peerUrl: string | undefined): boolean {
  return !mark?.peerUrl || peerUrl === undefined || portOf(mark.peerUrl) === portOf(peerUrl);
}

const respondsWithinMs = 1_000;

/**
 * Tells whether a mark with another port is of another node with a data dir of the same name. The
 * data here says so, by its member. While there is none, only a node that answers at that port
 * does: else this one may have changed its port, and its disk not be mounted (S1).
 */
async function isOfAnother(
  mark: MachineMark | null,
  { dataDir, peerUrl }: MarkPlace,
): Promise<boolean> {
  if (!mark?.peerUrl || peerUrl === undefined) return false;
  const owner = await readOwner(join(dataDir, 'member', 'wal')).catch(() => null);
  if (owner !== null && mark.reach !== null) return !isSameMember(mark.reach, owner);
  const there = new URL(peerUrl);
  there.port = portOf(mark.peerUrl);
  return (await respondsAt(there.href, respondsWithinMs)) === true;
}

/**
 * Returns the furthest point that the log of a member has reached on this machine, in any data dir:
 * data that was copied to a bigger disk has grown there. Null when no mark has one.
 */
export async function furthestReach(
  { env }: Pick<MarkPlace, 'env'>,
  { memberId, clusterId }: DataOwner,
): Promise<LogReach | null> {
  return (await marksOf(env))
    .flatMap(({ mark: { reach } }) => (reach === null ? [] : [reach]))
    .filter((reach) => reach.memberId === memberId && reach.clusterId === clusterId)
    .reduce<LogReach | null>((a, b) => (a !== null && a.index >= b.index ? a : b), null);
}

export interface OtherDataDir {
  readonly dataDir: string;
  /** The peer URL at which its member was. */
  readonly peerUrl: string;
  /** The path of the mark that says so. */
  readonly rememberedIn: string;
}

/**
 * Finds another data dir that still holds the data of the member at this peer URL, or of one whose
 * etcd does not run: that may be this node, with another address too. Null when there is none. A
 * node that is started on an empty data dir beside it looks like a new machine.
 */
export async function dataDirBefore(
  { dataDir, env }: MarkPlace,
  peerUrl: string,
): Promise<OtherDataDir | null> {
  const own = await realPathOf(dataDir);
  for (const { mark, path: rememberedIn } of await marksOf(env)) {
    const { dataDir: other, reach, peerUrl: before } = mark;
    if (before === null || reach === null || other === own || !mayBeOne(before, peerUrl)) continue;
    if (!(await isThere(join(other, 'member')))) continue;
    if (before !== peerUrl && (await isEtcdOn(other))) continue;
    return { dataDir: other, peerUrl: before, rememberedIn };
  }
  return null;
}

/**
 * Tells whether one node may have had both peer URLs, one after the other. Nodes on loopback are
 * many on one machine, for a trial or a test, and each has a host address of its own.
 */
function mayBeOne(before: string, now: string): boolean {
  const [a, b] = [new URL(before).hostname, new URL(now).hostname];
  return a === b || !(a.startsWith('127.') || b.startsWith('127.'));
}

export interface FoundMark<Mark = MachineMark | null> {
  readonly path: string;
  readonly mark: Mark;
}

/** Reads the marks of all data dirs of this machine that can be read. */
export async function marksOf(env: MarkPlace['env']): Promise<readonly FoundMark<MachineMark>[]> {
  return (await Promise.all(foldersFor(env).map(marksIn))).flat();
}

/**
 * Reads the marks of all data dirs in a folder, except those that cannot be read: they say nothing
 * of this data dir.
 */
async function marksIn(folder: string): Promise<readonly FoundMark<MachineMark>[]> {
  const names = await readdir(folder).catch(() => []);
  const found = names
    .filter((name) => /^mark-[0-9a-f]+\.json$/.test(name))
    .map(async (name) => {
      const path = join(folder, name);
      const mark = parseMark(await readSmallFile(path).catch(() => ''));
      return mark === null ? [] : [{ path, mark }];
    });
  return (await Promise.all(found)).flat();
}

/** Parses a mark; null when it is damaged. */
function parseMark(text: string): MachineMark | null {
  return markSchema.safeParse(jsonOrNull(text)).data ?? null;
}

type Changes = Partial<Omit<MachineMark, 'dataDir' | 'edition'>>;

let writing: Promise<unknown> = Promise.resolve();

/** Changes parts of the mark, keeps the rest, and returns the path of the mark. */
export function writeMark(place: MarkPlace, changes: Changes): Promise<string> {
  // Two at once would each write the other's part as it was before.
  const written = writing.then(() => changeMark(place, changes));
  writing = written.catch(() => null);
  return written;
}

async function changeMark(place: MarkPlace, changes: Changes): Promise<string> {
  const dataDir = await realPathOf(place.dataDir);
  const pathBefore = await markPathOf(place);
  const before = await readMarkAt(pathBefore, place);
  const peerUrl = before?.peerUrl ?? place.peerUrl ?? null;
  const mark: MachineMark = { ...nothing, ...before, peerUrl, ...changes, dataDir };
  if (pathBefore !== null && JSON.stringify(before) === JSON.stringify(mark)) return pathBefore;
  const name = pathBefore ? basename(pathBefore) : await freeName(place, dataDir);
  let trouble: unknown;
  for (const { folder, isApart } of await foldersToWrite(place.env, dataDir)) {
    const path = join(folder, name);
    const staysApart = mark.isApart && (trouble === undefined || isApart);
    const next = { ...mark, isApart: staysApart, edition: mark.edition + 1 };
    const text = `${JSON.stringify(next)}\n`;
    try {
      await mkdir(folder, { recursive: true, mode: 0o700 });
      await writeFileAtomically(path, text).catch((problem) => writeInPlace(path, text, problem));
    } catch (problem) {
      // Another disk may do: without any mark an older copy of the data would vote (S2).
      if (!takesNoWrites(problem)) throw problem;
      trouble ??= problem;
      continue;
    }
    // Where the better place only takes no writes, its mark stays: the edition tells the later one.
    const isMoved = pathBefore !== null && pathBefore !== path && trouble === undefined;
    if (isMoved) await rm(pathBefore, { force: true });
    return path;
  }
  throw trouble;
}

/**
 * Writes a mark over the one that is there, where a full disk has no room for a second file. A
 * power cut may damage it then; one that stays as it was would let an older disk vote (S2).
 */
async function writeInPlace(path: string, text: string, problem: unknown): Promise<void> {
  if (!takesNoWrites(problem)) throw problem;
  const file = await open(path, 'r+').catch(() => {
    throw problem;
  });
  try {
    const { size } = await file.stat();
    // Spaces cover what is left of a longer text.
    await file.write(Buffer.from(text.padEnd(size)), 0, null, 0);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Returns the name of the data dir's mark, or the node's own where another node has that. */
async function freeName({ env, peerUrl }: MarkPlace, dataDir: string): Promise<string> {
  const [shared = '', own = shared] = namesFor(dataDir, peerUrl).reverse();
  const taken = await Promise.all(foldersFor(env).map((folder) => isThere(join(folder, shared))));
  return taken.includes(true) ? own : shared;
}

/** Returns the names that a node's mark may have, its own first, and then that of its data dir. */
function namesFor(dataDir: string, peerUrl: string | undefined): string[] {
  const own = peerUrl === undefined ? [] : [`${dataDir}:${portOf(peerUrl)}`];
  return [...own, dataDir].map(
    (text) => `mark-${createHash('sha256').update(text).digest('hex').slice(0, 12)}.json`,
  );
}

function portOf(url: string): string {
  const { port, protocol } = new URL(url);
  return port || (protocol === 'https:' ? '443' : '80');
}

async function isThere(path: string): Promise<boolean> {
  try {
    await stat(path);
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return false;
    throw error;
  }
}
