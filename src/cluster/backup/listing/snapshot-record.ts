import { z } from 'zod';
import type {
  RestoreTestRecord,
  SnapshotRecord,
} from '../../../../machines/backup/snapshot-record.ts';

const digest = z.string().regex(/^[0-9a-f]{64}$/);
const count = z.int().nonnegative();
const timeMs = count.max(Date.UTC(10_000, 0));
const content = z.object({ sizeBytes: count, sha256: digest });
const lineageEnd = z.object({ lineage: z.string(), snapshotId: z.string(), revision: count });

const replacedCluster = z.object({ clusterId: z.string(), endedByMs: timeMs });
const lostCluster = replacedCluster.extend({
  lineage: z.string().regex(/^[\w-]+$/),
  snapshotId: z.string().regex(/^[\w:-]+$/),
  revision: count,
  keys: count.nullable(),
  backedUpAtMs: timeMs,
});

export const memberSchema = z.object({
  id: z.string(),
  name: z.string(),
  peerUrls: z.array(z.string()),
  clientUrls: z.array(z.string()),
  learner: z.boolean(),
  machine: z.string().exactOptional(),
});

const retentionSchema = z.object({
  allMs: count,
  hourlyMs: count,
  dailyMs: count,
  count: z.int().positive().nullable(),
  prunesAncestors: z.boolean().exactOptional(),
});

export const snapshotRecordSchema = z.object({
  version: z.literal([1, 2]),
  id: z.string().min(1),
  takenAt: z.iso.datetime(),
  lineage: z.string().min(1),
  parent: z
    .object({
      lineage: z.string().nullable(),
      snapshotId: z.string(),
      revision: count,
      replaces: z.string().exactOptional(),
      /** Set for an offline "e2d snapshot restore". */
      isByHand: z.literal(true).exactOptional(),
      leftBehind: z.string().exactOptional(),
    })
    .nullable(),
  parentEnd: lineageEnd.exactOptional(),
  outlived: z.array(lineageEnd).exactOptional(),
  lineageSinceMs: z.int().exactOptional(),
  clusterId: z.string().exactOptional(),
  gossipLabel: z.string().nullable().exactOptional(),
  external: z
    .object({
      clusterId: z.string(),
      endpoints: z.array(z.string()),
      sequence: count,
      sinceMs: z.int().exactOptional(),
      clusterSinceMs: z.int().exactOptional(),
      series: z.object({ name: z.string(), sinceMs: z.int() }).exactOptional(),
    })
    .exactOptional(),
  dataLoss: z.object({ keys: count.nullable(), lost: z.array(lostCluster) }).exactOptional(),
  replacedClusters: z.array(replacedCluster).exactOptional(),
  followsRestore: z.literal(true).exactOptional(),
  revision: count,
  revisionAtMost: count.exactOptional(),
  raftTerm: count,
  raftIndex: count,
  ordinal: count.default(0),
  contradiction: z
    .object({
      snapshotId: z.string().regex(/^[\w:-]+$/),
      hasMajority: z.boolean(),
      isRevert: z.boolean(),
      isDisputed: z.boolean(),
      awaitsAnswers: z.literal(true).exactOptional(),
    })
    .exactOptional(),
  isUnconfirmed: z.literal(true).exactOptional(),
  members: z.array(memberSchema),
  requiredSize: z.int().positive(),
  /** A fingerprint of etcd's users and roles. */
  usersMark: z.string().exactOptional(),
  settings: z.object({ flags: z.record(z.string(), z.string()) }).exactOptional(),
  etcdVersion: z.string(),
  e2dVersion: z.string(),
  stored: content,
  content,
  compression: z.enum(['gzip', 'brotli', 'none']),
  encryptionKeyId: z.string().nullable(),
  encryptsAfter: z.string().exactOptional(),
  digests: z.string().exactOptional(),
  hashKv: z.object({ revision: count, compactRevision: z.int(), hash: count }).nullable(),
  retention: retentionSchema,
  trigger: z.enum(['interval', 'request', 'before-change', 'after-restore']),
}) satisfies z.ZodType<SnapshotRecord>;

const storedRestoreTestSchema = z.object({
  version: z.literal(1),
  provenAt: z.iso.datetime(),
  outcome: z.enum(['proven', 'failed']),
  sentence: z.string(),
  keys: count.nullable(),
  revision: count.nullable(),
  verifiedRevision: count.nullable().exactOptional(),
  rtoMs: count.nullable(),
  measured: z
    .object({
      snapshotBytes: count,
      revisions: count,
      changeBytes: count,
      unpacked: z.object({ snapshotBytes: count, changeBytes: count }).exactOptional(),
      replayMs: count,
      isBuilt: z.literal(true).exactOptional(),
    })
    .exactOptional(),
  etcdVersion: z.string(),
  withoutChanges: z.string().exactOptional(),
  isInconclusive: z.literal(true).exactOptional(),
});

export const restoreTestSchema = storedRestoreTestSchema.transform(
  ({ isInconclusive, ...result }): RestoreTestRecord =>
    isInconclusive ? { ...result, outcome: 'inconclusive' } : result,
);

/**
 * Converts a restore test result to its stored form. Older versions know only two outcomes, and
 * reject any other.
 */
export function toStoredRestoreTest({
  outcome,
  ...result
}: RestoreTestRecord): z.infer<typeof storedRestoreTestSchema> {
  return outcome === 'inconclusive'
    ? { ...result, outcome: 'proven', isInconclusive: true }
    : { ...result, outcome };
}
