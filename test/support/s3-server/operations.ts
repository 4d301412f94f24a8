import type { ServerResponse } from 'node:http';
import type { Blobs } from './blobs.ts';
import {
  type Bucket,
  type BucketObject,
  type Buckets,
  newEtag,
  readObject,
  storageClassHeader,
} from './buckets.ts';
import { faultyDownload, faultyUpload } from './fault-streams.ts';
import type { Fault, S3Faults } from './faults.ts';
import { bodyOf } from './request-body.ts';
import { S3ErrorResponse, sendEmpty, sendXml } from './s3-answer.ts';
import { header, type S3Request } from './s3-request.ts';

export interface RequestContext {
  readonly request: S3Request;
  readonly res: ServerResponse;
  readonly fault: Fault;
  readonly faults: S3Faults;
  readonly buckets: Buckets;
  readonly blobs: Blobs;
  readonly now: () => Date;
}

export type Handler = (context: RequestContext) => Promise<void> | void;

export function bucketOf({ buckets, request }: RequestContext): Bucket {
  return buckets.get(request.bucket);
}

/** Returns the request body, with checksums verified and upload faults applied. */
export function receivedBody({ request, fault }: RequestContext): AsyncIterable<Buffer> {
  return faultyUpload(bodyOf(request), fault);
}

/** Checks whether the write is conditional on the object not existing. */
export function isOnlyIfNone({ request, faults }: RequestContext): boolean {
  const condition = header(request, 'if-none-match');
  if (condition === undefined || faults.ignoresConditions) return false;
  if (!faults.conditionalWrites) {
    throw new S3ErrorResponse(
      501,
      'NotImplemented',
      'A header you provided implies functionality that is not implemented',
    );
  }
  if (condition !== '*') throw new S3ErrorResponse(501, 'NotImplemented');
  return true;
}

/** Returns the checksum header that S3 echoes. Rejects an unsupported or missing checksum. */
export function echoedChecksumHeaders({ request, faults }: RequestContext): Record<string, string> {
  const name = 'x-amz-checksum-crc32';
  const sum = faults.ignoresCrc ? undefined : header(request, name);
  if (faults.requiresChecksum && (sum ?? header(request, 'content-md5')) === undefined) {
    throw new S3ErrorResponse(400, 'InvalidRequest', 'A checksum is required with Object Lock');
  }
  if (sum === undefined) return {};
  if (!faults.checksums)
    throw new S3ErrorResponse(400, 'InvalidArgument', `Unsupported header ${name}`);
  return { [name]: sum };
}

export function headersToStore(request: S3Request): Record<string, string> {
  return Object.fromEntries(
    Object.entries(request.incoming.headers).flatMap(([name, value]) =>
      typeof value === 'string' &&
      (/^x-amz-(meta|server-side-encryption|content-sha256)/.test(name) || name === 'content-type')
        ? [[name, value]]
        : [],
    ),
  );
}

const putObject: Handler = async (context) => {
  const bucket = bucketOf(context);
  const onlyIfNone = isOnlyIfNone(context);
  const checksumHeaders = echoedChecksumHeaders(context);
  const blob = await context.blobs.write(receivedBody(context));
  const object: BucketObject = {
    key: context.request.key,
    sizeBytes: blob.sizeBytes,
    etag: newEtag(),
    modifiedAt: context.now(),
    headers: headersToStore(context.request),
    blobs: [blob],
  };
  try {
    bucket.put(object, onlyIfNone);
  } catch (error) {
    blob.drop();
    throw error;
  }
  sendEmpty(context.res, 200, { etag: object.etag, 'content-length': 0, ...checksumHeaders });
};

interface Range {
  readonly start: number;
  readonly end: number;
}

function readRange(text: string | undefined, sizeBytes: number): Range | null {
  const parts = /^bytes=(\d*)-(\d*)$/.exec(text ?? '');
  if (parts === null) return null;
  const [, first = '', last = ''] = parts;
  const start = first === '' ? Math.max(0, sizeBytes - Number(last)) : Number(first);
  const end = first === '' || last === '' ? sizeBytes : Math.min(Number(last) + 1, sizeBytes);
  if (start >= sizeBytes || start >= end) throw new S3ErrorResponse(416, 'InvalidRange');
  return { start, end };
}

function drainOrClose(res: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      res.off('drain', end).off('close', end);
      resolve();
    };
    res.on('drain', end).on('close', end);
  });
}

const getObject: Handler = async (context) => {
  const { request, res, fault } = context;
  const object = bucketOf(context).object(request.key, request.query.get('versionId'));
  // The headers of an archived object stay readable.
  if (request.method === 'GET' && object.headers[storageClassHeader] === 'GLACIER')
    throw new S3ErrorResponse(403, 'InvalidObjectState');
  const ifMatch = header(request, 'if-match');
  if (ifMatch !== undefined && ifMatch !== object.etag)
    throw new S3ErrorResponse(412, 'PreconditionFailed');
  const sizeBytes = Math.min(object.sizeBytes, fault.truncateToBytes ?? object.sizeBytes);
  const range = readRange(header(request, 'range'), sizeBytes);
  const { start, end } = range ?? { start: 0, end: sizeBytes };
  res.writeHead(range === null ? 200 : 206, {
    ...object.headers,
    etag: object.etag,
    'accept-ranges': 'bytes',
    'last-modified': object.modifiedAt.toUTCString(),
    'content-length': end - start,
    ...(range === null ? {} : { 'content-range': `bytes ${start}-${end - 1}/${sizeBytes}` }),
  });
  res.flushHeaders();
  if (request.method === 'HEAD') {
    res.end();
    return;
  }
  const body = faultyDownload(readObject(object, start, end), fault, start);
  for await (const chunk of body) {
    if (res.destroyed) return;
    if (!res.write(chunk)) await drainOrClose(res);
  }
  res.end();
};

const deleteObject: Handler = (context) => {
  const { key, query } = context.request;
  const versionId = query.get('versionId');
  if (versionId === null) bucketOf(context).remove(key, context.now());
  else bucketOf(context).removeVersion(key, versionId);
  sendEmpty(context.res, 204);
};

const listBuckets: Handler = ({ res, buckets, now }) => {
  const all = buckets.names().map(
    (name) =>
      [
        'Bucket',
        [
          ['Name', name],
          ['CreationDate', now().toISOString()],
        ],
      ] as const,
  );
  sendXml(res, 200, ['ListAllMyBucketsResult', [['Buckets', all]]]);
};

export const objectHandlers = {
  ListBuckets: listBuckets,
  CreateBucket: ({ buckets, request, res }: RequestContext) => {
    buckets.create(request.bucket);
    sendEmpty(res, 200, { 'content-length': 0 });
  },
  HeadBucket: (context: RequestContext) => {
    bucketOf(context);
    sendEmpty(context.res, 200);
  },
  PutObject: putObject,
  GetObject: getObject,
  HeadObject: getObject,
  DeleteObject: deleteObject,
} satisfies Partial<Record<S3Request['operation'], Handler>>;
