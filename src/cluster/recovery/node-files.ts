import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { OwnData } from '../../../machines/disk-facts.ts';
import type { NodeRecords } from '../../../machines/lifecycle/reset.ts';
import { readDataEnd } from '../../adapters/etcd/data-dir/data-end.ts';
import { readDatabaseMembers } from '../../adapters/etcd/data-dir/database-members.ts';
import { identityPath, readIdentity } from '../../adapters/etcd/data-dir/identity-file.ts';
import { hasMember } from '../../adapters/etcd/data-dir/member-layout.ts';
import { readWalDirRecord, walDirRecordIn } from '../../adapters/etcd/data-dir/wal-dir-record.ts';
import { readOwner } from '../../adapters/etcd/data-dir/wal-owner.ts';
import { formatUrl } from '../../base/config/address.ts';
import type { OptionValues } from '../../base/config/options.ts';
import type { Paths } from '../../base/config/paths.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { isTaken } from '../../base/files/exists.ts';
import { realPathOf } from '../../base/files/mounts.ts';
import { syncDirectory } from '../../base/files/sync-directory.ts';
import { markersOfNode } from '../disk/machine-marker.ts';
import { markerDirectories, withServiceDirectories } from '../disk/marker-directories.ts';
import { findMissingDiskByMarkers } from '../disk/missing-disk.ts';

/**
 * The files in the state directory, besides the identity, that influence the next start. They are
 * removed by name because the directory may also hold logs, other nodes or a backup store.
 */
const stateFiles = [
  'dispute.json',
  'etcd.launch',
  'etcd.pid',
  'kept-etcd.json',
  'last-end.json',
  'last-etcd.json',
  'peers.json',
  'split.json',
  'tls-migration.json',
  'trusted-data.json',
  'unheard.json',
];

export type NodeDirs = Pick<Paths, 'dataDir' | 'stateDir'>;

/** What a stopped node has left on this machine. */
export interface NodeFiles {
  readonly records: NodeRecords;
  /** etcd's `member` directory, with its latest revision if that can be read. */
  readonly data: { readonly path: string; readonly revision: number | null } | null;
  /** The files to remove, in order. */
  readonly files: readonly string[];
  readonly markerDirs: readonly string[];
  /** The URL of the backup store that the node last used. */
  readonly storeUrl: string | null;
  /** Describes the data directory's disk if it is not mounted. Otherwise null. */
  readonly missingDisk: string | null;
}

export async function findNodeFiles(
  { dataDir, stateDir, walDir }: NodeDirs & { readonly walDir?: string | null },
  values: Pick<OptionValues, 'peer-addr' | 'cluster-name'>,
): Promise<NodeFiles> {
  // A damaged identity is one of the reasons for a reset.
  const identity = await readIdentity(stateDir).catch(() => null);
  const { host, port } = values['peer-addr'];
  const peerUrl = identity?.peerUrl ?? formatUrl('http', host ?? '127.0.0.1', port ?? 2380);
  const env = await withServiceDirectories(process.env, values['cluster-name']);
  const found = await markersOfNode({ dataDir, env, peerUrl });
  const markers = found.flatMap(({ path, mark }) => (mark === null ? [] : [{ path, mark }]));
  const markerPaths = found.map(({ path }) => path).reverse();
  // The file that names the lineage goes last, so an interrupted command can be repeated as it is.
  const last = identity?.lineage
    ? [...markerPaths, identityPath(stateDir)]
    : [identityPath(stateDir), ...markerPaths];
  const member = (await hasMember(dataDir)) ? join(dataDir, 'member') : undefined;
  const walRecord = walDir && (await readWalDirRecord(walDir));
  const isOwnRecord = walDir && walRecord && walRecord.dataDir === (await realPathOf(dataDir));
  const walFiles = isOwnRecord ? [walDirRecordIn(walDir)] : [];
  const end = member === undefined ? null : await readDataEnd(member).catch(() => null);
  return {
    records: {
      identity,
      data: member === undefined ? { kind: 'none' } : await readMemberData(member),
      marked: markers.flatMap(({ mark }) => mark.reach ?? []),
    },
    data: member === undefined ? null : { path: member, revision: end?.revision ?? null },
    files: await existing([
      ...stateFiles.map((name) => join(stateDir, name)),
      ...walFiles,
      ...last,
    ]),
    markerDirs: [...new Set(markerDirectories(env))],
    storeUrl: markers.find(({ mark }) => mark.store !== null)?.mark.store?.url ?? null,
    missingDisk: (await findMissingDiskByMarkers(dataDir, markers))?.problem ?? null,
  };
}

/** Reads the WAL and the database separately, because only one of them may be damaged. */
async function readMemberData(member: string): Promise<OwnData> {
  return {
    kind: 'readable',
    member: await readOwner(join(member, 'wal')).catch(() => null),
    members: await readDatabaseMembers(join(member, 'snap', 'db')).catch(() => []),
  };
}

export async function removeFiles(paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    try {
      await rm(path, { force: true });
      await syncDirectory(dirname(path));
    } catch (cause) {
      throw new E2dError(`The reset is incomplete: cannot remove ${path}: ${textOf(cause)}.`, {
        code: 'E2D_RESET_FAILED',
        cause,
      });
    }
  }
}

/** Returns the paths that exist. A path that cannot be checked is an error, not a missing file. */
export async function existing(paths: readonly string[]): Promise<readonly string[]> {
  const found = await Promise.all(paths.map(isTaken));
  return paths.filter((_, at) => found[at]);
}
