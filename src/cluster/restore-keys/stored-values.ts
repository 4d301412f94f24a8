import type { StoredRevision } from '../../../machines/backup/change-log-segments.ts';
import type { RestorePlan } from '../../../machines/backup/planner/types.ts';
import { type KeyVersion, readVersionsAt } from '../../adapters/etcd/data-dir/database-keys.ts';
import { type InspectedValue, inspectValue } from '../../adapters/kubernetes/object-summary.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import { latin1Of } from '../backup/key-history/key-selection.ts';
import { type ReadContext, withSnapshotFile } from '../backup/key-history/keys-at.ts';
import type { Selector } from './selector.ts';

export type StoredValue = KeyVersion & InspectedValue;

/** The selected keys as they were at one revision. */
export interface StoredValues {
  readonly plan: RestorePlan;
  readonly revision: number;
  /** By key, in latin1. */
  readonly values: ReadonlyMap<string, StoredValue>;
  /** The objects of the selected namespace that are under a prefix that e2d does not know. */
  readonly unselected: readonly string[];
}

/** Reads the selected keys of a plan. `changes` replaces the plan's ranges, if already read. */
export async function readStoredValues(
  plan: RestorePlan,
  selector: Selector,
  context: ReadContext,
  changes?: readonly StoredRevision[],
): Promise<StoredValues> {
  const isWanted = (key: string) =>
    selector.matches(key) || key.split('/').at(-2) === selector.namespace;
  const { versions: found, revision: snapshotRevision } = await withSnapshotFile(
    plan,
    context,
    (file, revision) => readVersionsAt(file, { revision, isWanted }),
  );
  const later = changes ?? context.backup.selectedChanges(plan.ranges, selector.selection);
  for await (const { revision: modRevision, events } of later) {
    for (const event of events) {
      const key = latin1Of(event.key);
      if (event.kind === 'delete') found.delete(key);
      else if (isWanted(key)) found.set(key, { ...event, modRevision });
    }
  }
  const values = new Map<string, StoredValue>();
  const unselected: string[] = [];
  for (const [key, version] of found) {
    const stored = { ...version, ...(await inspectValue(version.value)) };
    if (selector.matches(key)) values.set(key, stored);
    else if (stored.object?.metadata.namespace === selector.namespace) unselected.push(key);
    else if (stored.encryptionKey && !parseObjectKey(key, selector.root)) unselected.push(key);
  }
  return { plan, revision: plan.revision ?? snapshotRevision, values, unselected };
}
