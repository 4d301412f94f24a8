import { z } from 'zod';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';

/**
 * S20: etcd logs keys, values, user names, tokens and its own arguments, and each release adds
 * fields. So this file lists what is kept, and masks everything else.
 */

export interface RedactedLine {
  readonly ts: string | null;
  readonly level: string;
  readonly msg: string;
  readonly fields: Readonly<Record<string, string | number | boolean>>;
}

const mask = '***';
const maxTextLength = 2000;
const maxFields = 80;

const jsonLine = z.looseObject({
  level: z.enum(['debug', 'info', 'warn', 'error', 'dpanic', 'panic', 'fatal']),
  msg: z.string(),
});

/** The text fields that are kept, after `redactText`. */
const safeField = anyOf([
  /error|reason|signal|alarm|prefix|from|to|remote|address|remote-addr|path|data-dir|wal-dir/,
  /[a-z-]*(member|peer|leader|cluster|sender|server)-id(-from|-to|-stream-handler)?/,
  /[a-z-]*(took|duration|timeout|interval|latency|size|size-in-use|version|drift|-urls)/,
  /time spent|request type|message-type|stream-(reader|writer)-type|round-tripper-name/,
]);

/** Fields that hold user data are masked even if they are numbers. */
const privateField = /(^|[-_ ])(key|value|token|password|user|name|role|secret)$/i;

/** The words of a message that are kept. */
const safeWord = anyOf([
  /([A-Za-z][a-z]{0,19}([-'.][a-z]{1,15}){0,2}|[A-Z]{2,8}|gRPC|i\/o|x509|v[23]|[-+*/|>]{1,3})\.*/,
  /(Msg|ConfChange|State)[A-Za-z]{1,20}|ReadIndex|DeadlineExceeded|newRaft/,
  /\/(etcdserverpb|v3lockpb|v3electionpb)\.[A-Za-z]+\/[A-Za-z]+/,
  // Numbers, versions, IPv4 addresses, durations and member ids.
  /-?\d{1,20}(\.\d{1,9}){0,3}\.?|([\d.]{1,15}(ns|µs|ms|s|m|h)){1,3}|[0-9a-f]{12,16}/,
]);

/** Code locations come from the binary, not from clients. */
const sourceLocation = /^\t?([\w@./+-]{1,300}\.(?:go|s):\d+)(?: .*)?$/;
const stackFunction =
  /^((?:created by )?[\w./-]{1,200}\.(?:\(\*?\w+\)\.)?[\w.]{1,100})(?:[( ].*)?$/;
const runtimeMessage = /^(panic: |fatal error: |flag |invalid (boolean )?value |\[?(signal )?SIG)/;

export interface RedactOptions {
  /** Paths below this directory are kept. */
  readonly dataDir: string | null;
  /** Removes the secrets that the caller knows, such as the values of extra arguments. */
  readonly removeSecrets: (text: string) => string;
}

/** Redacts etcd's log. A line without a timestamp gets the one of the line before it. */
export function redactLog(text: string, options: RedactOptions): readonly RedactedLine[] {
  const lines: RedactedLine[] = [];
  const raw = text.split('\n');
  for (const [index, line] of raw.entries()) {
    if (line.trim() === '') continue;
    const previous = lines.at(-1);
    const redacted = redactJson(line, options) ?? redactPlain(line, raw[index + 1] ?? '', options);
    if (redacted === omitted && previous?.msg === omitted.msg) continue;
    lines.push({ ...redacted, ts: redacted.ts ?? previous?.ts ?? null });
  }
  return lines;
}

const omitted: RedactedLine = {
  ts: null,
  level: 'info',
  msg: '(lines in an unknown format were omitted)',
  fields: {},
};

function redactJson(line: string, options: RedactOptions): RedactedLine | null {
  const parsed = line.startsWith('{') ? jsonLine.safeParse(jsonOrNull(line)) : null;
  if (!parsed?.success) return null;
  const { level, msg, ts, ...rest } = parsed.data;
  const time = new Date(typeof ts === 'string' ? ts : Number.NaN);
  const fields = Object.entries(rest)
    .filter(([name]) => /^[A-Za-z][A-Za-z _-]{0,60}$/.test(name))
    .slice(0, maxFields)
    .map(([name, value]) => [name, redactField(name, value, options)] as const);
  return {
    ts: Number.isNaN(time.getTime()) ? null : time.toISOString(),
    level,
    msg: redactText(msg, options),
    fields: Object.fromEntries(fields),
  };
}

function redactField(name: string, value: unknown, options: RedactOptions) {
  if (privateField.test(name) && !safeField.test(name)) return mask;
  if (typeof value === 'number' || typeof value === 'boolean') return value;
  const parts: readonly unknown[] = Array.isArray(value) ? value : [value];
  if (!parts.every((part) => typeof part === 'string')) return mask;
  const text = parts.join(' ');
  if (name === 'caller') return sourceLocation.exec(text)?.[1] ?? mask;
  if (name === 'stacktrace') {
    const locations = text.split('\n').flatMap((line) => sourceLocation.exec(line)?.[1] ?? []);
    return locations.join(' ').slice(0, maxTextLength);
  }
  return name === 'logger' || safeField.test(name) ? redactText(text, options) : mask;
}

/** Keeps what the Go runtime and the flag parser print, without the arguments of stack frames. */
function redactPlain(line: string, next: string, options: RedactOptions): RedactedLine {
  if (runtimeMessage.test(line)) {
    return { ts: null, level: 'fatal', msg: redactText(line, options), fields: {} };
  }
  const isFrame = next.startsWith('\t') && sourceLocation.test(next);
  const msg =
    /^goroutine \d+/.exec(line)?.[0] ??
    (line.startsWith('\t') ? sourceLocation.exec(line)?.[1] : undefined) ??
    (isFrame ? stackFunction.exec(line)?.[1] : undefined);
  return msg === undefined ? omitted : { ts: null, level: 'stack', msg, fields: {} };
}

/** Masks quotations, printed structures, labelled user data, and every unusual word. */
function redactText(text: string, { dataDir, removeSecrets }: RedactOptions): string {
  const isDataPath = (word: string) => dataDir !== null && `${word}/`.startsWith(`${dataDir}/`);
  const redactWord = (word: string) => {
    if (word.includes('://')) return originOf(word);
    return safeWord.test(word) || isDataPath(word) ? word : mask;
  };
  return (
    removeSecrets(text)
      .slice(0, maxTextLength)
      // Go's HTTP client quotes the URL, and the cause of its error follows.
      .replace(/\b(Get|Post) "(https?:\/\/[^\s"\\]*)":/, '$1 $2 :')
      // Nested or unbalanced quotes cannot be paired reliably, so all the rest is masked.
      .replace(/(["`{<]|(?<![A-Za-z])').*/s, mask)
      .replace(
        /((?:key|range_\w+|value|password|token|user|name|role|secret)s?\S{0,8} ?[:=]).*/is,
        `$1${mask}`,
      )
      .replace(/\[\d{1,3}( \d{1,3})+\]?/g, mask)
      .replace(/[a-z][a-z0-9+]{0,15}:\/\/\S*|[^\s,;:()[\]=]+/g, redactWord)
  );
}

/** Drops the credentials, path and query of a URL. */
function originOf(url: string): string {
  if (!URL.canParse(url)) return mask;
  const { protocol, host, pathname, search, hash } = new URL(url);
  // An unescaped delimiter in a password makes the parser take the user name for the host.
  return `${pathname}${search}${hash}`.includes('@') ? mask : `${protocol}//${host}`;
}

function anyOf(patterns: readonly RegExp[]): RegExp {
  return new RegExp(`^(?:${patterns.map(({ source }) => source).join('|')})$`);
}
