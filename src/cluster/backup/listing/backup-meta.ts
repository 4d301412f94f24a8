import { z } from 'zod';

/**
 * The content of `_etcd_backup.meta`. etcd-manager owns this format and rejects unknown fields, so
 * e2d must never add its own.
 */
export interface BackupMeta {
  /** The etcd version that wrote the data. etcd-manager needs it to restore. */
  readonly etcdVersion: string;
  /** Unix time; 0 when it is not known. */
  readonly takenAtSeconds: number;
  readonly clusterSpec: { readonly memberCount: number; readonly etcdVersion: string } | null;
}

/** Formats the file as etcd-manager does, omitting fields that are zero or empty. */
export function renderBackupMeta({ etcdVersion, takenAtSeconds, clusterSpec }: BackupMeta): string {
  const message = {
    etcdVersion: etcdVersion || undefined,
    timestamp: takenAtSeconds === 0 ? undefined : String(takenAtSeconds),
    clusterSpec: clusterSpec === null ? undefined : specMessage(clusterSpec),
  };
  return JSON.stringify(message, null, 2);
}

/** Protobuf omits an empty string. */
export const optionalString = z
  .string()
  .nullish()
  .transform((value) => value ?? '');
/** Protobuf writes 64-bit integers as strings, and other writers as numbers. */
const protobufInteger = z
  .union([z.int(), z.string().regex(/^-?\d{1,15}$/)])
  .nullish()
  .transform((value) => Number(value ?? 0));

const specSchema = z.preprocess(
  camelKeys,
  z.object({ memberCount: protobufInteger, etcdVersion: optionalString }),
);

/** Accepts the output of any etcd-manager version: camel or snake case keys, and missing fields. */
export const backupMetaSchema = z
  .preprocess(
    camelKeys,
    z.object({
      etcdVersion: optionalString,
      timestamp: protobufInteger,
      clusterSpec: specSchema.nullish(),
    }),
  )
  .transform(
    ({ etcdVersion, timestamp, clusterSpec }): BackupMeta => ({
      etcdVersion,
      takenAtSeconds: timestamp,
      clusterSpec: clusterSpec ?? null,
    }),
  );

/** `member_count` is the same field as `memberCount`. */
export function camelKeys(message: unknown): unknown {
  if (typeof message !== 'object' || message === null || Array.isArray(message)) return message;
  return Object.fromEntries(
    Object.entries(message).map(([key, value]) => [
      key.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase()),
      value,
    ]),
  );
}

/** Protobuf omits fields that are zero or empty. */
export function specMessage({ memberCount, etcdVersion }: NonNullable<BackupMeta['clusterSpec']>) {
  return { memberCount: memberCount || undefined, etcdVersion: etcdVersion || undefined };
}
