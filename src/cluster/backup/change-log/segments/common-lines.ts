import type {
  StoredEvent,
  StoredRevision,
} from '../../../../../machines/backup/change-log-segments.ts';

export type CommonLine =
  | ({ readonly kind: 'revision' } & Pick<StoredRevision, 'revision' | 'seen'>)
  | { readonly kind: 'event'; readonly event: StoredEvent };

const [equals, zero] = [0x3d, 0x30];
const maxDigits = 15;

/**
 * Parses revisions and events exactly as e2d writes them, several times faster than the schemas.
 * Returns null for all other lines. The line must be followed by a newline, or by nothing.
 */
export function parseCommonLine(lines: string, start = 0, end = lines.length): CommonLine | null {
  const text = new Scanner(lines, start, end);
  if (text.skip('{"revision":')) {
    const revision = text.positive();
    const toMs = text.skip(',"seenMs":') ? text.positive() : 0;
    if (revision === 0 || toMs === 0 || !text.isAtLastBrace()) return null;
    return { kind: 'revision', revision, seen: { fromMs: toMs, toMs } };
  }
  if (text.skip('{"delete":"')) {
    const key = text.base64();
    if (key === null || !text.skip('"') || !text.isAtLastBrace()) return null;
    return { kind: 'event', event: { kind: 'delete', key } };
  }
  const key = text.skip('{"put":"') ? text.base64() : null;
  const value = text.skip('","value":"') ? text.base64() : null;
  const createRevision = text.skip('","create":') ? text.positive() : 0;
  const version = text.skip(',"version":') ? text.positive() : 0;
  if (key === null || value === null || createRevision === 0 || version === 0) return null;
  if (text.isAtLastBrace()) {
    return { kind: 'event', event: { kind: 'put', key, value, createRevision, version } };
  }
  const [, digits] = /^,"lease":"(-?\d+)"\}$/.exec(text.rest()) ?? [];
  if (digits === undefined) return null;
  // Without a copy, the ID would keep all of `lines` in memory.
  const leaseId = Buffer.from(digits).toString();
  return { kind: 'event', event: { kind: 'put', key, value, createRevision, version, leaseId } };
}

class Scanner {
  readonly #text: string;
  readonly #end: number;
  #at: number;

  constructor(text: string, start: number, end: number) {
    this.#text = text;
    this.#at = start;
    this.#end = end;
  }

  /** Moves past `expected`, if it comes next. */
  skip(expected: string): boolean {
    // This is faster than `startsWith`.
    if (this.#text.slice(this.#at, this.#at + expected.length) !== expected) return false;
    this.#at += expected.length;
    return true;
  }

  isAtLastBrace(): boolean {
    return this.#at === this.#end - 1 && this.skip('}');
  }

  rest(): string {
    return this.#text.slice(this.#at, this.#end);
  }

  /** Reads a positive integer in JSON's syntax. Returns 0 for anything else. */
  positive(): number {
    const text = this.#text;
    const start = this.#at;
    let value = 0;
    let at = start;
    for (; at < this.#end; at += 1) {
      const digit = text.charCodeAt(at) - zero;
      if (digit < 0 || digit > 9) break;
      value = value * 10 + digit;
    }
    this.#at = at;
    return text.charCodeAt(start) === zero || at - start > maxDigits ? 0 : value;
  }

  /** Reads padded base64 up to the next quote. Returns null for anything else. */
  base64(): Buffer | null {
    const text = this.#text;
    const start = this.#at;
    const end = text.indexOf('"', start);
    if (end < 0 || end > this.#end || (end - start) % 4 !== 0) return null;
    const isPadded = end > start && text.charCodeAt(end - 1) === equals;
    const padding = isPadded ? (text.charCodeAt(end - 2) === equals ? 2 : 1) : 0;
    const bytes = Buffer.allocUnsafe(((end - start) / 4) * 3 - padding);
    this.#at = end;
    // Node.js skips invalid characters, so the result would be shorter.
    return bytes.write(text.slice(start, end), 'base64') === bytes.length ? bytes : null;
  }
}
