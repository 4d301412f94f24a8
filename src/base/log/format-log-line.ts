import { z } from 'zod';
import { sanitize, sanitizeLines } from '../errors/sanitize.ts';

/** Log levels with their syslog priorities, which journald uses to sort and colour lines. */
const priorities = { fatal: 2, error: 3, warn: 4, info: 6, debug: 7, trace: 7 } as const;
type Level = keyof typeof priorities;

const recordSchema = z.looseObject({
  level: z.enum(Object.keys(priorities) as [Level, ...Level[]]),
  time: z.string(),
  msg: z.string().default(''),
  rule: z.string().optional(),
  /** The remedy for the operator, from a decision or from an error. */
  whatHelps: z.string().nullish(),
  remedy: z.string().nullish(),
  err: z.looseObject({ message: z.string().optional(), stack: z.string().optional() }).optional(),
});

/** Fields that the message already covers. They remain available in the JSON format. */
const fieldsInMessage = [
  ...['news', 'decision', 'path', 'facts', 'kind', 'code'],
  ...['effect', 'outcome', 'fault'],
];

export interface LineStyle {
  readonly target: 'terminal' | 'journal';
  readonly hasColours: boolean;
}

/**
 * Formats a human-readable log line: time, level, message, rule and remedy. At `debug` level, all
 * fields follow. journald adds its own timestamp and takes the level as a prefix like `<4>`.
 */
export function formatLogLine(json: string, { target, hasColours }: LineStyle): string {
  const { level, time, msg, rule, whatHelps, remedy, err, ...fields } = recordSchema.parse(
    JSON.parse(json),
  );
  // Further lines are indented, so that untrusted text cannot pass for a log entry.
  const plain = (text: string) =>
    target === 'journal' ? sanitize(text) : sanitizeLines(text).replaceAll('\n', '\n  ');
  const colourize = (code: number, text: string) =>
    hasColours ? `\x1b[${code}m${plain(text)}\x1b[0m` : plain(text);
  const isForDebugging = priorities[level] === priorities.debug;
  const shown = Object.entries(fields).filter(
    ([name, value]) =>
      isForDebugging || !(fieldsInMessage.includes(name) || msg.includes(String(value))),
  );
  const reason = err?.message;
  const remedyText = whatHelps ?? remedy;
  const parts = [
    plain(msg),
    ...(rule === undefined ? [] : [colourize(dim, `(${rule})`)]),
    ...(reason === undefined || msg.includes(reason) ? [] : [plain(reason)]),
    ...(remedyText ? [`Remedy: ${plain(remedyText)}`] : []),
    ...shown.map(([name, value]) => colourize(dim, `${name}=${textOf(value)}`)),
  ];
  const line = parts.join(' ');
  if (target === 'journal') return `<${priorities[level]}>${line}\n`;
  const clock = new Date(time).toTimeString().slice(0, 8);
  const trace = isForDebugging && err?.stack !== undefined ? `${plain(err.stack)}\n` : '';
  return `${colourize(dim, clock)} ${colourize(colours[level], level.padEnd(5))} ${line}\n${trace}`;
}

const dim = 2;
const colours = { fatal: 31, error: 31, warn: 33, info: 32, debug: dim, trace: dim } as const;

function textOf(value: unknown): string {
  return typeof value === 'string' && /^[^\s"]+$/.test(value) ? value : JSON.stringify(value);
}
