import type { Page, PageRequest } from './list-pages.ts';
import type { S3Bucket } from './s3-bucket.ts';
import { storeError } from './store-error.ts';

const notAListingDetail = 'the response is not a listing; this may not be an S3 service';
const incompleteDetail = 'the response is incomplete';

/** Requests one page of a listing. `doing` is the end of "cannot ..." in an error. */
export async function listS3Page(
  bucket: S3Bucket,
  { prefix, from, token, pageSize, signal }: PageRequest,
  doing: string,
): Promise<Page> {
  const failure = (detail: string) => storeError('failed', { place: bucket.place, doing, detail });
  const start = token === undefined ? { StartAfter: from } : { ContinuationToken: token };
  const request = { Bucket: bucket.name, Prefix: prefix, MaxKeys: pageSize, ...start };
  const page = await bucket.call(
    doing,
    (options) => bucket.s3.listObjectsV2(request, options),
    signal,
  );
  // S1: a response from a captive portal or another service has neither field, and must not count
  // as an empty listing.
  if (!page.Name || page.IsTruncated === undefined) throw failure(notAListingDetail);
  const objects = (page.Contents ?? []).map(({ Key, Size = -1 }) => {
    if (Key === undefined || !Number.isSafeInteger(Size) || Size < 0)
      throw failure(incompleteDetail);
    return { key: Key, sizeBytes: Size };
  });
  const next = page.IsTruncated ? page.NextContinuationToken : null;
  if (next === undefined) throw failure(incompleteDetail);
  return { objects, token: next, isInDirectoryOrder: bucket.server.startsWith('SeaweedFS') };
}
