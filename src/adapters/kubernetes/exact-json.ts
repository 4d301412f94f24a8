/**
 * An exact object is like parsed JSON, but loses nothing: an integer that a number would round is a
 * bigint, and a protobuf field without a schema is there, under this prefix and its number.
 */
export const UNKNOWN_FIELD = '\0field ';

export type Fields = Readonly<Record<string, unknown>>;

const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const largeInteger = '\0integer';

export function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Follows a path. A key of a ConfigMap can be `constructor`, so inherited names do not count. */
export function fieldAt(value: unknown, ...path: readonly string[]): unknown {
  return path.reduce(
    (parent, name) => (isFields(parent) && Object.hasOwn(parent, name) ? parent[name] : undefined),
    value,
  );
}

export function listAt(value: unknown, path: readonly string[]): readonly unknown[] {
  const list = fieldAt(value, ...path);
  return Array.isArray(list) ? list : [];
}

export function parseExactJson(text: string): unknown {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  const wrapped = text.replace(stringOrNumber, (token) =>
    /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token))
      ? JSON.stringify({ [largeInteger]: token })
      : token,
  );
  return JSON.parse(wrapped, (_, value: unknown) => {
    const digits = fieldAt(value, largeInteger);
    return typeof digits === 'string' ? BigInt(digits) : value;
  });
}

/** Equal values give the same text, because the fields are sorted. */
export function exactJson(value: unknown): string {
  if (typeof value === 'bigint') return String(value);
  if (Array.isArray(value)) return `[${value.map(exactJson).join()}]`;
  if (!isFields(value)) return JSON.stringify(value);
  const names = Object.keys(value).filter((name) => value[name] !== undefined);
  return `{${names.sort().map((name) => `${JSON.stringify(name)}:${exactJson(value[name])}`)}}`;
}

export function isSame(first: unknown, second: unknown): boolean {
  return first === second || exactJson(first) === exactJson(second);
}

export function hasUnknownField(value: unknown): boolean {
  if (Array.isArray(value)) return value.some(hasUnknownField);
  return (
    isFields(value) &&
    Object.entries(value).some(
      ([name, field]) => name.startsWith(UNKNOWN_FIELD) || hasUnknownField(field),
    )
  );
}
