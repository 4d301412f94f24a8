import { expect, test } from 'vitest';
import { shellWords } from '../../../machines/shell-quote.ts';
import { awkwardTexts, wordsInShell } from '../../support/awkward-text.ts';

test('sh reads each quoted word back, and the line has only printable characters', () => {
  const words = [...Object.values(awkwardTexts), '', '~', '~/a', '#', '-\t%s\\n', '\n\n', "'\t1"];
  const line = shellWords(words);
  expect(line).not.toMatch(/[\p{Cc}\p{Cf}]/u);
  expect(wordsInShell(line)).toEqual(words);
});

test('ordinary words are not quoted', () => {
  const words = ['e2d', '--data-dir=/var/lib/e2d', 'http://n1:2380,n2', 'ID@12', 'my_node-1.a'];
  expect(shellWords(words)).toBe(words.join(' '));
});
