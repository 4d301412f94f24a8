import { readdirSync, readFileSync } from 'node:fs';

/** Secrets that must not leak, by description. Each lists every encoding that it may appear in. */
export type Secrets = Readonly<Record<string, readonly string[]>>;

/** Returns a string and its common encodings. */
export function textForms(text: string): readonly string[] {
  return [
    text,
    JSON.stringify(text).slice(1, -1),
    encodeURIComponent(text),
    ...bytesForms(Buffer.from(text)),
  ];
}

/** Returns the common text encodings of bytes. */
export function bytesForms(bytes: Buffer): readonly string[] {
  const base64 = bytes.toString('base64').replace(/=+$/, '');
  const hex = bytes.toString('hex');
  const url = bytes.toString('base64url');
  return [base64, url, encodeURIComponent(base64), hex, hex.toUpperCase(), [...bytes].join(',')];
}

/** Any one line of a key counts as a leak. The last line may be too short to recognize. */
export function pemForms(pem: string): readonly string[] {
  const body = pem.split('\n').filter((line) => line.length === 64);
  const lines = body.flatMap((line) => [line, ...bytesForms(Buffer.from(line, 'base64'))]);
  return [...lines, ...bytesForms(Buffer.from(pem))];
}

/** Returns each secret found, with its location and the surrounding text. */
export function leaks(
  written: Iterable<readonly [place: string, text: string]>,
  secrets: Secrets,
): readonly string[] {
  return [...written].flatMap(([location, text]) =>
    Object.entries(secrets).flatMap(([description, forms]) =>
      [...new Set(forms)]
        .filter((form) => text.includes(form))
        .map((form) => `${description} in ${location}: ${excerptAround(text, form)}`),
    ),
  );
}

function excerptAround(text: string, value: string): string {
  const at = text.indexOf(value);
  return text.slice(Math.max(0, at - 80), at + value.length + 40);
}

/** Polls the command lines of all processes on this machine, as `ps` shows them. */
export class ProcessWatch {
  readonly #intervalMs = 25;
  readonly #seen = new Set<string>();
  readonly #timer = setInterval(() => this.#poll(), this.#intervalMs);

  /** Stops polling, and returns every command line seen, with one argument per line. */
  end(): readonly string[] {
    clearInterval(this.#timer);
    return [...this.#seen];
  }

  #poll(): void {
    for (const pid of readdirSync('/proc')) {
      if (!/^\d+$/.test(pid)) continue;
      try {
        this.#seen.add(readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', '\n'));
      } catch {
        // The process has exited meanwhile.
      }
    }
  }
}
