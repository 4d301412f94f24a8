import { expect, test } from 'vitest';
import { options } from '../../../src/base/config/options.ts';
import { commands } from '../../../src/cli/commands.ts';
import { commonFlags } from '../../../src/cli/common-flags.ts';
import { commandHelp, commandsAbout, groupsOf, overviewHelp } from '../../../src/cli/help.ts';

test('the example flag for variables and config keys belongs to the command', () => {
  const shown = commands.flatMap(({ words, flags, ...more }) => {
    const [, name] =
      /--config\s+file:\s+--([a-z0-9-]+)/.exec(commandHelp({ words, flags, ...more })) ?? [];
    return name === undefined ? [] : [{ words: words.join(' '), name, isKnown: name in flags }];
  });
  expect(shown.length).toBeGreaterThan(5);
  expect(shown.filter(({ isKnown }) => !isKnown)).toEqual([]);
});

test('the top-level help fits on one screen and lists every command', () => {
  const lines = overviewHelp(commands).split('\n');
  // The empty last line is for the shell prompt.
  expect(lines.length).toBeLessThanOrEqual(24);
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(80);
  const described = lines.flatMap((line) => /^ {2}([a-z]+) {2,}\w+/.exec(line)?.[1] ?? []);
  const named = lines.flatMap((line) => {
    const [, topic = '', list] = /^ {2}e2d help (\w+) +(.*)/.exec(line) ?? [];
    const names = list?.split(', ') ?? [];
    const about = commandsAbout(topic, commands).map(({ words }) => words[0]);
    expect(about).toEqual(expect.arrayContaining(names));
    return names;
  });
  const firstWords = new Set(commands.map(({ words }) => words[0]));
  expect([...described, ...named, 'ctl'].sort()).toEqual([...firstWords].sort());
});

test.each(['status', 'restore'])('the top-level help offers e2d %s for any etcd', (name) => {
  expect(overviewHelp(commands).split('For a cluster that e2d runs')[0]).toContain(`\n  ${name} `);
});

test.each(['backup', 'usage'])('the top-level help describes e2d %s', (name) => {
  const command = commands.find(({ words }) => words[0] === name);
  expect(overviewHelp(commands)).toContain(`  ${name.padEnd(10)}  ${command?.summary}\n`);
});

test.each([
  ['ctl', 'etcd-manager'],
  ['etcd backup', 'CKE'],
  ['etcd local-backup', 'CKE'],
])('e2d %s is labelled as being for %s users', (name, tool) => {
  const command = commands.find(({ words }) => words.join(' ') === name);
  expect(command?.summary).toMatch(new RegExp(`^for ${tool} users; `));
  expect(overviewHelp(commands)).toMatch(new RegExp(`For ${tool} users: [^.]*${name}[,.]`));
});

function flagsOf(name: string) {
  return { ...commands.find(({ words }) => words.join(' ') === name)?.flags, ...commonFlags };
}

test.each([
  ['simulate', ['Options', 'Global options']],
  ['inspect', ['Options', 'Node selection', 'Remote node', 'Global options']],
  ['snapshot delete', ['Options', 'Backup store', 'Node selection', 'Global options']],
])('the help of %s lists its own flags first and shared ones by purpose', (name, headings) => {
  expect(groupsOf(flagsOf(name)).map(([heading]) => heading)).toEqual(headings);
});

test('a node option is described for the command that reuses it', () => {
  const texts = ['run', 'gossip-key derive', 'snapshot list', 'etcd user-add'].map(
    (name) => flagsOf(name)['ca-key']?.help,
  );
  expect(new Set(texts).size).toBe(texts.length);
});

test('a flag under a shared heading has the same description in every command', () => {
  const shared = commands
    .filter(({ flags }) => flags !== options)
    .flatMap(({ flags }) => Object.entries(flags))
    .filter(([, { group }]) => group !== undefined);
  const places = shared.map(([name, { group }]) => `${group} ${name}`);
  const texts = shared.map(([name, { group, help }]) => `${group} ${name} ${help}`);
  expect(new Set(texts).size).toBe(new Set(places).size);
});
