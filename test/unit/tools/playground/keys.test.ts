import { describe, expect, test } from 'vitest';
import { parseKeys } from '../../../../src/tools/playground/keys.ts';

const esc = '\u001b';

describe('keys', () => {
  test.each([
    ['3', { kind: 'select', index: 2 }],
    [`${esc}[A`, { kind: 'move', by: -1 }],
    [`${esc}OB`, { kind: 'move', by: 1 }],
    ['k', { kind: 'action', action: 'kill-etcd' }],
    ['K', { kind: 'action', action: 'kill-e2d' }],
    ['w', { kind: 'action', action: 'wipe' }],
    ['?', { kind: 'help' }],
    ['q', { kind: 'quit' }],
    ['\u0003', { kind: 'quit' }],
    ['0', { kind: 'other' }],
    [esc, { kind: 'other' }],
    [`${esc}[5~`, { kind: 'other' }],
  ])('%j', (text, key) => {
    expect(parseKeys(text)).toEqual([key]);
  });

  test('several keys can arrive at once', () => {
    expect(parseKeys(`2${esc}[Bp${esc}[Aq`).map(({ kind }) => kind)).toEqual([
      'select',
      'move',
      'action',
      'move',
      'quit',
    ]);
  });

  test('a truncated escape sequence does not swallow other keys', () => {
    expect(parseKeys(`q${esc}[`).map(({ kind }) => kind)).toEqual(['quit', 'other']);
  });
});
