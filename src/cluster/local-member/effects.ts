import { restartedPeers } from '../../../machines/membership/restarted-peers.ts';
import { EtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import type { EtcdProcess } from '../../adapters/etcd/process/etcd-process.ts';
import { transferOwnLeadership } from '../membership/transfer-leadership.ts';
import type { Effects } from '../shared/effects.ts';
import { peersOf, trackPendingWork } from '../shared/resources.ts';
import type { MemberResources } from './host.ts';
import { endHungEtcd } from './hung-etcd.ts';
import { launchOwnEtcd } from './launch-own-etcd.ts';

export function memberEffects(resources: MemberResources) {
  return {
    launchEtcd: (request, signal) => {
      const launch = launchOwnEtcd(resources, request, { before: resources.underWay, signal });
      return trackPendingWork(resources, launch);
    },
    handOverLeadership: ({ passedBy = [] }, signal) => {
      const { own, endpoints, stoppedPeers = [] } = resources;
      const preferredNames = restartedPeers(stoppedPeers, peersOf(resources));
      return transferOwnLeadership({ own, endpoints, preferredNames }, passedBy, signal);
    },
    stopEtcd: async ({ graceMs, untilMs }) => {
      if (untilMs !== undefined && resources.clock.nowMs() >= untilMs) {
        throw new EtcdError(
          'deadline',
          'The restart of etcd did not begin in time after the restart lock was taken.',
        );
      }
      // A launch or an adoption may still be running, and its etcd must be stopped too.
      await resources.underWay?.catch(() => null);
      const etcd = resources.etcd ?? (await leftRunning(resources));
      await etcd?.stop({ graceMs, isTrusted: isDataTrusted(resources) });
      return null;
    },
    endHungEtcd: (request, signal) => endHungEtcd(resources, request, signal),
  } satisfies Partial<Effects>;
}

/** S38: an orderly exit says nothing about data that was in doubt before it. */
function isDataTrusted(resources: MemberResources): boolean {
  const { host, voters, belonging, hasYetToCompare, hasCorruptAlarm } = resources;
  if (hasYetToCompare !== false || hasCorruptAlarm !== false) return false;
  return !host.snapshots?.isContradicted(voters, belonging);
}

/** Finds the etcd that a previous e2d left running, if this node stops before adopting it. */
async function leftRunning({ host, config }: MemberResources): Promise<EtcdProcess | null> {
  const identity = await host.readIdentity();
  return identity === null ? null : host.adoptEtcd(config.name ?? identity.name);
}
