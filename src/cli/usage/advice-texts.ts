import { say } from '../../base/errors/say.ts';
import { defaultQuotaBytes, isFarBelowQuota, minGainBytes } from '../../cluster/usage/advise.ts';
import type { Advice, Step } from '../../cluster/usage/report.ts';
import { formatSize } from '../output/amounts.ts';
import {
  commandsOf,
  contextPlaceholder,
  memberPlaceholder,
  offlineDefragCommand,
  type Reach,
  urlPlaceholder,
} from './advice-commands.ts';
import { describeCause, lastingFix, restartWith } from './cause-texts.ts';
import { freePageBytes, type UsageReport } from './sections.ts';

interface Paragraph {
  readonly text: string;
  readonly commands?: readonly string[];
}

/** etcd warns at its start about a larger quota. */
const maxSuggestedQuotaBytes = 8 * 2 ** 30;
const placeholders = {
  [urlPlaceholder]:
    'a client URL of the cluster that this database came from. With TLS or users, also set ' +
    'ETCDCTL_CACERT, ETCDCTL_CERT, ETCDCTL_KEY or ETCDCTL_USER',
  [memberPlaceholder]: 'the client URL of each remaining member in turn, the leader last',
  [contextPlaceholder]: 'the kubectl context of this cluster',
};

/** Returns the cause, the size, the steps that make room, and the lasting fix. */
export function adviceTexts(report: UsageReport, reach: Reach): Paragraph[] {
  const steps = report.advice
    .flatMap((advice) => advice.steps.map((step) => ({ advice, step })))
    .map(({ advice, step }, index) => ({
      text: `${index + 1}. ${describeStep(step, advice, report, reach)}`,
      commands: commandsOf(step, reach),
    }));
  const commands = steps.flatMap((step) => step.commands).join('\n');
  const replacements = Object.entries(placeholders)
    .filter(([placeholder]) => commands.includes(placeholder))
    .map(([placeholder, meaning]) => ({ text: `Replace ${placeholder} with ${meaning}.` }));
  const isOnlyAlarm = report.advice[0]?.action === 'disarm';
  // A raised quota makes room, but leaves the cause.
  const label =
    steps.length === 0 || isOnlyAlarm ? 'Lasting fix, if it keeps growing' : 'Lasting fix';
  const isAlmostEmpty =
    report.cause.bytes === 0 || (steps.length === 0 && report.largestMemberBytes < minGainBytes);
  const fix = [...(isOnlyAlarm ? [describeCause(report)] : []), `${label}: ${lastingFix(report)}`];
  return [
    { text: isOnlyAlarm ? describeAlarm(report) : describeCause(report) },
    { text: [describeSize(report), ...verdictOf(report)].join(' ') },
    ...whileStopped(report),
    ...steps,
    ...replacements,
    ...(isAlmostEmpty ? [] : [{ text: fix.join(' ') }]),
  ];
}

/** S28: the numbered steps need a running etcd, which may not start until its disk has space. */
function whileStopped(report: UsageReport): Paragraph[] {
  const { source, advice, databaseBytes } = report;
  if (source.dataDir === undefined || advice.length === 0) return [];
  const freeBytes = freePageBytes(report);
  if (freeBytes < minGainBytes) {
    const text =
      'Start etcd for these steps. If its disk is full, enlarge the disk, because ' +
      '"etcdutl defrag" would find almost no free pages.';
    return [{ text }];
  }
  const text =
    `If etcd cannot start, defragment this member offline, which frees about ${formatSize(freeBytes)}. ` +
    `That needs ${formatSize(databaseBytes - freeBytes)} of free disk space. Run it as the owner of the files:`;
  return [{ text, commands: [offlineDefragCommand(source.dataDir)] }, { text: 'Once etcd runs:' }];
}

/** What a database with room holds is not why etcd rejects writes. */
function describeAlarm({ source }: UsageReport): string {
  return source.memberUrls?.includes(null) === false
    ? 'The database has room again, but the NOSPACE alarm is still raised.'
    : 'The NOSPACE alarm is raised, but this member has room. If another one is still full, ' +
        'defragment it first.';
}

function describeSize(report: UsageReport): string {
  const { databaseBytes, largestMemberBytes, quotaBytes, isFull, source } = report;
  if (source.isRebuilt) {
    return (
      "It was rebuilt from the change log, so the cluster's old revisions, free pages, unused " +
      'leases, alarms and quota are unknown. For those, read the running cluster.'
    );
  }
  const subject =
    largestMemberBytes - databaseBytes < minGainBytes
      ? 'The database'
      : `The member shown below uses ${formatSize(databaseBytes)}, but the largest`;
  const size = `${subject} uses ${formatSize(largestMemberBytes)}`;
  if (quotaBytes !== null) {
    const percent = Math.round((100 * largestMemberBytes) / quotaBytes);
    return `${size} of its ${formatSize(quotaBytes)} quota (${percent || 'under 1'}%).`;
  }
  const assumed = isFull ? 'this size' : `etcd's default of ${formatSize(defaultQuotaBytes)}`;
  return `${size}. Its quota is unknown, so e2d assumes ${assumed}.`;
}

function verdictOf(report: UsageReport): string[] {
  const { advice, source, isFull, backedUpRevision, revision, cause } = report;
  if (report.hasCorruptAlarm) {
    return ['etcd has a CORRUPT alarm. Find its cause first, and do not clear any alarm.'];
  }
  const isHistory = cause.kind === 'old-revisions' || cause.kind === 'rewritten-key';
  const hasRoom =
    !isFull && isFarBelowQuota(report.largestMemberBytes, report.quotaBytes ?? defaultQuotaBytes);
  const needsNothing = hasRoom && advice.length === 0;
  const awaitsBackup = isHistory && !needsNothing && (backedUpRevision ?? revision) < revision;
  const isLive = source.kind === 'cluster';
  const backupLimit =
    backedUpRevision === 0
      ? 'No revision is known to be backed up. To compact, run this command again once one is.'
      : `The backup has reached revision ${backedUpRevision} of ${revision}. ` +
        'To compact the later revisions, run this command again once it has them.';
  const allClear =
    report.quotaBytes === null
      ? 'If that is right, nothing needs to be done now.'
      : 'Nothing needs to be done now.';
  const sentences: (readonly [applies: boolean, text: string])[] = [
    [advice.length === 0 && !source.isRebuilt && !awaitsBackup, allClear],
    [advice.length > 0 && hasRoom, 'With that quota, these steps only save disk space.'],
    [isFull && isLive, 'etcd rejects writes.'],
    [isFull && source.isLocalNode === true, 'e2d also tries to free space automatically.'],
    [advice.length > 0 && !isLive, 'The cluster may have changed since.'],
    [awaitsBackup, backupLimit],
  ];
  return sentences.flatMap(([applies, text]) => (applies ? [text] : []));
}

function describeStep(step: Step, advice: Advice, report: UsageReport, reach: Reach): string {
  const frees = `frees about ${formatSize(advice.freesBytes)}`;
  switch (step.kind) {
    case 'raise-quota':
      return describeQuota(step.bytes, report, reach);
    case 'compact': {
      const backup =
        report.backedUpRevision === null
          ? 'If you have a continuous backup, first check that it has reached this revision.'
          : 'The backup has reached this revision.';
      return `Compact to revision ${step.revision}. Slow watchers must list again. ${backup}`;
    }
    case 'defragment':
      if (hasOneVoter(report)) return `Defragment, which ${frees}. All clients wait meanwhile.`;
      return (
        `Defragment one member at a time, which ${frees}. ` +
        'That member is blocked meanwhile, so all others must be healthy.'
      );
    case 'disarm':
      return 'Clear the NOSPACE alarm. This line does nothing if etcd has a CORRUPT alarm.';
    case 'delete':
      return `Optionally, delete these Events before they expire. A later compaction ${frees}.`;
  }
}

/** A single null stands for members that could not be listed. */
function hasOneVoter({ source: { memberUrls } }: UsageReport): boolean {
  return memberUrls?.length === 1 && memberUrls[0] !== null;
}

function describeQuota(bytes: number, report: UsageReport, { onNode }: Reach): string {
  const flag = { name: 'quota-backend-bytes', value: bytes };
  // A full database also rejects the write of a cluster-wide setting.
  const withE2d = report.isFull
    ? say`${{ action: 'add-etcd-flag', ...flag }}`
    : say`run "${{ action: 'etcd-flag-command', ...flag }}"`;
  const byHand =
    `${restartWith({ [flag.name]: bytes })}. ` +
    'If e2d runs this etcd, see docs/runbooks/the-database-is-full.md';
  const how = onNode === null ? byHand : onNode(withE2d);
  const size = formatSize(bytes);
  return [
    `Raise the quota to ${size}${report.quotaBytes === null ? ', if it is lower' : ''}: ${how}.`,
    hasOneVoter(report)
      ? 'All clients wait while etcd restarts.'
      : 'Only one member may restart at a time.',
    `Each member then needs up to ${size} of memory for the database,`,
    `and ${formatSize(2 * bytes)} of disk space to defragment it.`,
    ...(bytes > maxSuggestedQuotaBytes ? ['etcd suggests at most 8 GiB.'] : []),
  ].join(' ');
}
