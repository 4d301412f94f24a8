import { type BucketObject, compareKeys, storageClassHeader, type Version } from './buckets.ts';
import { bucketOf, type Handler } from './operations.ts';
import { sendXml, type XmlNode } from './s3-answer.ts';

/** A row of a listing: an object or a common prefix. */
type Row = { readonly key: string; readonly object: BucketObject | null };

function rowsOf(
  objects: readonly BucketObject[],
  prefix: string,
  delimiter: string,
): readonly Row[] {
  if (delimiter === '') return objects.map((object) => ({ key: object.key, object }));
  const rows = new Map<string, Row>();
  for (const object of objects) {
    const end = object.key.indexOf(delimiter, prefix.length);
    const key = end < 0 ? object.key : object.key.slice(0, end + delimiter.length);
    rows.set(key, { key, object: end < 0 ? object : null });
  }
  return [...rows.values()];
}

function nodeOf({ key, object }: Row): XmlNode {
  if (object === null) return ['CommonPrefixes', [['Prefix', key]]];
  return [
    'Contents',
    [
      ['Key', key],
      ['LastModified', object.modifiedAt.toISOString()],
      ['ETag', object.etag],
      ['Size', object.sizeBytes],
      ['StorageClass', object.headers[storageClassHeader] ?? 'STANDARD'],
    ],
  ];
}

const encode = (key: string) => Buffer.from(key).toString('base64url');
const decode = (token: string) => Buffer.from(token, 'base64url').toString();

export const listObjects: Handler = (work) => {
  const { query, bucket } = work.request;
  const prefix = query.get('prefix') ?? '';
  const token = query.get('continuation-token');
  const after = token === null ? (query.get('start-after') ?? '') : decode(token);
  const all = rowsOf(bucketOf(work).listed(prefix), prefix, query.get('delimiter') ?? '');
  const remaining = all.slice(all.findLastIndex((row) => compareKeys(row.key, after) <= 0) + 1);
  const size = Math.min(Number(query.get('max-keys') ?? 1000), work.faults.pageSize);
  const page = remaining.slice(0, size);
  const isTruncated = page.length < remaining.length;
  const last = page.at(-1)?.key ?? '';
  const next: readonly XmlNode[] = isTruncated ? [['NextContinuationToken', encode(last)]] : [];
  sendXml(work.res, 200, [
    'ListBucketResult',
    [
      ['Name', bucket],
      ['Prefix', prefix],
      ['KeyCount', page.length],
      ['MaxKeys', size],
      ['IsTruncated', isTruncated],
      ...next,
      ...page.map(nodeOf),
    ],
  ]);
};

function versionNode({ key, id, modifiedAt, object }: Version, isLatest: boolean): XmlNode {
  const fields: readonly XmlNode[] = [
    ['Key', key],
    ['VersionId', id],
    ['IsLatest', isLatest],
    ['LastModified', modifiedAt.toISOString()],
  ];
  if (object === null) return ['DeleteMarker', fields];
  return ['Version', [...fields, ['ETag', object.etag], ['Size', object.sizeBytes]]];
}

export const listVersions: Handler = (work) => {
  const { query, bucket } = work.request;
  const prefix = query.get('prefix') ?? '';
  const [afterKey, afterId] = [query.get('key-marker') ?? '', query.get('version-id-marker')];
  const all = bucketOf(work)
    .versions(prefix)
    .map((version, at, versions) => ({
      ...version,
      isLatest: versions[at - 1]?.key !== version.key,
    }));
  const marked = all.findIndex(({ key, id }) => key === afterKey && id === afterId);
  const remaining =
    marked < 0 ? all.filter(({ key }) => compareKeys(key, afterKey) > 0) : all.slice(marked + 1);
  const size = Math.min(Number(query.get('max-keys') ?? 1000), work.faults.pageSize);
  const page = remaining.slice(0, size);
  const last = page.length < remaining.length ? page.at(-1) : undefined;
  const next: readonly XmlNode[] =
    last === undefined
      ? []
      : [
          ['NextKeyMarker', last.key],
          ['NextVersionIdMarker', last.id],
        ];
  sendXml(work.res, 200, [
    'ListVersionsResult',
    [
      ['Name', bucket],
      ['Prefix', prefix],
      ['MaxKeys', size],
      ['IsTruncated', last !== undefined],
      ...next,
      ...page.map((version) => versionNode(version, version.isLatest)),
    ],
  ]);
};
