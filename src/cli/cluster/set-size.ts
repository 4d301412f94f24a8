import type { ClusterRecord, Member } from '../../../machines/facts.ts';
import { planSize, type SizePlan, type SizeStep } from '../../../machines/membership/plan-size.ts';
import { desiredSizeOf, withSurplus } from '../../../machines/membership/size.ts';
import { blocker, blockersIn, type Finding } from '../../../machines/preflight/finding.ts';
import {
  checkKept,
  checkShrinkData,
  surplusMembers,
} from '../../../machines/preflight/membership.ts';
import { learnersOf, memberName } from '../../../machines/quorum.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import {
  readClusterRequests,
  requestResize,
} from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { say } from '../../base/errors/say.ts';
import { enforcePreflight } from '../../base/preflight/enforce.ts';
import { standingBy } from '../../cluster/membership/standby-nodes.ts';
import { probeCluster } from '../../cluster/membership/transfer-leadership.ts';
import { checkSize } from '../../cluster/rolling-restart/preflight/check-request.ts';
import { countOf } from '../output/amounts.ts';
import { confirmUnlessYes } from '../output/confirm.ts';
import { isOn } from '../own-flags.ts';
import { callerOf } from './caller.ts';
import type { Bounds, ClusterCall, QuorumConnection } from './cluster-session.ts';
import { describeActiveRequests } from './describe-request.ts';
import { withRefusedRemoval } from './refused-removal.ts';
import { type Progress, waitForCluster } from './wait.ts';

/** The names of the members that must stay. Undefined if e2d chooses. */
type KeptNames = readonly string[] | undefined;

/** Requests a cluster size: shows the steps, asks for confirmation, and waits with `--wait`. */
export async function setSize(size: number, call: ClusterCall, keep?: KeptNames): Promise<void> {
  const { etcd, bounds, invocation, session } = call;
  const { terminal } = invocation;
  const { record, orders } = await readClusterRequests(etcd, bounds);
  const { plan, surplus, findings } = await previewResize({ size, keep, record }, call);
  const steps = [...describeActiveRequests(orders), ...describeSizePlan(plan)];
  // The steps mean nothing if the members to keep were refused.
  if (keep === undefined || blockersIn(findings).length === 0) {
    terminal.out(steps.map(sanitize).join('\n').concat('\n'));
  }
  enforcePreflight(findings, terminal.err);
  if (isOn('dry-run', invocation)) return;
  if (plan.steps.length > 0 || desiredSizeOf(record) !== size) {
    const message = `The cluster will be resized to ${countOf(size, 'member')}.`;
    await confirmUnlessYes({ sentence: message, word: String(size) }, invocation, session.signal);
    const by = callerOf(session.environment);
    const seen = { record, orders };
    await requestResize(etcd, { by, size, surplus, at: systemClock.wallTime(), seen }, bounds);
    terminal.out('Request accepted. Run "e2d cluster show" to see its progress.\n');
  }
  if (isOn('wait', invocation)) await waitForSize(size, call, keep);
}

/** Checks the size up front, so that a command that also changes settings does not stop halfway. */
export async function refuseBlockedSize(size: number, call: QuorumConnection, keep?: KeptNames) {
  const { record } = await readClusterRequests(call.etcd, call.bounds);
  enforcePreflight((await previewResize({ size, keep, record }, call)).findings);
}

async function previewResize(
  { size, keep, record }: { size: number; keep: KeptNames; record: ClusterRecord },
  { etcd, bounds: { signal }, known: { endpoints, report } }: QuorumConnection,
) {
  const cluster = { own: etcd, endpoints, report, signal };
  const { members, statuses } = await probeCluster(cluster, signal);
  const surplus = keep === undefined ? [] : surplusMembers(keep, members);
  const desired = { ...withSurplus(record, surplus), wantedSize: size };
  const observation = { ...desired, members, statuses, peers: [], places: report?.members ?? [] };
  const findings = [
    ...(await checkSize(size, record, cluster)),
    // S28: a resize can always be taken back.
    ...(size === record.requiredSize
      ? []
      : checkShrinkData({ size, keep }, members, report?.snapshots?.health?.damagedMembers)),
    ...(keep === undefined ? [] : checkKept(keep, observation)),
  ];
  return { plan: planSize(observation, standingBy(report, members, desired)), surplus, findings };
}

function describeSizePlan({ members, margin, steps }: SizePlan): readonly string[] {
  const now = `The cluster has ${describeMembers(members, margin)}.`;
  if (steps.length === 0) return [`${now} That is already the desired size.`];
  const missing = steps.filter(({ name }) => name === null).length;
  return [
    now,
    ...steps.map((step, at) => `  ${at + 1}. ${describeStep(step)}`),
    ...(missing === 0 ? [] : [say`${{ action: 'add-nodes', count: missing }}.`]),
  ];
}

function describeStep({ kind, name, members, margin }: SizeStep): string {
  return `${name ?? 'a new node'} ${kind}: ${describeMembers(members, margin)}`;
}

function describeMembers(members: number, margin: number): string {
  const count = countOf(members, 'member');
  if (margin < 0) return `${count} (no quorum)`;
  return `${count} (tolerates ${countOf(margin, 'failure')})`;
}

/** Shows each step as it completes. The request continues even if this command exits. */
function waitForSize(size: number, call: ClusterCall, keep: KeptNames): Promise<void> {
  return waitForCluster(call, {
    readProgress: () => readSizeProgress(size, call, keep),
    interrupted: {
      message: 'Stopped waiting. The resize continues in the background.',
      remedy:
        'Run "e2d cluster show" to see the progress. To cancel, run ' +
        say`"${{ action: 'resize-command', size: 'N' }}" with the old size.`,
    },
  });
}

async function readSizeProgress(
  size: number,
  { known: { everywhere, askAgain }, bounds }: QuorumConnection,
  keep: KeptNames,
): Promise<Progress> {
  // Query every member, because any of them may be the one that is removed.
  const reads = everywhere.map((etcd) => readMembership(etcd, bounds));
  const found = await Promise.any(reads).catch(() => null);
  if (found === null) return { isDone: false, report: await askAgain() };
  const { record, members } = found;
  if (desiredSizeOf(record) !== size) throw supersededError(size, desiredSizeOf(record));
  const names = members.map(memberName).toSorted().join(', ');
  const learners = learnersOf(members).map(memberName);
  const joining = learners.length === 0 ? '' : `; ${learners.join()} is catching up`;
  const message = `${members.length} of ${countOf(size, 'member')}: ${names}${joining}`;
  if (record.requiredSize === size && record.wantedSize === undefined) {
    if (keep && surplusMembers(keep, members).length > 0) throw otherMembersError(keep, names);
    return { isDone: true, message };
  }
  const report = await askAgain();
  const progress = {
    isDone: false,
    message,
    report,
    noSpare: report && missingNode(found, report),
  };
  return members.length > size ? withRefusedRemoval(progress, everywhere, bounds) : progress;
}

function missingNode(
  { record, members }: { readonly record: ClusterRecord; readonly members: readonly Member[] },
  report: StatusReport,
): Finding | null {
  const size = desiredSizeOf(record);
  if (members.length >= size || learnersOf(members).length > 0) return null;
  if (standingBy(report, members, record).length > 0) return null;
  return blocker(
    `The cluster has ${members.length} of ${size} members, and no node is ready to join.`,
    say`${{ action: 'add-nodes' }}.`,
  );
}

async function readMembership(etcd: EtcdEndpoint, bounds: Bounds) {
  const { record } = await readClusterRequests(etcd, bounds);
  return { record, members: (await etcd.memberList(bounds)).members };
}

function supersededError(size: number, wanted: number): E2dError {
  return new E2dError(
    `Another request replaced yours: it asks for ${countOf(wanted, 'member')} instead of ${size}.`,
    {
      code: 'E2D_SUPERSEDED',
      remedy: 'Run "e2d cluster show" to see who made it.',
    },
  );
}

function otherMembersError(keep: readonly string[], names: string): E2dError {
  return new E2dError(`The cluster has the members ${names} instead of ${keep.join(', ')}.`, {
    code: 'E2D_SUPERSEDED',
    remedy:
      'A member failed during the resize, another request replaced yours, or a node runs an ' +
      'older e2d. Do not stop these members. Request the previous size, and then try again.',
  });
}
