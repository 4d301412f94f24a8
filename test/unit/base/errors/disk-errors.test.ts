import { writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { explainDiskError } from '../../../../src/base/errors/disk-errors.ts';

test('a full disk is reported with a remedy', async () => {
  const thrown = await writeFile('/dev/full', 'x').catch((error: unknown) => error);
  expect(explainDiskError(thrown)).toMatchObject({
    code: 'E2D_DISK',
    exit: 1,
    message: expect.stringContaining('ENOSPC'),
    remedy: 'Free space on that disk.',
  });
});

test('a denied port is not a disk error', () => {
  const denied = Object.assign(new Error('listen EACCES'), { code: 'EACCES', syscall: 'listen' });
  expect(explainDiskError(denied)).toBe(denied);
});
