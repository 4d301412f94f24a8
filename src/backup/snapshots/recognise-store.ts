import type { UnknownSnapshot } from '../../../machines/backup/snapshot-entry.ts';
import {
  type MachineMark,
  type MarkPlace,
  markPathOf,
  readMark,
  type SeenSnapshot,
  writeMark,
} from '../../disk/machine-mark.ts';
import { missingMount, readMounts, realPathOf } from '../../disk/mounts.ts';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import type { VerifyStoreIdentity } from '../catalogue/read-catalogue.ts';
import { fileStoreError } from '../store/file-fault.ts';
import { limited } from '../store/limited-files.ts';

/** A configured backup store, and the node that uses it. */
export interface StoreUse {
  /** The backup store's URL, without credentials. */
  readonly url: string;
  readonly node: MarkPlace;
  /**
   * True for a CLI command, which reads the node's record if it is allowed to, and never writes it.
   */
  readonly isVisitor?: boolean;
  readonly onProblem: (sentence: string) => void;
}

/**
 * S1: records the newest snapshot seen in the backup store. If that snapshot is missing later, the
 * backup store is incomplete.
 */
export async function rememberNewest(
  use: Pick<StoreUse, 'url' | 'node'>,
  newest: SeenSnapshot,
): Promise<void> {
  const store = await storeKnown(use);
  if (store !== null) await writeMark(use.node, { store: { ...store, newest } });
}

/** Returns this machine's record of the backup store, or null if it has none for this URL. */
export async function storeKnown({
  url,
  node,
}: Pick<StoreUse, 'url' | 'node'>): Promise<MachineMark['store']> {
  const store = (await readMark(node))?.store ?? null;
  return store?.url === url ? store : null;
}

/**
 * S1: rejects a location that lacks the marker of the backup store that this node used there
 * before. Such a location is neither used for decisions nor written to. It is still accepted, and
 * the marker is rewritten, if it has the newest known snapshot. The marker is the oldest file in a
 * backup store, so an expiry rule deletes it first.
 */
export function recogniser({
  url,
  node,
  onProblem,
  isVisitor = false,
}: StoreUse): VerifyStoreIdentity {
  return async (mark, holds) => {
    const remembered = isVisitor ? readMark(node).catch(() => null) : readMark(node);
    const used = (await remembered)?.store ?? null;
    const known = used?.url === url ? used.id : null;
    const newest = newestKnown(used, url, isVisitor);
    if (known === null && mark === null) {
      await refuseBareMountPoint(url);
      return newest && missed(newest, await markPathOf(node));
    }
    const isMarked = mark !== null && (known === null || [null, known].includes(mark.id));
    if (!isMarked && !(newest !== null && (await holds(newest.id)))) {
      const found = mark === null ? 'lacks the marker file of the' : 'is not the';
      throw strange(
        `${url} ${found} backup store that this node used before. Check that its disk or share ` +
          'is mounted. If that backup store is permanently lost, remove ' +
          `${await markPathOf(node)}.`,
      );
    }
    const id = mark?.id ?? null;
    if (id !== null && id !== known && !isVisitor) {
      const store = { url, id, ...(newest === null ? {} : { newest }) };
      await writeMark(node, { store }).catch((problem) => onProblem(forgets(problem)));
    }
    return newest && missed(newest, await markPathOf(node));
  };
}

/**
 * Returns the newest snapshot that this machine knows of. After a switch to another backup store, a
 * node still expects that snapshot until a newer one appears. A CLI command may read any backup
 * store.
 */
function newestKnown(
  used: MachineMark['store'],
  url: string,
  isVisitor: boolean,
): SeenSnapshot | null {
  const newest = used?.newest ?? null;
  if (used === null || newest === null || used.url === url) return newest;
  return isVisitor ? null : { ...newest, seenAt: newest.seenAt ?? used.url };
}

function missed({ id, lineage, seenAt }: SeenSnapshot, file: string | null): UnknownSnapshot {
  const problem =
    seenAt === undefined
      ? `Snapshot ${id}, the newest that this node has seen in the backup store, is missing or ` +
        'truncated. The backup store is an older copy, or is still being copied. If the ' +
        `snapshot is permanently lost, remove ${file}.`
      : `Snapshot ${id}, the newest that this node has seen, was in ${seenAt} and is missing ` +
        'from this backup store. Check --snapshot-backup-url. If the snapshot is permanently ' +
        `lost, remove ${file}.`;
  return { id, isOwn: true, lineage, isBroken: false, problem };
}

/** Rejects a never-used backup store whose path belongs on a disk that is not mounted yet. */
async function refuseBareMountPoint(url: string): Promise<void> {
  const [, path] = /^file:\/\/(\/.*)$/s.exec(url) ?? [];
  if (path === undefined) return;
  const real = await limited(realPathOf)(path).catch((problem: unknown) => {
    throw fileStoreError(problem, url, 'resolve its path');
  });
  const missing = missingMount(real, await readMounts());
  if (missing === null) return;
  throw strange(`The backup store ${url} is on ${missing}, which is not mounted.`);
}

function strange(message: string): E2dError {
  return new E2dError(message, {
    code: 'E2D_STORE_STRANGE',
    remedy: 'Until then, e2d ignores the content of this location and writes nothing to it.',
  });
}

function forgets(problem: unknown): string {
  return (
    `Cannot record the backup store on this machine (${textOf(problem)}), so an empty mount ` +
    'point could be mistaken for an empty backup store. Set $STATE_DIRECTORY to a writable ' +
    'directory.'
  );
}
