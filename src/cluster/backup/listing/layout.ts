import { z } from 'zod';
import { utcSeconds } from '../../../../machines/backup/snapshot-id.ts';

/** The snapshot data, which is always a gzip stream. */
export const DATA_FILE = 'etcd.backup.gz';
/** Written last, because etcd-manager treats a directory as a snapshot only if it has this file. */
export const META_FILE = '_etcd_backup.meta';
/** e2d's own record of the snapshot, written after the data is complete. */
export const RECORD_FILE = 'e2d.json';
/** Written first, to distinguish an interrupted upload from the data of other tools. */
export const UPLOAD_MARKER_FILE = 'e2d.begun.json';

const RESTORE_TEST_FILE = /^e2d\.proof-\d{8}T\d{6}Z\.json$/;

export const dataKey = (id: string): string => `${id}/${DATA_FILE}`;
export const metaKey = (id: string): string => `${id}/${META_FILE}`;
export const recordKey = (id: string): string => `${id}/${RECORD_FILE}`;
export const uploadMarkerKey = (id: string): string => `${id}/${UPLOAD_MARKER_FILE}`;

/**
 * Returns the key of a restore test result, such as `e2d.proof-20261121T100000Z.json`. These names
 * sort by time.
 */
export function restoreTestKey(id: string, testedAtMs: number): string {
  return `${id}/e2d.proof-${utcSeconds(testedAtMs).replace(/[-:]/g, '')}.json`;
}

/** Returns the key that marks a running restore test. Its time is in milliseconds since 1970. */
export function testMarkerKey(id: string, startedAtMs: number): string {
  return `${id}/e2d.testing-${startedAtMs}.json`;
}

export interface TestMarker {
  readonly id: string;
  readonly atMs: number;
}

export function parseTestMarkerKey(key: string): TestMarker | null {
  const [, id, time] = /^([^/]+)\/e2d\.testing-(\d{1,15})\.json$/.exec(key) ?? [];
  return id === undefined ? null : { id, atMs: Number(time) };
}

export function isRestoreTestFile(name: string): boolean {
  return RESTORE_TEST_FILE.test(name);
}

/** The content of `e2d.begun.json`. Releases up to 0.5.0 read only the first form. */
export const uploadMarkerSchema = z.union([
  z.object({ lineage: z.string().min(1), begunAt: z.iso.datetime() }),
  z
    .object({
      version: z.literal(2),
      restoredLineage: z.string().min(1),
      begunAt: z.iso.datetime(),
    })
    .transform(({ restoredLineage, begunAt }) => ({ lineage: restoredLineage, begunAt })),
]);

export type UploadMarker = Readonly<z.infer<typeof uploadMarkerSchema>>;
