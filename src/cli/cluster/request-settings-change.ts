import type { ClusterDesiredState, EtcdSettings } from '../../../machines/desired-state.ts';
import { memberName } from '../../../machines/quorum.ts';
import { lastRequestedSettings } from '../../../machines/rolling-restart/next-settings.ts';
import { checksumOf, withChecksum } from '../../../machines/versions/checksums.ts';
import {
  readClusterRequests,
  requestSettings,
  type SettingsRequest,
} from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { enforcePreflight } from '../../base/preflight/enforce.ts';
import type { LaunchPlan } from '../../cluster/local-member/host.ts';
import { checkRestarts } from '../../cluster/rolling-restart/preflight/check-request.ts';
import { confirmUnlessYes } from '../output/confirm.ts';
import { isOn } from '../own-flags.ts';
import { callerOf } from './caller.ts';
import { checkNode } from './check-node.ts';
import type { ClusterCall, QuorumConnection } from './cluster-session.ts';
import { describeActiveRequests } from './describe-request.ts';
import { storeChecksum } from './request-checksum.ts';
import {
  type AwaitedRequest,
  describeRestarts,
  waitForRestarts,
  withRestarts,
} from './restarts.ts';

export interface Change extends Pick<SettingsRequest, 'what' | 'changed' | 'since' | 'checksum'> {
  /** Lines that describe the change. They are printed before the list of restarts. */
  readonly summaryLines?: readonly string[];
  /** The values to wait for, used to detect a conflicting request. Absent for a plain restart. */
  readonly awaited?: Omit<AwaitedRequest, 'edition'>;
  /** The confirmation prompt, or null if the change is harmless. */
  readonly question?: string | null;
}

/**
 * Changes the etcd settings of every member: shows the restarts needed, asks for confirmation,
 * sends the request, and waits if `--wait` is given.
 */
export async function requestSettingsChange(
  {
    summaryLines = [],
    awaited = {},
    question = 'etcd will restart on every member.',
    ...change
  }: Change,
  call: ClusterCall,
): Promise<void> {
  const { etcd, bounds, known, invocation, session } = call;
  const { terminal } = invocation;
  const { record, orders } = await readClusterRequests(etcd, bounds);
  const last = lastRequestedSettings(record);
  const changed = await retryOnFailedMembers(change.changed, last, call);
  const desired = changed(last, (record.edition ?? 0) + 1);
  if (JSON.stringify(desired) === JSON.stringify(last)) {
    await updateOnlyChecksum(change, record, call);
    if (isOn('wait', invocation)) {
      await waitForRestarts({ ...awaited, edition: record.edition ?? 0 }, call);
    }
    return;
  }
  const after = { ...withChecksum(record, change.checksum), wantedSettings: desired };
  const steps = await describeRestarts(after, call);
  const { version } = desired;
  const isVersionChanging = change.since === undefined && version !== record.settings?.version;
  const before = [
    ...describeActiveRequests(orders, 'settings'),
    ...(isVersionChanging
      ? [`The change to etcd ${version} continues as part of this request.`]
      : []),
  ];
  terminal.out(`${[...before, ...summaryLines, ...steps].map(sanitize).join('\n')}\n`);
  const { endpoints, report } = known;
  const cluster = { own: etcd, endpoints, report, signal: bounds.signal };
  const onNode = (plan: LaunchPlan) => checkNode(plan, call, terminal);
  enforcePreflight(await checkRestarts({ before: record, after }, cluster, onNode), terminal.err);
  if (isOn('dry-run', invocation)) return;
  if (question !== null) {
    await confirmUnlessYes({ sentence: question, word: 'restart' }, invocation, session.signal);
  }
  const changeRequest = {
    ...change,
    changed,
    by: callerOf(session.environment),
    at: systemClock.wallTime(),
  };
  const accepted = await requestSettings(etcd, changeRequest, bounds);
  if (!isOn('wait', invocation)) {
    terminal.out('Request accepted. Run "e2d cluster show" to see its progress.\n');
    return;
  }
  const edition = accepted.record.edition ?? 0;
  await waitForRestarts({ ...awaited, edition }, call);
  terminal.out('Done.\n');
}

/** The settings stay as they are, but a repeated request can add or correct a checksum. */
async function updateOnlyChecksum(
  { checksum }: Pick<Change, 'checksum'>,
  record: ClusterDesiredState,
  call: ClusterCall,
): Promise<void> {
  const { invocation } = call;
  const stored = checksumOf(record, checksum?.version);
  let outcome = 'Nothing was changed.';
  if (checksum !== undefined && `${checksum.sha256}` !== `${stored?.sha256}`) {
    const isDryRun = isOn('dry-run', invocation);
    if (!isDryRun) await storeChecksum(checksum, call);
    outcome = `The checksum of etcd ${checksum.version} ${isDryRun ? 'would be' : 'was'} stored.`;
  }
  invocation.terminal.out(`These are already the desired settings. ${outcome}\n`);
}

/**
 * Returns the change as it is, unless it changes nothing. In that case, returns one that restarts
 * the members whose etcd failed to start with these settings, since the cause may be fixed.
 */
async function retryOnFailedMembers(
  changed: SettingsRequest['changed'],
  last: EtcdSettings,
  { etcd, bounds, known }: QuorumConnection,
): Promise<SettingsRequest['changed']> {
  const { refusedBy = [] } = known.report?.cluster.restarts ?? {};
  const isChange = JSON.stringify(changed(last, 0)) !== JSON.stringify(last);
  if (isChange || refusedBy.length === 0) return changed;
  const { members } = await etcd.memberList(bounds);
  const meant = members.filter((member) => refusedBy.includes(memberName(member)));
  return (before, edition) =>
    withRestarts(changed(before, edition), { meant, members, number: edition });
}
