import { type EditedField, summarizeEdit } from '../../../adapters/kubernetes/edit-summary.ts';
import { inspectValue } from '../../../adapters/kubernetes/object-summary.ts';
import { resources } from '../../../adapters/kubernetes/resources.ts';
import { parseObjectKey } from '../../../adapters/kubernetes/storage-key.ts';
import { isCleanedUp, releaseOfRecord } from '../../../adapters/kubernetes/undo-rules.ts';
import { contentAt, releaseOf } from '../../../adapters/kubernetes/value-content.ts';
import type { SearchContext } from '../changes-after.ts';
import { type Action, effectsOf, idOf, isDeletion, spanOf } from './group-actions.ts';
import { type Lookup, lookUpValues } from './look-up-values.ts';

/** An action, with what only the earlier values of its keys can show. */
export interface ListedAction extends Action {
  readonly id: string;
  /** Set if it changed one Kubernetes object. */
  fields?: readonly EditedField[];
  /** The IDs of the earlier actions whose keys it put back. */
  undoes?: readonly string[];
}

/** This many keys are compared to recognize an undo. */
const sampleSize = 5;
/** A key that more actions wrote goes back and forth anyway. */
const maxActionsOfKey = 4;

export function withIds(actions: readonly Action[]): readonly ListedAction[] {
  return actions.map((action) => ({ ...action, id: idOf(action) }));
}

/** Adds the details to actions, which are in order, and drops the Jobs that Kubernetes cleaned up. */
export async function inspectActions(
  actions: readonly ListedAction[],
  root: string,
  context: SearchContext,
): Promise<readonly ListedAction[]> {
  const lookups = [
    actions.flatMap((action) => editLookups(action, root)),
    undoLookups(actions, root),
    jobLookups(actions, root),
  ];
  await lookUpValues(lookups.flat(), context);
  return actions.filter(({ writes }) => writes.length > 0);
}

export async function withoutCleanedUp(
  actions: readonly ListedAction[],
  root: string,
  context: SearchContext,
): Promise<readonly ListedAction[]> {
  await lookUpValues(jobLookups(actions, root), context);
  return actions.filter(({ writes }) => writes.length > 0);
}

function editLookups(action: ListedAction, root: string): readonly Lookup[] {
  const [key, other] = effectsOf(action).changed;
  if (key === undefined || other !== undefined || !parseObjectKey(key, root)) return [];
  const { first, last } = spanOf(action);
  return compare(key, [first - 1, last], async (before, after) => {
    action.fields = await summarizeEdit(before, after);
  });
}

/** etcd records no writer, but an undo writes the values from before other actions. */
function undoLookups(actions: readonly ListedAction[], root: string): readonly Lookup[] {
  const keysOf = ({ writes, contents }: Action) =>
    new Set([...writes.map(({ key }) => key), ...contents]);
  const candidates = actions.filter(({ writes }) => !writes.some(isDeletion));
  const byKey = new Map<string, ListedAction[]>();
  for (const action of candidates) for (const key of keysOf(action)) byKey.set(key, []);
  for (const action of actions) for (const key of keysOf(action)) byKey.get(key)?.push(action);
  const digestOf = async (key: string, value: Uint8Array) =>
    (await contentAt(key, { value }, root)).digest;
  return candidates.flatMap((action) => {
    const earlierOf = (key: string) => {
      const ofKey = byKey.get(key) ?? [];
      return ofKey.length > maxActionsOfKey ? [] : ofKey.slice(0, ofKey.indexOf(action));
    };
    const keys = [...keysOf(action)];
    if (keys.some((key) => earlierOf(key).length === 0)) return [];
    // Each earlier action has a sample, whatever the order of the writes.
    const lasts = new Map(keys.map((key) => [earlierOf(key).at(-1), key]));
    const samples = new Set([...keys.slice(0, sampleSize), ...lasts.values()]);
    const undone = new Map<string, readonly ListedAction[]>();
    return [...samples].flatMap((key) =>
      earlierOf(key).flatMap((earlier, index, all) =>
        compare(key, [spanOf(earlier).first - 1, spanOf(action).last], async (before, after) => {
          if ((await digestOf(key, before)) !== (await digestOf(key, after))) return;
          if (all.length - index < (undone.get(key)?.length ?? Infinity))
            undone.set(key, all.slice(index));
          if (undone.size < samples.size) return;
          const found = [...new Set([...undone.values()].flat())];
          action.undoes = found
            .sort((a, b) => spanOf(a).first - spanOf(b).first)
            .map(({ id }) => id);
        }),
      ),
    );
  });
}

/** The deletion of a Job is routine if it had a controller, or if Helm's action brings it back. */
function jobLookups(actions: readonly ListedAction[], root: string): readonly Lookup[] {
  const ofHelm = actions.flatMap((action) => {
    const release = releaseOfRecord(parseObjectKey(action.writes[0]?.key ?? '', root));
    return release === undefined ? [] : { release, ...spanOf(action) };
  });
  return actions.flatMap((action) =>
    action.writes.flatMap((write) => {
      const { key, revision } = write;
      const isJob = parseObjectKey(key, root)?.resource === resources.jobs;
      if (!isJob) return [];
      const take = async (value: Uint8Array) => {
        const [{ object }, own] = [await inspectValue(value), await releaseOf(value)];
        const isOfHelm = ofHelm.some(
          ({ release, first, last }) => release === own && first < revision && revision < last,
        );
        // If the Job is encrypted, assume the usual case: a controller manages it.
        if (object === undefined || isCleanedUp(object) || isOfHelm)
          action.writes = action.writes.filter((one) => one !== write);
      };
      return { key, revision: revision - 1, take };
    }),
  );
}

/** Calls `judge` with the values of a key at two revisions, if it existed at both. */
function compare(
  key: string,
  [from, to]: readonly [number, number],
  judge: (before: Uint8Array, after: Uint8Array) => Promise<void>,
): readonly Lookup[] {
  const kept: Uint8Array[] = [];
  const take = async (after: Uint8Array) => {
    const before = kept.pop();
    if (before !== undefined) await judge(before, after);
  };
  return [
    { key, revision: from, take: async (before) => void kept.push(before) },
    { key, revision: to, take },
  ];
}
