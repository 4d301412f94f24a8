import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { machine } from '../../../machines/advice/wording.ts';
import { makeSnapshotId } from '../../../machines/backup/snapshot-id.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import { hasOneWinner } from './conditional-writes.ts';
import type { Bounds, ListBounds, ObjectStore } from './object-store.ts';
import { isAlreadyExistsError, isUnreachableError } from './store-error.ts';
import { partBytesFor } from './transfer.ts';

export interface TestArea {
  readonly objects: ObjectStore;
  /** Returns the key for a name in the unused directory of this run, and notes it for clean-up. */
  readonly keyFor: (name: string) => string;
  /** Takes a key out of the clean-up. */
  readonly forget: (key: string) => void;
  readonly directory: string;
  readonly bounds: Bounds;
}

export interface StoreCheck {
  readonly id: 'write' | 'large-write' | 'listing' | 'conditional-write' | 'checksum' | 'delete';
  readonly title: string;
  /** False if e2d has all its features without this behavior. */
  readonly isRequired: boolean;
  readonly consequence: string;
  /** Resolves to what is wrong, or to null. */
  readonly run: (area: TestArea) => Promise<string | null>;
}

export const storeChecks: readonly StoreCheck[] = [
  {
    id: 'write',
    title: 'Write and read',
    isRequired: true,
    consequence: 'e2d cannot store backups here.',
    run: async (area) => (await roundTrip(area, 'small', 1_000)) ?? checkSnapshotName(area),
  },
  {
    id: 'large-write',
    title: 'Multipart upload',
    isRequired: true,
    consequence: 'Snapshots and change log segments larger than 5 MiB cannot be stored.',
    run: (area) => roundTrip(area, 'large', 2 * partBytesFor() + 1_000),
  },
  {
    id: 'listing',
    title: 'Listing',
    isRequired: true,
    consequence: 'A restore can miss the newest backups. Do not use this store.',
    run: checkListing,
  },
  {
    id: 'conditional-write',
    title: 'Conditional write',
    isRequired: true,
    consequence:
      'Two nodes that write the same object at once can overwrite each other. ' +
      say`e2d cannot record a clean shutdown, so new ${machine}s do not restore automatically after one.`,
    run: checkConditionalWrite,
  },
  {
    id: 'checksum',
    title: 'Checksum',
    isRequired: false,
    consequence: 'Data that is damaged during an upload is found only when e2d reads it back.',
    run: checkChecksum,
  },
  {
    id: 'delete',
    title: 'Delete',
    isRequired: false,
    consequence: 'e2d cannot prune old backups while this lasts, so the store keeps growing.',
    run: checkDelete,
  },
];

function write({ objects, bounds }: TestArea, key: string, bytes: Buffer): Promise<boolean> {
  return objects.create(key, Readable.from([bytes]), bounds);
}

async function read({ objects, bounds }: TestArea, key: string): Promise<Buffer> {
  return buffer(await objects.read(key, bounds));
}

async function roundTrip(area: TestArea, name: string, sizeBytes: number): Promise<string | null> {
  const [key, bytes] = [area.keyFor(name), randomBytes(sizeBytes)];
  await write(area, key, bytes);
  return bytes.equals(await read(area, key)) ? null : 'An object changed after it was written.';
}

/** Stores on Windows file systems refuse or replace the colons in a snapshot's time. */
async function checkSnapshotName(area: TestArea): Promise<string | null> {
  const name = `names/${makeSnapshotId({ takenAtMs: 0, revision: 1, suffix: '000000' })}/data`;
  const key = area.keyFor(name);
  const problem = await roundTrip(area, name, 10).catch((error: unknown) => {
    if (!(error instanceof E2dError) || isUnreachableError(error)) throw error;
    return error.message;
  });
  // The listing check reports a listing that fails or is late.
  const listed = await area.objects.list(`${area.directory}names/`, area.bounds).catch(() => null);
  if (problem === null && !listed?.some((object) => object.key !== key)) return null;
  if (listed?.length === 0) area.forget(key);
  return (
    'A plain name works, but not a name with colons, which every snapshot has. Use a store that ' +
    `allows colons: MinIO on Windows does not. ${problem ?? 'The store changed the name.'}`
  );
}

async function checkListing(area: TestArea): Promise<string | null> {
  const prefix = `${area.directory}list/`;
  const names = ['a/1', 'b/1', 'b/2', 'b/3', 'c/1', 'd'];
  for (const name of names) await write(area, area.keyFor(`list/${name}`), Buffer.from(name));
  const cases: readonly [string, Partial<ListBounds>, readonly string[]][] = [
    ['of new objects', {}, names],
    ['of several pages', { pageSize: 2 }, names],
    ['that starts after an object', { after: `${prefix}b/2` }, names.slice(3)],
    ['that starts at a directory name', { after: `${prefix}b` }, names.slice(1)],
    ['that starts in a directory', { after: `${prefix}b/` }, names.slice(1)],
    ['that skips a directory', { except: `${prefix}b/`, pageSize: 2 }, ['a/1', 'c/1', 'd']],
  ];
  for (const [description, options, expected] of cases) {
    const found = await area.objects.list(prefix, { ...area.bounds, ...options });
    const listed = found.map(({ key }) => key.slice(prefix.length));
    if (listed.join() !== expected.join()) {
      return `A listing ${description} returned [${listed.join(' ')}] instead of [${expected.join(' ')}].`;
    }
    if (found.some(({ key, sizeBytes }) => sizeBytes !== key.length - prefix.length)) {
      return `A listing ${description} returned wrong sizes.`;
    }
  }
  return null;
}

async function checkConditionalWrite(area: TestArea): Promise<string | null> {
  if (!(await hasOneWinner(area.objects, area.keyFor('probe'), area.bounds))) {
    return 'The service does not reliably refuse to create an object that already exists.';
  }
  const key = area.keyFor('race');
  const bodies = ['one', 'two', 'three'].map((text) => Buffer.from(text));
  const results = await Promise.allSettled(bodies.map((body) => write(area, key, body)));
  for (const result of results) {
    if (result.status === 'rejected' && !isAlreadyExistsError(result.reason)) throw result.reason;
  }
  const winners = bodies.filter((_, at) => results[at]?.status === 'fulfilled');
  if (winners.length !== 1) return `${winners.length} writers created the same object.`;
  return winners[0]?.equals(await read(area, key)) ? null : 'A refused write changed the object.';
}

async function checkChecksum(area: TestArea): Promise<string | null> {
  const { objects, keyFor, bounds } = area;
  const isVerified =
    (await objects.probeChecksum?.(keyFor('checksum'), bounds)) ??
    (await write(area, keyFor('checksum'), randomBytes(1_000)));
  return isVerified ? null : 'The service accepts an upload with a wrong checksum.';
}

async function checkDelete(area: TestArea): Promise<string | null> {
  const { objects, bounds } = area;
  const key = area.keyFor('deleted');
  await write(area, key, randomBytes(10));
  await objects.remove(key, bounds);
  // Two nodes may prune the same object.
  await objects.remove(key, bounds);
  if ((await objects.list(key, bounds)).length > 0) return 'A deleted object is still listed.';
  try {
    await read(area, key);
    return 'A deleted object can still be read.';
  } catch (error) {
    if (error instanceof E2dError && error.code === 'E2D_STORE_MISSING') return null;
    throw error;
  }
}
