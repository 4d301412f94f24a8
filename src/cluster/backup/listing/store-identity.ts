import { machine, option } from '../../../../machines/advice/wording.ts';
import type { UnknownSnapshot } from '../../../../machines/backup/snapshot-entry.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import type { MachineMarker, SeenSnapshot } from '../../disk/machine-marker.ts';
import type { VerifyStoreIdentity } from './read-catalogue.ts';
import type { StoreRecord } from './store-record.ts';

/** A configured backup store, and the node that uses it. */
export interface StoreIdentityOptions {
  /** The backup store's URL, without credentials. */
  readonly url: string;
  readonly record: StoreRecord;
  /**
   * True for a CLI command, which reads the node's record if it is allowed to, and never writes it.
   */
  readonly isVisitor?: boolean;
  readonly onProblem: (message: string) => void;
}

/**
 * S1: records the newest snapshot seen in the backup store. If that snapshot is missing later, the
 * backup store is incomplete.
 */
export async function rememberNewest(
  options: Pick<StoreIdentityOptions, 'url' | 'record'>,
  newest: SeenSnapshot,
): Promise<void> {
  const store = await readKnownStore(options);
  if (store !== null) await options.record.write({ ...store, newest });
}

/** Returns this machine's record of the backup store, or null if it has none for this URL. */
export async function readKnownStore({
  url,
  record,
}: Pick<StoreIdentityOptions, 'url' | 'record'>): Promise<MachineMarker['store']> {
  const store = await record.read();
  return store?.url === url ? store : null;
}

/**
 * S1: rejects a location that lacks the marker of the backup store that this node used there
 * before. Such a location is neither used for decisions nor written to. It is still accepted, and
 * the marker is rewritten, if it has the newest known snapshot or a successor. The marker is the
 * oldest file in a backup store, so an expiry rule deletes it first.
 */
export function storeIdentityVerifier({
  url,
  record,
  onProblem,
  isVisitor = false,
}: StoreIdentityOptions): VerifyStoreIdentity {
  return async (mark, hasSnapshot) => {
    const knownStore = await (isVisitor ? record.read().catch(() => null) : record.read());
    const known = knownStore?.url === url ? knownStore.id : null;
    const newest = newestKnown(knownStore, url, isVisitor);
    if (known === null && mark === null) {
      await refuseBareMountPoint(url, record);
      return newest && missingSnapshot(newest, await record.path());
    }
    const hasExpectedMarker = mark !== null && (known === null || [null, known].includes(mark.id));
    if (!hasExpectedMarker && !(newest !== null && (await hasSnapshot(newest)))) {
      const found = mark === null ? 'lacks the marker file of the' : 'is not the';
      throw wrongStoreError(
        `${url} ${found} backup store that this node used before. Check that its disk or share ` +
          'is mounted. If that backup store is permanently lost, remove ' +
          `${await record.path()}.`,
      );
    }
    const id = mark?.id ?? null;
    if (id !== null && id !== known && !isVisitor) {
      const store = { url, id, ...(newest === null ? {} : { newest }) };
      await record.write(store).catch((problem) => onProblem(cannotRecordMessage(problem)));
    }
    return newest && missingSnapshot(newest, await record.path());
  };
}

/**
 * Returns the newest snapshot that this machine knows of. After a switch to another backup store, a
 * node still expects that snapshot until a newer one appears. A CLI command may read any backup
 * store.
 */
function newestKnown(
  knownStore: MachineMarker['store'],
  url: string,
  isVisitor: boolean,
): SeenSnapshot | null {
  const newest = knownStore?.newest ?? null;
  if (knownStore === null || newest === null || knownStore.url === url) return newest;
  return isVisitor ? null : { ...newest, seenAt: newest.seenAt ?? knownStore.url };
}

function missingSnapshot(
  { id, lineage, seenAt }: SeenSnapshot,
  file: string | null,
): UnknownSnapshot {
  const problem =
    seenAt === undefined
      ? `Snapshot ${id}, the newest that this node has seen in the backup store, is missing or ` +
        'truncated. The backup store is an older copy, or is still being copied. If the ' +
        `snapshot is permanently lost, remove ${file}.`
      : `Snapshot ${id}, the newest that this node has seen, was in ${seenAt} and is missing ` +
        say`from this backup store. Check ${option('snapshot-backup-url')}. If the snapshot is permanently ` +
        `lost, remove ${file}.`;
  return { id, isOwn: true, lineage, isBroken: false, problem };
}

/** Rejects a never-used backup store whose path belongs on a disk that is not mounted yet. */
async function refuseBareMountPoint(url: string, record: StoreRecord): Promise<void> {
  const missing = await record.missingMount(url);
  if (missing === null) return;
  throw wrongStoreError(`The backup store ${url} is on ${missing}, which is not mounted.`);
}

function wrongStoreError(message: string): E2dError {
  return new E2dError(message, {
    code: 'E2D_STORE_STRANGE',
    remedy: 'Until then, e2d ignores the content of this location and writes nothing to it.',
  });
}

function cannotRecordMessage(problem: unknown): string {
  return (
    say`Cannot record the backup store on this ${machine} (${textOf(problem)}), so an empty mount ` +
    'point could be mistaken for an empty backup store. Set $STATE_DIRECTORY to a writable ' +
    'directory.'
  );
}
