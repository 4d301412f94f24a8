import { createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import type { PutObjectCommandInput } from '@aws-sdk/client-s3';
import { withRetries } from './retry.ts';
import type { ChecksumKind, S3Bucket } from './s3-bucket.ts';
import { failureOf, isConflict } from './s3-errors.ts';

export interface ChecksumHeader {
  readonly ChecksumCRC32?: string | undefined;
  readonly ContentMD5?: string;
}

export function checksumHeader(kind: ChecksumKind, body: Buffer): ChecksumHeader {
  if (kind === 'md5') return { ContentMD5: createHash('md5').update(body).digest('base64') };
  const sum = Buffer.alloc(4);
  sum.writeUInt32BE(crc32(body));
  return { ChecksumCRC32: sum.toString('base64') };
}

/** A service that has verified a CRC-32 repeats it in its response. */
export function isConfirmed(sent: ChecksumHeader, response: ChecksumHeader): boolean {
  return sent.ChecksumCRC32 !== undefined && response.ChecksumCRC32 === sent.ChecksumCRC32;
}

/** Any server may answer 200, but only one that stored the object returns its ETag. */
export function requireEtag({ ETag }: { readonly ETag?: string | undefined }): void {
  if (ETag === undefined) throw Object.assign(new Error(), { name: 'ResponseWithoutETag' });
}

export interface Put extends Pick<PutObjectCommandInput, 'Metadata' | 'IfNoneMatch'> {
  readonly Key: string;
  readonly Body: Buffer;
}

/**
 * Writes an object in one request, always with a checksum: a bucket with object lock requires one.
 * Resolves to whether the service confirmed the checksum. Rejects as the SDK does.
 */
export async function putObject(bucket: S3Bucket, put: Put, signal: AbortSignal): Promise<boolean> {
  const send = (kind: ChecksumKind) =>
    putWithChecksum(bucket, { ...put, checksum: checksumHeader(kind, put.Body) }, signal);
  if (bucket.checksum !== null) return send(bucket.checksum);
  let isVerified: boolean;
  try {
    isVerified = await send('crc32');
  } catch (error) {
    const { status } = failureOf(error);
    if (status !== 400 && status !== 501) throw error;
    isVerified = await send('md5');
  }
  bucket.checksum = isVerified ? 'crc32' : 'md5';
  return isVerified;
}

/** As `putObject`, with the given checksum. Retries a conflict with another write, as AWS asks. */
export async function putWithChecksum(
  bucket: S3Bucket,
  { checksum, ...put }: Put & { readonly checksum: ChecksumHeader },
  signal: AbortSignal,
): Promise<boolean> {
  const request = { Bucket: bucket.name, ...bucket.encryption, ...put, ...checksum };
  const send = () => bucket.send((options) => bucket.s3.putObject(request, options), signal);
  const response = await withRetries(send, { signal, mayPass: isConflict });
  requireEtag(response);
  return isConfirmed(checksum, response);
}
