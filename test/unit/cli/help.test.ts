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
  const [, ...topics] = overviewHelp(commands).split(/"e2d help (?=[a-z]+"\))/);
  const all = topics.flatMap((topic) => {
    const about = commandsAbout(topic.split('"')[0] ?? '', commands);
    for (const { words } of about) expect(topic).toMatch(new RegExp(`^  .*\\b${words[0]}\\b`, 'm'));
    return about;
  });
  expect(new Set(all)).toEqual(new Set(commands));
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
