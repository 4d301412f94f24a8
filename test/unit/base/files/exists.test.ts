import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { exists } from '../../../../src/base/files/exists.ts';

test('a path that cannot be examined is an error, not a missing file (S1)', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'e2d-exists-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'file'), '');
  symlinkSync('loop', join(directory, 'loop'));
  expect(await exists(join(directory, 'file'))).toBe(true);
  expect(await exists(join(directory, 'missing'))).toBe(false);
  expect(await exists(join(directory, 'file', 'below'))).toBe(false);
  await expect(exists(join(directory, 'loop'))).rejects.toMatchObject({ code: 'ELOOP' });
});
