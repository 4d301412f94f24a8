import type { EtcdSettings } from '../../../machines/desired-state.ts';
import type { Member } from '../../../machines/facts.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { marginDuringRestart } from '../../../machines/preflight/quorum-margin.ts';
import { memberName } from '../../../machines/quorum.ts';
import { selectMember } from '../../cluster/membership/select-member.ts';
import { probeCluster } from '../../cluster/membership/transfer-leadership.ts';
import type { Invocation } from '../command.ts';
import { isOn } from '../own-flags.ts';
import { inCluster, type QuorumConnection } from './cluster-session.ts';
import { requestSettingsChange } from './request-settings-change.ts';
import { withRestarts } from './restarts.ts';

export async function run(invocation: Invocation): Promise<number> {
  const { args } = invocation;
  return inCluster(invocation, async (call) => {
    const { etcd, bounds, known } = call;
    const { members } = await etcd.memberList(bounds);
    const meant = isOn('all', invocation) ? members : [selectMember(args[0], members, known)];
    const what = `a restart of ${joinWithAnd(meant.map(memberName).toSorted())}`;
    const changed = (before: EtcdSettings, number: number) =>
      withRestarts(before, { meant, members, number });
    const question = await downtimeWarning(meant, call);
    await requestSettingsChange({ what, changed, question }, call);
    return 0;
  });
}

/** Returns what the operator must confirm, or null if the cluster stays available. */
async function downtimeWarning(
  targets: readonly Member[],
  { etcd, bounds, known: { endpoints, report } }: QuorumConnection,
): Promise<string | null> {
  const observation = await probeCluster({ own: etcd, endpoints, report }, bounds.signal);
  const isAvailable = marginDuringRestart(targets, observation) >= 0;
  return isAvailable ? null : 'The cluster may be unavailable during the restart.';
}
