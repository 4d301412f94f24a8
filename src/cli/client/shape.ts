import type { StateValue } from 'xstate';

/**
 * A runtime schema for a type. It fails to compile if it omits a field that every version sends. It
 * replaces zod here because `e2d status` must start without loading a package.
 */
export type Shape<T> = [T] extends [string]
  ? 'text'
  : [T] extends [number]
    ? 'number'
    : [T] extends [boolean]
      ? 'boolean'
      : [StateValue] extends [T]
        ? 'state'
        : null extends T
          ? [Scalar] extends [T]
            ? 'scalar'
            : { readonly maybe: Shape<NonNullable<T>> }
          : T extends readonly (infer E)[]
            ? { readonly listOf: Shape<E> }
            : string extends keyof T
              ? { readonly mapOf: Shape<T[keyof T]> }
              : { readonly fields: { readonly [K in RequiredKeys<T>]: Shape<T[K]> } };

/** The fields that every version sends. */
type RequiredKeys<T> = { [K in keyof T]-?: undefined extends T[K] ? never : K }[keyof T];

/** A JSON primitive. A field has the shape `scalar` only when its type allows all of these. */
type Scalar = string | number | boolean | null;

export type AnyShape =
  | 'text'
  | 'number'
  | 'boolean'
  | 'scalar'
  /** A state's name, or a map of names to such values. */
  | 'state'
  | { readonly maybe: AnyShape }
  | { readonly listOf: AnyShape }
  | { readonly mapOf: AnyShape }
  | { readonly fields: Readonly<Record<string, AnyShape>> };

export const maybeText = { maybe: 'text' } as const;
export const maybeNumber = { maybe: 'number' } as const;

/** Checks whether a value matches a shape. Extra fields are allowed. */
export function matchesShape<T>(value: unknown, shape: Shape<T> & AnyShape): value is T {
  try {
    return matchesAnyShape(value, shape);
  } catch (error) {
    // The value is nested more deeply than anything that e2d sends.
    if (error instanceof RangeError) return false;
    throw error;
  }
}

function matchesAnyShape(value: unknown, shape: AnyShape): boolean {
  if (shape === 'text') return typeof value === 'string';
  if (shape === 'number' || shape === 'boolean') return typeof value === shape;
  if (shape === 'scalar') {
    return value === null || ['string', 'number', 'boolean'].includes(typeof value);
  }
  if (shape === 'state')
    return typeof value === 'string' || matchesAnyShape(value, { mapOf: 'state' });
  if ('maybe' in shape) return value === null || matchesAnyShape(value, shape.maybe);
  if ('listOf' in shape) {
    return Array.isArray(value) && value.every((element) => matchesAnyShape(element, shape.listOf));
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  const fields = new Map<string, unknown>(Object.entries(value));
  if ('mapOf' in shape)
    return [...fields.values()].every((one) => matchesAnyShape(one, shape.mapOf));
  return Object.entries(shape.fields).every(([name, field]) =>
    matchesAnyShape(fields.get(name), field),
  );
}
