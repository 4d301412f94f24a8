/** Checks whether two values are equal as JSON, ignoring key order. */
export function sameJson(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (!isObject(a) || !isObject(b)) return plain(a) === plain(b);
  if (Array.isArray(a) || Array.isArray(b)) {
    return Array.isArray(a) && Array.isArray(b) && sameItems(a, b);
  }
  return sameFields(a, b);
}

function sameItems(a: readonly unknown[], b: readonly unknown[]): boolean {
  return (
    a.length === b.length && a.every((item, index) => sameJson(item ?? null, b[index] ?? null))
  );
}

function sameFields(a: Fields, b: Fields): boolean {
  const present = Object.keys(a).filter((key) => a[key] !== undefined);
  const others = Object.keys(b).filter((key) => b[key] !== undefined);
  return (
    present.length === others.length &&
    present.every((key) => b[key] !== undefined && sameJson(a[key], b[key]))
  );
}

type Fields = Readonly<Record<string, unknown>>;

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null;
}

/** JSON has no NaN and no infinity: they are written as null. */
function plain(value: unknown): unknown {
  return typeof value === 'number' && !Number.isFinite(value) ? null : value;
}

export function isPlainObject(value: unknown): value is Fields {
  return isObject(value) && !Array.isArray(value);
}
