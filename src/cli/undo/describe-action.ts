import { resourceName } from '../../adapters/kubernetes/resources.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import { printableKey } from '../../cluster/restore-keys/selector.ts';
import { type Action, isDeletion } from '../../cluster/restore-keys/undo/group-actions.ts';
import { countOf } from '../output/amounts.ts';

const maxNamed = 3;

/** Returns the keys of an action by what it did to them in the end. */
export function effectsOf({ writes }: Pick<Action, 'writes'>) {
  const effects = new Map<string, 'deleted' | 'changed' | 'created'>();
  for (const write of writes) {
    const isNew =
      (effects.get(write.key) ?? write.kind).startsWith('create') && !write.isReplacement;
    effects.set(write.key, isDeletion(write) ? 'deleted' : isNew ? 'created' : 'changed');
  }
  const keys = { deleted: [] as string[], changed: [] as string[], created: [] as string[] };
  for (const [key, effect] of effects) keys[effect].push(key);
  return keys;
}

export function writerOf({ source }: Action): string | null {
  return source.kind === 'writer' ? source.name : null;
}

/** Says in one line what an action did, and where. */
export function describeAction(action: Action, root: string): string {
  const { source, contents, writes } = action;
  const thing = source.kind === 'prefix' ? 'key' : 'object';
  const nameOf = (key: string) => {
    const object = parseObjectKey(key, root);
    return printableKey(object ? `${resourceName(object.resource)}/${object.name}` : key);
  };
  const parts = Object.entries(effectsOf(action)).flatMap(([effect, keys]) => {
    if (keys.length <= 1) return keys.map((key) => `${effect} ${nameOf(key)}`);
    return `${effect} ${countOf(keys.length, thing)} (${nameOf(keys[0] ?? '')}, ...)`;
  });
  if (source.kind === 'prefix')
    return (
      parts.join(', ') +
      (source.name && writes.length > 1 ? ` under ${printableKey(source.name)}` : '')
    );
  const namespaces = new Set<string>();
  const clusterScoped = new Set<string>();
  for (const key of [...writes.map((write) => write.key), ...contents]) {
    const namespace = parseObjectKey(key, root)?.namespace;
    if (namespace) namespaces.add(printableKey(namespace));
    else clusterScoped.add(key);
  }
  const more = namespaces.size > maxNamed ? ` and ${namespaces.size - maxNamed} more` : '';
  return [
    parts.join(', '),
    contents.size > 0 ? ` with ${countOf(contents.size, 'object')}` : '',
    namespaces.size > 0 ? ` in ${[...namespaces].slice(0, maxNamed).join(', ')}${more}` : '',
    namespaces.size > 0 && clusterScoped.size > 0 ? `; ${clusterScoped.size} cluster-scoped` : '',
  ].join('');
}
