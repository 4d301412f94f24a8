import { z } from 'zod';
import type { ClusterRecord } from '../../../machines/facts.ts';
import { fieldsOfLater } from '../../errors/fields-of-later.ts';
import { jsonOrNull } from '../../errors/json-or-null.ts';
import { namePattern } from '../../errors/shown.ts';
import type { CallOptions, EtcdEndpoint, KeyValue } from '../client/endpoint.ts';
import { clusterRecordKey } from './keys.ts';

/** Whatever stands there is announced to other nodes, logged and shown. */
const name = z.string().regex(namePattern);

/** Settings as the record and each member's identity hold them; the order of the fields counts. */
export const settingsSchema = z.object({
  flags: z.record(z.string().regex(/^[a-z][a-z0-9-]*$/), name),
  version: z
    .string()
    .regex(/^\d+\.\d+\.\d+$/)
    .exactOptional(),
  via: z.array(z.string().regex(/^\d+\.\d+\.\d+$/)).exactOptional(),
  restarts: z.record(z.string().regex(/^[0-9a-f]{1,16}$/), z.int().positive()).exactOptional(),
});

const clusterRecordSchema = z.object({
  lineage: name.min(1),
  requiredSize: z.int().positive(),
  wantedSize: z.int().positive().exactOptional(),
  formerSizes: z.array(z.int().positive()).exactOptional(),
  leaving: z
    .array(
      z.object({
        id: z.string().regex(/^[0-9a-f]{1,16}$/),
        name: name.min(1),
        mayReturn: z.literal(true).exactOptional(),
        isEnding: z.literal(true).exactOptional(),
      }),
    )
    .exactOptional(),
  edition: z.int().nonnegative().exactOptional(),
  settings: settingsSchema.exactOptional(),
  wantedSettings: settingsSchema.exactOptional(),
  parent: z
    .object({
      lineage: name.nullable(),
      snapshotId: name,
      revision: z.int().nonnegative(),
      replaces: name.exactOptional(),
      isByHand: z.literal(true).exactOptional(),
      leftBehind: name.exactOptional(),
    })
    .optional(),
  ancestors: z
    .array(z.object({ lineage: name, isGivenUp: z.literal(true).exactOptional() }))
    .max(16)
    .exactOptional(),
});

/** Returns the sizes that a cluster had, or was to have, before it has this one; none: nothing. */
export function withFormer(
  size: number,
  { requiredSize, wantedSize, formerSizes = [] }: Partial<ClusterRecord>,
): Pick<ClusterRecord, 'formerSizes'> {
  const all = [...formerSizes, requiredSize, wantedSize];
  const former = [...new Set(all)].filter((one) => one !== undefined && one !== size);
  return former.length === 0 ? {} : { formerSizes: former as number[] };
}

/**
 * Reads the cluster record. Null while the cluster has none: it was just formed, was not made by
 * e2d, or a client wrote something else there.
 */
export async function readClusterRecord(
  endpoint: EtcdEndpoint,
  options?: CallOptions & { readonly linearizable?: boolean },
): Promise<ClusterRecord | null> {
  const pair = await endpoint.get(clusterRecordKey, options);
  return pair === null ? null : parseClusterRecord(pair);
}

/**
 * Writes the record once: what is there already stays, and is returned if it is a record. It is
 * read first, for a full database refuses also a write that would not come to pass.
 */
export async function writeClusterRecord(
  endpoint: EtcdEndpoint,
  record: ClusterRecord,
  options?: CallOptions,
): Promise<ClusterRecord> {
  const known = await endpoint.get(clusterRecordKey, options);
  if (known !== null) return parseClusterRecord(known) ?? record;
  const value = JSON.stringify(record);
  const { succeeded, found } = await endpoint.transact(
    {
      conditions: [{ key: clusterRecordKey, createRevision: '0' }],
      success: [{ kind: 'put', key: clusterRecordKey, value }],
      failure: [{ kind: 'get', key: clusterRecordKey }],
    },
    options,
  );
  const present = found[0]?.[0];
  return succeeded || present === undefined ? record : (parseClusterRecord(present) ?? record);
}

/**
 * Writes the record anew when it is gone or something else stands in its place, and returns it.
 * Null while the record stands, and when somebody else wrote there at the same time.
 */
export async function renewClusterRecord(
  endpoint: EtcdEndpoint,
  record: ClusterRecord,
  isWrong: (standing: ClusterRecord) => boolean,
  options?: CallOptions,
): Promise<ClusterRecord | null> {
  const pair = await endpoint.get(clusterRecordKey, options);
  const standing = pair && parseClusterRecord(pair);
  if (standing !== null && !isWrong(standing)) return null;
  const { succeeded } = await endpoint.transact(
    {
      conditions: [{ key: clusterRecordKey, modRevision: pair?.modRevision ?? '0' }],
      success: [{ kind: 'put', key: clusterRecordKey, value: JSON.stringify(record) }],
    },
    options,
  );
  return succeeded ? record : null;
}

/** Returns the text of a record that takes the place of another one of the same cluster. */
export function nextRecord(record: ClusterRecord, before = ''): string {
  return JSON.stringify({ ...fieldsOfLater(before, clusterRecordSchema), ...record });
}

/**
 * Parses a cluster record. Null when the value is something else: that is as good as no record, and
 * is replaced by one.
 */
export function parseClusterRecord({ value }: Pick<KeyValue, 'value'>): ClusterRecord | null {
  const { data } = clusterRecordSchema.safeParse(jsonOrNull(value));
  if (data === undefined) return null;
  const { parent, ...record } = data;
  return parent === undefined ? record : { ...record, parent };
}
