import { join } from 'node:path';
import { z } from 'zod';
import type { Identity } from '../../../../machines/facts.ts';
import { explainDiskError } from '../../../base/errors/disk-errors.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { unknownStoredFields } from '../../../base/errors/unknown-stored-fields.ts';
import { writeFileAtomically } from '../../../base/files/atomic-file.ts';
import { checksumSchema, settingsSchema } from '../e2d-keys/cluster-record.ts';
import { ensureDataDir } from './ensure-data-dir.ts';
import { readSmallFile } from './small-file.ts';

const text = z.string().min(1);
const etcdId = z.string().regex(/^[0-9a-f]{1,16}$/);

const bootstrapPlan = z.object({
  id: text,
  coordinator: text,
  members: z.array(z.object({ nodeId: text, name: text, peerUrl: text })).min(1),
  snapshot: z
    .object({
      id: text,
      sha256: z.string().regex(/^[0-9a-f]{64}$/),
      revision: z.int().nonnegative(),
      replaces: text.exactOptional(),
      successor: text.exactOptional(),
      isRebuild: z.literal(true).exactOptional(),
      logEnd: z
        .object({ term: z.int(), index: z.int(), revision: z.int().exactOptional() })
        .exactOptional(),
      isOrdered: z.literal(true).exactOptional(),
      isByHand: z.literal(true).exactOptional(),
      leftBehind: text.exactOptional(),
      jumps: z.int().nonnegative().exactOptional(),
      copy: z.object({ etcdVersion: text, ofRevision: z.int().nonnegative() }).exactOptional(),
    })
    .exactOptional(),
});

/** The fields are documented at `Identity`. Their names are stored, so they cannot change. */
const identitySchema = z.object({
  nodeId: text,
  name: text,
  peerUrl: text,
  movedFrom: text.exactOptional(),
  mayBeCopy: z.literal(true).exactOptional(),
  withstood: z.array(text).readonly().exactOptional(),
  requiredSize: z.int().positive(),
  wantedSize: z.int().positive().exactOptional(),
  formerSizes: z.array(z.int().positive()).readonly().exactOptional(),
  leaving: z
    .array(
      z.object({
        id: etcdId,
        name: text,
        mayReturn: z.literal(true).exactOptional(),
        isEnding: z.literal(true).exactOptional(),
        downTo: z.int().positive().exactOptional(),
        isSurplus: z.literal(true).exactOptional(),
      }),
    )
    .readonly()
    .exactOptional(),
  edition: z.int().nonnegative().exactOptional(),
  settings: settingsSchema.exactOptional(),
  wantedSettings: settingsSchema.exactOptional(),
  etcdChecksums: z.array(checksumSchema).readonly().exactOptional(),
  memberId: etcdId.nullable(),
  clusterId: etcdId.nullable(),
  lineage: text.nullable(),
  parentLineage: text.exactOptional(),
  parent: z
    .object({
      lineage: text.nullable(),
      snapshotId: z.string(),
      revision: z.int().nonnegative(),
      replaces: text.exactOptional(),
      isByHand: z.literal(true).exactOptional(),
      leftBehind: text.exactOptional(),
    })
    .exactOptional(),
  ancestors: z
    .array(z.object({ lineage: text, isGivenUp: z.literal(true).exactOptional() }))
    .exactOptional(),
  formerMembers: z
    .array(z.object({ id: etcdId, peerUrl: text }))
    .readonly()
    .exactOptional(),
  takesOver: z.object({ lineage: text, number: z.int().positive() }).exactOptional(),
  standsBy: z.object({ clusterId: etcdId, names: z.array(text).readonly() }).exactOptional(),
  supersededBy: z.object({ clusterId: etcdId, lineage: text.nullable() }).exactOptional(),
  calledOff: text.exactOptional(),
  awaitsAuth: z.literal(true).exactOptional(),
  plan: z
    .object({ stage: z.enum(['acknowledged', 'committed', 'launched']), plan: bootstrapPlan })
    .nullable(),
}) satisfies z.ZodType<Identity>;

export function identityPath(stateDir: string): string {
  return join(stateDir, 'identity.json');
}

/**
 * Reads this node's saved identity. Null only if the file does not exist: an unreadable file is
 * never treated as a new node (S8). Throws `E2D_DISK` for a temporary disk problem, and
 * `E2D_IDENTITY_UNREADABLE` otherwise.
 */
export async function readIdentity(stateDir: string): Promise<Identity | null> {
  const path = identityPath(stateDir);
  let content: string;
  try {
    content = await readSmallFile(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    const explained = explainDiskError(error);
    throw explained instanceof E2dError ? explained : unreadable(path, textOf(error), error);
  }
  return parseIdentity(content, path);
}

/**
 * Replaces the identity file (mode 0600), but keeps fields that a newer e2d wrote. Creates the
 * state dir (0700) if needed.
 */
export async function writeIdentity(stateDir: string, identity: Identity): Promise<void> {
  await ensureDataDir(stateDir);
  const path = identityPath(stateDir);
  const before = await readSmallFile(path).catch(() => '');
  const next = {
    ...unknownStoredFields(before, identitySchema),
    ...identitySchema.parse(identity),
  };
  await writeFileAtomically(path, `${JSON.stringify(next, null, 2)}\n`);
}

function parseIdentity(content: string, path: string): Identity {
  let json: unknown;
  try {
    json = JSON.parse(content);
  } catch (error) {
    throw unreadable(path, 'it is not valid JSON', error);
  }
  const parsed = identitySchema.safeParse(json);
  if (parsed.success) return parsed.data;
  const first = parsed.error.issues[0];
  const field = first === undefined || first.path.length === 0 ? 'it' : first.path.join('.');
  throw unreadable(path, `${field} is invalid (${first?.message ?? 'unknown'})`, parsed.error);
}

function unreadable(path: string, problem: string, cause: unknown): E2dError {
  return new E2dError(`Cannot read this node's identity file ${path}: ${problem}.`, {
    code: 'E2D_IDENTITY_UNREADABLE',
    remedy:
      'Restore the file from a backup, or move it away. Without the file, a node that has data ' +
      'continues from that data, and a node without data starts as a new node.',
    cause,
  });
}
