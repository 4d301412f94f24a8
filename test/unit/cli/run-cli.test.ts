import { describe, expect, test } from 'vitest';
import { optionNames, options } from '../../../src/base/config/options.ts';
import { commands } from '../../../src/cli/commands.ts';
import { nodeSelectionFlags } from '../../../src/cli/common-flags.ts';
import { findCommand, parseInvocation, runCli } from '../../../src/cli/run-cli.ts';

async function e2d(...args: readonly string[]) {
  const output = { out: '', err: '' };
  const exit = await runCli(args, {
    out: (text) => {
      output.out += text;
    },
    err: (text) => {
      output.err += text;
    },
    errIsTerminal: false,
  });
  return { exit, ...output };
}

describe('help', () => {
  test.each([[[]], [['help']], [['--help']], [['-h']]])(
    'e2d %j lists the commands',
    async (args) => {
      const { exit, out, err } = await e2d(...args);
      expect({ exit, err }).toEqual({ exit: 0, err: '' });
      for (const { words } of commands) {
        expect(out).toMatch(new RegExp(`^( |For .* users:).*\\b${words[0]}\\b`, 'm'));
      }
    },
  );

  test('of a family lists its commands', async () => {
    const { out } = await e2d('help', 'snapshot');
    const family = commands.filter(({ words }) => words[0] === 'snapshot');
    const width = Math.max(...family.map(({ words }) => words.join(' ').length));
    for (const { words, summary } of family)
      expect(out).toContain(`  ${words.join(' ').padEnd(width)}  ${summary}`);
    expect(out).not.toContain('playground');
    expect(out).toMatch(/^These commands .*\n {2}get .*\n {2}restore .*\n {2}restore-keys /);
  });

  test('of a topic lists the commands of all its families', async () => {
    const { exit, out } = await e2d('help', 'keys');
    expect(exit).toBe(0);
    for (const line of ['pki renew', 'gossip-key list', 'etcd auth']) expect(out).toContain(line);
  });

  test.each([['--help=1'], ['--help=yes']])('is shown for %s', async (flag) => {
    const { exit, out } = await e2d('run', flag);
    expect({ exit, out }).toEqual({ exit: 0, out: expect.stringContaining('Usage: e2d run') });
  });

  test('-v alone prints the version', async () => {
    expect((await e2d('-v')).out).toMatch(/^e2d \d/);
  });

  test.each(commands.map(({ words }) => words))('of e2d %s %s', async (...words) => {
    const commandWords = words.filter((word) => word !== undefined);
    const command = commands.find((one) => one.words.join() === commandWords.join());
    const results = await Promise.all([
      e2d(...commandWords, '--help'),
      e2d(...commandWords, '-h', '--no-such-flag'),
      e2d('help', ...commandWords),
      e2d('--help', ...commandWords),
    ]);
    for (const { exit, out, err } of results) {
      expect({ exit, err, out }).toEqual({ exit: 0, err: '', out: results[0].out });
    }
    for (const flag of Object.keys(command?.flags ?? {}))
      expect(results[0].out).toContain(`--${flag}`);
    for (const { line } of command?.examples ?? []) expect(results[0].out).toContain(line);
    for (const line of results[0].out.split('\n')) expect(line.length).toBeLessThanOrEqual(100);
  });

  test('starts with examples, and refers to a page that describes the shared options', async () => {
    const { out } = await e2d('help', 'snapshot', 'restore-keys');
    expect(out.match(/^\w+:$/gm)?.slice(0, 2)).toEqual(['Examples:', 'Options:']);
    const [, topic = ''] = /see "e2d help (\w+)"/.exec(out) ?? [];
    const shared = await e2d('help', topic);
    for (const option of ['--s3-endpoint URL', '--client-cert FILE']) {
      expect(out).not.toContain(option);
      expect(shared.out).toContain(option);
    }
  });

  test('of a family of commands', async () => {
    const { out } = await e2d('etcd', '--help');
    expect(out).toContain('etcd install');
    expect(out).not.toContain('completion');
  });

  test('of e2d run shows every option with its default', async () => {
    const { out } = await e2d('run', '--help');
    for (const name of optionNames) expect(out).toContain(`--${name}`);
    expect(out).toMatch(/-n, --required-cluster-size N .*\(default 1\)/);
    expect(Object.keys(options)).toEqual(optionNames);
  });
});

test.each(['file:///backups', 's3://bucket/e2d', 'azblob://container/e2d', 'gs://bucket/e2d'])(
  'e2d snapshot save accepts --to %s',
  (url) => {
    const command = findCommand(['snapshot', 'save']);
    expect(command && parseInvocation(command, ['--to', url]).flags.problems).toEqual([]);
  },
);

describe('bad usage exits with 2, and prints the reason and a remedy', () => {
  test.each([
    [['rnu'], 'e2d: Unknown command "rnu". Did you mean run?', 'Run "e2d help" to list'],
    [['help', 'rnu'], 'e2d: Unknown command "rnu". Did you mean run?', 'Run "e2d help" to list'],
    [['frobnicate', '-x'], 'e2d: Unknown command "frobnicate".', 'Run "e2d help" to list'],
    [
      ['etcd'],
      'e2d: "e2d etcd" needs a subcommand: install, list, check, auth, user-add, issue, ' +
        'root-issue, local-backup or backup.',
      'Run "e2d help" to list',
    ],
    [['etcd', 'lsit'], 'e2d: Unknown command "etcd lsit". Did you mean etcd list?', '"e2d help"'],
    [['--nmae'], 'e2d: Unknown command "--nmae".', 'Run "e2d help" to list'],
    [
      ['version', '--jsno'],
      'e2d: --jsno is not a flag of this command. Did you mean --json?',
      '"e2d version --help"',
    ],
    [
      ['version', '--json=maybe'],
      'e2d: --json "maybe" must be true or false.',
      '"e2d version --help"',
    ],
    [
      ['version', 'now'],
      'e2d: "e2d version" takes no arguments, but got "now".',
      '"e2d version --help"',
    ],
    [
      ['completion'],
      'e2d: "e2d completion" needs one of bash, zsh, fish, but got no argument.',
      '"e2d completion --help"',
    ],
    [
      ['completion', 'csh'],
      'e2d: "e2d completion" needs one of bash, zsh, fish, but got "csh".',
      '"e2d completion --help"',
    ],
    [
      ['completion', 'bash', 'zsh'],
      'e2d: Unexpected argument "zsh" for "e2d completion".',
      '"e2d completion --help"',
    ],
    [['run', '-n', '4'], 'e2d: -n "4" must be 1, 3, 5 or 7.', '"e2d run --help"'],
    [
      ['run', 'https://ping/secret'],
      'e2d: "e2d run" takes no arguments, but got "https://...".',
      '"e2d run --help"',
    ],
    [['run', 'now'], 'e2d: "e2d run" takes no arguments, but got "now".', '"e2d run --help"'],
    [
      ['status', '--cluster', '--wait'],
      'e2d: --wait and --cluster cannot be used together.',
      '"e2d status --help"',
    ],
    [['status', '--timeout=x'], /^e2d: --timeout "x" must be a duration/, '"e2d status --help"'],
    [
      ['etcd', 'install', '--version', 'new'],
      /^e2d: --version "new" must be/,
      '"e2d etcd install --help"',
    ],
    [['etcd', 'list', '--etcd-version=3'], /^e2d: --etcd-version is not a flag/, '"e2d etcd list'],
  ])('e2d %j', async (args, problem, remedy) => {
    const { exit, out, err } = await e2d(...args);
    const [first, second, ...rest] = err.split('\n');
    expect({ exit, out, rest }).toEqual({ exit: 2, out: '', rest: [''] });
    expect(first).toEqual(problem instanceof RegExp ? expect.stringMatching(problem) : problem);
    expect(second).toContain(remedy);
  });

  test('all problems of a command line are reported at once', async () => {
    const { exit, err } = await e2d('run', 'now', '--bad', '-n2', '--name');
    expect(exit).toBe(2);
    expect(err).toMatch(/^e2d: Found 4 problems:\n {2}- --bad .*\n {2}- --name needs/);
    expect(err).toMatch(
      /but got "now"\.\n {2}- -n "2" must be 1, 3, 5 or 7\.\nRun "e2d run --help"/,
    );
  });

  test('--verbose adds the error code and the stack', async () => {
    const { err } = await e2d('-v', 'rnu');
    expect(err).toMatch(/code: E2D_UNKNOWN_COMMAND\n +at /);
    expect((await e2d('rnu')).err).not.toMatch(/code:|^ +at /m);
  });
});

test('every node command selects the node with the same flags', () => {
  const nodeFlags = Object.keys(nodeSelectionFlags);
  const others = commands.filter(({ flags }) => !nodeFlags.every((name) => name in flags));
  expect(others.map(({ words }) => words.join(' ')).toSorted()).toEqual([
    'backup',
    'completion',
    'explain',
    'gossip-key generate',
    'pki gencerts',
    'pki issue',
    'playground',
    'simulate',
    'version',
  ]);
});

test('the commands that query a node or change the cluster accept --endpoint', () => {
  const remote = commands.filter(({ flags }) => 'endpoint' in flags);
  expect(remote.map(({ words }) => words.join(' ')).toSorted()).toEqual([
    ...['cluster edit', 'cluster history', 'cluster pause', 'cluster resume', 'cluster set'],
    ...['cluster show', 'db explain', 'db export', 'db rows', 'db tables', 'defrag', 'endpoints'],
    ...[
      'etcd check',
      'inspect',
      'metrics',
      'node leave',
      'node replace',
      'node return',
      'restart',
      'restore',
      'status',
      'switchover',
    ],
  ]);
});
