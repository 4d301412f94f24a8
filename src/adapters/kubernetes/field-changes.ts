import { fieldAt, isFields, isSame, UNKNOWN_FIELD } from './exact-json.ts';

/** An element of a list, and the field that identifies it. */
export interface Element {
  readonly index: number;
  readonly idField: string;
  readonly id: unknown;
}

export type FieldPath = readonly (string | Element)[];

/** A value is undefined where the field is missing. */
export interface FieldChange {
  readonly path: FieldPath;
  readonly from: unknown;
  readonly to: unknown;
}

/** kubectl copies the whole object into this annotation, so it changes with every other field. */
export const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';

/** The first of these that tells all elements of a list apart identifies them. */
const idFields = ['name', 'mountPath', 'uid', 'key', 'containerPort', 'port', 'type', 'ip'];

function idFieldOf(lists: readonly (readonly unknown[])[]): string | undefined {
  return idFields.find((name) =>
    lists.every((list) => {
      const ids = new Set(list.map((element) => fieldAt(element, name)));
      return ids.size === list.length && !ids.has(undefined);
    }),
  );
}

/** Lists the fields that differ. A list that gains, loses or moves an element changes as a whole. */
export function changesBetween(from: unknown, to: unknown, path: FieldPath = []): FieldChange[] {
  if (isSame(from, to)) return [];
  if (isFields(from) && isFields(to)) {
    return [...new Set([from, to].flatMap(Object.keys))].flatMap((name) =>
      changesBetween(fieldAt(from, name), fieldAt(to, name), [...path, name]),
    );
  }
  if (Array.isArray(from) && Array.isArray(to)) {
    const idField = idFieldOf([from, to]) ?? '';
    const [ids, newIds] = [from, to].map((list) => list.map((one) => fieldAt(one, idField)));
    if (idField !== '' && isSame(ids, newIds)) {
      return from.flatMap((element, index) =>
        changesBetween(element, to[index], [...path, { index, idField, id: ids?.[index] }]),
      );
    }
  }
  return [{ path, from, to }];
}

/** Returns a name such as `spec.containers[web].image`. */
export function fieldName(path: FieldPath): string {
  const parts = path.map((part) =>
    typeof part === 'string' ? `.${part.replace(UNKNOWN_FIELD, 'field ')}` : `[${part.id}]`,
  );
  return parts.join('').slice(1);
}

/** One value before an edit, after it, and now. */
type Versions<T = unknown> = readonly [before: T, after: T, now: T];

/**
 * Takes an edit back, and keeps what was changed since, like `git revert`. A field that both have
 * changed keeps its present value, and is added to `conflicts`.
 */
export function revertEdit(
  versions: Versions,
  conflicts: FieldPath[],
  path: FieldPath = [],
): unknown {
  const [before, after, now] = versions;
  if (isSame(before, after) || isSame(now, before)) return now;
  if (isSame(now, after)) return before;
  // An element that is missing was removed as a whole, but a missing map or list is only empty.
  const mayBeMissing = typeof path.at(-1) === 'string';
  const present = versions.filter((one) => !mayBeMissing || (one ?? undefined) !== undefined);
  if (present.every(isFields)) {
    const entries = [...new Set(present.flatMap(Object.keys))].flatMap((name) => {
      const fields = [fieldAt(before, name), fieldAt(after, name), fieldAt(now, name)] as const;
      const value = revertEdit(fields, conflicts, [...path, name]);
      return value === undefined ? [] : [[name, value] as const];
    });
    return entries.length > 0 || (before && now) ? Object.fromEntries(entries) : undefined;
  }
  const list = present.every(Array.isArray) && revertList(versions, conflicts, path);
  if (list) return list.length > 0 ? list : undefined;
  if (path.at(-1) !== lastApplied) conflicts.push(path);
  return now;
}

/** Returns null if the elements cannot be told apart, or if the edit has changed their order. */
function revertList(versions: Versions, conflicts: FieldPath[], path: FieldPath) {
  const lists = versions.map((one): readonly unknown[] => (Array.isArray(one) ? one : []));
  // In other lists of strings, such as arguments, an element's meaning depends on its position.
  const idField = path.at(-1) === 'finalizers' ? '' : idFieldOf(lists);
  if (idField === undefined) return null;
  const [before = new Map(), after = new Map(), now = new Map()] = lists.map(
    (list) => new Map(list.map((one) => [idField === '' ? one : fieldAt(one, idField), one])),
  );
  const [oldIds, newIds, ids] = [[...before.keys()], [...after.keys()], [...now.keys()]];
  const kept = oldIds.filter((id) => after.has(id));
  if (
    !isSame(
      kept,
      newIds.filter((id) => before.has(id)),
    )
  )
    return null;
  // Both may have changed the field that identifies an element.
  const isSwappedTwice =
    kept.length < oldIds.length &&
    newIds.some((id) => !before.has(id) && !now.has(id)) &&
    ids.some((id) => !before.has(id) && !after.has(id));
  if (isSwappedTwice) return null;
  for (const [index, id] of oldIds.entries()) {
    if (!now.has(id)) ids.splice(ids.indexOf(oldIds[index - 1]) + 1, 0, id);
  }
  return ids
    .map((id, index) => {
      const element = [before.get(id), after.get(id), now.get(id)] as const;
      return revertEdit(element, conflicts, [...path, { index, idField, id }]);
    })
    .filter((element) => element !== undefined);
}
