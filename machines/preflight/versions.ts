import type { Platform } from '../advice/platform.ts';
import { sayOn } from '../advice/render.ts';
import type { ClusterDesiredState, EtcdChecksum, EtcdSettings } from '../desired-state.ts';
import { checksumOf } from '../versions/checksums.ts';
import { knownProblemsOf, notesOn } from '../versions/known-problems.ts';
import {
  hasDowngrade,
  minorOf,
  versionConflictWithData,
  versionOfData,
} from '../versions/version-conflicts.ts';
import { blocker, type Finding, warning } from './finding.ts';

/** One launch of etcd: the cluster-wide flags, and the version if the cluster has set one. */
export type LaunchStep = Pick<EtcdSettings, 'flags' | 'version'> & {
  /** The checksum of a request that is not stored yet. */
  readonly checksum?: EtcdChecksum;
};

/** Returns the launches that each member needs to reach the desired settings, in order. */
export function launchSteps({
  settings = { flags: {} },
  wantedSettings = settings,
  ...stored
}: Pick<
  ClusterDesiredState,
  'settings' | 'wantedSettings' | 'etcdChecksums'
>): readonly LaunchStep[] {
  const { via = [], flags, version } = wantedSettings;
  const checksum = checksumOf(stored, version);
  const remaining = via.slice(via.indexOf(settings.version ?? '') + 1);
  return [
    ...remaining.map((intermediate) => ({ flags: settings.flags, version: intermediate })),
    { flags, ...(version !== undefined && { version }), ...(checksum && { checksum }) },
  ];
}

export interface DataVersions {
  /** The version of the etcd that last ran on the data. */
  readonly ran: string;
  /** The version that is recorded in the data, or null if it cannot be read. */
  readonly inData: string | null;
  /** True if e2d downgrades the data before it starts an older etcd. */
  readonly mayDowngrade: boolean;
}

/** S23: blocks a version that cannot use the member's data, before the running etcd is stopped. */
export function checkDataVersion(
  version: string,
  data: DataVersions,
  platform?: Platform,
): readonly Finding[] {
  if (data.mayDowngrade && hasDowngrade(data.ran, version)) return [];
  const conflict = versionConflictWithData(version, versionOfData(version, data) ?? data.ran);
  if (conflict === null) return [];
  return [
    blocker(
      `etcd ${version} cannot use this member's data: ${conflict.sentence} (S23).`,
      sayOn(platform)`Stay on etcd ${minorOf(data.ran)}, or ${conflict.remedy}.`,
    ),
  ];
}

/** Warns about the known bugs and vulnerabilities of a version that the cluster is about to use. */
export function checkHazards(version: string): readonly Finding[] {
  const notes = notesOn(version).map(({ sentence, remedy }) =>
    warning(`With etcd ${version}, ${sentence}.`, `To avoid this, ${remedy}.`),
  );
  const [first, ...others] = knownProblemsOf(version);
  if (first === undefined) return notes;
  const count = others.length === 0 ? 'a known problem' : `${others.length + 1} known problems`;
  return [
    warning(
      `etcd ${version} has ${count}${others.length === 0 ? ':' : ', for example:'} ${first.sentence}.`,
      'Prefer the newest patch release. "e2d etcd check" lists the problems of a running cluster.',
    ),
    ...notes,
  ];
}
