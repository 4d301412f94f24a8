import type { Platform } from '../advice/platform.ts';
import { sayOn } from '../advice/render.ts';
import { type Wording, words } from '../advice/wording.ts';
import type { OperatorRestoreRequest } from '../facts.ts';
import { isNodeOfReportedMember } from '../membership/members-without-e2d.ts';
import type { StatusReport } from '../status-report.ts';
import { stepBetween, versionConflictWithData } from '../versions/version-conflicts.ts';
import { checkDiskSpace } from './disk-space.ts';
import { blocker, type Finding, warning } from './finding.ts';

/** The disk of the node that carries out a restore. */
export interface RestoreDisk {
  readonly dataDir: string;
  /** Includes the leftovers of earlier restores, which the node removes first. Null if unknown. */
  readonly freeBytes: number | null;
  readonly databaseBytes: number;
  /** The version of etcd that the node's own data needs; null if unknown. */
  readonly dataVersion: string | null;
}

export interface RestoreSource {
  /** As it is named in a sentence: `Snapshot ID`. */
  readonly name: string;
  /** The disk space that it takes to prepare the new data directory. */
  readonly neededBytes: number;
  /** The version of etcd that wrote it; null if unknown. */
  readonly etcdVersion: string | null;
}

/** S27: checks a restore or a recovery. Quorum is not checked, because both must work without. */
export function checkRestore(
  source: RestoreSource,
  etcdVersion: string | null,
  disk: RestoreDisk | null,
  platform?: Platform,
): readonly Finding[] {
  const demand = { bytes: source.neededBytes, operation: 'the restore' };
  return [
    ...checkVersion(source, etcdVersion, platform),
    ...(disk === null || disk.freeBytes === null
      ? []
      : checkDiskSpace({ ...demand, directory: disk.dataDir }, disk.freeBytes, platform)),
  ];
}

/**
 * S27: checks the disks of the other nodes of the cluster, as far as they report them. In a rebuild
 * they join afterwards and receive one copy of the database, so they cannot block it.
 */
export function checkPeerDisks(
  { neededBytes }: RestoreSource,
  kind: OperatorRestoreRequest['kind'],
  { members, peers }: Pick<StatusReport, 'members' | 'peers'>,
  platform?: Platform,
): readonly Finding[] {
  const joinsLater = kind === 'rebuild';
  const demand = joinsLater
    ? { bytes: neededBytes / 2, operation: 'joining the new cluster' }
    : { bytes: neededBytes, operation: 'the restore' };
  return peers
    .filter(({ liveness }) => liveness === 'alive')
    .filter((peer) => members.some((member) => isNodeOfReportedMember(peer, member)))
    .flatMap(({ name, diskFreeBytes }) =>
      diskFreeBytes === undefined
        ? []
        : checkDiskSpace(
            { ...demand, directory: `the data directory of ${name}`, node: name },
            diskFreeBytes,
            platform,
          ),
    )
    .map((finding) => (joinsLater ? warning(finding.cause, finding.remedy) : finding));
}

/** S28: what to do if a backup was written by this newer etcd. */
export function newerEtcdRemedy(written: string): Wording {
  const version = written.split('.', 2).join('.');
  // A node that has data keeps the cluster's version, whatever its own options say.
  return words`${{ action: 'use-etcd', verb: 'restart', version }}, or choose another source. If the node keeps its older etcd, see docs/runbooks/the-etcd-version-is-incompatible.md.`;
}

function checkVersion(
  { name, etcdVersion: written }: RestoreSource,
  installed: string | null,
  platform?: Platform,
): readonly Finding[] {
  if (written === null || installed === null) return [];
  const say = sayOn(platform);
  if (stepBetween(written, installed) < 0) {
    return [
      blocker(
        `${name} was written by etcd ${written}, which the installed etcd ${installed} cannot read.`,
        say`${newerEtcdRemedy(written)}`,
        'E2D_SNAPSHOT_NEWER',
      ),
    ];
  }
  // A restore writes a new WAL and member list, and may be the only way to get the data back.
  if (versionConflictWithData(installed, written) === null) return [];
  return [
    warning(
      `${name} was written by etcd ${written}. A direct upgrade to etcd ${installed} is unsupported or has a known bug.`,
      'Check the keys after the restore, or restore with the older etcd and upgrade afterwards.',
    ),
  ];
}
