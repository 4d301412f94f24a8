import { sortableFloat, sortableInteger } from './keys.ts';

/** A JSON value. */
export type Json =
  null | boolean | number | string | readonly Json[] | { readonly [name: string]: Json };

/** How the values of a column are validated, stored and sorted. */
export interface Kind {
  readonly name: string;
  /** Describes a valid value for error messages, such as `a text`. */
  readonly wants: string;
  readonly accepts: (value: unknown) => boolean;
  readonly toJson: (value: never) => Json;
  /** Returns undefined for input that `toJson` cannot produce. */
  readonly fromJson: (json: unknown) => unknown;
  /** Returns a string that sorts like the value. Absent if the values have no order. */
  readonly toKey?: (value: never) => string;
  /** The kinds of nested values, for the stored schema. */
  readonly inner?: { readonly [name: string]: unknown };
}

const identity = <T extends Json>(value: T): T => value;
const ifAccepted =
  (accepts: (value: unknown) => boolean) =>
  (json: unknown): unknown =>
    accepts(json) ? json : undefined;

function primitiveKind(name: string, wants: string, accepts: Kind['accepts']) {
  return { name, wants, accepts, toJson: identity, fromJson: ifAccepted(accepts) };
}

/** The maximum number of digits of an integer that still sorts correctly in a key. */
const maxDigits = 250;
const latestDate = Date.UTC(9999, 11, 31, 23, 59, 59, 999);
const earliestDate = Date.parse('0000-01-01T00:00:00.000Z');

export const textKind: Kind = {
  // A lone surrogate would be stored as a different character.
  ...primitiveKind('text', 'a string', (value) => typeof value === 'string' && isWellFormed(value)),
  fromJson: (json) => (typeof json === 'string' ? json : undefined),
  toKey: (value: string) => value,
};

function isWellFormed(text: string): boolean {
  // Node.js has this method, but the type definitions do not yet.
  return (text as string & { readonly isWellFormed: () => boolean }).isWellFormed();
}

export const integerKind: Kind = {
  ...primitiveKind('integer', 'an integer below 2^53', Number.isSafeInteger),
  toJson: (value: number) => value + 0,
  toKey: (value: number) => sortableInteger(value),
};

export const numberKind: Kind = {
  ...primitiveKind('number', 'a finite number', Number.isFinite),
  toKey: (value: number) => sortableFloat(value),
};

export const booleanKind: Kind = {
  ...primitiveKind('boolean', 'true or false', (value) => typeof value === 'boolean'),
  toKey: (value: boolean) => String(value),
};

export const bigintKind: Kind = {
  name: 'bigint',
  wants: `a bigint of at most ${maxDigits} digits`,
  accepts: (value) => typeof value === 'bigint' && String(value).length <= maxDigits,
  toJson: (value: bigint) => String(value),
  fromJson: (json) =>
    typeof json === 'string' && /^-?\d{1,250}$/.test(json) ? BigInt(json) : undefined,
  toKey: (value: bigint) => sortableInteger(value),
};

export const dateKind: Kind = {
  name: 'date',
  wants: 'a date between the years 0 and 9999',
  accepts: (value) =>
    value instanceof Date && value.getTime() >= earliestDate && value.getTime() <= latestDate,
  toJson: (value: Date) => value.toISOString(),
  fromJson(json) {
    const date = new Date(typeof json === 'string' ? json : Number.NaN);
    return Number.isNaN(date.getTime()) ? undefined : date;
  },
  toKey: (value: Date) => value.toISOString(),
};

export const bytesKind: Kind = {
  name: 'bytes',
  wants: 'a Uint8Array',
  accepts: (value) => value instanceof Uint8Array,
  toJson: (value: Uint8Array) => bufferOf(value).toString('base64'),
  fromJson: (json) =>
    typeof json === 'string' ? new Uint8Array(Buffer.from(json, 'base64')) : undefined,
  toKey: (value: Uint8Array) => bufferOf(value).toString('hex'),
};

function bufferOf(value: Uint8Array): Buffer {
  return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
}

/** Checks whether a value survives a JSON round trip unchanged. */
export function isJson(value: unknown): value is Json {
  if (value === null || typeof value === 'boolean' || Number.isFinite(value)) return true;
  if (typeof value === 'string') return isWellFormed(value);
  if (Array.isArray(value)) return value.every(isJson);
  if (typeof value !== 'object') return false;
  const prototype = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) return false;
  return Object.values(value).every((one) => one === undefined || isJson(one));
}

/** Serializes JSON so that equal values give the same string, regardless of property order. */
export function canonicalJson(json: Json): string {
  return JSON.stringify(json, (_, value) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
    return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}

/** The validator interface of Zod, Valibot and ArkType: https://standardschema.dev */
export interface StandardSchema<Output> {
  readonly '~standard': {
    readonly validate: (value: unknown) => unknown;
    readonly types?: { readonly output: Output } | undefined;
  };
}

export function jsonKind(schema?: StandardSchema<unknown>): Kind {
  const accepts = (value: unknown) => {
    if (!isJson(value)) return false;
    const result = schema?.['~standard'].validate(value);
    return result === undefined || !(Object(result) as { issues?: unknown }).issues;
  };
  return primitiveKind('json', 'a JSON value that matches its schema', accepts);
}
