import { expect, test } from 'vitest';
import { commands } from '../../src/cli/commands.ts';
import { commandProblems } from '../support/command-problems.ts';
import { commandsIn, type FoundCommand, variable } from './commands-in-source.ts';
import { readFiles } from './project-files.ts';

const sources = readFiles(/^(src(?!\/tools\/simulation)|machines)\/.*\.ts$/);
const found = sources.flatMap(commandsIn);
const placeOf = ({ path, args }: FoundCommand) => `${path}: e2d ${args.join(' ')}`;

/** A message may mention a command, or a group of them, without its arguments. */
function isOnlyName({ args, isText }: FoundCommand): boolean {
  return isText && commands.some(({ words }) => args.every((word, at) => words[at] === word));
}

/** Nothing is known of a variable, or of a placeholder in capitals, except that it is given. */
function problemsOf(command: FoundCommand): readonly string[] {
  if (isOnlyName(command) || /^[A-Z]+$/.test(command.args[0] ?? '')) return [];
  const unknown = command.args.filter((word) => /\b[A-Z]+\b/.test(word));
  return commandProblems(command.args)
    .filter((problem) => !unknown.some((word) => problem.includes(`"${word}" `)))
    .map((problem) => `${placeOf(command)}: ${problem}`);
}

test('S28: the command line parser accepts every command that the source suggests', () => {
  expect(found.length).toBeGreaterThan(300);
  expect(found.flatMap(problemsOf)).toEqual([]);
});

test('S37: a suggested command with a variable part is built from arguments', () => {
  const spliced = found.filter(({ isText, args }) => isText && args.join().includes(variable));
  expect(spliced.filter(({ args }) => args[0] !== variable).map(placeOf)).toEqual([]);
});

test.each([
  `'Run "e2d snapshot lsit".'`,
  `'Run "e2d snapshot ' + 'list --rnages".'`,
  `'Run "e2d recover ID".'`,
  `quotedCommand('snapshot', 'delete')`,
  `runCommand(['cluster', 'set', '--szie', size])`,
  `say({ action: 'run', args: ['status', 'now'] })`,
])('the check rejects %s', (text) => {
  expect(commandsIn({ path: 'a.ts', text }).flatMap(problemsOf)).not.toEqual([]);
});
