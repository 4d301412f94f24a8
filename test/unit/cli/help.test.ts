import { expect, test } from 'vitest';
import { commands } from '../../../src/cli/commands.ts';
import { commandHelp, commandsAbout, firstHelp } from '../../../src/cli/help.ts';

test('the example flag for variables and config keys belongs to the command', () => {
  const shown = commands.flatMap(({ words, flags, ...more }) => {
    const [, name] =
      /key of the --config file:\s+--([a-z0-9-]+)/.exec(commandHelp({ words, flags, ...more })) ??
      [];
    return name === undefined ? [] : [{ words: words.join(' '), name, isKnown: name in flags }];
  });
  expect(shown.length).toBeGreaterThan(5);
  expect(shown.filter(({ isKnown }) => !isKnown)).toEqual([]);
});

test('the top-level help fits on one screen and lists every command', () => {
  const lines = firstHelp(commands).split('\n');
  // The empty last line is for the shell prompt.
  expect(lines.length).toBeLessThanOrEqual(24);
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(80);
  const [, ...topics] = firstHelp(commands).split(/"e2d help (?=[a-z]+"\))/);
  const all = topics.flatMap((topic) => {
    const about = commandsAbout(topic.split('"')[0] ?? '', commands);
    for (const { words } of about) expect(topic).toMatch(new RegExp(`^  .*\\b${words[0]}\\b`, 'm'));
    return about;
  });
  expect(new Set(all)).toEqual(new Set(commands));
});
