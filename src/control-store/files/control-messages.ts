import { z } from 'zod';
import type { ClusterSpec, ControlCommand } from '../../../machines/control-store/control-files.ts';
import { camelKeys } from '../../backup/catalogue/backup-meta.ts';

/**
 * The formats of `control/`. They belong to etcd-manager, whose readers reject every field that
 * they do not know. So does e2d: a field of a later version may change what is meant.
 */

const text = z
  .string()
  .nullish()
  .transform((value) => value ?? '');
const count = z
  .union([z.int().nonnegative(), z.string().regex(/^\d{1,9}$/)])
  .nullish()
  .transform((value) => Number(value ?? 0));
const nanoseconds = z
  .union([z.number().nonnegative(), z.string().regex(/^\d{1,19}$/)])
  .nullish()
  .transform((value) => String(value ?? 0));

export const clusterSpecSchema = z.preprocess(
  camelKeys,
  z.strictObject({ memberCount: count, etcdVersion: text }),
);

export const commandSchema = z.preprocess(
  camelKeys,
  z.strictObject({
    timestamp: nanoseconds,
    restoreBackup: z.preprocess(
      camelKeys,
      z.strictObject({ clusterSpec: clusterSpecSchema.nullish(), backup: z.string().min(1) }),
    ),
  }),
);

/** The lineage of the cluster that all of the files are for, in a file of e2d's own beside them. */
export const ownerSchema = z.object({ version: z.literal(1), lineage: z.string().min(1) });

/** The lineage that a command is about, in such a file, too. */
export const wordSchema = ownerSchema.extend({
  /** What the command restores: another tool may have put one of its own in the same place. */
  backup: z.string(),
});

/** The latest answer of e2d to a command. */
export const answerSchema = z.object({
  version: z.literal(1),
  backup: z.string(),
  sentence: z.string(),
  answeredAt: z.iso.datetime(),
});

export type Answer = Omit<z.infer<typeof answerSchema>, 'version'>;

export function renderSpec(spec: ClusterSpec): string {
  return JSON.stringify(specMessage(spec), null, 2);
}

export function renderCommand({
  timestamp,
  clusterSpec,
  backup,
}: Pick<ControlCommand, 'timestamp' | 'clusterSpec' | 'backup'>): string {
  const restoreBackup = { ...(clusterSpec && { clusterSpec: specMessage(clusterSpec) }), backup };
  return JSON.stringify({ timestamp, restoreBackup }, null, 2);
}

/** Protobuf leaves out what is zero or empty. */
function specMessage({ memberCount, etcdVersion }: ClusterSpec) {
  return { memberCount: memberCount || undefined, etcdVersion: etcdVersion || undefined };
}
