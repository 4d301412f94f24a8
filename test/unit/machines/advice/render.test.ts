import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { chartValues } from '../../../../machines/advice/chart-values.ts';
import { type HelmRelease, type Platform, shell } from '../../../../machines/advice/platform.ts';
import { render } from '../../../../machines/advice/render.ts';
import { shellTable } from '../../../../machines/advice/shell.ts';
import {
  machine,
  option,
  type Step,
  setOptions,
  words,
} from '../../../../machines/advice/wording.ts';
import { optionNames } from '../../../../src/base/config/options.ts';
import { readFiles, readProjectFile } from '../../../architecture/project-files.ts';

const pod = { name: 'db-1', namespace: 'shop' };
const helm: HelmRelease = { kind: 'helm', pod, release: 'orders' };
const platforms: Readonly<Record<string, Platform>> = {
  shell,
  systemd: { kind: 'systemd', clusterName: 'events' },
  container: { kind: 'container', pod: null },
  pod: { kind: 'container', pod },
  helm,
};

/** A value for each parameter that some step requires. */
const placeholders = {
  name: 'NAME',
  names: ['peer-cert', 'peer-key'],
  nodes: 'NODES',
  value: 'VALUE',
  options: [option('restore-from')],
  args: ['ARGS'],
  text: 'TEXT',
  size: 3,
  verb: 'restart',
  after: '5m',
  timeout: '5m',
  version: '3.6',
  hosts: ['a', 'b'],
};
const steps: readonly Step[] = [
  ...Object.keys(shellTable).map((action) => ({ ...placeholders, action }) as Step),
  { action: 'run', args: ['recover'], on: ['db-0', 'db-2'] },
  { action: 'run-offline', args: ['reset'], on: ['db-2'] },
  { action: 'stop', on: 'every member', withEtcd: true },
  { action: 'enlarge-disk', of: 'db-2' },
  { action: 'replace-disk', of: 'db-2' },
  { action: 'add-nodes', count: 2 },
  { action: 'install-etcd', version: '3.6', restart: true },
  setOptions(option('tls-migration'), { without: true, oneAtATime: true }),
];
const helmText = steps.map((step) => render([step], helm)).join('\n');

test('every step has words on every platform', async () => {
  const entries = steps.map((step) => {
    const lines = Object.entries(platforms)
      .map(([name, platform]) => ({ name, text: render([step], platform) }))
      .filter(({ name, text }) => name === 'shell' || text !== render([step], shell))
      .map(({ name, text }) => `  ${name}: ${text || '(left out)'}\n`);
    return `${step.action}\n${lines.join('')}`;
  });
  const transcript = `A platform that is not listed has the words of the shell.\n\n${entries.join('')}`;
  expect(transcript).not.toMatch(/undefined|\[object/);
  await expect(transcript).toMatchFileSnapshot('transcript.txt');
});

test('advice for Helm names only values and pages that exist', () => {
  const defaults: unknown = parse(readProjectFile('docs/deploy/helm/e2d/values.yaml'));
  const named = helmText.match(/(?<![\w/-])[a-z]\w+\.[a-z]\w+/g) ?? [];
  expect(named).toContain('image.tag');
  for (const path of [...Object.values(chartValues), ...named]) {
    const value = path.split('.').reduce((section, key) => Object(section)[key], defaults);
    expect(value, path).toBeDefined();
  }
  for (const page of helmText.match(/docs\/\S+\.md/g) ?? []) {
    expect(readProjectFile(page)).not.toBe('');
  }
});

test('advice for Helm names no machine, systemd tool or flag of the daemon', () => {
  expect(helmText).not.toMatch(/machine|systemctl|journalctl|\$\(/);
  expect(optionNames.filter((name) => helmText.includes(`--${name}`))).toEqual([]);
});

test('advice does not name the options that the chart sets for each pod as values', () => {
  const naming = readFiles(/^(src|machines)\/.*\.ts$/).filter(({ text }) =>
    /\b(option|commandOption)\('(name|host|config|data-dir)'\)/.test(text),
  );
  expect(naming.map(({ path }) => path)).toEqual([]);
});

test('advice names only options that exist', () => {
  const named = readFiles(/^(src|machines)\/.*\.ts$/).flatMap(
    ({ text }) => text.match(/(?<=(?<![.\w])(option|commandOption)\(')[^']+/g) ?? [],
  );
  const known = new Set<string>(optionNames);
  expect(named).toContain('restore-from');
  expect([...named, ...Object.keys(chartValues)].filter((name) => !known.has(name))).toEqual([]);
});

test.each(Object.entries(platforms))("users' text stays as it is: %s", (_, platform) => {
  const text = `it's "$HOME"; --restore-from this machine. enlarge the disk\nE2D_HOST`;
  expect(render(words`${text} ${machine}`, platform)).toContain(text);
  const sentence = render([{ action: 'run', args: ['restore', text] }], platform);
  const line = sentence.slice('run "'.length, -1);
  const parsed = execFileSync('sh', ['-c', `printf '\\0%s' ${line}`], { encoding: 'utf8' });
  expect(parsed.split('\0').slice(-3)).toEqual(['e2d', 'restore', text]);
});

test('an action is capitalized only where a sentence starts, and a value never is', () => {
  const apply: Step = { action: 'apply-options' };
  expect(render(words`${apply}. ${option('restore-from')} is set, so ${apply}.`, helm)).toBe(
    'Upgrade the release. restoreFrom.url is set, so upgrade the release.',
  );
  expect(render(words`${apply}. ${apply}`, shell)).toBe('restart e2d. Restart e2d');
});
