import { resourceName } from '../../adapters/kubernetes/resources.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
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
  /** How many namespaces and fields are named. */
  readonly named: number;
  /** How many of the effects on several keys name one of them. */
  readonly examples: number;
}

const full: Detail = { nameLength: Infinity, named: 3, examples: 3 };
const details: readonly Detail[] = [
  full,
  { nameLength: 48, named: 2, examples: 1 },
  { nameLength: 36, named: 1, examples: 1 },
  { nameLength: 28, named: 1, examples: 0 },
  { nameLength: 18, named: 1, examples: 0 },
];

export function writerOf({ source }: Action): string | null {
  return source.kind === 'writer' ? source.name : null;
}

/** Describes an action with its fields, and with as much detail as fits. */
export function actionLine(action: ListedAction, root: string, width: number): string {
  const lines = details.map((detail) => {
    const fields = describeFields(action, detail);
    const text = describeAction(action, root, detail) + (fields && `: ${fields}`);
    return action.undoes === undefined ? text : `undo of ${action.undoes}: ${text}`;
  });
  return lines.find(({ length }) => length <= width) ?? truncateText(lines.at(-1) ?? '', width - 1);
}

/** Says in one line what an action did, and where. */
export function describeAction(action: Action, root: string, detail = full): string {
  const { source, contents, writes } = action;
  const thing = source.kind === 'prefix' ? 'key' : 'object';
  const nameOf = (key: string) => {
    const object = parseObjectKey(key, root);
    const name = printableKey(object ? `${resourceName(object.resource)}/${object.name}` : key);
    return shorten(name, detail);
  };
  const isReplacement = source.kind !== 'prefix' && isReplaced(action);
  const effects = Object.entries(effectsOf(action)).filter(([, keys]) => keys.length > 0);
  const parts = effects.map(([effect, [first = '', ...others]], index) => {
    const verb = isReplacement ? 'replaced' : effect;
    if (others.length === 0) return `${verb} ${nameOf(first)}`;
    const example = index < detail.examples ? ` (${nameOf(first)}, ...)` : '';
    return `${verb} ${countOf(others.length + 1, thing)}${example}`;
  });
  if (source.kind === 'prefix') {
    const isOneKey = writes.every(({ key }) => key === writes[0]?.key);
    const under =
      source.name && !isOneKey ? ` under ${shorten(printableKey(source.name), detail)}` : '';
    return parts.join(', ') + under;
  }
  const namespaces = new Set<string>();
  const clusterScoped = new Set<string>();
  for (const key of [...writes.map((write) => write.key), ...contents]) {
    const namespace = parseObjectKey(key, root)?.namespace;
    if (namespace) namespaces.add(shorten(printableKey(namespace), detail));
    else clusterScoped.add(key);
  }
  const isMixed = namespaces.size > 0 && clusterScoped.size > 0 && detail.named > 1;
  return [
    parts.join(', '),
    contents.size > 0
      ? `${writes.some(isDeletion) ? ' with' : ', which deleted'} ${countOf(contents.size, 'object')}`
      : '',
    namespaces.size > 0 ? ` in ${nameSome([...namespaces], detail)}` : '',
    isMixed ? `; ${clusterScoped.size} cluster-scoped` : '',
  ].join('');
}

/** Returns a text such as `replicas 3 → 0`. Empty if the fields are unknown. */
export function describeFields({ fields = [] }: ListedAction, detail = full): string {
  const texts = fields.map(({ name, values = [] }) => {
    const shown = values.map((value) =>
      shorten(value, { nameLength: Math.min(detail.nameLength - 8, 80) }),
    );
    return `${shorten(name, detail)} ${shown.join(' → ')}`.trimEnd();
  });
  return nameSome(texts, detail);
}

/** Tells whether an action deleted each of its keys, and then created it again. */
function isReplaced(action: Action): boolean {
  const deletions = new Set(action.writes.filter(isDeletion).map(({ key }) => key));
  return (
    effectsOf(action).deleted.length === 0 && action.writes.every(({ key }) => deletions.has(key))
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
