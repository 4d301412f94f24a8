import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { createFindings } from '../../../src/base/config/raw-values.ts';
import { readValues } from '../../../src/base/config/values.ts';
import { findCommand, parseInvocation } from '../../../src/cli/run-cli.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { readFixture, releases } from './releases.ts';

interface Flag {
  readonly name: string;
  readonly short?: string;
  readonly aliases?: readonly string[];
  readonly isSwitch?: true;
  readonly default?: string;
  /** Every choice, or examples that include the limits of the range. */
  readonly values: readonly string[];
}

/** A flag that is also an environment variable and, with two exceptions, a config key. */
interface Option extends Flag {
  readonly variables: readonly string[];
  readonly isConfigKey: boolean;
}

interface Command {
  readonly command: string;
  readonly arguments: readonly (readonly string[])[];
  readonly singleDash?: true;
  readonly options: readonly string[];
  readonly flags: readonly Flag[];
}

/** Defaults of e8a18a6 that 3c31f5e0 no longer declares. See the README of the fixtures. */
const supersededDefaults = ['run --snapshot-interval', 'pki renew --dir', 'pki status --dir'];

const directory = temporaryDirectory('compatibility');
afterEach(() => vi.unstubAllEnvs());

/** Parses a command line without running it, because many commands would change a cluster. */
function parse(args: readonly string[]) {
  const command = findCommand(args);
  if (command === undefined) return { problems: ['no such command'], flags: {} };
  const { flags } = parseInvocation(command, args.slice(command.words.length));
  const findings = createFindings(flags);
  // Some commands have a flag of their own with the name of a node option, but other values.
  const nodeOptions = findCommand(['run'])!.flags;
  const shared = flags.given.filter(({ option }) => command.flags[option] === nodeOptions[option]);
  readValues([shared], findings);
  return { problems: findings.problems, flags: command.flags };
}

/** Every way to write a flag: each spelling, with and without `=`, and each value. */
function usesOf(flag: Flag, { singleDash }: Command): string[][] {
  const { name, short, aliases = [], isSwitch, values } = flag;
  const spellings = [
    ...[name, ...aliases].map((spelling) => `--${spelling}`),
    ...(short === undefined ? [] : [`-${short}`]),
    // No release accepts a single dash before a name that contains a digit.
    ...(singleDash && !/\d/.test(name) ? [`-${name}`] : []),
  ];
  return [
    ...spellings.map((spelling) => (isSwitch ? [spelling] : [spelling, values[0]!])),
    ...values.map((value) => [`--${name}=${value}`]),
  ];
}

/** `e2d status` reads the whole configuration, and then finds no node in the empty directory. */
async function loadConfiguration(...flags: string[]) {
  const paths = ['--data-dir', directory, '--state-dir', directory];
  const { err } = await callE2d('status', '--verbose', ...paths, ...flags);
  return { code: /^code: (\w+)$/m.exec(err)?.[1], err };
}

describe.each(releases)('the command line of %s', (release) => {
  const { commands, options }: { commands: Command[]; options: Option[] } = readFixture(
    release,
    'commands.json',
  );
  const flagsOf = (command: Command) => [
    ...command.flags,
    ...options.filter(({ name }) => command.options.includes(name)),
  ];
  const settings = options.filter(({ isConfigKey }) => isConfigKey);

  test('every command accepts its arguments, flags and values', () => {
    const rejected = commands.flatMap((command) => {
      const flagUses = flagsOf(command).flatMap((flag) => usesOf(flag, command));
      return [...command.arguments, ...flagUses.map((use) => [...command.arguments[0]!, ...use])]
        .map((args) => [...command.command.split(' '), ...args])
        .flatMap((args) => parse(args).problems.map((text) => `e2d ${args.join(' ')}: ${text}`));
    });
    expect(rejected).toEqual([]);
  });

  test('every flag keeps its default', () => {
    // The changelog announces these under "Before you upgrade".
    const newDefaults: Record<string, string> = { 'snapshot-compression': 'true' };
    const changed = commands.flatMap((command) => {
      const { flags } = parse(command.command.split(' '));
      return flagsOf(command)
        .filter((flag) => flag.default !== undefined && !['help', 'verbose'].includes(flag.name))
        .filter((flag) => flags[flag.name]?.default !== (newDefaults[flag.name] ?? flag.default))
        .map(({ name }) => `${command.command} --${name}`);
    });
    expect(changed).toEqual(release === 'e8a18a6' ? supersededDefaults : []);
  });

  test.each(['name', 'alias'])('a config file may set every key by its %s', async (spelling) => {
    const file = join(directory, 'e2d.yaml');
    const lines = settings.flatMap(({ name, aliases = [], values }) =>
      (spelling === 'name' ? [name] : aliases).map((key) => `${key}: '${values[0]}'\n`),
    );
    writeFileSync(file, lines.join(''));
    expect(await loadConfiguration('--config', file)).toMatchObject({ code: 'E2D_NOT_RUNNING' });
  });

  test('every environment variable accepts its value', async () => {
    for (const { variables, values } of settings) vi.stubEnv(variables[0]!, values[0]);
    expect(await loadConfiguration()).toMatchObject({ code: 'E2D_NOT_RUNNING' });
  });

  // e2d ignores unknown variables, so only the rejection of a bad value shows that it reads one.
  test('every environment variable is read', async () => {
    const ignored = [];
    for (const variable of options.flatMap(({ variables }) => variables)) {
      vi.stubEnv('E2D_DATA_DIR', directory);
      vi.stubEnv(variable, '\u0001');
      const { exit, err } = await callE2d('status');
      if (exit !== 2 || !err.includes(variable)) ignored.push(variable);
      vi.unstubAllEnvs();
    }
    expect(ignored).toEqual([]);
  });
});
