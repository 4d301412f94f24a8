import { quotedWords, shellQuote } from '../../../machines/shell-quote.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { defaultConfigFile, nodeSelectorOptions } from '../../base/config/choose-config-file.ts';
import { isInContainer } from '../../base/config/container.ts';
import type { Environment } from '../../base/config/variables.ts';
import { remoteFlags } from '../client/remote-node.ts';
import type { Invocation } from '../command.ts';
import { containerCommandFor, execPrefix } from '../container/container-advice.ts';
import type { Terminal } from '../output/terminal.ts';
import { commandFlag, isOn } from '../own-flags.ts';

/**
 * Wraps a terminal so that suggested commands get the flags that reach the queried node.
 * Data, machine-readable output and usage errors are not changed.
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

const storeOption = 'snapshot-backup-url';
/** S20: it has no user name and no other parameter. */
const pastStoreUrl = /^[^?@]*\?as-of=[\dTZ:.+%AB-]+$/i;

type Caller = Pick<Invocation, 'commands' | 'flags'>;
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

/** Backticks only tell `addNodeFlags` that a command is for other nodes. Users see usual quotes. */
function withDoubleQuotes(text: string): string {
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

/**
 * A command starts a line, or follows a quote, a colon, `$(`, `kubectl exec` or a receipt's label
 * `to undo`. Elsewhere the same words are prose, such as the reason for a pause.
 */
const commandStart = '(?=e2d )(?<=^ *|^ *to undo +|["`]|: +| exec -it \\S+ -- |\\$\\()';

/**
 * Adds flags to the commands in a text so that they reach the queried node, as in `e2d recover
 * --data-dir /srv/n2`. The node that wrote the text does not know the caller's flags. A command for
 * another machine gets only the cluster name, because directories may differ there. A named cluster
 * also has its own systemd unit. In e2d's image, `e2d-container` replaces `systemctl`, and the
 * commands for a pod start with `kubectl exec`.
 */
export function addNodeFlags(text: string, caller: Caller, env: Environment = process.env): string {
  const { commands, flags } = caller;
  const isRemote = flags.given.some(({ option }) => option === 'endpoint');
  const isContainer = isInContainer(env) && !isRemote;
  const exec = isContainer ? execPrefix(env) : '';
  const targetOptions = isRemote
    ? [...nodeSelectorOptions, ...Object.keys(remoteFlags)]
    : nodeSelectorOptions;
  const given = new Map(
    flags.given
      .filter(({ option }) => targetOptions.includes(option))
      .map(({ option, text }) => [option, text]),
  );
  // Every command reads the default config file automatically.
  const isDefaultConfig = given.size === 1 && given.get('config') === defaultConfigFile;
  if (isDefaultConfig) given.clear();
  // Without its time, the next command would read the objects that the operator distrusts.
  const url = flags.given.findLast(({ option }) => option === storeOption)?.text;
  if (url !== undefined && pastStoreUrl.test(url)) given.set(storeOption, url);
  if (given.size === 0 && !isContainer) return text;
  const byWords = new Map(commands.map((command) => [command.words.join(' '), command]));
  const names = [...byWords.keys()].join('|');
  const calls = new RegExp(
    `\\bsystemctl \\w+ e2d(?![\\w@-])|${commandStart}e2d (${names})(?![\\w-]| --help)`,
    'gm',
  );
  const cluster = given.get('cluster-name');
  const instance = cluster === undefined ? '' : `@${shellQuote(cluster)}`;
  const masked = maskArguments(text);
  return text.replace(calls, (line: string, words: string | undefined, at: number) => {
    if (!masked.startsWith(line, at)) return line;
    if (words === undefined)
      return isContainer ? exec + containerCommandFor(line) : line + instance;
    const rest = masked.slice(at + line.length);
    // `e2d replay FILE` reads only that file.
    if (words === 'replay' && /^ [^-]/.test(rest)) return line;
    const hasExec = text.endsWith(' -- ', at);
    const isInThisPod = exec !== '' && text.endsWith(exec, at);
    // A step with `on` is rendered in backticks, or for its pod. `$(e2d endpoints)` runs anywhere.
    const isElsewhere = hasExec ? !isInThisPod : ['`', '('].includes(text.charAt(at - 1));
    const [present = ''] = /^[^"`]*/.exec(rest) ?? [];
    const known = byWords.get(words)?.flags ?? {};
    const applicable = [...given].filter(
      ([option]) =>
        option in known &&
        // A command without `--endpoint` runs locally and uses the node's own certificates.
        (option === storeOption
          ? words !== 'run'
          : nodeSelectorOptions.includes(option) || 'endpoint' in known) &&
        !present.includes(`--${option}`) &&
        (!isElsewhere || option === 'cluster-name'),
    );
    const isForThisNode = 'data-dir' in known && words !== 'run' && !isElsewhere;
    const added = applicable.map(([option, text]) => `--${option} ${shellQuote(text)}`);
    return [isForThisNode && !hasExec ? exec + line : line, ...added].join(' ');
  });
}
