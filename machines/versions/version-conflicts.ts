import type { Wording } from '../advice/wording.ts';
import type { EtcdChecksum } from '../desired-state.ts';
import { type Hazard, hazards, type UpgradeHazard, type VersionRange } from './hazards.ts';

/** Why an etcd version must not be started here, and the remedy. */
export interface VersionConflict {
  /** The message for the operator. */
  readonly sentence: string;
  readonly remedy: Wording;
}

/** The versions in the cluster that an etcd is about to run in. */
export interface ClusterVersions {
  /** The cluster version, which is the lowest version that all members support. */
  readonly cluster: string;
  readonly members: readonly string[];
  /** The versions that the members may have been asked to run. Absent if they were not read. */
  readonly ordered?: readonly string[];
  /** The cluster's checksums, for a node that has not stored the desired state yet. */
  readonly checksums?: readonly EtcdChecksum[] | undefined;
}

/**
 * S23: checks version `own` before it starts on data that version `last` used. etcd upgrades one
 * minor version at a time, and never downgrades at startup:
 * https://etcd.io/docs/latest/upgrades/upgrading-etcd/
 */
export function versionConflictWithData(own: string, last: string): VersionConflict | null {
  const step = stepBetween(last, own);
  if (step < 0) {
    return {
      sentence: `the data was last used by etcd ${last}, and etcd ${own} cannot read it`,
      remedy: [{ action: 'use-etcd', version: minorOf(last) }],
    };
  }
  if (step > 1)
    return skipsMinorVersion(`the data was last used by etcd ${last}`, { own, from: last });
  const hazard = hazardBetween(last, own);
  if (hazard === null || hazard.isRollingOnly) return null;
  return hazardConflict(hazard, `etcd ${own} has a known problem with data from etcd ${last}`);
}

/**
 * Returns the version of the data for the purpose of starting version `own` on it. This is normally
 * the version of the last etcd that was started there. An older etcd may follow while the cluster
 * version in the data is not newer than that etcd, because a newer etcd migrates the data only once
 * all members run it, and may never have served. The exception is 3.4, which cannot read what 3.5
 * writes from its first start if authentication is enabled.
 */
export function versionOfData(
  own: string,
  { ran, inData }: { readonly ran: string | null; readonly inData: string | null },
): string | null {
  if (ran === null || inData === null) return ran ?? inData;
  const mayDowngrade = stepBetween(inData, own) >= 0 && compareVersions(own, '3.5.0') >= 0;
  return stepBetween(ran, own) < 0 && mayDowngrade ? inData : ran;
}

/**
 * S23: checks version `own` before a running member changes to it. etcd migrates its data to a
 * newer minor version once all members run that version. Until then, a member can be rolled back.
 */
export function versionConflictOfMember(
  own: string,
  running: string,
  members: readonly string[],
): VersionConflict | null {
  const last = versionOfData(own, { ran: running, inData: clusterVersionOf(members) });
  return versionConflictWithData(own, last ?? running);
}

/** S23: checks version `own` before the cluster is asked to admit an etcd without data. */
export function versionConflictWithCluster(
  own: string,
  { cluster, members }: ClusterVersions,
): VersionConflict | null {
  const step = stepBetween(cluster, own);
  if (step < 0) {
    return {
      sentence:
        `the cluster runs etcd ${minorOf(cluster)}, and this node's etcd ${own} is too old to ` +
        'join it',
      remedy: [{ action: 'use-etcd', version: minorOf(cluster) }],
    };
  }
  if (step > 1)
    return skipsMinorVersion(`the cluster runs etcd ${minorOf(cluster)}`, { own, from: cluster });
  return hazardWithMembers(own, members);
}

/** S23: checks the version of an existing member. Only the known hazards apply. */
export function hazardWithMembers(own: string, members: readonly string[]): VersionConflict | null {
  for (const member of members) {
    const hazard = hazardBetween(member, own);
    if (hazard !== null)
      return hazardConflict(
        hazard,
        `etcd ${own} has a known problem in a cluster with etcd ${member}`,
      );
  }
  return null;
}

/**
 * Returns the cluster version. etcd reports 3.0 until it has heard from every member, which is
 * never the real version of a cluster that supports learners. In that case, or if etcd was not
 * asked, the result is the lowest version among the members that answered.
 */
export function clusterVersionOf(members: readonly string[], reported = '3.0'): string {
  if (minorOf(reported) !== '3.0') return reported;
  return [...members].sort(compareVersions)[0] ?? reported;
}

/** Returns `3.6` for `3.6.14`. */
export function minorOf(version: string): string {
  const [major, minor] = numbersOf(version);
  return `${major}.${minor}`;
}

function skipsMinorVersion(
  situation: string,
  { own, from }: { own: string; from: string },
): VersionConflict {
  const [major, minor] = numbersOf(from);
  return {
    sentence: `${situation}, and etcd ${own} is more than one minor version newer`,
    remedy: `upgrade every member to etcd ${major}.${minor + 1} first`,
  };
}

function hazardConflict({ sentence, remedy }: Hazard, summary: string): VersionConflict {
  return { sentence: `${summary}: ${sentence}`, remedy };
}

/** Returns the known hazard when one version follows the other or runs alongside it, or null. */
export function hazardBetween(from: string, to: string): UpgradeHazard | null {
  const isBetween = (hazard: Hazard): hazard is UpgradeHazard =>
    hazard.operation === 'upgrade' && isIn(from, hazard.from) && isIn(to, hazard.to);
  return hazards.find(isBetween) ?? null;
}

export function isIn(version: string, { since, before }: VersionRange): boolean {
  return compareVersions(version, since) >= 0 && compareVersions(version, before) < 0;
}

/**
 * Tells whether etcd supports downgrading a running cluster between these versions, which must be
 * one minor version apart: https://etcd.io/docs/latest/downgrades/downgrading-etcd/
 */
export function hasDowngrade(from: string, to: string): boolean {
  return stepBetween(from, to) === -1 && compareVersions(from, '3.6.0') >= 0;
}

/** Returns the distance in minor versions. A major version counts as more than any allowed step. */
export function stepBetween(from: string, to: string): number {
  const [[fromMajor, fromMinor], [toMajor, toMinor]] = [numbersOf(from), numbersOf(to)];
  return fromMajor === toMajor ? toMinor - fromMinor : 100 * (toMajor - fromMajor);
}

/** Negative when `a` is older than `b`. */
export function compareVersions(a: string, b: string): number {
  const [left, right] = [numbersOf(a), numbersOf(b)];
  return left[0] - right[0] || left[1] - right[1] || left[2] - right[2];
}

export function numbersOf(version: string): readonly [number, number, number] {
  const [major = 0, minor = 0, patch = 0] = version.split(/[.+-]/).map(Number);
  return [major, minor, patch];
}
