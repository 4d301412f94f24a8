import { z } from 'zod';
import { S3ErrorResponse } from '../s3-server/s3-answer.ts';
import type { S3Operation, S3Request } from '../s3-server/s3-request.ts';

const oneOrMore = z.union([z.string().transform((one) => [one]), z.array(z.string())]);

/** The part of IAM's language that the mocks evaluate. Anything else fails to parse. */
export const statementsSchema = z.array(
  z.strictObject({
    Sid: z.string(),
    Effect: z.enum(['Allow', 'Deny']),
    Action: oneOrMore,
    Resource: oneOrMore,
    Condition: z.strictObject({ StringLike: z.record(z.string(), oneOrMore) }).optional(),
  }),
);

type Statements = z.infer<typeof statementsSchema>;
type ConditionKeys = Readonly<Record<string, string | null>>;

function isLike(text: string, patterns: readonly string[]): boolean {
  return patterns.some((pattern) => {
    const escaped = pattern.replace(/[.+^${}()|[\]\\]/g, '\\$&');
    return new RegExp(`^${escaped.replaceAll('*', '.*').replaceAll('?', '.')}$`).test(text);
  });
}

/** The IAM action of each S3 request, from the Amazon S3 API reference. */
const s3Actions: Readonly<Record<S3Operation, string>> = {
  ListBuckets: 'ListAllMyBuckets',
  CreateBucket: 'CreateBucket',
  HeadBucket: 'ListBucket',
  ListObjectsV2: 'ListBucket',
  ListObjectVersions: 'ListBucketVersions',
  ListMultipartUploads: 'ListBucketMultipartUploads',
  PutObject: 'PutObject',
  GetObject: 'GetObject',
  HeadObject: 'GetObject',
  DeleteObject: 'DeleteObject',
  CreateMultipartUpload: 'PutObject',
  UploadPart: 'PutObject',
  CompleteMultipartUpload: 'PutObject',
  AbortMultipartUpload: 'AbortMultipartUpload',
};

/** An IAM role. It denies every request that none of its statements allows. */
export class Role {
  /** Actions that a test takes away from the role. */
  readonly revoked = new Set<string>();
  readonly usedActions = new Set<string>();
  /** The requests that the statements do not allow, as "ACTION on RESOURCE". */
  readonly denials = new Set<string>();
  readonly #statements: Statements;

  constructor(statements: Statements) {
    this.#statements = statements;
  }

  allows(action: string, resource: string, keys: ConditionKeys = {}): boolean {
    const effects = this.effectsOn(action, resource, keys);
    return effects.includes('Allow') && !effects.includes('Deny');
  }

  /** Returns the effect of each statement that matches. */
  effectsOn(action: string, resource: string, keys: ConditionKeys = {}): readonly string[] {
    const matching = this.#statements.filter(
      ({ Action, Resource, Condition }) =>
        isLike(action, Action) &&
        isLike(resource, Resource) &&
        Object.entries(Condition?.StringLike ?? {}).every(([key, patterns]) => {
          const value = keys[key];
          return typeof value === 'string' && isLike(value, patterns);
        }),
    );
    return matching.map(({ Effect }) => Effect);
  }

  /** Decides a request, and records it. */
  authorizes(action: string, resource: string, keys: ConditionKeys = {}): boolean {
    if (this.revoked.has(action)) return false;
    const isAllowed = this.allows(action, resource, keys);
    const prefix = keys['s3:prefix'] ? ` with the prefix ${keys['s3:prefix']}` : '';
    if (isAllowed) this.usedActions.add(action);
    else this.denials.add(`${action} on ${resource}${prefix}`);
    return isAllowed;
  }

  /** For the `authorize` option of the S3 mock. */
  readonly authorizeS3 = (request: S3Request, exists: () => boolean): void => {
    const { operation, bucket, key, query } = request;
    const action = `s3:${s3Actions[operation]}${query.has('versionId') ? 'Version' : ''}`;
    const bucketArn = `arn:aws:s3:::${bucket}`;
    const hasPrefixKey = operation === 'ListObjectsV2' || operation === 'ListObjectVersions';
    const keys = hasPrefixKey ? { 's3:prefix': query.get('prefix') } : {};
    const isAllowed = this.authorizes(action, key === '' ? bucketArn : `${bucketArn}/${key}`, keys);
    // S3 admits that an object is missing only to a caller that may list the bucket.
    const hidesAbsence = action === 's3:GetObject' && !this.allows('s3:ListBucket', bucketArn);
    if (!isAllowed || (hidesAbsence && !exists())) throw new S3ErrorResponse(403, 'AccessDenied');
  };
}
