import { looksLikeKey } from '../errors/redact-text.ts';
import type { Address } from './address.ts';
import { isHost, isUnspecified, parseAddress } from './address.ts';
import { durationHint, formatDuration, parseDurationMs } from './durations.ts';

/** A type of option value: how it is parsed, and how help and errors describe it. */
export interface Kind<T> {
  /** Completes the sentence "must be ...". */
  readonly allowed: string;
  /** The name of the value in a usage line. Null for switches, which take no value. */
  readonly placeholder: string | null;
  /** An optional word after a switch. It does not change the meaning. */
  readonly word?: string;
  /** Parses a non-empty string. Returns undefined if it is invalid. */
  readonly parse: (text: string) => T | undefined;
  /** Explains a common mistake in text that `parse` refuses, in a full sentence. */
  readonly hint?: (text: string) => string | undefined;
  /**
   * The separator that joins several strings (a repeated flag, a list in the file) into one value.
   */
  readonly joinedBy?: string;
  /** Set if text that `parse` refuses may contain a secret. */
  readonly hidesRejected?: true;
  /** The allowed values, for shell completion. */
  readonly choices?: readonly string[];
  /** Set if the value is a path. Shell completion offers paths of this type. */
  readonly pathType?: 'files' | 'directories';
}

/** Completes a message about text that `kind` refuses: "must be ...", and any hint. */
export function mustBe(kind: Kind<unknown>, given: string): string {
  return `must be ${kind.allowed}. ${kind.hint?.(given) ?? ''}`.trim();
}

/** The longest duration allowed, in milliseconds: Node's timers cannot wait much longer. */
const maxDurationMs = 576 * 3_600_000;
export const maxAgeMs = 100 * 365 * 24 * 3_600_000;
/** The same as `\P{Cc}`, which is slow to compile. */
const noControlCharacters = /^[ -~\u00a0-\uffff]+$/;

export const text: Kind<string> = {
  allowed: 'text without control characters',
  placeholder: 'TEXT',
  parse: (given) => (noControlCharacters.test(given) ? given : undefined),
};

const keyHint = (given: string) =>
  looksLikeKey(given) ? 'This looks like the key itself. Save it in a file.' : undefined;

/** A key is refused as a path, because messages and logs show paths. */
export const file: Kind<string> = {
  allowed: 'a file path',
  placeholder: 'FILE',
  parse: (given) => (looksLikeKey(given) ? undefined : text.parse(given)),
  hint: keyHint,
  pathType: 'files',
};

export const files: Kind<readonly string[]> = {
  allowed: 'file paths separated by commas',
  placeholder: 'FILE,...',
  parse: (given) => {
    const paths = commaSeparated(given);
    return paths.length > 0 && file.parse(given) !== undefined ? paths : undefined;
  },
  hint: keyHint,
  joinedBy: ',',
  pathType: 'files',
};

export const directory: Kind<string> = {
  ...text,
  allowed: 'a directory path',
  placeholder: 'DIR',
  pathType: 'directories',
};

export function matching(pattern: RegExp, allowed: string, placeholder: string): Kind<string> {
  return { allowed, placeholder, parse: (given) => (pattern.test(given) ? given : undefined) };
}

/** The checksums of one etcd release, one for each processor architecture. */
export const sha256List: Kind<readonly string[]> = {
  allowed: 'up to 4 SHA-256 checksums of 64 hexadecimal digits, separated by commas',
  placeholder: 'SHA256,...',
  parse: (given) => {
    const sums = [
      ...new Set(
        given
          .toLowerCase()
          .split(',')
          .map((sum) => sum.trim()),
      ),
    ].sort();
    return sums.length <= 4 && sums.every((sum) => /^[\da-f]{64}$/.test(sum)) ? sums : undefined;
  },
  joinedBy: ',',
};

export function choice<const T extends string>(...choices: readonly T[]): Kind<T> {
  return {
    allowed: oneOf(choices),
    placeholder: choices.join('|'),
    parse: (given) => choices.find((known) => known.toLowerCase() === given.toLowerCase()),
    choices,
  };
}

/** Accepts `1000`, `1,000`, `1_000`, `1e3` and `3.0`. `1.000` may mean 1 or 1000, so it is NaN. */
function parseInteger(given: string): number {
  const digits = /^[+-]?[1-9]\d{0,2}([,_' ])\d{3}(\1\d{3})*$/.test(given)
    ? given.replace(/[,_' ]/g, '')
    : given;
  const value = /^[+-]?\d+(\.0{1,2}|(\.\d+)?e\+?\d+)?$/i.test(digits) ? Number(digits) : Number.NaN;
  return Number.isInteger(value) ? value : Number.NaN;
}

export function integer(min: number, max: number): Kind<number> {
  return {
    allowed: `a whole number from ${min} to ${max}`,
    placeholder: 'N',
    parse: (given) => {
      const value = parseInteger(given);
      return value >= min && value <= max ? value : undefined;
    },
    hint: (given) =>
      /^\d+(\.\d{3})+$/.test(given) ? 'The dot is ambiguous. Write only digits.' : undefined,
  };
}

export function integerOf<const T extends number>(...values: readonly T[]): Kind<T> {
  return {
    allowed: oneOf(values.map(String)),
    placeholder: 'N',
    parse: (given) => values.find((known) => known === parseInteger(given)),
    choices: values.map(String),
  };
}

/** A duration in milliseconds within the given limits, which `allowed` describes. */
export function durationWithin(minMs: number, maxMs: number, allowed: string): Kind<number> {
  return {
    allowed,
    placeholder: 'DURATION',
    parse: (given) => {
      const value = parseDurationMs(given);
      return value !== undefined && value >= minMs && value <= maxMs ? value : undefined;
    },
    hint: durationHint,
  };
}

/** A duration in milliseconds. */
export function duration(minMs: number): Kind<number> {
  const range = `from ${formatDuration(minMs)} to ${formatDuration(maxDurationMs)}`;
  const examples = `${minMs <= 500 ? '500ms, ' : ''}30s, 5m or 1h30m`;
  return durationWithin(minMs, maxDurationMs, `a duration ${range}, such as ${examples}`);
}

/** Tools that rewrite YAML 1.1 turn `off` into `false`. */
const offWords = /^(off|false|no)$/i;

/** A duration in milliseconds, or 0 for off. `isOff` matches the words that mean off. */
export function durationOrOff(minMs: number, isOff = offWords): Kind<number> {
  const kind = duration(minMs);
  return {
    ...kind,
    allowed: `${kind.allowed}, or off`,
    parse: (given) => (isOff.test(given) ? 0 : kind.parse(given)),
  };
}

/** Older configurations may also use a zero duration, such as `0h0m0s`, to mean off. */
export const offOrZero = /^(off|false|no|0 ?[a-z]*|\+?((0+(\.0*)?|\.0+)[a-zµ]+)+)$/i;

/** An age in milliseconds. No timer waits for it, so it may be years. */
export const age = durationWithin(
  0,
  maxAgeMs,
  'a duration from 0 to 100y, such as 90m, 12h, 7d or 1y',
);

export const toggle: Kind<boolean> = {
  allowed: 'true or false',
  placeholder: null,
  parse: (given) => {
    if (/^(1|t|true|y|yes|on)$/i.test(given)) return true;
    return /^(0|f|false|n|no|off)$/i.test(given) ? false : undefined;
  },
  choices: ['true', 'false'],
};

/** A switch that may also be written with a word: `--wait healthy` is `--wait`. */
export function toggleWith(word: string): Kind<boolean> {
  const parse = (given: string) => given === word || toggle.parse(given);
  return { ...toggle, allowed: `${word}, ${toggle.allowed}`, word, parse };
}

export const address: Kind<Address> = {
  allowed: 'an address such as 10.0.0.5, db1.example:2379, [2001:db8::5]:2379 or :2379',
  placeholder: 'ADDR',
  parse: parseAddress,
};

/** A host that can be advertised to peers: no port, and not the unspecified address. */
export const host: Kind<string> = {
  allowed: 'an IP address or a host name, without a port, that the other machines can reach',
  placeholder: 'HOST',
  parse: (given) => {
    const bare = given.replace(/^\[(.*)\]$/, '$1');
    return isHost(bare) && !isUnspecified(bare) ? bare : undefined;
  },
};

export const addresses: Kind<readonly Address[]> = {
  allowed: 'addresses separated by commas, such as 10.0.0.5,10.0.0.6:7980,[2001:db8::7]',
  placeholder: 'ADDR,...',
  parse: (given) => {
    const parsed = commaSeparated(given.replace(/\s/g, ',')).map(parseAddress);
    const withHost = parsed.filter((one) => one !== undefined && one.host !== null);
    return withHost.length === parsed.length && parsed.length > 0
      ? (withHost as Address[])
      : undefined;
  },
  hint: (given) =>
    /=https?:/.test(given)
      ? "This looks like etcd's --initial-cluster. List only the hosts, without names or ports."
      : undefined,
  joinedBy: ',',
};

export const variableNames: Kind<readonly string[]> = {
  allowed: 'environment variable names separated by commas',
  placeholder: 'NAME,...',
  parse: (given) => {
    const names = commaSeparated(given);
    return names.every((name) => /^[A-Za-z_][A-Za-z0-9_]*$/.test(name)) ? names : undefined;
  },
  joinedBy: ',',
};

/** Arguments separated by spaces, where quotes keep spaces, as in a shell. */
export const programArguments: Kind<readonly string[]> = {
  allowed: 'etcd flags separated by spaces, such as "--max-txn-ops=256 --metrics=extensive"',
  placeholder: 'ARGS',
  parse: (given) => {
    const word = /(?:[^\s"']|"[^"]*"|'[^']*')+/g;
    if (given.replace(word, '').trim() !== '') return undefined;
    const words = (given.match(word) ?? []).map((one) =>
      one.replace(/"([^"]*)"|'([^']*)'/g, '$1$2'),
    );
    return words[0]?.startsWith('-') ? words : undefined;
  },
  joinedBy: ' ',
};

export function webAddress(...schemes: readonly string[]): Kind<string> {
  return {
    allowed: `a URL that begins with ${schemes.map((scheme) => `${scheme}://`).join(' or ')}`,
    placeholder: 'URL',
    parse: (given) => {
      const hasScheme = schemes.some((scheme) => given.startsWith(`${scheme}://`));
      return hasScheme && URL.canParse(given) ? given : undefined;
    },
  };
}

function commaSeparated(given: string): readonly string[] {
  return given
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '');
}

function oneOf(values: readonly string[]): string {
  return values.length < 2
    ? values.join('')
    : `${values.slice(0, -1).join(', ')} or ${values.at(-1)}`;
}
