import { expect, onTestFinished, test, vi } from 'vitest';
import { readBackup } from '../../../../src/cli/snapshot/backup-history.ts';
import { BackupReader } from '../../../../src/cluster/backup/listing/backup-reader.ts';

test.each([
  [1_000, 0],
  [150_000, 1],
])('a listing that fails after %i ms prints %i notices', async (delayMs, notices) => {
  vi.useFakeTimers();
  const open = vi.spyOn(BackupReader, 'open');
  onTestFinished(() => {
    open.mockRestore();
    vi.useRealTimers();
  });
  open.mockReturnValue(
    new Promise((_, reject) => setTimeout(reject, delayMs, new Error('silent'))),
  );
  const err = vi.fn();
  const args = [{}, { terminal: { err } }] as unknown as Parameters<typeof readBackup>;
  await Promise.all([
    expect(readBackup(...args)).rejects.toThrow('silent'),
    vi.runAllTimersAsync(),
  ]);
  expect(err).toHaveBeenCalledTimes(notices);
});
