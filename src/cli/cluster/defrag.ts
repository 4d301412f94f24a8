import {
  type Defragmented,
  hasMuchFree,
  type MemberDatabase,
} from '../../../machines/defrag/defragmentation.ts';
import type { NodeDisk } from '../../../machines/defrag/disk-space.ts';
import type { DefragmentationOutcome } from '../../../machines/defrag/outcomes.ts';
import { isQuotaUsageLow } from '../../../machines/defrag/quota.ts';
import { blockersIn, type Finding } from '../../../machines/preflight/finding.ts';
import { memberName } from '../../../machines/quorum.ts';
import { type Advice, renderAdvice } from '../../../machines/remedy.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { formatDuration } from '../../base/config/durations.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { platformOf } from '../../base/errors/say.ts';
import { enforcePreflight } from '../../base/preflight/enforce.ts';
import { describeLargestPrefixes } from '../../cluster/defrag/database-log-events.ts';
import {
  defragment,
  measureDatabases,
  preflightDefragmentation,
} from '../../cluster/defrag/defragment.ts';
import { largestPrefixes } from '../../cluster/defrag/largest-prefixes.ts';
import { describeDefragBlocker } from '../../cluster/defrag/report.ts';
import type { ClusterDeps } from '../../cluster/membership/locked-work.ts';
import { selectMember } from '../../cluster/membership/select-member.ts';
import type { Invocation } from '../command.ts';
import { formatSize } from '../output/amounts.ts';
import { confirmUnlessYes } from '../output/confirm.ts';
import { table } from '../output/table.ts';
import { isOn } from '../own-flags.ts';
import { callerOf } from './caller.ts';
import { type ClusterCall, inCluster, type QuorumConnection } from './cluster-session.ts';

/** What `--json` prints. */
interface DefragmentationReport {
  /** The databases before defragmentation, in the order in which they are processed. */
  readonly databases: readonly MemberDatabase[];
  /** The members that were defragmented. Empty for a dry run. */
  readonly done: readonly Defragmented[];
  /** The blockers and warnings of the preflight. */
  readonly findings: readonly Finding[];
}

export async function run(invocation: Invocation): Promise<number> {
  return inCluster(invocation, async (call) => {
    await defragmentSelected(call);
    return 0;
  });
}

async function defragmentSelected(call: ClusterCall): Promise<void> {
  const { etcd, known, invocation, session } = call;
  const { terminal } = invocation;
  const isJson = isOn('json', invocation);
  const print = (lines: readonly string[]) => {
    if (!isJson) terminal.out(lines.map((line) => `${sanitize(line)}\n`).join(''));
  };
  const report = (found: DefragmentationReport) => {
    if (isJson) terminal.out(`${JSON.stringify(found, null, 2)}\n`);
  };
  const cluster = { own: etcd, endpoints: known.endpoints };
  const databases = await measureDatabases(cluster, session.signal);
  if (!isJson) print([...databaseLines(databases), ...(await liveDataLines(call))]);
  const selected = await selectDatabases(databases, invocation.args, call);
  if (selected.length === 0) print(['No member has much space to reclaim. Nothing to do.']);
  const deps = depsOf(call);
  const findings = selected.length === 0 ? [] : await preflightDefragmentation(selected, deps);
  const stopsAfterPreflight =
    selected.length === 0 || isOn('dry-run', invocation) || blockersIn(findings).length > 0;
  if (stopsAfterPreflight) report({ databases, done: [], findings });
  enforcePreflight(findings, terminal.err);
  if (stopsAfterPreflight) return;
  const question = { sentence: describeStall(selected), word: 'defrag' };
  await confirmUnlessYes(question, invocation, session.signal);
  const outcome = await runDefragmentation(selected, deps, print);
  report({ databases, done: outcome.members, findings });
  if (outcome.obstacle !== undefined) throw blockedError(outcome.obstacle);
  print(['Done.']);
}

function databaseLines(databases: readonly MemberDatabase[]): readonly string[] {
  const rows = databases.map(({ name, sizeBytes, inUseBytes, expectedMs }) => [
    name,
    ...[sizeBytes, inUseBytes, Math.max(0, sizeBytes - inUseBytes)].map(formatSize),
    formatDuration(expectedMs),
  ]);
  return table(['MEMBER', 'DATABASE', 'IN USE', 'RECLAIMABLE', 'EST. STALL'], rows);
}

/** If live data takes up most of the quota, defragmentation helps only briefly. */
async function liveDataLines({ etcd, bounds }: QuorumConnection): Promise<readonly string[]> {
  const usage = await etcd.quotaUsage(bounds).catch(() => null);
  if (usage === null || isQuotaUsageLow(usage)) return [];
  const scanOptions = { clock: systemClock, signal: bounds.signal };
  const prefixes = await largestPrefixes(etcd, scanOptions).catch(() => []);
  const [inUse, quota] = [usage.inUseBytes, usage.quotaBytes].map(formatSize);
  return [
    `Live data uses ${inUse} of the ${quota} quota${describeLargestPrefixes(prefixes)}. ` +
      'Defragmentation will not help for long: run "e2d usage" to see what does.',
  ];
}

/** Returns the named members' databases or, without names, those with much space to free. */
async function selectDatabases(
  databases: readonly MemberDatabase[],
  names: readonly string[],
  { etcd, bounds, known }: QuorumConnection,
): Promise<readonly MemberDatabase[]> {
  if (names.length === 0) return databases.filter(hasMuchFree);
  const { members } = await etcd.memberList(bounds);
  const selected = names.map((name) => selectMember(name, members, known));
  const unreachable = selected.find(({ id }) => !databases.some(({ memberId }) => memberId === id));
  if (unreachable !== undefined) {
    throw new E2dError(`${memberName(unreachable)} is unreachable, or is still a learner.`, {
      code: 'E2D_DEFRAG_HELD_UP',
      remedy: 'Nothing was changed. Run "e2d status" to check that member.',
    });
  }
  return databases.filter(({ memberId }) => selected.some(({ id }) => id === memberId));
}

function describeStall(selected: readonly MemberDatabase[]): string {
  const longest = formatDuration(longestStallMs(selected));
  const [only] = selected;
  return selected.length === 1
    ? `${only?.name} will not serve requests for about ${longest}.`
    : `${selected.length} members will stop serving requests, one at a time, for up to about ` +
        `${longest} each.`;
}

function longestStallMs(databases: readonly MemberDatabase[]): number {
  return Math.max(...databases.map(({ expectedMs }) => expectedMs));
}

function depsOf({ etcd, known, session }: ClusterCall): ClusterDeps {
  return {
    endpoint: etcd,
    endpoints: known.endpoints,
    clock: systemClock,
    signal: session.signal,
    peers: () => [],
    disks: async () => disksIn(await known.askAgain()),
    requiredSize: known.report?.cluster.requiredSize ?? 1,
    nodeName: callerOf(session.environment),
  };
}

function disksIn(report: StatusReport | null): readonly NodeDisk[] {
  if (!report?.diskSpace) return report?.peers ?? [];
  const { etcd, diskSpace, peers } = report;
  const localDisk = { peerUrl: '', clientUrl: etcd.clientUrl, diskFreeBytes: diskSpace.freeBytes };
  return [{ ...localDisk, liveness: 'alive' }, ...peers];
}

function runDefragmentation(
  selected: readonly MemberDatabase[],
  deps: ClusterDeps,
  print: (lines: readonly string[]) => void,
): Promise<DefragmentationOutcome> {
  return defragment(deps, {
    memberIds: selected.map(({ memberId }) => memberId),
    // Stay near the stall that the operator confirmed, although clients keep writing.
    maxStallMs: 2 * longestStallMs(selected),
    onBegin: ({ name, expectedMs }) =>
      print([`Defragmenting ${name} (about ${formatDuration(expectedMs)}).`]),
    onDone: ({ name, sizeBytes, laterBytes, stallMs }) =>
      print([
        `Defragmented ${name} in ${formatDuration(stallMs)}: from ${formatSize(sizeBytes)} to ` +
          `${formatSize(laterBytes)}.`,
      ]),
  });
}

function blockedError(blocker: NonNullable<DefragmentationOutcome['obstacle']>): E2dError {
  const { command, remedies }: Partial<Advice> =
    blocker.kind === 'refused' ? renderAdvice(blocker.refusal, platformOf(process.env)) : {};
  const firstStep = remedies?.[0]?.kind === 'command' ? `First run: ${command}` : command;
  return new E2dError(`Defragmentation stopped: ${describeDefragBlocker(blocker)}.`, {
    code: 'E2D_DEFRAG_HELD_UP',
    remedy:
      firstStep ??
      'Check "e2d status", then run this command again. Without member names, it skips those ' +
        'already defragmented.',
  });
}
