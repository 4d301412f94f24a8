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
  /** The ID of an earlier action whose keys it put back. */
  undoes?: string;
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

/** etcd records no writer, but an undo writes the values from before another action. */
function undoLookups(actions: readonly ListedAction[], root: string): readonly Lookup[] {
  const byKey = new Map<string, ListedAction[]>();
  for (const action of actions) byKey.set(action.writes[0]?.key ?? '', []);
  const keysOf = ({ writes, contents }: Action) =>
    new Set([...writes.map(({ key }) => key), ...contents]);
  for (const action of actions) for (const key of keysOf(action)) byKey.get(key)?.push(action);
  return actions.flatMap((action) => {
    const ofKey = byKey.get(action.writes[0]?.key ?? '') ?? [];
    const earlier = ofKey.length > maxActionsOfKey ? undefined : ofKey[ofKey.indexOf(action) - 1];
    if (earlier === undefined || action.writes.some(isDeletion)) return [];
    const [keys, reverted] = [[...keysOf(action)], keysOf(earlier)];
    for (const key of effectsOf(earlier).created) reverted.delete(key);
    const samples = keys.slice(0, sampleSize);
    if (!samples.every((key) => reverted.has(key))) return [];
    let missing = samples.length;
    return samples.flatMap((key) =>
      compare(key, [spanOf(earlier).first - 1, spanOf(action).last], async (before, after) => {
        const digestOf = async (value: Uint8Array) =>
          (await contentAt(key, { value }, root)).digest;
        if ((await digestOf(before)) === (await digestOf(after))) missing -= 1;
        if (missing === 0 && keys.every((one) => reverted.has(one))) action.undoes = earlier.id;
      }),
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
