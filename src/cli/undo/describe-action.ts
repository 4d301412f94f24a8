import { resourceName } from '../../adapters/kubernetes/resources.ts';
import { namespaceKey, parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import { shortResourceName } from '../../adapters/kubernetes/type-names.ts';
import { isSwept } from '../../adapters/kubernetes/undo-rules.ts';
import { truncateText } from '../../base/errors/sanitize.ts';
import { printableKey } from '../../cluster/restore-keys/selector.ts';
import {
  type Action,
  effectsOf,
  isDeletion,
} from '../../cluster/restore-keys/undo/group-actions.ts';
import type { ListedAction } from '../../cluster/restore-keys/undo/inspect-actions.ts';
import { countOf } from '../output/amounts.ts';

/** How much of an action a description has. */
interface Detail {
  /** The length from which a name or a value is shortened. */
  readonly nameLength: number;
  /** How many namespaces, fields and undone actions are named. */
  readonly named: number;
  /** How many of the effects on several keys name one of them. */
  readonly examples: number;
  /** Uses the short names of kubectl, such as `pvc`. */
  readonly isBrief?: true;
}

const full: Detail = { nameLength: Infinity, named: 3, examples: 3 };
const details: readonly Detail[] = [
  full,
  { nameLength: 48, named: 2, examples: 1 },
  { nameLength: 48, named: 2, examples: 1, isBrief: true },
  { nameLength: 36, named: 1, examples: 1, isBrief: true },
  { nameLength: 28, named: 1, examples: 0, isBrief: true },
  { nameLength: 18, named: 1, examples: 0, isBrief: true },
];
/** A shortened field name is hard to recognize, so the usual ones stay whole. */
const minFieldLength = 36;

export function writerOf({ source }: Action): string | null {
  return source.kind === 'writer' ? source.name : null;
}

/** Describes an action with its fields, and with as much detail as fits. */
export function actionLine(action: ListedAction, root: string, width: number): string {
  const { undoes } = action;
  const lines = details.map((detail) => {
    const fields = describeFields(action, detail);
    const text = describeAction(action, root, detail) + (fields && `: ${fields}`);
    return undoes === undefined ? text : `undo of ${nameSome(undoes, detail)}: ${text}`;
  });
  return lines.find(({ length }) => length <= width) ?? truncateText(lines.at(-1) ?? '', width - 1);
}

/** Says in one line what an action did, and where. */
export function describeAction(action: Action, root: string, detail = full): string {
  const { source, contents, writes } = action;
  const typeOf = (resource: string) =>
    printableKey((detail.isBrief ? shortResourceName : resourceName)(resource));
  const nameOf = (key: string) => {
    const object = parseObjectKey(key, root);
    const name = shorten(printableKey(object?.name ?? key), detail);
    return object ? `${typeOf(object.resource)}/${name}` : name;
  };
  const countKeys = (keys: readonly string[]) => {
    const [resource, ...others] = new Set(keys.map((key) => parseObjectKey(key, root)?.resource));
    if (resource !== undefined && others.length === 0) return `${keys.length} ${typeOf(resource)}`;
    return countOf(keys.length, source.kind === 'prefix' ? 'key' : 'object');
  };
  const parts = verbsOf(action).map(([verb, keys], index) => {
    const [first = '', second] = keys;
    if (second === undefined) return `${verb} ${nameOf(first)}`;
    if (index >= detail.examples) return `${verb} ${countKeys(keys)}`;
    return `${verb} ${countOf(keys.length, source.kind === 'prefix' ? 'key' : 'object')} (${nameOf(first)}, ...)`;
  });
  const keys = [...new Set(writes.map(({ key }) => key))];
  if (source.kind === 'prefix') {
    const under =
      source.name && keys.length > 1 ? ` under ${shorten(printableKey(source.name), detail)}` : '';
    return parts.join(', ') + under;
  }
  const [content, other] = contents;
  const rest = writes.some(isDeletion)
    ? ` and ${keys.length > 1 ? 'their' : 'its'} ${countOf(contents.size, 'object')}`
    : `, which deleted ${other === undefined ? nameOf(content ?? '') : countKeys([...contents])}`;
  return parts.join(', ') + (contents.size > 0 ? rest : '') + describePlace(action, root, detail);
}

/** Names the namespaces of an action, apart from those that it has deleted. */
function describePlace({ writes, contents }: Action, root: string, detail: Detail): string {
  const own = new Set(writes.map(({ key }) => key));
  const namespaces = new Set<string>();
  let clusterScoped = 0;
  for (const key of new Set([...own, ...contents])) {
    const namespace = parseObjectKey(key, root)?.namespace;
    if (!namespace) clusterScoped += Number(contents.size === 0 || !isSwept(key));
    else if (own.has(key) || !own.has(namespaceKey(namespace, root)))
      namespaces.add(shorten(printableKey(namespace), detail));
  }
  if (namespaces.size === 0) return '';
  const outside = clusterScoped > 0 && detail.named > 1 ? ` (${clusterScoped} cluster-scoped)` : '';
  return ` in ${nameSome([...namespaces], detail)}${outside}`;
}

/** Returns a text such as `replicas 3 → 0`. Empty if the fields are unknown. */
export function describeFields({ fields = [] }: ListedAction, detail = full): string {
  const texts = fields.map(({ name, values = [] }) => {
    const shown = values.map((value) =>
      shorten(value, { nameLength: Math.min(detail.nameLength - 8, 80) }),
    );
    const nameLength = Math.max(detail.nameLength, minFieldLength);
    return `${shorten(name, { nameLength })} ${shown.join(' → ')}`.trimEnd();
  });
  return nameSome(texts, detail);
}

/** Returns the keys of an action by what it did to them. An object that is new was `replaced`. */
function verbsOf(action: Action): (readonly [verb: string, keys: readonly string[]])[] {
  const { deleted, changed, created } = effectsOf(action);
  const deletions = action.source.kind === 'prefix' ? [] : action.writes.filter(isDeletion);
  const wasDeleted = new Set(deletions.map(({ key }) => key));
  const replaced = changed.filter((key) => wasDeleted.has(key));
  const edited = changed.filter((key) => !wasDeleted.has(key));
  return Object.entries({ replaced, deleted, changed: edited, created }).filter(
    ([, keys]) => keys.length > 0,
  );
}

function nameSome(names: readonly string[], { named }: Detail): string {
  const more = names.length > named ? ` and ${names.length - named} more` : '';
  return names.slice(0, named).join(', ') + more;
}

/** Cuts the middle, because the end of a name or of an image tells most. */
function shorten(text: string, { nameLength }: Pick<Detail, 'nameLength'>): string {
  if (text.length <= nameLength) return text;
  const head = Math.floor(nameLength / 3);
  return `${text.slice(0, head)}…${text.slice(head + 1 - nameLength)}`;
}
