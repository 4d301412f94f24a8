import { z } from 'zod';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';

/** The data of a snapshot: always a gzip stream. */
export const DATA_FILE = 'etcd.backup.gz';
/** Written last: to etcd-manager a folder with it is a snapshot, and one without it is none. */
export const META_FILE = '_etcd_backup.meta';
/** The record that e2d writes of its own snapshot, once all of the data is there. */
export const RECORD_FILE = 'e2d.json';
/** Written first, to tell the remains of an interrupted upload from the data of others. */
export const BEGUN_FILE = 'e2d.begun.json';

const PROOF_FILE = /^e2d\.proof-\d{8}T\d{6}Z\.json$/;

export const dataKey = (id: string): string => `${id}/${DATA_FILE}`;
export const metaKey = (id: string): string => `${id}/${META_FILE}`;
export const recordKey = (id: string): string => `${id}/${RECORD_FILE}`;
export const begunKey = (id: string): string => `${id}/${BEGUN_FILE}`;

/**
 * Returns the key of a proof, whose name is like `e2d.proof-20261121T100000Z.json`. The names sort
 * by time.
 */
export function proofKey(id: string, provenAtMs: number): string {
  return `${id}/e2d.proof-${utcSeconds(provenAtMs).replace(/[-:]/g, '')}.json`;
}

export function isProofFile(name: string): boolean {
  return PROOF_FILE.test(name);
}

/** The content of `e2d.begun.json`. */
export const begunSchema = z.object({
  lineage: z.string().min(1),
  begunAt: z.iso.datetime(),
});

export type Begun = Readonly<z.infer<typeof begunSchema>>;
