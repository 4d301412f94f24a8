import { expect, test } from 'vitest';
import { unknownReach } from '../../../../src/cli/usage/advice-commands.ts';
import { adviceTexts } from '../../../../src/cli/usage/advice-texts.ts';

function adviceFor(kind: string, bytes: number, compactedRevision: number): string {
  const report = {
    ...{ source: { kind: 'cluster' }, kubernetes: null, advice: [], compactedRevision },
    ...{ databaseBytes: bytes, largestMemberBytes: bytes, quotaBytes: 2 ** 31 },
    cause: { kind, bytes, name: null, likelyWriter: null },
  };
  return adviceTexts(report as never, unknownReach)
    .map(({ text }) => text)
    .join('\n');
}

test('an almost empty database needs no cleanup', () => {
  expect(adviceFor('live-data', 20_000, 0)).not.toContain('Lasting fix');
  expect(adviceFor('live-data', 20_000_000, 0)).toContain('Lasting fix');
});

test('a database that was never compacted needs compaction, even if most of it is free', () => {
  expect(adviceFor('free-pages', 8_000_000, 0)).toContain('auto-compaction-retention');
  expect(adviceFor('free-pages', 8_000_000, 5)).toContain('defragment after large deletions');
});
