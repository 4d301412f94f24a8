import { option } from '../../../../machines/advice/wording.ts';
import { changeLogDirectory } from '../../../../machines/backup/change-log-segments.ts';
import type {
  Bounds,
  HiddenResult,
  OpenStore,
} from '../../../adapters/object-stores/object-store.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { sanitize, truncateText } from '../../../base/errors/sanitize.ts';
import { say } from '../../../base/errors/say.ts';
import { META_FILE, RECORD_FILE } from './layout.ts';

export interface HiddenBackups {
  /** Why the backup store must not count as empty. */
  readonly problems: readonly string[];
  /** What could not be checked. These do not stop a new cluster. */
  readonly warnings: readonly string[];
}

export const noHiddenBackups: HiddenBackups = { problems: [], warnings: [] };

export const undetectedConsequence =
  'e2d cannot tell backups behind delete markers from an empty backup store, and would create an ' +
  'empty cluster.';

/** Searches for a snapshot behind a delete marker. Null if the backup store has no versions. */
export async function searchVersions(
  store: OpenStore,
  { signal }: Bounds,
): Promise<HiddenResult | null> {
  const search = { signal, except: `${changeLogDirectory}/`, isWanted: isSnapshotMetadata };
  return (await store.findHidden?.(search)) ?? null;
}

/**
 * S1: checks a backup store that lists no snapshots. In a versioned bucket a delete only hides an
 * object, even a locked one, so the backups may all still exist.
 */
export async function findHiddenBackups(store: OpenStore, bounds: Bounds): Promise<HiddenBackups> {
  try {
    const found = await searchVersions(store, bounds);
    if (found === null) return noHiddenBackups;
    const { key, denial, unchecked } = found;
    return {
      problems: key === null ? [] : [hiddenMessage(key, store.objects.place)],
      warnings: denial === null ? unchecked : [`${denial} ${undetectedConsequence}`, ...unchecked],
    };
  } catch (error) {
    bounds.signal.throwIfAborted();
    if (!(error instanceof E2dError)) throw error;
    // A snapshot must not fail for this, but a new cluster has to wait.
    return { problems: [textOf(error)], warnings: [] };
  }
}

/** Adds hidden backups to the error about a missing marker, which is hidden with them. */
export async function explainWrongStore(
  error: unknown,
  store: OpenStore,
  bounds: Bounds,
): Promise<unknown> {
  if (!(error instanceof E2dError) || error.code !== 'E2D_STORE_STRANGE') return error;
  const key = (await searchVersions(store, bounds).catch(() => null))?.key ?? null;
  if (key === null) return error;
  const { message, code, remedy } = error;
  const explained = `${message} ${hiddenMessage(key, store.objects.place)}`;
  return new E2dError(explained, { code, ...(remedy && { remedy }) });
}

function isSnapshotMetadata(key: string): boolean {
  const [, file, ...deeper] = key.split('/');
  return deeper.length === 0 && (file === RECORD_FILE || file === META_FILE);
}

function hiddenMessage(key: string, place: string): string {
  return (
    'Deleted backups still exist behind delete markers, such as ' +
    `"${sanitize(truncateText(key, 300))}". To read them, use the URL '${place}?as-of=TIME' ` +
    'with a time before the deletion, in a snapshot command or in ' +
    say`${option('restore-from')} (see docs/backup/stolen-credentials.md). For new backups, ` +
    say`set ${option('snapshot-backup-url')} to an unused prefix, such as ${place}/2.`
  );
}
