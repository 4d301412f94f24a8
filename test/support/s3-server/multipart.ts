import { randomUUID } from 'node:crypto';
import { type MultipartUpload, newEtag, type UploadedPart } from './buckets.ts';
import {
  bucketOf,
  echoedChecksumHeaders,
  type Handler,
  headersToStore,
  isOnlyIfNone,
  receivedBody,
} from './operations.ts';
import { S3ErrorResponse, sendEmpty, sendXml, type XmlNode } from './s3-answer.ts';
import type { S3Request } from './s3-request.ts';

const MIN_PART_BYTES = 5 * 1024 * 1024;

function uploadId(request: S3Request): string {
  return request.query.get('uploadId') ?? '';
}

const create: Handler = (context) => {
  const { request, res } = context;
  const bucket = bucketOf(context);
  const id = randomUUID();
  bucket.uploads.set(id, {
    id,
    key: request.key,
    initiatedAt: context.now(),
    headers: headersToStore(request),
    parts: new Map(),
  });
  sendXml(res, 200, [
    'InitiateMultipartUploadResult',
    [
      ['Bucket', request.bucket],
      ['Key', request.key],
      ['UploadId', id],
    ],
  ]);
};

const uploadPart: Handler = async (context) => {
  const { request, res } = context;
  const bucket = bucketOf(context);
  bucket.upload(uploadId(request), request.key);
  const number = Number(request.query.get('partNumber'));
  if (!(number >= 1 && number <= 10_000)) throw new S3ErrorResponse(400, 'InvalidArgument');
  const checksumHeaders = echoedChecksumHeaders(context);
  const blob = await context.blobs.write(receivedBody(context));
  const upload = bucket.uploads.get(uploadId(request));
  if (upload === undefined) {
    blob.drop();
    throw new S3ErrorResponse(404, 'NoSuchUpload');
  }
  upload.parts.get(number)?.blob.drop();
  const part: UploadedPart = { etag: newEtag(), blob };
  upload.parts.set(number, part);
  sendEmpty(res, 200, { etag: part.etag, 'content-length': 0, ...checksumHeaders });
};

function chosenParts(xml: string, upload: MultipartUpload): readonly UploadedPart[] {
  const unescaped = xml.replaceAll('&quot;', '"').replaceAll('&#34;', '"');
  let previousNumber = 0;
  const parts = [...unescaped.matchAll(/<Part>(.*?)<\/Part>/gs)].map(([, text = '']) => {
    const number = Number(/<PartNumber>(\d+)</.exec(text)?.[1]);
    const part = upload.parts.get(number);
    if (part === undefined || part.etag !== /<ETag>(.*?)</.exec(text)?.[1]) {
      throw new S3ErrorResponse(400, 'InvalidPart', `part ${number}`);
    }
    if (number <= previousNumber) throw new S3ErrorResponse(400, 'InvalidPartOrder');
    previousNumber = number;
    return part;
  });
  if (parts.length === 0) throw new S3ErrorResponse(400, 'MalformedXML');
  const short = parts.slice(0, -1).find((part) => part.blob.sizeBytes < MIN_PART_BYTES);
  if (short !== undefined) throw new S3ErrorResponse(400, 'EntityTooSmall');
  return parts;
}

const complete: Handler = async (context) => {
  const { request, res } = context;
  const bucket = bucketOf(context);
  const onlyIfNone = isOnlyIfNone(context);
  const chunks: Buffer[] = [];
  for await (const chunk of receivedBody(context)) chunks.push(chunk);
  const upload = bucket.upload(uploadId(request), request.key);
  const parts = chosenParts(Buffer.concat(chunks).toString(), upload);
  const object = {
    key: upload.key,
    sizeBytes: parts.reduce((sum, part) => sum + part.blob.sizeBytes, 0),
    etag: newEtag(),
    modifiedAt: context.now(),
    headers: upload.headers,
    blobs: parts.map((part) => part.blob),
  };
  bucket.put(object, onlyIfNone);
  bucket.uploads.delete(upload.id);
  for (const part of upload.parts.values()) if (!parts.includes(part)) part.blob.drop();
  sendXml(res, 200, [
    'CompleteMultipartUploadResult',
    [
      ['Bucket', request.bucket],
      ['Key', request.key],
      ['ETag', object.etag],
    ],
  ]);
};

const abort: Handler = (context) => {
  bucketOf(context).abort(uploadId(context.request), context.request.key);
  sendEmpty(context.res, 204);
};

const list: Handler = (context) => {
  const prefix = context.request.query.get('prefix') ?? '';
  const uploads = [...bucketOf(context).uploads.values()]
    .filter((upload) => upload.key.startsWith(prefix))
    .map(
      (upload): XmlNode => [
        'Upload',
        [
          ['Key', upload.key],
          ['UploadId', upload.id],
          ['Initiated', upload.initiatedAt.toISOString()],
        ],
      ],
    );
  sendXml(context.res, 200, [
    'ListMultipartUploadsResult',
    [['Bucket', context.request.bucket], ['Prefix', prefix], ['IsTruncated', false], ...uploads],
  ]);
};

export const multipartHandlers = {
  CreateMultipartUpload: create,
  UploadPart: uploadPart,
  CompleteMultipartUpload: complete,
  AbortMultipartUpload: abort,
  ListMultipartUploads: list,
} satisfies Partial<Record<S3Request['operation'], Handler>>;
