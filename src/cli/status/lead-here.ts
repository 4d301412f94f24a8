import type { StatusReport } from '../../../machines/status-report.ts';
import { nodeSelectorOptions, ownFile } from '../../config/own-file.ts';
import { shellWord } from '../../errors/shown.ts';
import { remoteFlags } from '../client/remote-node.ts';
import type { Invocation } from '../command.ts';
import type { Terminal } from '../output/terminal.ts';
import { isOn, ownFlag } from '../own-flags.ts';

type Caller = Pick<Invocation, 'commands' | 'flags'>;

/**
 * Wraps a terminal so that suggested commands get the flags that reach the queried node.
 * Machine-readable output and usage errors are not changed.
 */
export function terminalWithNodeFlags(
  terminal: Terminal,
  called: Omit<Invocation, 'terminal'>,
): Terminal {
  if (called.flags.problems.length > 0) return terminal;
  const usual = called.command.flags['format']?.default;
  const isForPeople = !isOn('json', called) && ownFlag('format', called) === usual;
  return {
    ...terminal,
    out: (text) => terminal.out(isForPeople ? addNodeFlags(text, called) : text),
    err: (text) => terminal.err(addNodeFlags(text, called)),
  };
}

type Told = Pick<StatusReport, 'waitingFor' | 'next' | 'warnings'>;

/** Applies `addNodeFlags` to a report's messages before they are wrapped into lines. */
export function reportWithNodeFlags<Report extends Told>(report: Report, called: Caller): Report {
  const lead = (text: string) => addNodeFlags(text, called);
  const { waitingFor, next, warnings } = report;
  const waits = waitingFor && {
    ...waitingFor,
    sentence: lead(waitingFor.sentence),
    command: waitingFor.command && lead(waitingFor.command),
    ...(waitingFor.remedies && {
      remedies: waitingFor.remedies.map((remedy) => ({ ...remedy, text: lead(remedy.text) })),
    }),
  };
  return { ...report, waitingFor: waits, next: lead(next), warnings: warnings.map(lead) };
}

/**
 * Matches the text after a command that is meant for another node: `"e2d status" there says why`.
 */
const elsewhere = /^[^"]*" (there|on)\b/;

/**
 * Adds flags to the commands in a text so that they reach the queried node, as in `e2d recover
 * --data-dir /srv/n2`. The node that wrote the text does not know the caller's flags. A command for
 * another machine gets only the cluster name, because directories may differ there. A named cluster
 * also has its own systemd unit.
 */
export function addNodeFlags(text: string, { commands, flags }: Caller): string {
  const isAfar = flags.given.some(({ option }) => option === 'endpoint');
  const leading = isAfar
    ? [...nodeSelectorOptions, ...Object.keys(remoteFlags)]
    : nodeSelectorOptions;
  const given = new Map(
    flags.given
      .filter(({ option }) => leading.includes(option))
      .map(({ option, text }) => [option, text]),
  );
  // Every command reads the default config file automatically.
  const isFound = given.size === 1 && given.get('config') === ownFile;
  if (given.size === 0 || isFound) return text;
  const byWords = new Map(commands.map((command) => [command.words.join(' '), command]));
  const calls = new RegExp(`\\be2d (${[...byWords.keys()].join('|')})(?![\\w-]| --help)`, 'g');
  const cluster = given.get('cluster-name');
  const instance = cluster === undefined ? '' : `@${shellWord(cluster)}`;
  return text
    .replaceAll(/\bsystemctl \w+ e2d\b/g, (line) => line + instance)
    .replace(calls, (line: string, words: string, at: number, whole: string) => {
      const rest = whole.slice(at + line.length);
      // `e2d replay FILE` reads only that file.
      if (words === 'replay' && /^ [^-]/.test(rest)) return line;
      // `$(e2d endpoints)` appears inside a command for another node.
      const isElsewhere = whole[at - 1] === '(' || elsewhere.test(rest);
      const [present = ''] = /^[^"]*/.exec(rest) ?? [];
      const known = byWords.get(words)?.flags ?? {};
      const taken = [...given].filter(
        ([option]) =>
          option in known &&
          // A command without `--endpoint` runs locally and uses the node's own certificates.
          (nodeSelectorOptions.includes(option) || 'endpoint' in known) &&
          !present.includes(`--${option}`) &&
          (!isElsewhere || option === 'cluster-name'),
      );
      return [line, ...taken.map(([option, text]) => `--${option} ${shellWord(text)}`)].join(' ');
    });
}
