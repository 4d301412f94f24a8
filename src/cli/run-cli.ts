import { existsSync } from 'node:fs';
import { cac } from 'cac';
import { backupService } from '../base/config/backup-service.ts';
import { isInContainer } from '../base/config/container.ts';
import { toggle } from '../base/config/kinds.ts';
import { didYouMean } from '../base/config/suggest.ts';
import { explainDiskError } from '../base/errors/disk-errors.ts';
import { E2dError } from '../base/errors/e2d-error.ts';
import { terminalWithNodeFlags } from './advice/node-flags.ts';
import type { Command, Invocation } from './command.ts';
import { commands } from './commands.ts';
import { commonFlags } from './common-flags.ts';
import type { Terminal } from './output/terminal.ts';
import { ownFlagProblems } from './own-flags.ts';
import { presentError } from './present-error.ts';
import { readArguments, withTwoDashes } from './read-arguments.ts';
import { withRepeatedKeys } from './repeated-keys.ts';

const leadingSwitch = /^(-v|--verbose|-h|--help)$/;
const helpSwitch = /^(-h|--help)$/;

/** Runs the command in `args`, prints any error, and returns the exit code. */
export function runCli(args: readonly string[], terminal: Terminal): Promise<number> {
  return runAndReportError(() => dispatch(args, terminal), args, terminal);
}

/** Runs `work` and returns its exit code. If it throws, prints the error and returns that code. */
async function runAndReportError(
  work: () => Promise<number>,
  args: readonly string[],
  terminal: Terminal,
): Promise<number> {
  try {
    return await work();
  } catch (thrown) {
    const error = explainDiskError(thrown);
    const verbose = args.includes('-v') || args.includes('--verbose');
    terminal.err(presentError(error, { verbose }));
    return error instanceof E2dError ? error.exit : 1;
  }
}

async function dispatch(args: readonly string[], terminal: Terminal): Promise<number> {
  const start = args.findIndex((arg) => !leadingSwitch.test(arg));
  const leading = start < 0 ? args : args.slice(0, start);
  const rest = start < 0 ? [] : args.slice(start);
  const [first] = rest;
  if (first === '--version') return dispatch(['version', ...rest.slice(1)], terminal);
  if (first === 'help') return showHelp(rest.slice(1), terminal);
  if (first === undefined && args.join() === '-v') return dispatch(['version'], terminal);
  if (first === undefined) return showHelp([], terminal);
  const cli = cac('e2d');
  const command = findCommand(rest) ?? commands.find(({ words }) => words.join(' ') === first);
  if (command !== undefined) {
    cli
      .command(command.words.join(' '), command.summary)
      .action(() =>
        runCommand(command, [...leading, ...rest.slice(command.words.length)], terminal),
      );
  }
  // Pass only the command words to cac, because it would turn a value like 007 into the number 7.
  cli.parse(['node', 'e2d', command?.words.join(' ') ?? first], { run: false });
  if (cli.matchedCommand !== undefined) return cli.runMatchedCommand();
  if (args.some((arg) => helpSwitch.test(arg))) return showHelp(rest, terminal);
  throw unknownCommandError(rest);
}

async function runCommand(
  command: Command,
  given: readonly string[],
  terminal: Terminal,
): Promise<number> {
  let parsed = parseInvocation(command, given);
  if ('etcd-endpoints' in command.flags && isInContainer(process.env)) {
    const { impliedFlags } = await import('./backup/implied-flags.ts');
    const implied = await impliedFlags(command, parsed, process.env);
    parsed = parseInvocation(command, [...implied, ...given]);
  }
  const { args } = parsed;
  let { flags } = parsed;
  if (flags.given.some(({ option, text }) => option === 'help' && toggle.parse(text) !== false)) {
    return showHelp(command.words, terminal);
  }
  if (existsSync(backupService.configDir)) {
    const { useBackupService } = await import('./backup/service-settings.ts');
    flags = await useBackupService({ command, flags });
  }
  const { run } = await command.load();
  const called = { command, commands, flags, argument: args[0], args };
  const nodeTerminal = terminalWithNodeFlags(terminal, called);
  return runAndReportError(() => run({ ...called, terminal: nodeTerminal }), given, nodeTerminal);
}

/** Parses a command's arguments and collects all problems with them. */
export function parseInvocation(
  command: Command,
  given: readonly string[],
): Pick<Invocation, 'flags' | 'args'> {
  const flags = { ...command.flags, ...commonFlags };
  const spelled = command.singleDash ? withTwoDashes(given, flags) : given;
  const read = withRepeatedKeys(readArguments(spelled, flags));
  const args = read.positionals;
  const problems = [
    ...read.problems,
    ...ownFlagProblems(command, read.given),
    ...argumentProblems(command, args),
  ];
  return { flags: { ...read, problems }, args };
}

function argumentProblems(
  { argument: spec, words }: Command,
  [given, ...surplus]: readonly string[],
): readonly string[] {
  const called = `e2d ${words.join(' ')}`;
  if (spec?.count !== undefined) {
    const count = given === undefined ? 0 : surplus.length + 1;
    const message = `Wrong number of arguments: "${called}" takes ${spec.name}, but got ${count}.`;
    return count === spec.count ? [] : [message];
  }
  // A URL that lacks its flag can be a secret, as that of the heartbeat is.
  const withoutUrl = (text: string) => text.replace(/(?<=https?:\/\/).+/s, '...');
  const isMany = spec?.many === true;
  const extra = isMany
    ? []
    : surplus.map((one) => `Unexpected argument "${withoutUrl(one)}" for "${called}".`);
  if (spec === undefined) {
    return given === undefined
      ? []
      : [`"${called}" takes no arguments, but got "${withoutUrl(given)}".`, ...extra];
  }
  const { choices, name, optional } = spec;
  const isValid = given === undefined ? optional === true : (choices?.includes(given) ?? true);
  if (isValid) return extra;
  const actual = given === undefined ? 'but got no argument' : `but got "${given}"`;
  return [
    `"${called}" needs ${choices ? `one of ${choices.join(', ')}` : name}, ${actual}.`,
    ...extra,
  ];
}

async function showHelp(words: readonly string[], terminal: Terminal): Promise<number> {
  const help = await import('./help.ts');
  const plain = words.filter((word) => !word.startsWith('-'));
  if (plain.length === 0) {
    terminal.out(help.overviewHelp(commands));
    return 0;
  }
  if (plain.join(' ') === 'shared') {
    terminal.out(help.sharedHelp(commands));
    return 0;
  }
  const command = findCommand(plain);
  if (command !== undefined) {
    terminal.out(help.commandHelp({ ...command, flags: { ...command.flags, ...commonFlags } }));
    return 0;
  }
  const group = commands.filter((one) => plain.every((word, index) => one.words[index] === word));
  const found = group.length === 0 ? help.commandsAbout(plain.join(' '), commands) : group;
  if (found.length === 0) throw unknownCommandError(plain);
  terminal.out(help.overview(plain.join(' '), found));
  return 0;
}

export function findCommand(args: readonly string[]): Command | undefined {
  return commands.find(({ words }) => words.every((word, index) => args[index] === word));
}

/** Formats words as `a, b or c`, without duplicates. */
function anyOf(words: readonly string[]): string {
  return new Intl.ListFormat('en-GB', { type: 'disjunction' }).format(new Set(words));
}

/** Returns the error for an unknown or incomplete command, such as `etcd` alone. */
function unknownCommandError(args: readonly string[]): E2dError {
  const [first = '', second = ''] = args;
  const group = commands.filter(({ words }) => words[0] === first);
  const given =
    group.length > 0 && second !== '' && !second.startsWith('-') ? `${first} ${second}` : first;
  const names = commands.map(({ words }) => words.join(' '));
  const message =
    group.length > 0 && given === first
      ? `"e2d ${first}" needs a subcommand: ${anyOf(group.map(({ words }) => words[1] ?? ''))}.`
      : `Unknown command "${given}".${didYouMean(given, names)}`;
  return new E2dError(message, {
    code: 'E2D_UNKNOWN_COMMAND',
    remedy: 'Run "e2d help" to list the commands.',
  });
}
