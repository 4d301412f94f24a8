import type { RestorePlan } from '../../../../machines/backup/planner/types.ts';
import { readVersionsAt } from '../../../adapters/etcd/data-dir/database-keys.ts';
import type { BackupReader } from '../listing/backup-reader.ts';
import { type KeySelection, latin1Of } from './key-selection.ts';
import { type ReadContext, withSnapshotFile } from './keys-at.ts';

interface WantedKeys {
  /** In latin1, and within `selection`. */
  readonly keys: readonly string[];
  readonly selection: KeySelection;
}

type Context = ReadContext & { readonly backup: BackupReader };

/**
 * Returns the values that a plan restores for these keys. It downloads the snapshot only if the
 * change log does not have all of them.
 */
export async function valuesAt(
  plan: RestorePlan,
  { keys, selection }: WantedKeys,
  context: Context,
): Promise<Map<string, Buffer>> {
  const values = new Map<string, Buffer>();
  if (keys.length === 0) return values;
  const [wanted, unchanged] = [new Set(keys), new Set(keys)];
  const changes = context.backup.selectedChanges(plan.ranges, selection, { inParts: true });
  for await (const { events } of changes) {
    for (const event of events) {
      const key = latin1Of(event.key);
      unchanged.delete(key);
      if (event.kind === 'delete') values.delete(key);
      else if (wanted.has(key)) values.set(key, Buffer.from(event.value));
    }
  }
  if (unchanged.size === 0) return values;
  const { versions } = await withSnapshotFile(plan, context, (file, revision) =>
    readVersionsAt(file, {
      revision,
      isWanted: (key) => unchanged.has(key),
      keep: ({ value }) => Buffer.from(value),
    }),
  );
  for (const [key, kept] of versions) values.set(key, kept);
  return values;
}
