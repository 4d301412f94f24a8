import { expect, test } from 'vitest';
import { commandLineWith } from '../../../../src/cli/output/command-line.ts';
import { findCommand, parseInvocation } from '../../../../src/cli/run-cli.ts';

test.each([
  [
    'restore latest --data-dir=/a\\ b --lineage old',
    "e2d restore latest --data-dir '/a b' --yes --lineage new",
  ],
  [
    'restore latest --dry-run --aws-secret-key hunter2',
    'e2d restore latest --dry-run --aws-secret-key ... --yes --lineage new',
  ],
])('prints the full command line for copying: %s', (line, expected) => {
  const words = line.split(/(?<!\\) /).map((word) => word.replace('\\ ', ' '));
  const command = findCommand(words);
  if (command === undefined) throw new Error('there is no such command');
  const call = parseInvocation(command, words.slice(command.words.length));
  expect(commandLineWith('--yes --lineage new', { command, ...call })).toBe(expected);
});
