import type { AnyRow, Columns } from './columns.ts';
import { E2dbError } from './errors.ts';
import { absentPart, escapeKeyText, keyPart } from './keys.ts';
import { canonicalJson } from './kinds.ts';

type Comparison = 'equal' | 'below' | 'atMost' | 'above' | 'atLeast' | 'startsWith' | 'oneOf';

/** A condition on the value of a column. */
export class Condition<Value = unknown> {
  /** Only used for type inference. It is never set. */
  declare readonly of: (value: Value) => void;
  readonly kind: Comparison | 'matches';
  readonly value: unknown;

  constructor(kind: Comparison | 'matches', value: unknown) {
    this.kind = kind;
    this.value = value;
  }
}

/** A logical combination of filters. */
export class Combination<Row = unknown> {
  declare readonly of: (row: Row) => void;
  readonly kind: 'and' | 'or' | 'not';
  readonly filters: readonly object[];

  constructor(kind: 'and' | 'or' | 'not', filters: readonly object[]) {
    this.kind = kind;
    this.filters = filters;
  }
}

/** Selects rows by a value or condition per column, or by a combination of filters. */
export type Filter<Row> =
  | Combination<Row>
  | { readonly [Name in keyof Row]?: Row[Name] | Condition<Exclude<Row[Name], undefined>> };

/** Matches values less than `value`. */
export function below<Value>(value: Value): Condition<Value> {
  return new Condition<Value>('below', value);
}

/** Matches values less than or equal to `value`. */
export function atMost<Value>(value: Value): Condition<Value> {
  return new Condition<Value>('atMost', value);
}

/** Matches values greater than `value`. */
export function above<Value>(value: Value): Condition<Value> {
  return new Condition<Value>('above', value);
}

/** Matches values greater than or equal to `value`. */
export function atLeast<Value>(value: Value): Condition<Value> {
  return new Condition<Value>('atLeast', value);
}

/** Matches any of `values`. */
export function oneOf<Value>(values: readonly Value[]): Condition<Value> {
  return new Condition<Value>('oneOf', values);
}

/** Matches strings with this prefix. */
export function startsWith(text: string): Condition<string> {
  return new Condition<string>('startsWith', text);
}

/** Matches strings against a regular expression. */
export function matches(expression: RegExp): Condition<string> {
  return new Condition<string>('matches', expression);
}

/** Matches strings against an SQL pattern: `%` is any string, and `_` is one character. */
export function like(pattern: string): Condition<string> {
  const quoted = pattern.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
  const source = quoted.replaceAll('%', '.*').replaceAll('_', '.');
  return matches(new RegExp(`^${source}$`, 'su'));
}

/** Matches rows that match all the filters. */
export function and<Row>(...filters: readonly Filter<NoInfer<Row>>[]): Combination<Row> {
  return new Combination<Row>('and', filters);
}

/** Matches rows that match at least one of the filters. */
export function or<Row>(...filters: readonly Filter<NoInfer<Row>>[]): Combination<Row> {
  return new Combination<Row>('or', filters);
}

/** Matches rows that do not match the filter. */
export function not<Row>(filter: Filter<NoInfer<Row>>): Combination<Row> {
  return new Combination<Row>('not', [filter]);
}

/** A condition on one column. */
export interface Term {
  readonly column: string;
  readonly condition: Condition;
}

/** Returns the terms that every match must satisfy, and whether they cover the whole filter. */
export function termsOf(filter: object): {
  readonly terms: readonly Term[];
  readonly all: boolean;
} {
  if (filter instanceof Combination) {
    if (filter.kind !== 'and') return { terms: [], all: false };
    const subfilters = filter.filters.map(termsOf);
    return {
      terms: subfilters.flatMap(({ terms }) => terms),
      all: subfilters.every(({ all }) => all),
    };
  }
  const terms = Object.entries(filter).map(([column, value]) => ({
    column,
    condition: value instanceof Condition ? value : new Condition('equal', value),
  }));
  return { terms, all: true };
}

/** Compiles a filter into a predicate on rows. */
export function compileFilter(columns: Columns, filter: object): (row: AnyRow) => boolean {
  if (filter instanceof Combination) {
    const predicates = filter.filters.map((subfilter) => compileFilter(columns, subfilter));
    if (filter.kind === 'and') return (row) => predicates.every((subfilter) => subfilter(row));
    if (filter.kind === 'or') return (row) => predicates.some((subfilter) => subfilter(row));
    return (row) => !predicates.some((subfilter) => subfilter(row));
  }
  const tests = termsOf(filter).terms.map((term) => compileTerm(columns, term));
  return (row) => tests.every((test) => test(row));
}

function compileTerm(
  columns: Columns,
  { column: name, condition }: Term,
): (row: AnyRow) => boolean {
  const column = Object.hasOwn(columns, name) ? columns[name] : undefined;
  if (column === undefined) throw new E2dbError('invalid', `There is no column ${name}.`);
  const { kind, traits } = column;
  const { value: expected } = condition;
  const needsNoOrder = ['equal', 'oneOf', 'matches'].includes(condition.kind);
  const check = (value: unknown) => {
    if (kind.accepts(value) || (value === undefined && needsNoOrder)) return;
    throw new E2dbError('invalid', `The filter value for ${name} must be ${kind.wants}.`);
  };
  if (!needsNoOrder && traits.encrypted) {
    throw new E2dbError('refused', `${name} is encrypted, so it supports only equality filters.`);
  }
  if (condition.kind === 'matches') {
    const expression = new RegExp(expected as RegExp);
    expression.lastIndex = 0;
    return (row) => typeof row[name] === 'string' && matchesRegExp(expression, row[name]);
  }
  const toKeyPart = (value: unknown) => {
    if (value === undefined) return absentPart;
    return keyPart(kind.toKey?.(value as never) ?? canonicalJson(kind.toJson(value as never)));
  };
  if (condition.kind === 'oneOf') {
    for (const one of expected as readonly unknown[]) check(one);
    const parts = new Set((expected as readonly unknown[]).map(toKeyPart));
    return (row) => parts.has(toKeyPart(row[name]));
  }
  check(expected);
  if (condition.kind !== 'equal' && kind.toKey === undefined) {
    throw new E2dbError(
      'refused',
      `${name} does not support range filters, because ${kind.name} values have no order.`,
    );
  }
  const compare = comparisons[condition.kind];
  const subfilter =
    condition.kind === 'startsWith' ? escapeKeyText(expected as string) : toKeyPart(expected);
  return (row) => {
    const actual = toKeyPart(row[name]);
    return (actual !== absentPart || condition.kind === 'equal') && compare(actual, subfilter);
  };
}

function matchesRegExp(expression: RegExp, text: string): boolean {
  expression.lastIndex = 0;
  return expression.test(text);
}

type Compare = (actual: string, expected: string) => boolean;

const comparisons: Readonly<Record<Exclude<Comparison, 'oneOf'>, Compare>> = {
  equal: (actual, expected) => actual === expected,
  below: (actual, expected) => actual < expected,
  atMost: (actual, expected) => actual <= expected,
  above: (actual, expected) => actual > expected,
  atLeast: (actual, expected) => actual >= expected,
  startsWith: (actual, expected) => actual.startsWith(expected),
};
