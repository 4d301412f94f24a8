import { expect, test } from 'vitest';
import { sayOn } from '../../../../machines/advice/render.ts';
import { runThere } from '../../../../machines/advice/wording.ts';
import { advise, renderAdvice, resetNodes, runCommand } from '../../../../machines/remedy.ts';
import { platformOf } from '../../../../src/base/errors/say.ts';
import {
  addNodeFlags,
  reportWithNodeFlags,
  terminalWithNodeFlags,
} from '../../../../src/cli/advice/node-flags.ts';
import { markCommandsOfOlderNode } from '../../../../src/cli/client/older-nodes.ts';
import { unmanagedMember } from '../../../../src/cli/cluster/wait.ts';
import { commands } from '../../../../src/cli/commands.ts';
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
  const text = "e2d status, or `e2d restore '`e2d a`'` on n2";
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
    wrapped.out(text);
    wrapped.err(text);
    return lines;
  };
  const targeted = 'e2d status --data-dir true, or "e2d restore \'`e2d a`\'" on n2';
  expect(outputOf('recover')).toEqual([targeted, targeted]);
  expect(outputOf('cluster show', 'json')).toEqual([text, targeted]);
  expect(outputOf('inspect')).toEqual([targeted, targeted]);
  expect(outputOf('inspect', 'format')).toEqual([text, targeted]);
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

const local = [
  ['cluster-name', 'events'],
  ['state-dir', 's1'],
] as const;

test.each([
  [runCommand(['recover'], { on: ['n2'] }).text, 'recover'],
  [resetNodes({ on: ['n2', 'n3'] }).text, 'reset'],
  [sayOn()`${runThere(['n2'], 'status')}`, 'status'],
])('%j gets the cluster name, but no local directory', (text, name) => {
  expect(withFlags(text, ...local)).toContain(`\`e2d ${name} --cluster-name events\``);
  expect(withFlags(text, ['endpoint', '10.0.0.5'])).toBe(text);
});

test('the words after a command do not decide which node it is for', () => {
  expect(withFlags('Run "e2d recover" on this node.', ...local)).toContain('--state-dir s1');
});

test.each([
  'Run "e2d recover --source this-node" on n2.',
  'Run "e2d status" there for details',
  'Stop e2d on n2 and n3, run "e2d reset", and start e2d again.',
])('%j from an older node gets no local directory', (text) => {
  const received = JSON.parse(JSON.stringify({ text, why: text }), markCommandsOfOlderNode);
  expect(withFlags(received.text, ...local)).not.toContain('--state-dir');
  expect(received.why).toBe(text);
});

test('in a pod, only a command for that pod gets its directory', () => {
  const daemonSet = { E2D_CONTAINER: 'true', POD_NAME: 'n1', POD_NAMESPACE: 'db' };
  const env = { ...daemonSet, HELM_RELEASE: 'db' };
  const given = [{ option: 'data-dir', origin: '', text: 'd1' }];
  const caller = { commands, flags: { given, problems: [], warnings: [] } };
  const advice = advise(runCommand(['recover']), runCommand(['recover'], { on: ['n2'] }));
  expect(addNodeFlags(renderAdvice(advice, platformOf(env)).command, caller, env)).toBe(
    'Run "kubectl -n db exec -it n1 -- e2d recover --data-dir d1". ' +
      'Run "kubectl -n db exec -it n2 -- e2d recover".',
  );
  // Without the chart, a node's name is not that of its pod.
  expect(addNodeFlags(renderAdvice(advice, platformOf(daemonSet)).command, caller, daemonSet)).toBe(
    'Run "kubectl -n db exec -it n1 -- e2d recover --data-dir d1". Run `e2d recover` on n2.',
  );
});

test('the advice for a member without e2d does not get the config file of this node', () => {
  const remedy = unmanagedMember({ ...degraded, peers: [] })?.remedy ?? '';
  expect(withFlags(remedy, ['config', 'n1.yaml'])).toContain('`e2d adopt`');
});

test('the default config file is not added, because every command reads it', () => {
  expect(withFlags('e2d recover', ['config', '/etc/e2d.yaml'])).toBe('e2d recover');
});

test('a command gets only flags that it accepts, and none if it is for another node', () => {
  const text = 'look at "e2d simulate"; `e2d recover` there goes on';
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
    withFlags('kept         all\nto reverse   e2d restore s@latest', ['config', 'n2']),
  ).toContain('to reverse   e2d restore --config n2 s@latest');
});
