import type { Alias, Document, Node, YAMLError, YAMLMap } from 'yaml';
import { isAlias, isMap, isNode, isScalar, isSeq, LineCounter, parseAllDocuments } from 'yaml';
import { maxConfigLength } from './raw-values.ts';
import { openQuote, syntaxCause, tooDeep, unknownAlias } from './yaml-errors.ts';

/**
 * Scalars stay strings, so that each setting and not YAML decides what `007`, `off` or `3.10`
 * means. Null stands for a value that was left out.
 */
export type YamlValue = string | null | readonly YamlValue[] | YamlMapping;

export interface YamlMapping {
  readonly entries: readonly YamlEntry[];
}

export interface YamlEntry {
  readonly key: string;
  readonly line: number;
  readonly value: YamlValue;
}

export interface ParsedYaml extends YamlMapping {
  /** Full sentences with the file, line and cause. If there are any, `entries` is empty. */
  readonly problems: readonly string[];
}

/** The limit in characters, both for the file and for its values with all aliases expanded. */
const maxDepth = 16;
/** One mistake may cause an error on every line. */
const maxErrors = 5;

/**
 * Parses text with "key: value" lines, expanding aliases and merge keys. Empty documents, such as
 * the one after a trailing `---`, are ignored. `name` identifies the file in messages, which never
 * quote a value.
 */
export function parseYaml(name: string, text: string): ParsedYaml {
  const refuse = (...problems: string[]) => ({
    entries: [],
    problems: problems.map((problem) => `${name} ${problem}.`),
  });
  if (text.length > maxConfigLength) return refuse(`is longer than ${maxConfigLength} characters`);
  const lineCounter = new LineCounter();
  const options = { schema: 'failsafe', prettyErrors: false, uniqueKeys: false, lineCounter };
  const documents: readonly Document[] = parseAllDocuments(text, options);
  const lineAt = (offset: number) => lineCounter.linePos(offset).line;
  const errors = documents.flatMap((document) => document.errors);
  if (errors.length > 0) return refuse(...describeErrors(errors, text, lineAt));
  const lineOf = (node: unknown) => lineAt((isNode(node) && node.range?.[0]) || 0);
  const [root, second] = documents.map(({ contents }) => contents).filter((one) => !isOmitted(one));
  if (root === undefined) return refuse();
  if (second !== undefined) {
    return refuse(
      `line ${lineOf(second)} starts a second YAML document. Remove the "---" above it`,
    );
  }
  if (!isMap(root)) {
    return refuse(`line ${lineOf(root)} must be "key: value", with a space after the colon`);
  }
  try {
    return { ...new Expansion(lineOf).mapping(root, 0), problems: [] };
  } catch (error) {
    if (error instanceof Refusal) return refuse(error.message);
    throw error;
  }
}

export function isYamlMapping(value: YamlValue): value is YamlMapping {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function describeErrors(
  errors: readonly YAMLError[],
  text: string,
  lineAt: (offset: number) => number,
): string[] {
  const lines = text.split('\n');
  const byLine = new Map<number, string>();
  for (const { code, pos } of errors.slice(0, maxErrors)) {
    // An unclosed quote is reported at the end of the text that it swallows.
    const unclosed = code === 'MISSING_CHAR' ? lines.findIndex((one) => openQuote.test(one)) : -1;
    const reported = Math.min(lineAt(pos[0]), unclosed < 0 ? lines.length : unclosed + 1);
    // The parser reads a line that starts with a tab as the continuation of the line before.
    const line = /^\t+\S/.test(lines[reported] ?? '') ? reported + 1 : reported;
    if (!byLine.has(line)) byLine.set(line, syntaxCause(code, lines[line - 1] ?? ''));
  }
  return [...byLine].map(([line, cause]) => `line ${line} is not valid YAML: ${cause}`);
}

function isOmitted(node: unknown): boolean {
  return node === null || (isScalar(node) && node.type === 'PLAIN' && node.value === '');
}

class Refusal extends Error {}

/** Converts YAML nodes into values, within the limits on size and depth. */
class Expansion {
  readonly #lineOf: (node: unknown) => number;
  /** Each finished anchor, with the length of its value. An alias cannot refer to its parent. */
  readonly #anchors = new Map<string, { readonly value: YamlValue; readonly length: number }>();
  #length = 0;

  constructor(lineOf: (node: unknown) => number) {
    this.#lineOf = lineOf;
  }

  mapping({ items }: YAMLMap, depth: number): YamlMapping {
    const entries = new Map<string, YamlEntry>();
    const merged: YamlEntry[] = [];
    for (const item of items) {
      const key = this.#value(item.key, depth + 1);
      const value = this.#value(item.value, depth + 1);
      if (typeof key !== 'string') throw this.#refusal(item.key, 'has a key that is not a name');
      if (key === '<<') merged.push(...this.#merge(item.key, value));
      else if (entries.has(key))
        throw this.#refusal(item.key, `sets ${shownKey(key)} a second time`);
      else entries.set(key, { key, line: this.#lineOf(item.key), value });
    }
    for (const entry of merged) if (!entries.has(entry.key)) entries.set(entry.key, entry);
    return { entries: [...entries.values()] };
  }

  #merge(key: unknown, value: YamlValue): readonly YamlEntry[] {
    const sources: readonly YamlValue[] = Array.isArray(value) ? value : [value];
    if (sources.every(isYamlMapping)) return sources.flatMap(({ entries }) => entries);
    throw this.#refusal(key, 'can merge only "key: value" lines with "<<"');
  }

  #value(node: unknown, depth: number): YamlValue {
    if (!isNode(node)) return null;
    if (depth > maxDepth) throw this.#refusal(node, `is not accepted: ${tooDeep}`);
    if (isAlias(node)) return this.#alias(node);
    const before = this.#length;
    const value = this.#content(node, depth);
    this.#length += typeof value === 'string' ? Math.max(1, value.length) : 1;
    if (node.anchor) this.#anchors.set(node.anchor, { value, length: this.#length - before });
    return value;
  }

  #content(node: Node, depth: number): YamlValue {
    if (isMap(node)) return this.mapping(node, depth);
    if (isSeq(node)) return node.items.map((item) => this.#value(item, depth + 1));
    return isScalar(node) && !isOmitted(node) ? String(node.value) : null;
  }

  #alias(node: Alias): YamlValue {
    const anchor = this.#anchors.get(node.source);
    if (anchor === undefined) throw this.#refusal(node, `is not valid YAML: ${unknownAlias}`);
    this.#length += anchor.length;
    if (this.#length <= maxConfigLength) return anchor.value;
    throw this.#refusal(node, `has aliases that expand to more than ${maxConfigLength} characters`);
  }

  #refusal(node: unknown, problem: string): Refusal {
    return new Refusal(`line ${this.#lineOf(node)} ${problem}`);
  }
}

/** Text that does not look like a setting's name may be part of a secret. */
function shownKey(key: string): string {
  return /^[a-z][a-z0-9-]{0,60}$/.test(key) ? key : 'a key';
}
