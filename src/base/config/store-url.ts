import { normalize } from 'node:path';
import { option } from '../../../machines/advice/wording.ts';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { E2dError } from '../errors/e2d-error.ts';
import { withoutUser } from '../errors/redact-text.ts';
import { truncateText } from '../errors/sanitize.ts';
import { say } from '../errors/say.ts';

/** A directory, or the original e2d's single snapshot file. */
export interface FileLocation {
  readonly kind: 'file';
  /** The path in the URL; a relative one starts at the working directory. */
  readonly path: string;
  /** The URL, for display. */
  readonly place: string;
}

export interface S3Location extends CloudLocation<'s3'> {
  /** The key at which the original e2d stores its snapshot for the same URL. */
  readonly singleKey: string;
  /** The endpoint of the service, when the URL names one; implies path style. */
  readonly endpoint: string | null;
  /** The signing region, if none is configured. */
  readonly regionHint: string | null;
  /** True for DigitalOcean Spaces, which has its own keys. */
  readonly isSpaces: boolean;
  /** From `?as-of=TIME`: the bucket is read as it was then. `place` has the time too. */
  readonly asOfMs?: number;
}

/** A bucket or an Azure container. */
export interface CloudLocation<Kind extends 'azblob' | 'gs' | 's3' = 'azblob' | 'gs'> {
  readonly kind: Kind;
  readonly bucket: string;
  /** The prefix of all keys in e2d's layout: '' or 'a/b', without slashes at the ends. */
  readonly prefix: string;
  /** The normalized URL, for display. */
  readonly place: string;
}

export type StoreLocation =
  FileLocation | S3Location | CloudLocation<'azblob'> | CloudLocation<'gs'>;

interface BucketNames {
  readonly pattern: RegExp;
  readonly remedy: string;
}

/** The valid bucket names for each URL scheme. */
const bucketNames = {
  s3: {
    pattern: /^(?!.*\.\.)(?!\d+\.\d+\.\d+\.\d+$)(?!xn--|sthree-)[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/,
    remedy: 'A bucket name has 3 to 63 lowercase letters, digits, dots and hyphens.',
  },
  gs: {
    pattern: /^(?!goog)[a-z0-9][a-z0-9._-]{1,220}[a-z0-9]$/,
    remedy: 'A bucket name has only lowercase letters, digits, dots, hyphens and underscores.',
  },
  azblob: {
    pattern: /^[a-z0-9](-?[a-z0-9]){2,62}$/,
    remedy: 'A container name has 3 to 63 lowercase letters, digits and single hyphens.',
  },
} satisfies Record<string, BucketNames>;

/** The original e2d's snapshot key when the URL names only a bucket. */
const DEFAULT_KEY = 'etcd.snapshot';
const SPACES_HOST = /^[a-z0-9-]+\.digitaloceanspaces\.com$/;
const SPACES_BUCKET_HOST = /^(.+)\.([a-z0-9-]+\.digitaloceanspaces\.com)$/;
/** Spaces accepts signatures for this region in every location. */
const SPACES_REGION = 'us-east-1';

/**
 * Parses a backup store URL such as `--snapshot-backup-url`. Throws `E2D_BAD_CONFIG` (exit 2). The
 * message omits the URL's user and query, because either may contain a secret.
 */
export function parseStoreUrl(text: string): StoreLocation {
  const [, address = text, time] = /^([^?#]*)\?as-of=([^&#]*)$/s.exec(text) ?? [];
  if (time === undefined || time.includes('@')) return parseAddress(text);
  const location = parseAddress(address);
  const urlError: UrlErrorFactory = (problem, remedy) => invalidUrlError(text, problem, remedy);
  if (location.kind !== 's3')
    throw urlError('cannot have the parameter as-of', 'It needs an S3 bucket with versioning.');
  const asOfMs = parseSecond(decode(time, urlError));
  if (asOfMs === null) {
    const remedy = 'Write a time with Z or an offset, such as ?as-of=2026-11-21T10:00:00Z.';
    throw urlError('has an invalid time in as-of', remedy);
  }
  return { ...location, asOfMs, place: `${location.place}?as-of=${utcSeconds(asOfMs)}` };
}

/** Returns the location without its `as-of`, to tell whether two URLs name one backup store. */
export function currentLocationOf(url: string): StoreLocation {
  return parseStoreUrl(url.replace(/\?as-of=.*/s, ''));
}

/** Parses a time with a zone, and drops fractions of a second. */
function parseSecond(text: string): number | null {
  const pattern = /^(\d{4}-\d\d-\d\d)(T\d\d:\d\d)(?:(:\d\d)(?:\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;
  const [, day, minute, second = '', zone] = pattern.exec(text) ?? [];
  if (day === undefined) return null;
  const timeMs = Date.parse(`${day}${minute}${second}${zone}`);
  // `Date.parse` turns February 30 into a day in March.
  return !Number.isNaN(timeMs) && utcSeconds(Date.parse(day)).startsWith(day) ? timeMs : null;
}

function parseAddress(text: string): StoreLocation {
  const parts = /^([a-z0-9]+):\/\/([^/?#]*)([^?#]*)(.*)$/s.exec(text);
  const [, scheme = '', host = '', path = '', rest = ''] = parts ?? [];
  const urlError: UrlErrorFactory = (problem, remedy) => invalidUrlError(text, problem, remedy);
  // A password may contain a slash, as AWS secret keys often do.
  if (host.includes('@') || (scheme !== 'file' && host.includes(':') && text.includes('@')))
    throw urlError('contains a user name', 'Pass credentials in environment variables or files.');
  if (rest !== '') {
    const hint = scheme === 's3' ? ' To read old versions, add only ?as-of=TIME.' : '';
    throw urlError('contains a query or a fragment', `Write ? as %3F and # as %23.${hint}`);
  }
  const decoded = decode(path, urlError);
  if (scheme === 'file') return fileLocation(decode(host, urlError) + decoded, urlError);
  if (scheme === 's3') return s3Location({ bucket: host, key: decoded }, urlError);
  if (scheme === 'gs' || scheme === 'azblob') {
    return { kind: scheme, ...bucketAt(scheme, { bucket: host, key: decoded }, urlError) };
  }
  if (scheme === 'https') return spacesLocation(host, decoded, urlError);
  throw urlError('is not supported');
}

type UrlErrorFactory = (problem: string, remedy?: string) => E2dError;

function fileLocation(rawPath: string, urlError: UrlErrorFactory): FileLocation {
  const path = normalize(rawPath).replace(/\/+$/, '');
  if (path === '' || path === '.') throw urlError('has no directory');
  return { kind: 'file', path, place: `file://${path}` };
}

interface BucketAndKey {
  readonly bucket: string;
  readonly key: string;
}

function bucketAt(
  scheme: keyof typeof bucketNames,
  { bucket, key }: BucketAndKey,
  urlError: UrlErrorFactory,
): Omit<CloudLocation, 'kind'> {
  if (bucket === '') throw urlError('has no bucket');
  const { pattern, remedy } = bucketNames[scheme];
  const shown = JSON.stringify(truncateText(bucket, 100));
  if (!pattern.test(bucket)) throw urlError(`has the invalid bucket name ${shown}`, remedy);
  const prefix = key.replace(/^\//, '').replace(/\/$/, '');
  if (prefix !== '' && prefix.split('/').some((part) => /^\.{0,2}$/.test(part)))
    throw urlError('has an empty, "." or ".." segment in its path', 'Remove that segment.');
  const place = [`${scheme}:/`, bucket, prefix].filter((part) => part !== '').join('/');
  return { bucket, prefix, place };
}

function s3Location(bucketAndKey: BucketAndKey, urlError: UrlErrorFactory): S3Location {
  const { prefix, ...at } = bucketAt('s3', bucketAndKey, urlError);
  return {
    kind: 's3',
    ...at,
    prefix,
    singleKey: prefix === '' ? DEFAULT_KEY : prefix,
    endpoint: null,
    regionHint: null,
    isSpaces: false,
  };
}

function spacesLocation(host: string, path: string, urlError: UrlErrorFactory): S3Location {
  if (!SPACES_HOST.test(host)) {
    const [, bucket, service] = SPACES_BUCKET_HOST.exec(host) ?? [];
    if (bucket !== undefined)
      throw urlError('has the bucket in the host name', `Use https://${service}/${bucket}${path}.`);
    throw urlError(
      'is not a DigitalOcean Spaces URL',
      say`For other S3-compatible services, use s3://bucket/path with ${option('s3-endpoint')}.`,
    );
  }
  const [, bucket = '', key = ''] = /^\/?([^/]*)(.*)$/s.exec(path) ?? [];
  const location = s3Location({ bucket, key }, urlError);
  const endpoint = `https://${host}`;
  const place = location.place.replace('s3:/', endpoint);
  return { ...location, endpoint, regionHint: SPACES_REGION, isSpaces: true, place };
}

function decode(text: string, urlError: UrlErrorFactory): string {
  let decoded: string;
  try {
    decoded = decodeURIComponent(text);
  } catch {
    throw urlError('has an invalid percent-encoding', 'Write a % as %25.');
  }
  if (/\p{Cc}/u.test(decoded)) throw urlError('contains a control character');
  return decoded;
}

function invalidUrlError(url: string, problem: string, remedy?: string): E2dError {
  const shown = withoutUser(url).replace(/\*\*\*@|[?#].*$/gs, '');
  return new E2dError(
    `The backup store URL ${JSON.stringify(truncateText(shown, 200))} ${problem}.`,
    {
      code: 'E2D_BAD_CONFIG',
      remedy:
        remedy ??
        'Use file:///directory, s3://bucket[/prefix], azblob://container[/prefix], ' +
          'gs://bucket[/prefix] or https://<region>.digitaloceanspaces.com/<bucket>.',
    },
  );
}
