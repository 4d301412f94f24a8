import type { StatusReport } from '../../../machines/status-report.ts';
import type { Environment } from '../../base/config/variables.ts';
import type { Invocation } from '../command.ts';
import type { Terminal } from '../output/terminal.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import { type Caller, readerOf, renderSuggestion } from './render-suggestion.ts';
import { readSuggestions, withDoubleQuotes } from './suggestions.ts';

/** Renders the commands in a message again, for the caller's flags and container. */
export function addNodeFlags(text: string, caller: Caller, env: Environment = process.env): string {
  const reader = readerOf(caller, env);
  if (reader.flags.size === 0 && !reader.isContainer) return text;
  const names = caller.commands.map(({ words }) => words.join(' '));
  return readSuggestions(text, { names, exec: reader.exec })
    .map((part) => (typeof part === 'string' ? part : renderSuggestion(part, reader)))
    .join('');
}

/**
 * Wraps a terminal so that suggested commands get the flags that reach the queried node. This covers
 * all output, because a command that missed its `--cluster-name` would act on another cluster. Data,
 * machine-readable output and usage errors are not changed.
 */
export function terminalWithNodeFlags(
  terminal: Terminal,
  invocation: Omit<Invocation, 'terminal'>,
): Terminal {
  if (invocation.flags.problems.length > 0) return terminal;
  const defaultFormat = invocation.command.flags['format']?.default;
  const isHumanReadable =
    invocation.command.printsData !== true &&
    !isOn('json', invocation) &&
    commandFlag('format', invocation) === defaultFormat;
  const complete = (text: string) => withDoubleQuotes(addNodeFlags(text, invocation));
  return {
    ...terminal,
    out: (text, kind) => terminal.out(isHumanReadable ? complete(text) : text, kind),
    err: (text, kind) => terminal.err(complete(text), kind),
  };
}

type ReportMessages = Pick<StatusReport, 'waitingFor' | 'next' | 'warnings'>;

/** Applies `addNodeFlags` to a report's messages before they are wrapped into lines. */
export function reportWithNodeFlags<Report extends ReportMessages>(
  report: Report,
  invocation: Caller,
): Report {
  const withFlags = (text: string) => addNodeFlags(text, invocation);
  const { waitingFor, next, warnings } = report;
  const waits = waitingFor && {
    ...waitingFor,
    sentence: withFlags(waitingFor.sentence),
    command: waitingFor.command && withFlags(waitingFor.command),
    ...(waitingFor.remedies && {
      remedies: waitingFor.remedies.map((remedy) => ({ ...remedy, text: withFlags(remedy.text) })),
    }),
  };
  return { ...report, waitingFor: waits, next: withFlags(next), warnings: warnings.map(withFlags) };
}
