import { describe, expect, test } from 'vitest';
import { fileStoreError } from '../../../../src/adapters/object-stores/directory/errors.ts';
import { storeError } from '../../../../src/adapters/object-stores/store-error.ts';

const operation = { place: 's3://b/p', doing: 'list "a/"' };

describe('a backup store error', () => {
  test('names the location, the operation and the cause', () => {
    const cause = new Error('connect ECONNREFUSED 127.0.0.1:9000.');
    const error = storeError('unreachable', { ...operation, cause });
    expect(error.message).toBe(
      'Backup store s3://b/p: cannot list "a/": no response (connect ECONNREFUSED ' +
        '127.0.0.1:9000).',
    );
    expect(error).toMatchObject({ code: 'E2D_STORE_UNREACHABLE', exit: 1, cause });
    expect(storeError('full', operation).message).toBe(
      'Backup store s3://b/p: cannot list "a/": no space left.',
    );
  });

  test('has a default remedy and cause text, which the caller can override', () => {
    expect(storeError('denied', operation).remedy).toContain('credentials');
    expect(storeError('denied', { ...operation, remedy: 'Ask.' }).remedy).toBe('Ask.');
    expect(
      storeError('denied', { ...operation, cause: new Error('x'), detail: 'y' }).message,
    ).toMatch(/\(y\)\.$/);
  });

  test.each([
    ['ENOSPC', 'FULL'],
    ['EDQUOT', 'FULL'],
    ['EACCES', 'DENIED'],
    ['EPERM', 'DENIED'],
    ['EROFS', 'DENIED'],
    ['ENOENT', 'MISSING'],
    ['EEXIST', 'EXISTS'],
    ['EIO', 'FAILED'],
    ['ESTALE', 'FAILED'],
    ['', 'FAILED'],
  ])('maps the system error %s to E2D_STORE_%s', (code, suffix) => {
    const cause = Object.assign(new Error('failed'), { code });
    expect(fileStoreError(cause, operation.place, operation.doing).code).toBe(
      `E2D_STORE_${suffix}`,
    );
  });

  test('suggests a systemd unit setting for a read-only file system', () => {
    const cause = Object.assign(new Error('failed'), { code: 'EROFS' });
    expect(fileStoreError(cause, operation.place, operation.doing).remedy).toContain(
      'ReadWritePaths=',
    );
  });

  test('is not wrapped a second time', () => {
    const error = storeError('full', operation);
    expect(fileStoreError(error, 'elsewhere', 'do it')).toBe(error);
  });
});
