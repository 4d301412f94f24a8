import {
  compareDataHashes,
  type DataVerdict,
  withBackupAnswer,
} from '../../../machines/membership/compare-data-hashes.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { quotedCommand } from '../../../machines/suggested-command.ts';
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
import type { DataComparison } from '../../cluster/membership/compare-data.ts';
import {
  describePossibleCopies,
  findWrongMember,
} from '../../cluster/membership/compare-members.ts';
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
  readonly data: DataVerdict & { readonly revision: number | null };
}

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
  /** The queried node's status. Null if it does not answer, so it may have a backup store. */
  readonly status: Pick<StatusReport, 'snapshots'> | null;
  /** Returns the newest patch release of a minor version that e2d can install. */
  readonly newestOf: (minor: string) => string | null;
}

export function checkReport({ alarms, comparison, status, newestOf }: CheckInputs): CheckReport {
  const members = comparison.members
    .map(({ name, version }) => ({ name, version }))
    .toSorted((a, b) => a.name.localeCompare(b.name));
  const running = [...new Set(members.flatMap(({ version }) => version ?? []))].toSorted();
  const versions = running.map((version): VersionReport => {
    const findings = knownProblemsOf(version);
    const mendedBy = findings.length === 0 ? null : nearestSafeVersion(version, newestOf);
    return { version, findings, mendedBy, avoidable: avoidableBugsOf(version) };
  });
  const verdict = withBackup(compareDataHashes(comparison.members), status);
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

/** S38: the majority alone does not show that a member is wrong, if a backup can be asked. */
function withBackup(verdict: DataVerdict, status: CheckInputs['status']): DataVerdict {
  if (verdict.kind !== 'differing' || status?.snapshots === null) return verdict;
  const { isDisputed, damagedMembers = [] } = status?.snapshots.health ?? {};
  if (isDisputed) return withBackupAnswer(verdict, 'disputed');
  const isConfirmed = verdict.names.every((name) => damagedMembers.includes(name));
  return withBackupAnswer(verdict, isConfirmed ? 'contradicts' : 'unknown');
}

/** Prints one line for each member, then the known problems of each running version. */
export function renderCheck(report: CheckReport, now: Date): string {
  const lines = [
    ...report.members.map((member) => describeMember(member, report)),
    ...report.alarms.map((kind) => alarmMeanings[kind] ?? `etcd's ${kind} alarm is active.`),
    describeData(report),
    ...report.versions.flatMap((one) => [...describeVersion(one), ...describeAvoidable(one)]),
    '',
    `The list of known issues is from ${withAge(report.knownOn, now)}. A newer e2d may know of more.`,
    `The list of releases is from ${withAge(report.checksumsOn, now)}. To get a newer release, name its full version.`,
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

function describeVersion({ version, findings, mendedBy }: VersionReport): readonly string[] {
  if (findings.length === 0) return [];
  const items = findings.map(({ id, severity, sentence, mendedIn }) => {
    const advisory = id === null ? '' : `${id} (${severity}): `;
    return `- ${advisory}${sentence}; fixed in ${mendedIn}`;
  });
  const advice =
    mendedBy === null
      ? 'This e2d knows of no version that fixes all of them.'
      : say`To fix all of them, ${{ action: 'change-etcd', version: mendedBy }}.`;
  return ['', `Known issues in etcd ${version}:`, ...items, advice];
}

function describeAvoidable({ version, avoidable }: VersionReport): readonly string[] {
  if (avoidable.length === 0) return [];
  const items = avoidable.map(
    ({ sentence, fixedIn, remedy }) => `- ${sentence}; fixed in ${fixedIn}. Workaround: ${remedy}`,
  );
  return ['', `Issues in etcd ${version} that have a workaround:`, ...items];
}

function describeData({ data, members }: CheckReport): string {
  const at = `at revision ${data.revision}`;
  switch (data.kind) {
    case 'same':
      return members.length === 1
        ? 'There is no other member to compare its data with.'
        : `All members have the same data ${at}.`;
    case 'differing': {
      const difference = `The data on ${joinWithAnd(data.names)} differs from the majority ${at}`;
      if (data.copies !== undefined)
        return `${difference}, ${describePossibleCopies(data.copies)}.`;
      const replace = quotedCommand('node', 'replace', data.names[0] ?? '');
      return data.backup === undefined
        ? `${difference}. Run ${replace} to replace that member.`
        : `${difference}, but the majority may be copies of one damaged member (rule S38). ${findWrongMember}.`;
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
