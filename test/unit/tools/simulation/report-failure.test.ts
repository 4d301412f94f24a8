import { describe, expect, test } from 'vitest';
import { failureLines, faultLines } from '../../../../src/tools/simulation/report-failure.ts';
import { scriptedResult, violation } from './scripted-result.ts';

describe('the report of a failing seed', () => {
  const failed = scriptedResult({
    seed: 41,
    size: 5,
    violations: [
      violation('S11', 'member 1a: it was removed while healthy'),
      violation('liveness', 'n2 hangs'),
    ],
    tail: ['   1.000s n1 one', '   2.000s n2 two'],
  });

  test('has the seed, each violation, the last transitions and the command to reproduce it', () => {
    expect(failureLines(failed)).toEqual([
      'Seed 41 (5 nodes) fails:',
      '  S11 at 12.3s: member 1a: it was removed while healthy',
      '  liveness at 12.3s: n2 hangs',
      'Last transitions:',
      '     1.000s n1 one',
      '     2.000s n2 two',
      'Reproduce it: npm run simulate -- --seed 41',
    ]);
  });

  test('has one line for each fault, in columns', () => {
    const lines = faultLines([
      { kind: 'pause-e2d', atMs: 1_250, forMs: 500, machines: [0], strength: 0.5 },
      { kind: 'message-duplication', atMs: 149_000, forMs: 60_000, machines: [2, 1], strength: 0 },
    ]);
    expect(lines).toEqual([
      '     1.3s for   0.5s  pause-e2d            0.50  n1',
      '   149.0s for  60.0s  message-duplication  0.00  n3, n2',
    ]);
  });

  test('has no fault lines if there were no faults', () => {
    expect(faultLines([])).toEqual([]);
  });
});
