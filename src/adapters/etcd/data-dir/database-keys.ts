import { revisionBytes } from './bolt-layout.ts';
import { type Page, type Tree, withBoltTree } from './bolt-tree.ts';
import { readFields } from './wal-records.ts';

/** The fields of etcd's `KeyValue`. */
const [keyField, createField, modField, versionField, valueField, leaseField] = [1, 2, 3, 4, 5, 6];

/**
 * Reads a key's value at a revision from a snapshot, or null if the key did not exist. It scans
 * from the newest entry, so a missing key costs a full scan.
 */
export function readKeyAt(
  path: string,
  { key, revision }: { readonly key: Buffer; readonly revision: number },
): Promise<Buffer | null> {
  return withBoltTree(path, async (tree, root) => {
    for await (const version of versionsUpTo(revision, tree, root)) {
      if (version.key.equals(key)) return version.value;
    }
    return null;
  });
}

/**
 * Reads all keys that existed at a revision from a snapshot. Maps each key, in latin1, to `markOf`
 * of its value.
 */
export function readKeysAt(
  path: string,
  {
    revision,
    markOf: fingerprintOf,
  }: { readonly revision: number; markOf(value: Buffer, key: string): string },
): Promise<Map<string, string>> {
  return withBoltTree(path, async (tree, root) => {
    const found = new Map<string, string | null>();
    for await (const { key, value } of versionsUpTo(revision, tree, root)) {
      const name = key.toString('latin1');
      if (!found.has(name)) found.set(name, value === null ? null : fingerprintOf(value, name));
    }
    const existing = [...found].flatMap(([key, fingerprint]) =>
      fingerprint === null ? [] : [[key, fingerprint] as const],
    );
    return new Map(existing);
  });
}

export interface KeyVersion {
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  /** The number of writes since the key was created. */
  readonly version: number;
  readonly leaseId?: string | undefined;
}

interface VersionQuery<Kept> {
  readonly revision: number;
  isWanted(key: string): boolean;
  /** Returns what to keep of a version. Keeping its value keeps a whole page in memory. */
  keep(version: KeyVersion): Kept;
}

/**
 * Reads the wanted keys that existed at a revision from a snapshot, by key in latin1. If the
 * revision is infinite, it returns the revision of the last write instead.
 */
export function readVersionsAt<Kept>(
  path: string,
  { revision, isWanted, keep }: VersionQuery<Kept>,
): Promise<{ readonly versions: Map<string, Kept>; readonly revision: number }> {
  return withBoltTree(path, async (tree, root) => {
    const versions = new Map<string, Kept>();
    const deleted = new Set<string>();
    let lastRevision = 0;
    for await (const { key, value, fields } of versionsUpTo(revision, tree, root)) {
      lastRevision ||= Number(fields.get(modField) ?? 0);
      const name = key.toString('latin1');
      if (!isWanted(name) || versions.has(name) || deleted.has(name)) continue;
      if (value === null) {
        deleted.add(name);
        continue;
      }
      const lease = fields.get(leaseField);
      const version = {
        value,
        createRevision: Number(fields.get(createField)),
        modRevision: Number(fields.get(modField)),
        version: Number(fields.get(versionField)),
        leaseId: typeof lease === 'bigint' ? String(BigInt.asIntN(64, lease)) : undefined,
      };
      versions.set(name, keep(version));
    }
    return { versions, revision: Number.isFinite(revision) ? revision : lastRevision };
  });
}

/** Visits all versions up to a revision, newest first. A deletion has the value null. */
export function visitVersions(
  path: string,
  revision: number,
  visit: (key: Buffer, value: Buffer | null, createRevision: number) => void,
): Promise<void> {
  return withBoltTree(path, async (tree, root) => {
    for await (const { key, value, fields } of versionsUpTo(revision, tree, root))
      visit(key, value, Number(fields.get(createField) ?? 0));
  });
}

/** Yields the versions of all keys, newest first. A deletion has the value null. */
async function* versionsUpTo(revision: number, tree: Tree, root: Page) {
  for await (const entry of tree.backwards(await tree.bucket(root, 'key'))) {
    if (Number(entry.key.readBigUInt64BE(0)) > revision) continue;
    const fields = readFields(entry.value);
    const [key, value] = [fields.get(keyField), fields.get(valueField)];
    if (!Buffer.isBuffer(key)) continue;
    const isDeletion = entry.key.length > revisionBytes;
    const stored = Buffer.isBuffer(value) ? value : Buffer.alloc(0);
    yield { key, value: isDeletion ? null : stored, fields };
  }
}
