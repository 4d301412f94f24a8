import { expect, test } from 'vitest';
import { SeedProgress } from '../../../../src/cli/commands/seed-progress.ts';

/** Returns what each seed prints, if a seed ends every four seconds. */
function printed(errIsTerminal, failures) {
  let [nowMs, text] = [0, ''];
  const err = (more) => {
    text += more;
  };
  const clock = { nowMs: () => nowMs };
  const progress = new SeedProgress(
    { total: failures.length, unit: 'seed' },
    { err, errIsTerminal },
    clock,
  );
  return failures.map((failure) => {
    [nowMs, text] = [nowMs + 4_000, ''];
    progress.add(failure);
    return text;
  });
}

test('a log gets each failure at once, and the progress every ten seconds', () => {
  expect(printed(false, [['Seed 1 fails:', 'why'], null, null, null, null])).toEqual([
    'Seed 1 fails:\nwhy\n',
    '',
    '3 of 5 seeds, 1 failed, about 8s left\n',
    '',
    '',
  ]);
});

test('a terminal has one progress line, which is cleared before a failure and at the end', () => {
  expect(printed(true, [null, ['Seed 2 fails:'], null])).toEqual([
    '\r\u001b[K1 of 3 seeds, 0 failed, about 8s left',
    '\r\u001b[KSeed 2 fails:\n2 of 3 seeds, 1 failed, about 4s left',
    '\r\u001b[K',
  ]);
});
