import { expect, test } from 'vitest';
import { unmanagedMember } from '../../../../src/cli/cluster/wait.ts';
import { commands } from '../../../../src/cli/commands.ts';
import {
  addNodeFlags,
  reportWithNodeFlags,
  terminalWithNodeFlags,
} from '../../../../src/cli/status/node-flags.ts';
import { degraded } from '../status-example.ts';

function withFlags(text: string, ...given: readonly (readonly [string, string])[]): string {
  const flags = given.map(([option, text]) => ({ option, origin: `--${option}`, text }));
  return addNodeFlags(text, { commands, flags: { given: flags, problems: [], warnings: [] } });
}

test('a suggested command targets the node that was queried', () => {
  const flags = [
    ['data-dir', '/srv/n 2'],
    ['json', 'false'],
  ] as const;
  expect(withFlags('What to do: e2d recover', ...flags)).toBe(
    "What to do: e2d recover --data-dir '/srv/n 2'",
  );
  expect(withFlags('run "e2d restore latest" if', ['config', 'n2.yaml'])).toBe(
    'run "e2d restore --config n2.yaml latest" if',
  );
  expect(withFlags('What to do: e2d cluster resume', ['data-dir', 'd2'])).toBe(
    'What to do: e2d cluster resume --data-dir d2',
  );
  expect(withFlags('with "e2d pki rotate --new-ca-cert new.crt"', ['cluster-name', 'events'])).toBe(
    'with "e2d pki rotate --cluster-name events --new-ca-cert new.crt"',
  );
});

test('a command that has the flags already is left as it is', () => {
  const call = 'and then run: e2d restore latest --data-dir d2 --yes';
  expect(withFlags(call, ['data-dir', 'd2'])).toBe(call);
});

test('adds the cluster name to the service unit, but not to a help command', () => {
  const text = '"systemctl start e2d" where it is a service, else "e2d run"; see "e2d run --help"';
  expect(withFlags(text, ['cluster-name', 'events'])).toBe(
    '"systemctl start e2d@events" where it is a service, else "e2d run --cluster-name events"; ' +
      'see "e2d run --help"',
  );
  expect(withFlags('"systemctl start e2d"', ['data-dir', 'd2'])).toBe('"systemctl start e2d"');
});

test('all output of a command targets its node, except machine-readable output', () => {
  const outputOf = (words: string, ...options: readonly string[]) => {
    const command = commands.find((one) => one.words.join(' ') === words);
    if (command === undefined) throw new Error(`there is no e2d ${words}`);
    const given = ['data-dir', ...options].map((option) => ({ option, origin: '', text: 'true' }));
    const flags = { given, problems: [], warnings: [] };
    const lines: string[] = [];
    const write = (line: string) => void lines.push(line);
    const terminal = { out: write, err: write, errIsTerminal: false };
    const wrapped = terminalWithNodeFlags(terminal, {
      command,
      commands,
      flags,
      argument: undefined,
      args: [],
    });
    wrapped.out('e2d status');
    wrapped.err('e2d status');
    return lines;
  };
  const targeted = 'e2d status --data-dir true';
  expect(outputOf('recover')).toEqual([targeted, targeted]);
  expect(outputOf('cluster show', 'json')).toEqual(['e2d status', targeted]);
  expect(outputOf('inspect')).toEqual([targeted, targeted]);
  expect(outputOf('inspect', 'format')).toEqual(['e2d status', targeted]);
});

test('a rendered report targets its node, and wrapped lines get no duplicate flags', () => {
  const given = [{ option: 'cluster-name', origin: '', text: 'events' }];
  const invocation = { commands, flags: { given, problems: [], warnings: [] } };
  const waitingFor = { rule: 'S4', sentence: 'your word', command: 'e2d restore latest' } as const;
  const report = { ...degraded, waitingFor, next: 'see "e2d status"', warnings: ['e2d recover'] };
  const targeted = reportWithNodeFlags(report, invocation);
  expect(targeted).toEqual({
    ...report,
    waitingFor: { ...waitingFor, command: 'e2d restore --cluster-name events latest' },
    next: 'see "e2d status --cluster-name events"',
    warnings: ['e2d recover --cluster-name events'],
  });
  const multiline = targeted.waitingFor?.command?.replace(' --', '\n  --') ?? '';
  expect(addNodeFlags(multiline, invocation)).toBe(multiline);
});

test('every command that accepts --cluster-name gets it', () => {
  const nodeCommands = commands.filter(({ flags }) => 'cluster-name' in flags);
  expect(nodeCommands.length).toBeGreaterThan(20);
  for (const { words } of nodeCommands) {
    const line = `e2d ${words.join(' ')}`;
    expect(withFlags(`"${line} --x"`, ['cluster-name', 'events'])).toBe(
      `"${line} --cluster-name events --x"`,
    );
  }
});

test('a command for another node gets the cluster name, but no local directory', () => {
  const given = [
    ['cluster-name', 'events'],
    ['state-dir', 's1'],
  ] as const;
  for (const suffix of ['there says why', 'on n2, with the CN of this node']) {
    expect(withFlags(`"e2d status --json" ${suffix}`, ...given)).toBe(
      `"e2d status --cluster-name events --json" ${suffix}`,
    );
  }
});

test('the advice for a member without e2d does not get the config file of this node', () => {
  const remedy = unmanagedMember({ ...degraded, peers: [] })?.remedy ?? '';
  expect(withFlags(remedy, ['config', 'n1.yaml'])).toContain('"e2d adopt"');
});

test('the default config file is not added, because every command reads it', () => {
  expect(withFlags('e2d recover', ['config', '/etc/e2d.yaml'])).toBe('e2d recover');
});

test('a command gets only flags that it accepts, and none if it is for another node', () => {
  const text = 'look at "e2d simulate"; "e2d recover" there goes on';
  expect(withFlags(text, ['data-dir', 'd2'])).toBe(text);
  expect(withFlags('e2d restore ID')).toBe('e2d restore ID');
});

test('a suggested command gets the remote endpoint if it supports one', () => {
  const given = [
    ['endpoint', '10.0.0.5'],
    ['client-cert', 'me.crt'],
  ] as const;
  expect(withFlags('"e2d cluster resume" ends it; "e2d recover" goes on', ...given)).toBe(
    '"e2d cluster resume --endpoint 10.0.0.5 --client-cert me.crt" ends it; "e2d recover" goes on',
  );
  expect(withFlags('"e2d cluster resume"', ['client-cert', 'me.crt'])).toBe('"e2d cluster resume"');
});

test('the command that undoes a rollback targets the same node', () => {
  expect(
    withFlags('kept         all\nto undo      e2d restore s@latest', ['config', 'n2']),
  ).toContain('to undo      e2d restore --config n2 s@latest');
});
