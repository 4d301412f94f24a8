import { hash } from 'node:crypto';

/** Hashes do not compress, so only one repeat in this many carries one. */
const repeatsPerHash = 64;

interface Line {
  readonly seq: number;
  readonly again?: number;
}

/**
 * The running hash over the lines of one segment, header included. It shows that a line was edited,
 * removed or moved. It has no key, so it does not stop a forger who recomputes it.
 */
export class HashChain {
  #hash = '';

  constructor(headerText: string) {
    this.#add(headerText.trimEnd());
  }

  /** Adds a line to the chain, and returns its text for the file. */
  seal(line: Line): string {
    const text = JSON.stringify(line);
    this.#add(text);
    return carriesHash(line) ? `${text.slice(0, -1)}${hashSuffix(this.#hash)}` : text;
  }

  /** Checks a line that was read, whatever its line ending. One edit is reported only once. */
  verify(line: Line & { readonly hash?: string | undefined }, rawText: string): boolean {
    const text = rawText.trimEnd();
    if (line.hash === undefined) {
      this.#add(text);
      return !carriesHash(line);
    }
    this.#add(`${text.slice(0, -hashSuffix(line.hash).length)}}`);
    const matches = this.#hash === line.hash;
    this.#hash = line.hash;
    return matches;
  }

  #add(text: string): void {
    this.#hash = hash('sha256', this.#hash + text, 'hex').slice(0, 16);
  }
}

function carriesHash({ seq, again }: Line): boolean {
  return again === undefined || seq % repeatsPerHash === 0;
}

function hashSuffix(value: string): string {
  return `,"hash":"${value}"}`;
}
