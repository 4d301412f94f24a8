import { describe, expect, test } from 'vitest';
import {
  toolFailure,
  toolFailureReason,
} from '../../../../../src/cluster/restore/offline/tool-failure.ts';

const exitResult = { code: 1, signal: null, stdout: '' };
const codeOf = (stderr: string, overrides = {}) =>
  toolFailure('/bin/etcdutl', '/tmp/s.db', { ...exitResult, ...overrides, stderr }).code;

describe('the tool’s error output', () => {
  test.each([
    ['info\trestoring\nError: invalid database\n', 'invalid database'],
    ['panic: freepages: failed to get all reachable pages\n', /^panic: freepages/],
    [
      'unexpected fault address 0x7f\nfatal error: fault\n[signal SIGBUS]\n',
      'it refers to missing pages',
    ],
    [
      'Error: expected sha256 [1 2 3], got [4 5 6]\n',
      'its content does not match its trailing SHA-256',
    ],
    ['', 'exit code 1'],
    [`Error: ${'x'.repeat(1_000)}`, /^x{199}…$/],
  ])('%j becomes one short message', (stderr, message) => {
    expect(toolFailureReason({ ...exitResult, stderr })).toMatch(message);
  });
});

describe('a failure of the tool', () => {
  test.each([
    ['Error: invalid database'],
    ['fatal error: fault'],
    ['panic: assertion failed: page 2: has unexpected type/flags: ffff'],
    ['Error: snapshot missing hash but --skip-hash-check=false'],
    ['Error: expected sha256 [1], got [2]'],
  ])('%j means that the snapshot is corrupt', (stderr) => {
    expect(codeOf(stderr)).toBe('E2D_SNAPSHOT_CORRUPT');
  });

  test.each([
    ['Error: write /var/lib/e2d/member/snap/db: no space left on device'],
    ['panic: write db: disk quota exceeded'],
    ['Error: open s.db: permission denied'],
    ['Error: cannot allocate memory'],
    ['fatal error: runtime: out of memory'],
    ['Error: unknown flag: --bump-revision'],
  ])('%j does not mean that the snapshot is corrupt', (stderr) => {
    expect(codeOf(stderr)).toBe('E2D_RESTORE_FAILED');
  });

  test('does not mean a corrupt snapshot if the tool was killed', () => {
    const killed = { code: null, signal: 'SIGKILL' };
    expect(codeOf('', killed)).toBe('E2D_RESTORE_FAILED');
  });
});
