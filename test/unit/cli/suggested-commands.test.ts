import { execFileSync } from 'node:child_process';
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { option } from '../../../machines/advice/wording.ts';
import { advise, restartWith, runCommand } from '../../../machines/remedy.ts';
import { withdrawalAdvice } from '../../../machines/rolling-restart/fallback.ts';
import { inaccessibleData } from '../../../src/adapters/etcd/data-dir/inspect-data-dir.ts';
import { findFileRoot } from '../../../src/adapters/object-stores/directory/paths.ts';
import { sanitize } from '../../../src/base/errors/sanitize.ts';
import { addNodeFlags, terminalWithNodeFlags } from '../../../src/cli/advice/node-flags.ts';
import { commands } from '../../../src/cli/commands.ts';
import { renderEndpoints } from '../../../src/cli/endpoints/render.ts';
import { presentError } from '../../../src/cli/present-error.ts';
import { startCommand } from '../../../src/cluster/adoption/own-service.ts';
import { awkwardCases, awkwardTexts, wordsInShell } from '../../support/awkward-text.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { degraded } from './status-example.ts';

const directory = temporaryDirectory('suggested');

/** Returns the part of a message that an operator would copy from the terminal. */
function copied(message: string, pattern = /(.*)/s): string {
  const [, command] = pattern.exec(message) ?? [];
  if (command === undefined) throw new Error(`${pattern} does not match ${message}`);
  return sanitize(command);
}

const wordsIn = (message: string, pattern?: RegExp) => wordsInShell(copied(message, pattern));

function flagsOf(given: Readonly<Record<string, string>>) {
  const options = Object.entries(given).map(([option, text]) => ({ option, origin: '', text }));
  return { given: options, problems: [], warnings: [] };
}

function endpointsVariable(clientUrl: string): string {
  const members = degraded.members.slice(0, 1).map((member) => ({ ...member, clientUrl }));
  return renderEndpoints(members, 'env')?.trimEnd() ?? '';
}

describe.each(awkwardCases)('a suggested command with %s', (_, text) => {
  const path = join(directory, text);

  test('in a member name or a flag value keeps it as one word', () => {
    const args = ['node', 'return', text];
    expect(wordsIn(advise(runCommand(args)).command)).toEqual(['e2d', ...args]);
    expect(wordsIn(restartWith(option('a', text)).text, /with (.*)\.$/s)).toEqual(['--a', text]);
    const settings = { settings: { flags: { cors: text } }, wantedSettings: { flags: {} } };
    expect(wordsIn(withdrawalAdvice(settings), /"e2d cluster set (.*)"\.$/s)).toEqual([
      '--etcd',
      `cors=${text}`,
    ]);
    expect(wordsIn(startCommand(path, null))).toEqual(['e2d', 'run', '--config', path]);
    expect(wordsIn(endpointsVariable(text))).toEqual([`ETCDCTL_ENDPOINTS=${text}`]);
  });

  test('gets each flag of the node once', () => {
    const caller = { commands, flags: flagsOf({ 'data-dir': path, config: path }) };
    const once = addNodeFlags(runCommand(['node', 'return', text]).text, caller);
    expect(wordsIn(once, /^Run "(.*)"\.$/s)).toEqual([
      ...['e2d', 'node', 'return', '--data-dir', path, '--config', path, text],
    ]);
    expect(addNodeFlags(once, caller)).toBe(once);
  });

  test('in an inaccessible data directory names that directory', async () => {
    const data = await inaccessibleData(path, { code: 'EACCES' });
    const remedy = data.kind === 'unknown' ? (data.remedy ?? '') : '';
    expect(wordsIn(remedy)).toEqual(['chmod', '-R', 'u+rwX', path]);
  });
});

test('a refused command can be repeated as suggested, with any path that e2d accepts', async () => {
  const { spaces, quotes, expansions } = awkwardTexts;
  const path = join(directory, `${spaces}${quotes}${expansions}${awkwardTexts['a command']}`);
  await mkdir(path);
  const key = join(path, 'ca.key');
  const init = ['pki', 'init', '--ca-cert', join(path, 'ca.crt'), '--ca-key', key];
  expect(await callE2d(...init)).toMatchObject({ exit: 0 });
  const before = await readFile(key, 'utf8');
  const [, ...args] = wordsIn((await callE2d(...init)).err, /(e2d pki init .* --force)/);
  expect(await callE2d(...args)).toMatchObject({ exit: 0 });
  expect(await readFile(key, 'utf8')).not.toBe(before);
});

test.each(awkwardCases)('the suggested mkdir creates a backup store with %s', async (_, text) => {
  const store = join(directory, 'stores', text);
  const error = await findFileRoot(store).catch((thrown: unknown) => thrown);
  const message = presentError(error, { verbose: false });
  execFileSync('sh', ['-c', copied(message, /run "(mkdir .*)"\.$/m)], { cwd: directory });
  expect(await findFileRoot(store)).toMatchObject({ directory: store });
});

test('ordinary endpoints stay unquoted, for env files', () => {
  expect(endpointsVariable('https://[::1]:2379')).toBe('ETCDCTL_ENDPOINTS=https://[::1]:2379');
});

test('a reason that mentions a command gets no flags', () => {
  const caller = { commands, flags: flagsOf({ 'data-dir': 'd' }) };
  const paused = 'Paused by ops (e2d recover failed, and we wait for e2d restore)';
  expect(addNodeFlags(paused, caller)).toBe(paused);
});

test.each([
  'snapshot get-key',
  'snapshot log',
  'snapshot diff',
  'db rows',
  'db export',
  'cluster history',
  'metrics',
])('"e2d %s" does not add flags to a command in the data that it prints', (words) => {
  const command = commands.find((one) => one.words.join(' ') === words);
  if (command === undefined) throw new Error(`there is no e2d ${words}`);
  const written: string[] = [];
  const write = (text: string) => void written.push(text);
  const flags = flagsOf({ 'data-dir': 'd' });
  const invocation = { command, commands, flags, argument: undefined, args: [] };
  const terminal = { out: write, err: write, errIsTerminal: false };
  terminalWithNodeFlags(terminal, invocation).out('{"probe":"e2d status"}');
  expect(written).toEqual(['{"probe":"e2d status"}']);
});
