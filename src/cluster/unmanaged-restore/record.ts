import { join } from 'node:path';
import { z } from 'zod';
import { readDatabaseEnd } from '../../adapters/etcd/data-dir/database-end.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import { nullIfMissing } from '../../base/files/missing.ts';
import { readText } from '../../base/files/text.ts';
import { refused } from '../recovery/refusals.ts';
import { readLocalOwner, retried } from './local-cluster.ts';
import { databaseOf, memberSchema, type UnmanagedMember } from './member.ts';

/** The directory in the data directory, and in a separate WAL directory, where a restore works. */
export const workName = '.e2d-restore';

/** In order. Each says what is complete. */
const stages = ['confirmed', 'stopped', 'cleared', 'installed', 'started', 'finished'] as const;
export type Stage = (typeof stages)[number];

const peerSchema = z.object({ name: z.string(), peerUrls: z.array(z.string()).readonly() });

/** A member's data that is not in use. It has this path in the data and in the WAL directory. */
const placeSchema = z.string().regex(/^(member\.[\w.-]+|\.e2d-restore\/\w+)$/);

const recordSchema = z.object({
  version: z.literal(1),
  /** A call-off is the same exchange of data in the other direction. */
  kind: z.enum(['restore', 'call-off']),
  stage: z.enum(stages),
  confirmedAt: z.string(),
  member: memberSchema,
  /** The manifests to withdraw, in two rounds. */
  manifests: z.object({
    controlPlane: z.array(z.string()).readonly(),
    etcd: z.array(z.string()).readonly(),
  }),
  /** The services that systemd stops together with etcd's unit. */
  dependents: z.array(z.string()).readonly(),
  /** The data to install, and its cluster. */
  incoming: placeSchema,
  clusterId: z.string(),
  /** For a call-off, the cluster that the restore created. */
  calledOff: z.string().optional(),
  /** The revision of the member's data when the restore was prepared. Absent if it was unknown. */
  revisionBefore: z.int().optional(),
  /** Where the data that it replaces goes. */
  outgoing: placeSchema,
  /** The data from before the restore. Null if there was none. */
  old: z.object({ place: placeSchema, clusterId: z.string().nullable() }).nullable(),
  own: peerSchema,
  members: z.array(peerSchema).readonly(),
  /** The old and the new members. */
  peers: z.array(peerSchema).readonly(),
  point: z.object({
    name: z.string(),
    keys: z.int(),
    finalRevision: z.int(),
    isKubernetes: z.boolean(),
  }),
  /** For each flag that selects the restore, the values that mean this one. */
  selectors: z.record(z.string(), z.array(z.string()).readonly()),
  /** The command for the other members. */
  command: z.string(),
});

/** A confirmed restore. It is written before anything stops, so that the command can continue. */
export type RestoreRecord = Readonly<z.infer<typeof recordSchema>>;

const pathOf = ({ dataDir }: UnmanagedMember) => join(dataDir, workName, 'restore.json');

export function hasReached({ stage }: RestoreRecord, wanted: Stage): boolean {
  return stages.indexOf(stage) >= stages.indexOf(wanted);
}

/** Tells whether no client has used the data of a restore, because it never got quorum. */
export async function isUnused(record: RestoreRecord | null): Promise<boolean> {
  if (record?.kind !== 'restore' || !hasReached(record, 'stopped')) return false;
  if (!hasReached(record, 'installed')) return true;
  if (record.stage === 'finished') return false;
  // etcd may have started before the record says so, for example by hand.
  const end = await readDatabaseEnd(databaseOf(record.member)).catch(() => null);
  return end?.revision === record.point.finalRevision;
}

/** A cluster that was wiped can pass its old revision, so only a recent confirmation counts. */
const maxConfirmationAgeMs = 10 * 60_000;

/** Tells whether etcd ran on after the confirmation, and may have lost or damaged its data since. */
export async function isOvertaken({ stage, member, revisionBefore, confirmedAt }: RestoreRecord) {
  if (stage !== 'confirmed' || revisionBefore === undefined) return false;
  if (systemClock.wallTime().getTime() - Date.parse(confirmedAt) > maxConfirmationAgeMs)
    return true;
  const end = await retried(() => readDatabaseEnd(databaseOf(member)));
  return end === null || end.revision < revisionBefore;
}

/** Reads the last restore of this member. Null if there is none, or if its data was lost since. */
export async function readRecord(member: UnmanagedMember): Promise<RestoreRecord | null> {
  const path = pathOf(member);
  const record = await readText(path)
    .then((text) => recordSchema.parse(JSON.parse(text)), nullIfMissing)
    .catch((cause) => {
      const why = cause instanceof z.ZodError ? 'it has an unknown format' : textOf(cause);
      throw refused(
        `Cannot read the record of an earlier restore in ${path}: ${why.replace(/\.$/, '')}.`,
        'Use the version of e2d that wrote it, or move the file away to start a new restore.',
      );
    });
  // A copy of the data directory has the record of the original.
  if (record === null || record.member.dataDir !== member.dataDir) return null;
  if (!hasReached(record, 'installed')) return record;
  return (await readLocalOwner(record.member))?.clusterId === record.clusterId ? record : null;
}

export async function writeRecord(record: RestoreRecord): Promise<RestoreRecord> {
  await writeFileAtomically(pathOf(record.member), `${JSON.stringify(record, null, 2)}\n`);
  return record;
}
