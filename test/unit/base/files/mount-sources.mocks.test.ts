import { expect, test, vi } from 'vitest';
import { mountSourcesOf } from '../../../../src/base/files/mounts.ts';

const readFileSync = vi.hoisted(() => vi.fn());
vi.mock('node:fs', () => ({ readFileSync }));

test.each(['/pki/a.crt', '/pki/a.crt//deleted'])('a mounted file has the source %s', (root) => {
  readFileSync.mockReturnValue(
    `1 0 0:9 / / ro - overlay overlay ro\n2 1 8:1 ${root} /my\\040tls.crt ro - ext4 /dev/sda1 rw\n`,
  );
  expect(mountSourcesOf(['/my tls.crt', '/not-mounted'])).toEqual([root]);
});
