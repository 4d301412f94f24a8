import { quotedWords } from '../../../machines/shell-quote.ts';

/** A command that a message suggests, without the flags that select a node. */
export type Suggestion = ServiceSuggestion | E2dSuggestion;

interface ServiceSuggestion {
  readonly kind: 'service';
  /** As in `systemctl VERB e2d`. */
  readonly verb: string;
}

export interface E2dSuggestion {
  readonly kind: 'e2d';
  /** The name of the command, such as `cluster set`. Its arguments stay in the text. */
  readonly name: string;
  readonly node: 'queried' | 'other';
  /** True if the text already runs it in a pod, with `kubectl exec`. */
  readonly isInPod: boolean;
  /** The flags that it already has, without their dashes. */
  readonly flags: readonly string[];
}

interface Known {
  readonly names: readonly string[];
  /** How a command for the queried pod starts. Empty if there is no such pod. */
  readonly exec: string;
}

/**
 * A command starts a line, or follows a quote, a colon, `$(`, `kubectl exec` or a receipt's label
 * `to reverse`, formerly `to undo`. Elsewhere the same words are prose, such as a pause's reason.
 */
const commandStart = '(?=e2d )(?<=^ *|^ *to (?:reverse|undo) +|["`]|: +| exec -it \\S+ -- |\\$\\()';

/**
 * Splits a message into its text and its suggested commands. A message arrives as text, because it
 * may have been recorded, or written by another node or release, before its reader was known.
 */
export function readSuggestions(text: string, known: Known): readonly (string | Suggestion)[] {
  const pattern = new RegExp(
    `\\bsystemctl (\\w+) e2d(?![\\w@-])|${commandStart}e2d (${known.names.join('|')})(?![\\w-]| --help)`,
    'gm',
  );
  const masked = maskArguments(text);
  const parts: (string | Suggestion)[] = [];
  let end = 0;
  for (const { 0: line, 1: verb = '', 2: name, index } of text.matchAll(pattern)) {
    const after = masked.slice(index + line.length);
    // `e2d replay FILE` reads only that file.
    const readsFile = name === 'replay' && /^ [^-]/.test(after);
    if (readsFile || !masked.startsWith(line, index)) continue;
    parts.push(
      text.slice(end, index),
      name === undefined
        ? { kind: 'service', verb }
        : { kind: 'e2d', name, flags: flagsIn(after), ...targetOf(text.slice(0, index), known) },
    );
    end = index + line.length;
  }
  return [...parts, text.slice(end)];
}

/** A step with `on` is rendered in backticks, or for its pod. `$(e2d endpoints)` runs anywhere. */
function targetOf(before: string, { exec }: Known): Pick<E2dSuggestion, 'node' | 'isInPod'> {
  const isInPod = before.endsWith(' -- ');
  const isOther = isInPod
    ? exec === '' || !before.endsWith(exec)
    : before.endsWith('`') || before.endsWith('(');
  return { node: isOther ? 'other' : 'queried', isInPod };
}

/** A command ends at the next quote, which may be on a later line. */
function flagsIn(after: string): readonly string[] {
  const [args = ''] = /^[^"`]*/.exec(after) ?? [];
  return args.match(/(?<=--)[\w-]+/g) ?? [];
}

/** Backticks only mark a command for other nodes. Users see the usual quotes. */
export function withDoubleQuotes(text: string): string {
  const masked = maskArguments(text);
  const quotes = [...masked.matchAll(/`e2d\s[^`]*`/g)].flatMap(({ index, 0: call }) => [
    index,
    index + call.length - 1,
  ]);
  return text.replaceAll('`', (quote, at: number) => (quotes.includes(at) ? '"' : quote));
}

/** A quoted argument is the user's text, even if it looks like a command or a flag. */
function maskArguments(text: string): string {
  return text.replace(quotedWords, (word) => '_'.repeat(word.length));
}
