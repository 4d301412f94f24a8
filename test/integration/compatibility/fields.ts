/** What a program can rely on in a response: each field's path, and its types joined by `|`. */
export type Fields = Record<string, string>;

/** Lists the fields of a JSON value, such as `{ '.members[].name': 'string' }`. */
export function jsonFields(json: unknown): Fields {
  const types = new Map<string, Set<string>>();
  const visit = (value: unknown, path: string): void => {
    const type = value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value;
    types.set(path || '.', (types.get(path || '.') ?? new Set<string>()).add(type));
    if (Array.isArray(value)) for (const item of value) visit(item, `${path}[]`);
    else if (type === 'object') {
      for (const [key, item] of Object.entries(value as object)) visit(item, `${path}.${key}`);
    }
  };
  visit(json, '');
  return Object.fromEntries([...types].map(([path, all]) => [path, [...all].sort().join('|')]));
}

/** Lists each metric with its type, and each of its labels with and without the value. */
export function metricFields(text: string): Fields {
  const fields: Fields = {};
  for (const [, name = '', type = ''] of text.matchAll(/^# TYPE (\w+) (\w+)$/gm)) {
    fields[name] = type;
  }
  for (const [, name, labels = ''] of text.matchAll(/^(\w+)\{(.*)\} \S+$/gm)) {
    for (const [, label, value] of labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)) {
      fields[`${name}{${label}}`] = 'label';
      fields[`${name}{${label}=${value}}`] = 'label';
    }
  }
  return fields;
}

/** Describes each released field that is missing or has another type. New fields are allowed. */
export function brokenFields(released: Fields, current: Fields): string[] {
  return Object.entries(released).flatMap(([path, was]) => {
    const is = current[path];
    if (is === undefined) return [`${path} is missing`];
    // A field that was null in the recording has no known type, so it only has to exist.
    if (was === 'null') return [];
    // One recording cannot show that a field is never null, so some items of a list may be null.
    const allowed = [...was.split('|'), ...(is === 'null' ? [] : ['null'])];
    const fits = is.split('|').every((type) => allowed.includes(type));
    return fits ? [] : [`${path} was ${was}, and is ${is}`];
  });
}
