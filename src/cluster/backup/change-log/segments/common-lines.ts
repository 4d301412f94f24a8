import type {
  StoredEvent,
  StoredRevision,
} from '../../../../../machines/backup/change-log-segments.ts';

export type CommonLine =
  | ({ readonly kind: 'revision' } & Pick<StoredRevision, 'revision' | 'seen'>)
  | { readonly kind: 'event'; readonly event: StoredEvent };

const [quote, equals, zero] = [0x22, 0x3d, 0x30];
const maxDigits = 15;

/**
 * Parses revisions and events exactly as e2d writes them, several times faster than the schemas.
 * Returns null for all other lines.
 */
export function parseCommonLine(line: Buffer): CommonLine | null {
  const text = new Scanner(line);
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
  const [, leaseId] = /^,"lease":"(-?\d+)"\}$/.exec(text.rest()) ?? [];
  if (leaseId === undefined) return null;
  return { kind: 'event', event: { kind: 'put', key, value, createRevision, version, leaseId } };
}

class Scanner {
  readonly #line: Buffer;
  #at = 0;

  constructor(line: Buffer) {
    this.#line = line;
  }

  /** Moves past `expected`, if it comes next. */
  skip(expected: string): boolean {
    for (let at = 0; at < expected.length; at += 1) {
      if (this.#line[this.#at + at] !== expected.charCodeAt(at)) return false;
    }
    this.#at += expected.length;
    return true;
  }

  isAtLastBrace(): boolean {
    return this.#at === this.#line.length - 1 && this.skip('}');
  }

  rest(): string {
    return this.#line.toString('latin1', this.#at);
  }

  /** Reads a positive integer in JSON's syntax. Returns 0 for anything else. */
  positive(): number {
    const start = this.#at;
    let value = 0;
    for (; ; this.#at += 1) {
      const digit = (this.#line[this.#at] ?? 0) - zero;
      if (digit < 0 || digit > 9) break;
      value = value * 10 + digit;
    }
    return this.#line[start] === zero || this.#at - start > maxDigits ? 0 : value;
  }

  /** Reads padded base64 up to the next quote. Returns null for anything else. */
  base64(): Buffer | null {
    const [line, start] = [this.#line, this.#at];
    const end = line.indexOf(quote, start);
    if (end < 0 || (end - start) % 4 !== 0) return null;
    const padding =
      end > start && line[end - 1] === equals ? (line[end - 2] === equals ? 2 : 1) : 0;
    const bytes = Buffer.allocUnsafe(((end - start) / 4) * 3 - padding);
    this.#at = end;
    // Node.js skips invalid characters, so the result would be shorter.
    const length = bytes.write(line.toString('latin1', start, end), 'base64');
    return length === bytes.length ? bytes : null;
  }
}
