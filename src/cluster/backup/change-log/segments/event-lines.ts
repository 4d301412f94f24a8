import { z } from 'zod';
import type {
  StoredEvent,
  StoredLease,
  StoredRevision,
} from '../../../../../machines/backup/change-log-segments.ts';
import { digestLength, type Proof } from '../../../../../machines/backup/digests.ts';
import { jsonOrNull } from '../../../../base/errors/json-or-null.ts';
import { type CommonLine, parseCommonLine } from './common-lines.ts';

/**
 * A segment is text with one JSON object per line. It has a header, then each revision followed by
 * its events, then a footer. A lease precedes the revision in which it appears, and a hash of all
 * keys is added periodically. A missing footer means that the segment is truncated. As in etcd's
 * own JSON, keys and values are base64 and lease IDs are strings.
 */
export const segmentVersion = 1;

/** A multiple of three, so that base64 pads only the last part. */
const valuePartBytes = 24 * 1024;

type Put = Extract<StoredEvent, { kind: 'put' }>;

const hash = z.string().regex(/^[0-9a-f]{64}$/);
const revision = z.int().positive();
const bytes = z.string().transform((text) => Buffer.from(text, 'base64'));

export const headerSchema = z.object({
  version: z.literal(segmentVersion),
  lineage: z.string().min(1),
  /** The ID of the change log's base snapshot. */
  snapshot: z.string().min(1),
  first: revision,
  /** The running hash of all events between the base snapshot and this segment. */
  before: hash,
});

export type SegmentHeader = Readonly<z.infer<typeof headerSchema>>;

export const proofSchema = z.object({
  first: z.int().nonnegative(),
  digests: z.string().refine(({ length }) => length % digestLength === 0),
  run: z.string().exactOptional(),
  since: z
    .object({
      revision: z.int().nonnegative(),
      hash,
      digest: z.string().length(digestLength).nullable(),
    })
    .exactOptional(),
}) satisfies z.ZodType<Proof>;

const footerSchema = z.object({
  last: revision,
  after: hash,
  events: z.int().positive(),
  proof: proofSchema.exactOptional(),
});

export type SegmentFooter = Readonly<z.infer<typeof footerSchema>>;

const leaseSchema = z.object({ lease: z.string(), grantedSeconds: z.int().nullable() });
const revisionSchema = z.object({
  revision,
  seenMs: z.int(),
  /** Set if the node was catching up. The revision was committed between this and `seenMs`. */
  fromMs: z.int().exactOptional(),
});
const putSchema = z.object({
  put: bytes,
  value: bytes,
  create: revision,
  version: revision,
  lease: z.string().exactOptional(),
});
const deleteSchema = z.object({ delete: bytes });

export type SegmentLine =
  | CommonLine
  | { readonly kind: 'lease'; readonly lease: StoredLease }
  | { readonly kind: 'hash' }
  | { readonly kind: 'footer'; readonly footer: SegmentFooter };

/** Keyed by the first field of a line. */
const lineSchemas: Readonly<Record<string, z.ZodType<SegmentLine>>> = {
  put: putSchema.transform(({ put: key, value, create: createRevision, version, lease }) => {
    const leaseField = lease === undefined ? {} : { leaseId: lease };
    const event = { kind: 'put', key, value, createRevision, version, ...leaseField } as const;
    return { kind: 'event', event } as const;
  }),
  delete: deleteSchema.transform(({ delete: key }) => {
    return { kind: 'event', event: { kind: 'delete', key } } as const;
  }),
  revision: revisionSchema.transform(({ revision, seenMs: toMs, fromMs = toMs }) => {
    return { kind: 'revision', revision, seen: { fromMs, toMs } } as const;
  }),
  lease: leaseSchema.transform(({ lease: id, grantedSeconds }) => {
    return { kind: 'lease', lease: { id, grantedSeconds } } as const;
  }),
  // Releases before 0.5.0 stored etcd's `HashKV`, which is ignored.
  hashOf: z.object({ hashOf: revision }).transform(() => ({ kind: 'hash' }) as const),
  last: footerSchema.transform((footer) => ({ kind: 'footer', footer }) as const),
};

/**
 * Parses a line after the header, between two offsets of text that was decoded as latin1. Returns
 * null if it is not in e2d's format.
 */
export function parseLine(text: string, start = 0, end = text.length): SegmentLine | null {
  return parseCommonLine(text, start, end) ?? parseWithSchema(text.slice(start, end));
}

function parseWithSchema(line: string): SegmentLine | null {
  const content = jsonOrNull(line);
  if (typeof content !== 'object' || content === null) return null;
  const [kind = ''] = Object.keys(content);
  const parsed = Object.hasOwn(lineSchemas, kind) ? lineSchemas[kind]?.safeParse(content) : null;
  return parsed?.success ? parsed.data : null;
}

/** Parses the first line. Returns null if it is not a header. */
export function parseHeader(line: Uint8Array): SegmentHeader | null {
  const parsed = headerSchema.safeParse(jsonOrNull(decodeLines(line)));
  return parsed.success ? parsed.data : null;
}

export function decodeLines(bytes: Uint8Array): string {
  return asBuffer(bytes).toString('latin1');
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Serializes an event, without a newline. The format must not change: the running hash uses it. */
export function eventLine(event: StoredEvent): string {
  const key = base64(event.key);
  if (event.kind === 'delete') return `{"delete":"${key}"}`;
  return `${beforeValue(key)}${base64(event.value)}${afterValue(event)}`;
}

/** Returns `eventLine` in parts. V8 frees short strings cheaply, but not those of a megabyte. */
export function eventLineParts(event: StoredEvent): Iterable<string> {
  const isLong = event.kind === 'put' && event.value.length > valuePartBytes;
  return isLong ? longLineParts(event) : [eventLine(event)];
}

function* longLineParts(event: Put): Generator<string> {
  yield beforeValue(base64(event.key));
  for (let at = 0; at < event.value.length; at += valuePartBytes)
    yield base64(event.value.subarray(at, at + valuePartBytes));
  yield afterValue(event);
}

function beforeValue(key: string): string {
  return `{"put":"${key}","value":"`;
}

function afterValue({ createRevision, version, leaseId }: Put): string {
  const lease = leaseId === undefined ? '' : `,"lease":"${leaseId}"`;
  return `","create":${createRevision},"version":${version}${lease}}`;
}

export function revisionLine({ revision, seen }: Pick<StoredRevision, 'revision' | 'seen'>) {
  const { fromMs, toMs: seenMs } = seen;
  return jsonLine({ revision, seenMs, ...(fromMs === seenMs ? {} : { fromMs }) });
}

export function leaseLine({ id: lease, grantedSeconds }: StoredLease): string {
  return jsonLine({ lease, grantedSeconds });
}

export function jsonLine(value: SegmentHeader | SegmentFooter | object): string {
  return `${JSON.stringify(value)}\n`;
}

function base64(bytes: Uint8Array): string {
  return asBuffer(bytes).toString('base64');
}
