import { describe, expect, test } from 'vitest';
import { parseStoreUrl } from '../../../../src/base/config/store-url.ts';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';

const s3 = {
  kind: 's3',
  bucket: 'backups',
  prefix: '',
  singleKey: 'etcd.snapshot',
  endpoint: null,
  regionHint: null,
  isSpaces: false,
  place: 's3://backups',
};
const spaces = {
  ...s3,
  endpoint: 'https://nyc3.digitaloceanspaces.com',
  regionHint: 'us-east-1',
  isSpaces: true,
  place: 'https://nyc3.digitaloceanspaces.com/backups',
};

describe('a backup store URL', () => {
  test.each([
    ['file://relative', 'relative'],
    ['file://relative/deep/', 'relative/deep'],
    ['file:///abs', '/abs'],
    ['file:///abs//x/./y/', '/abs/x/y'],
    ['file:///a%20b', '/a b'],
    ['file:///a@b/c', '/a@b/c'],
  ])('%s is a path', (url, path) => {
    expect(parseStoreUrl(url)).toEqual({ kind: 'file', path, place: `file://${path}` });
  });

  test.each([
    ['s3://backups', s3],
    ['s3://backups/', s3],
    ['s3://backups/p', { ...s3, prefix: 'p', singleKey: 'p', place: 's3://backups/p' }],
    [
      's3://backups/p/q.gz/',
      { ...s3, prefix: 'p/q.gz', singleKey: 'p/q.gz', place: 's3://backups/p/q.gz' },
    ],
    ['s3://backups/a%25b', { ...s3, prefix: 'a%b', singleKey: 'a%b', place: 's3://backups/a%b' }],
    ['s3://my.own-1', { ...s3, bucket: 'my.own-1', place: 's3://my.own-1' }],
    ['https://nyc3.digitaloceanspaces.com/backups', spaces],
    ['https://nyc3.digitaloceanspaces.com/backups/', spaces],
    [
      'https://nyc3.digitaloceanspaces.com/backups/p/q',
      { ...spaces, prefix: 'p/q', singleKey: 'p/q', place: `${spaces.place}/p/q` },
    ],
    [
      'gs://back_ups.example',
      { kind: 'gs', bucket: 'back_ups.example', prefix: '', place: 'gs://back_ups.example' },
    ],
    [
      'gs://backups/p/q/',
      { kind: 'gs', bucket: 'backups', prefix: 'p/q', place: 'gs://backups/p/q' },
    ],
    [
      'azblob://back-ups/p',
      { kind: 'azblob', bucket: 'back-ups', prefix: 'p', place: 'azblob://back-ups/p' },
    ],
  ])('%s is a bucket', (url, location) => {
    expect(parseStoreUrl(url)).toEqual(location);
  });

  test.each([
    ['', 'is not supported'],
    ['/var/backups', 'is not supported'],
    ['FILE:///x', 'is not supported'],
    ['ftp://bucket', 'is not supported'],
    ['gs://', 'has no bucket'],
    ['gs://Backups', 'invalid bucket name'],
    ['gs://backups/a//x', 'has an empty, "." or ".." segment'],
    ['azblob://back--ups', 'invalid bucket name'],
    ['azblob://back.ups', 'invalid bucket name'],
    ['http://nyc3.digitaloceanspaces.com/backups', 'is not supported'],
    ['https://example.com/backups', 'is not a DigitalOcean Spaces URL'],
    ['https://nyc3.digitaloceanspaces.com.example.com/backups', 'is not a DigitalOcean Spaces URL'],
    ['https://nyc3.digitaloceanspaces.com', 'has no bucket'],
    ['https://nyc3.digitaloceanspaces.com/', 'has no bucket'],
    ['https://backups.nyc3.digitaloceanspaces.com/p', 'has the bucket in the host name'],
    ['file://', 'has no directory'],
    ['file:///', 'has no directory'],
    ['file://a/..', 'has no directory'],
    ['file:///a%00b', 'contains a control character'],
    ['file:///a%b', 'has an invalid percent-encoding'],
    ['file:///a?b', 'contains a query'],
    ['s3://', 'has no bucket'],
    ['s3:///p', 'has no bucket'],
    ['s3://backups/../x', '".."'],
    ['s3://backups/a/%2E%2E/x', '".."'],
    ['s3://backups//x', 'has an empty, "." or ".." segment'],
    ['s3://backups/a//x', 'has an empty, "." or ".." segment'],
    ['s3://backups/a\nb', 'contains a control character'],
    ['s3://ab', 'invalid bucket name'],
    [`s3://${'a'.repeat(64)}`, 'invalid bucket name'],
    ['s3://Backups', 'invalid bucket name'],
    ['s3://back_ups', 'invalid bucket name'],
    ['s3://-backups', 'invalid bucket name'],
    ['s3://backups.', 'invalid bucket name'],
    ['s3://back..ups', 'invalid bucket name'],
    ['s3://192.168.5.4', 'invalid bucket name'],
    ['s3://xn--backups', 'invalid bucket name'],
    ['s3://backups:9000/x', 'invalid bucket name'],
  ])('%j is refused', (url, problem) => {
    const error = refusalOf(url);
    expect(error).toMatchObject({ code: 'E2D_BAD_CONFIG', exit: 2 });
    expect(error.message).toContain(problem);
    expect(error.remedy).not.toBe('');
  });

  test('suggests the correct URL when the bucket is in the host name', () => {
    expect(refusalOf('https://backups.nyc3.digitaloceanspaces.com/p').remedy).toBe(
      'Use https://nyc3.digitaloceanspaces.com/backups/p.',
    );
  });

  test.each([
    ['s3://id:hidden@backups/p'],
    ['https://id:hidden@nyc3.digitaloceanspaces.com/backups'],
    ['gs://id:hidden@backups'],
    ['id:hidden@backups'],
    ['s3://backups/p?key=hidden'],
    ['s3://backups/p#hidden'],
    ['nonsense?hidden\nhidden'],
  ])('%j is refused without showing its secret', (url) => {
    const { message, remedy } = refusalOf(url);
    expect(`${message} ${remedy}`).not.toContain('hidden');
    expect(message).toMatch(/backups|nonsense/);
  });
});

function refusalOf(url: string): E2dError {
  try {
    parseStoreUrl(url);
  } catch (error) {
    if (error instanceof E2dError) return error;
    throw error;
  }
  throw new Error(`${url} was taken`);
}
