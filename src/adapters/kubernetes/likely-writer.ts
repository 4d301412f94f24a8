import { z } from 'zod';
import type { WriteTimeRange } from '../../../machines/backup/change-log-segments.ts';
import { decodeCbor } from './cbor.ts';
import { CBOR_PREFIX, type KubernetesObject, PROTOBUF_PREFIX } from './decode.ts';
import { decodeManagedFields } from './protobuf.ts';

const entriesSchema = z.array(
  z.object({
    manager: z.string().default(''),
    time: z.string().nullish(),
    subresource: z.string().optional(),
  }),
);
const objectSchema = z.object({ metadata: z.object({ managedFields: entriesSchema }) });

/** The API server allows no longer name, but any client of etcd can store one. */
const maxNameLength = 128;
/** Allows for times in whole seconds, a slow request, and some difference between the clocks. */
const maxAgeMs = 10_000;
/** If a write has left the managers as they were, it is theirs only if it came in the same second. */
const maxUnchangedAgeMs = 2_000;

/** The managers with the newest time in an object's `managedFields`. It has whole seconds. */
export interface LastManagers {
  readonly atMs: number;
  /** One for each entry, so a name can repeat. */
  readonly names: readonly string[];
}

/** Returns null for a value that is encrypted, damaged, or not an object with managers. */
export function lastManagersOf(value: Uint8Array): LastManagers | null {
  return newestOf(entriesOf(value));
}

/** Returns the last managers of a decoded object's status, and those of its other fields. */
export function managersOf(object: KubernetesObject) {
  const entries = objectSchema.safeParse(object).data?.metadata.managedFields ?? [];
  return {
    ofStatus: newestOf(entries.filter(({ subresource }) => subresource === 'status')),
    ofContent: newestOf(entries.filter(({ subresource }) => subresource !== 'status')),
  };
}

function newestOf(entries: z.infer<typeof entriesSchema>): LastManagers | null {
  let last: { atMs: number; names: string[] } | null = null;
  for (const { manager, time } of entries) {
    const atMs = Date.parse(time ?? '');
    if (manager === '' || Number.isNaN(atMs)) continue;
    if (last === null || atMs > last.atMs) last = { atMs, names: [] };
    if (atMs === last.atMs) last.names = last.names.concat(manager.slice(0, maxNameLength));
  }
  return last;
}

/**
 * Names the client that probably made a write, from the managers after it and, if they are known,
 * before it. The name is the client's own text.
 */
export function likelyWriter(
  after: LastManagers | null,
  before: LastManagers | null,
  seen: WriteTimeRange,
): string | null {
  if (after === null) return null;
  const isNewer = before !== null && after.atMs > before.atMs;
  // Some writes leave `managedFields` as they are, which must not blame the previous writer.
  if (!isNewer && after.atMs < seen.fromMs - maxAgeMs) return null;
  const earlier = before?.atMs === after.atMs ? before.names : [];
  const joined = after.names.filter((name) => !earlier.includes(name));
  if (joined.length === 0 && after.atMs < seen.fromMs - maxUnchangedAgeMs) return null;
  return [...new Set(joined.length > 0 ? joined : after.names)].sort().join(' or ');
}

/** A period can have millions of writes, so a protobuf object is not decoded as a whole. */
function entriesOf(value: Uint8Array): z.infer<typeof entriesSchema> {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  const start = bytes.toString('latin1', 0, PROTOBUF_PREFIX.length);
  try {
    if (start === PROTOBUF_PREFIX)
      return entriesSchema.parse(decodeManagedFields(bytes.subarray(start.length)));
    if (!bytes.includes('managedFields')) return [];
    const object = start.startsWith(CBOR_PREFIX) ? decodeCbor(bytes) : JSON.parse(bytes.toString());
    return objectSchema.parse(object).metadata.managedFields;
  } catch {
    // Applications may store anything in etcd, so a value that does not decode is not an error.
    return [];
  }
}
