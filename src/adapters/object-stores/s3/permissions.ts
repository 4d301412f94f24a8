import type { S3 } from '@aws-sdk/client-s3';
import { z } from 'zod';

/** The IAM action that authorizes each request. Several requests have no action of their own. */
const actions: Readonly<Record<string, string>> = {
  ListObjectsV2Command: 's3:ListBucket',
  ListObjectVersionsCommand: 's3:ListBucketVersions',
  ListMultipartUploadsCommand: 's3:ListBucketMultipartUploads',
  HeadObjectCommand: 's3:GetObject',
  GetObjectCommand: 's3:GetObject',
  PutObjectCommand: 's3:PutObject',
  CreateMultipartUploadCommand: 's3:PutObject',
  UploadPartCommand: 's3:PutObject',
  CompleteMultipartUploadCommand: 's3:PutObject',
  AbortMultipartUploadCommand: 's3:AbortMultipartUpload',
  DeleteObjectCommand: 's3:DeleteObject',
};

const inputSchema = z.object({
  Bucket: z.string(),
  Key: z.string().optional(),
  VersionId: z.string().optional(),
  Prefix: z.string().optional(),
});

/** S3 calls KMS for the client, and only its message shows that KMS denied the request. */
const kmsDenial = /perform: (kms:\w{1,64}) on resource: "?(arn:[\w-]+:kms:[\w:/-]{1,200})/;

const permissions = new WeakMap<Error, string>();

/** Records for each failed request which permission it needs. */
export function trackPermissions(s3: S3, region: string): void {
  s3.middlewareStack.add(
    (next, { commandName = '' }) =>
      (args) =>
        next(args).catch((error: unknown) => {
          const [action, input] = [actions[commandName], inputSchema.safeParse(args.input).data];
          const suffix = input?.VersionId === undefined ? '' : 'Version';
          if (error instanceof Error && action !== undefined && input !== undefined)
            permissions.set(error, `${action}${suffix} on ${resourceOf(input, region)}`);
          throw error;
        }),
    { step: 'initialize', name: 'trackPermissions' },
  );
}

/** Returns the permission that a failed request needs, as "ACTION on RESOURCE", if it is known. */
export function permissionOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  const [, action, key] = kmsDenial.exec(error.message) ?? [];
  return action === undefined ? permissions.get(error) : `${action} on ${key}`;
}

function resourceOf({ Bucket, Key, Prefix }: z.infer<typeof inputSchema>, region: string): string {
  const bucket = `arn:${partitionOf(region)}:s3:::${Bucket}`;
  if (Key !== undefined) return `${bucket}/${Key}`;
  return Prefix ? `${bucket} with the prefix "${Prefix}"` : bucket;
}

function partitionOf(region: string): string {
  if (region.startsWith('cn-')) return 'aws-cn';
  return region.startsWith('us-gov-') ? 'aws-us-gov' : 'aws';
}
