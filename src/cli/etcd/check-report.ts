import { idsOf } from '../../../machines/backup/disputes.ts';
import {
  compareDataHashes,
  type DataVerdict,
  withBackupAnswer,
} from '../../../machines/membership/compare-data-hashes.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { memberName } from '../../../machines/quorum.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { knownOn } from '../../../machines/versions/hazards.ts';
import {
  type AvoidableBug,
  avoidableBugsOf,
  type Finding,
  knownProblemsOf,
  nearestSafeVersion,
} from '../../../machines/versions/known-problems.ts';
import { checksumsOn } from '../../adapters/etcd/binaries/release-checksums.ts';
import type { Alarm } from '../../adapters/etcd/client/endpoint.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { say } from '../../base/errors/say.ts';
import type { Examination } from '../../cluster/backup/disputes/arbiter.ts';
import type { DataComparison } from '../../cluster/membership/compare-data.ts';
import { describePossibleCopies } from '../../cluster/membership/compare-members.ts';
import { countOf } from '../output/amounts.ts';

/** What `--json` prints. */
export interface CheckReport {
  /** True if all members answered and the cluster's etcd has no known problem. */
  readonly isSound: boolean;
  /** The date of the list of known problems that is built into e2d. */
  readonly knownOn: string;
  /** The date of the list of releases and their checksums that is built into e2d. */
  readonly checksumsOn: string;
  /** Each member's name and etcd version. The version is null if the member does not answer. */
  readonly members: readonly { readonly name: string; readonly version: string | null }[];
  /** The known problems of each running version. */
  readonly versions: readonly VersionReport[];
  /** Active etcd alarms, such as `corrupt`. */
  readonly alarms: readonly string[];
  /** Whether the members' data agrees, and the revision at which it was compared. */
  readonly data: DataReport & { readonly revision: number | null };
}

type DataReport = DataVerdict & {
  /** Present if the members were compared with the backup, and not only with each other. */
  readonly isByBackup?: true;
  readonly isBackupDisputed?: true;
  /** The voters that could not be compared with the backup. */
  readonly uncompared?: readonly string[];
  /** The members that have skipped writes, if the hashes do not show that. */
  readonly lowerNames?: readonly string[];
};

interface VersionReport {
  readonly version: string;
  readonly findings: readonly Finding[];
  /** A version without known problems to upgrade to, or null if e2d knows of none. */
  readonly mendedBy: string | null;
  /** Bugs that do not fail the check. */
  readonly avoidable: readonly AvoidableBug[];
}

interface CheckInputs {
  readonly alarms: readonly Alarm[];
  readonly comparison: DataComparison;
  /** The members that have a lower revision than another at the same applied index. */
  readonly lowerNames: readonly string[];
  /** S38: it replaces the hashes of the comparison. */
  readonly examined?:
    | Pick<Examination, 'judgement' | 'measurements' | 'seat' | 'dispute'>
    | undefined;
  /** The queried node's status. Null if it does not answer, so it may have a backup store. */
  readonly status: Pick<StatusReport, 'snapshots'> | null;
  /** Returns the newest patch release of a minor version that e2d can install. */
  readonly newestOf: (minor: string) => string | null;
}

export function checkReport(inputs: CheckInputs): CheckReport {
  const { alarms, comparison, examined, status, newestOf } = inputs;
  const members = comparison.members
    .map(({ name, version }) => ({ name, version }))
    .toSorted((a, b) => a.name.localeCompare(b.name));
  const running = [...new Set(members.flatMap(({ version }) => version ?? []))].toSorted();
  const versions = running.map((version): VersionReport => {
    const findings = knownProblemsOf(version);
    const mendedBy = findings.length === 0 ? null : nearestSafeVersion(version, newestOf);
    return { version, findings, mendedBy, avoidable: avoidableBugsOf(version) };
  });
  const verdict = examined ? verdictOf(examined) : withStatus(verdictOfHashes(inputs), status);
  const isSound =
    members.every(({ version }) => version !== null) &&
    versions.every(({ findings }) => findings.length === 0) &&
    alarms.length === 0 &&
    verdict.kind === 'same';
  return {
    isSound,
    knownOn,
    checksumsOn,
    members,
    versions,
    alarms: [...new Set(alarms.map(({ kind }) => kind))],
    data: { ...verdict, revision: comparison.revision },
  };
}

function verdictOf(examined: NonNullable<CheckInputs['examined']>): DataReport {
  const { judgement, measurements, seat, dispute } = examined;
  const namesOf = (isWanted: (id: string) => boolean) =>
    seat.voters
      .filter(({ id }) => isWanted(id))
      .map(memberName)
      .toSorted();
  const uncompared = namesOf((id) => !idsOf(measurements).includes(id));
  const known = { isByBackup: true, ...(uncompared.length > 0 && { uncompared }) } as const;
  switch (judgement.kind) {
    case 'intact':
      return { kind: uncompared.length > 0 ? 'unknown' : 'same', ...known };
    case 'damaged': {
      const names = namesOf((id) => judgement.memberIds.includes(id));
      return {
        kind: 'differing',
        names,
        ...known,
        ...(judgement.isProvisional && { backup: 'unknown' }),
      };
    }
    default:
      return { kind: 'disputed', ...known, ...(dispute && { isBackupDisputed: true }) };
  }
}

/** S38: hashes end at the lowest revision, so they miss the last writes that a member has skipped. */
function verdictOfHashes({ comparison, lowerNames }: CheckInputs): DataReport {
  const verdict = compareDataHashes(comparison.members);
  const isOutvoted = (name: string) => verdict.kind === 'differing' && verdict.names.includes(name);
  return lowerNames.every(isOutvoted)
    ? verdict
    : { kind: 'disputed', lowerNames: lowerNames.toSorted() };
}

/** S38: the majority alone does not show that a member is wrong, if there is a backup. */
function withStatus(verdict: DataReport, status: CheckInputs['status']): DataReport {
  if (status?.snapshots === null) return verdict;
  const { isDisputed, isDamageProvisional, damagedMembers = [] } = status?.snapshots.health ?? {};
  if (isDisputed) {
    const kept = verdict.kind === 'differing' ? withBackupAnswer(verdict, 'disputed') : null;
    return { ...(kept ?? { kind: 'disputed' }), isBackupDisputed: true };
  }
  if (verdict.lowerNames?.some((name) => !damagedMembers.includes(name))) return verdict;
  if (verdict.kind !== 'differing') {
    // etcd may hash a value in memory that is damaged in its file.
    const doubt = isDamageProvisional && ({ backup: 'unknown' } as const);
    const named = { kind: 'differing', names: damagedMembers, isByBackup: true, ...doubt } as const;
    return damagedMembers.length > 0 ? named : verdict;
  }
  const isConfirmed =
    !isDamageProvisional && verdict.names.every((name) => damagedMembers.includes(name));
  return withBackupAnswer(verdict, isConfirmed ? 'contradicts' : 'unknown');
}

/** Prints one line for each member, the verdict with its `repair`, and each version's problems. */
export function renderCheck(
  report: CheckReport,
  now: Date,
  { repair = [] as readonly string[], isManaged = true } = {},
): string {
  const data = [describeData(report), ...describeUncompared(report.data)];
  const lines = [
    ...report.members.map((member) => describeMember(member, report)),
    ...report.alarms.map((kind) => alarmMeanings[kind] ?? `etcd's ${kind} alarm is active.`),
    ...(repair.length === 0 ? data : []),
    ...report.versions.flatMap((one) => [
      ...describeVersion(one, isManaged),
      ...describeAvoidable(one),
    ]),
    '',
    `The list of known issues is from ${withAge(report.knownOn, now)}. A newer e2d may know of more.`,
    `The list of releases is from ${withAge(report.checksumsOn, now)}. To get a newer release, name its full version.`,
    // The other lines can fill a screen.
    ...(repair.length === 0 ? [] : ['', ...data, ...repair]),
  ];
  return `${lines.map(sanitize).join('\n')}\n`;
}

function withAge(date: string, now: Date): string {
  const days = Math.floor((now.getTime() - Date.parse(date)) / 86_400_000);
  return days < 0 ? date : `${date} (${countOf(days, 'day')} old)`;
}

const alarmMeanings: Readonly<Record<string, string>> = {
  corrupt:
    "etcd's corrupt alarm is active: all writes are rejected because the members' data differs.",
  nospace: "etcd's nospace alarm is active: all writes are rejected because the database is full.",
};

function describeMember(
  { name, version }: CheckReport['members'][number],
  { versions }: CheckReport,
): string {
  if (version === null) return `${name} is unreachable.`;
  const known = versions.find((one) => one.version === version);
  const count = known?.findings.length ?? 0;
  if (count === 0) return `${name} runs etcd ${version}: no known issues that need an upgrade.`;
  const fixedNote = known?.mendedBy ? `, fixed in ${known.mendedBy}` : '';
  return `${name} runs etcd ${version}: ${countOf(count, 'known issue')}${fixedNote}.`;
}

function describeVersion(
  { version, findings, mendedBy }: VersionReport,
  isManaged: boolean,
): readonly string[] {
  if (findings.length === 0) return [];
  const items = findings.map(({ id, severity, sentence, mendedIn }) => {
    const advisory = id === null ? '' : `${id} (${severity}): `;
    return `- ${advisory}${sentence}; fixed in ${mendedIn}`;
  });
  const advice =
    mendedBy === null
      ? 'This e2d knows of no version that fixes all of them.'
      : say`To fix all of them, ${isManaged ? { action: 'change-etcd', version: mendedBy } : `upgrade etcd to ${mendedBy}`}.`;
  return ['', `Known issues in etcd ${version}:`, ...items, advice];
}

function describeAvoidable({ version, avoidable }: VersionReport): readonly string[] {
  if (avoidable.length === 0) return [];
  const items = avoidable.map(
    ({ sentence, fixedIn, remedy }) => `- ${sentence}; fixed in ${fixedIn}. Workaround: ${remedy}`,
  );
  return ['', `Issues in etcd ${version} that have a workaround:`, ...items];
}

function describeUncompared({ kind, uncompared }: DataReport): readonly string[] {
  if (uncompared === undefined || kind === 'unknown') return [];
  return [
    `${joinWithAnd(uncompared)} could not be compared. If you can, fix that first, and run this check again.`,
  ];
}

function describeBackupVerdict(data: DataReport, at: string): string {
  switch (data.kind) {
    case 'same':
      return `All members have the same data ${at}, and agree with the backup.`;
    case 'differing': {
      const difference = `The data on ${joinWithAnd(data.names)} differs from the backup ${at}`;
      return data.backup === undefined
        ? `${difference}, and is damaged (rule S38).`
        : `${difference}. Only one member agrees with the backup, so do not replace any yet (rule S38).`;
    }
    case 'disputed':
      return data.isBackupDisputed
        ? 'The backup is disputed (rule S38): e2d cannot tell which data is correct, so you must choose.'
        : `etcd's data contradicts the backup ${at}, which has not stored it yet (rule S38). ` +
            'Check that the backup runs, and run this check again before you replace a member.';
    case 'unknown':
      return `${joinWithAnd(data.uncompared ?? [])} could not be compared. The others have the same data ${at}, and agree with the backup.`;
  }
}

function describeData({ data, members }: CheckReport): string {
  const at = `at revision ${data.revision}`;
  if (data.isByBackup) return describeBackupVerdict(data, at);
  if (data.isBackupDisputed)
    return 'The backup is disputed (rule S38). For the steps that end this, run the check where it can read the backup store.';
  if (data.lowerNames)
    return `The revision of ${joinWithAnd(data.lowerNames)} is lower than another member's at the same Raft index, so writes may have been skipped (rule S38).`;
  switch (data.kind) {
    case 'same':
      return members.length === 1
        ? 'There is no other member to compare its data with.'
        : `All members have the same data ${at}.`;
    case 'differing': {
      const difference = `The data on ${joinWithAnd(data.names)} differs from the majority ${at}`;
      if (data.copies !== undefined)
        return `${difference}, ${describePossibleCopies(data.copies)}.`;
      return data.backup === undefined
        ? `${difference}.`
        : `${difference}, but the majority may be copies of one damaged member (rule S38).`;
    }
    case 'disputed':
      return (
        `The members' data differs ${at}. No majority agrees, so e2d cannot tell which copy is ` +
        'correct.'
      );
    case 'unknown':
      return 'Some members could not be compared.';
  }
}
