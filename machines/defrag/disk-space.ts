import type { Platform } from '../advice/platform.ts';
import type { Member, Peer } from '../facts.ts';
import { checkDiskSpace, makeSpace } from '../preflight/disk-space.ts';
import { type Finding, warning } from '../preflight/finding.ts';
import { isNodeOfMember, memberName } from '../quorum.ts';
import { advise, takeAction } from '../remedy.ts';
import type { Refusal } from '../rules.ts';

/** How much free disk space a member needs. Only its own e2d can measure what it has. */

const mebibyte = 2 ** 20;
/** etcd preallocates each WAL file, and exits if it cannot. */
const walFileBytes = 64 * mebibyte;
/** bbolt grows a large database file in steps of this size. */
const growthStepBytes = 16 * mebibyte;

/** What a node reports about the disk of its data directory. */
export type NodeDisk = Pick<Peer, 'peerUrl' | 'clientUrl' | 'liveness' | 'diskFreeBytes'>;

/** Returns null if the member's e2d is down, or is too old to report its disk. */
export function freeBytesOf(member: Member, disks: readonly NodeDisk[]): number | null {
  const isCurrent = ({ liveness }: NodeDisk) => liveness === 'alive' || liveness === 'suspect';
  return (
    disks.find((disk) => isCurrent(disk) && isNodeOfMember(disk, member))?.diskFreeBytes ?? null
  );
}

/** Rounds down by about 6% at most, so that ordinary writes cause no gossip and no new events. */
export function roundFreeBytes(bytes: number): number {
  const step = Math.max(mebibyte, 2 ** (Math.floor(Math.log2(bytes)) - 4));
  return Math.floor(bytes / step) * step;
}

/**
 * A disk with less free space than this is low. etcd needs a second copy of the live data to
 * defragment or to receive a snapshot, and its WAL grows by several files between two snapshots.
 */
export function neededFreeBytes(inUseBytes: number): number {
  return Math.ceil(1.1 * inUseBytes) + 4 * walFileBytes;
}

/**
 * S27: etcd copies the live data into a new file before it frees the old one. A long copy may also
 * need the next WAL file. A short one gets a small reserve, because it is often the cure for a
 * disk that is almost full.
 */
export function checkDefragmentationSpace(
  member: Member,
  inUseBytes: number,
  disks: readonly NodeDisk[],
  platform?: Platform,
): readonly Finding[] {
  const name = memberName(member);
  const freeBytes = freeBytesOf(member, disks);
  if (freeBytes === null) {
    return [
      warning(
        `The free disk space of ${name} is unknown, because its e2d is unreachable or too old to report it.`,
        `Start or upgrade e2d on ${name}, or check that its disk has space for a copy of the live data.`,
      ),
    ];
  }
  const demand = {
    node: name,
    directory: `the data directory of ${name}`,
    bytes: inUseBytes,
    reserveBytes: growthStepBytes + Math.min(inUseBytes, walFileBytes),
    operation: 'defragmentation',
  };
  return checkDiskSpace(demand, freeBytes, platform);
}

/**
 * The same check where the defragmentation is about to start. Unknown free space is no reason to
 * refuse.
 */
export function refuseWithoutDiskSpace(
  member: Member,
  inUseBytes: number,
  disks: readonly NodeDisk[],
): Refusal | null {
  const [finding] = checkDefragmentationSpace(member, inUseBytes, disks);
  if (finding?.severity !== 'blocker') return null;
  return {
    rule: 'S27',
    sentence: finding.cause.replace(/^N/, 'n').replace(/\.$/, ''),
    ...advise(takeAction('repair-disk', makeSpace(memberName(member)), [memberName(member)])),
  };
}
