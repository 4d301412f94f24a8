import type { NodeEffects } from '../../../machines/effects.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { retryTimeouts } from '../../adapters/etcd/client/retry-timeouts.ts';
import {
  checkRestoreRequest,
  writeRestoreRequest,
} from '../../adapters/etcd/e2d-keys/restore-request.ts';
import { rejectOnAbort } from '../../base/clock/reject-on-abort.ts';
import type { Effects } from '../shared/effects.ts';
import { nodesHere, trackPendingWork } from '../shared/resources.ts';
import { takeOver } from '../shutdown/take-over.ts';
import { awaitSilence, confirmAbsence, confirmLoss } from './confirm-loss.ts';
import type { RestoreResources } from './host.ts';
import { chooseRebuildSource, refuseLaterWrites } from './later-writes.ts';
import { takeDataBack } from './undo-restore.ts';

export function restoreEffects(resources: RestoreResources) {
  const { host, own } = resources;
  return {
    chooseSnapshot: (request, signal) =>
      request.order?.kind === 'rebuild'
        ? chooseRebuildSource(host, request, signal)
        : host.chooseSnapshot({ ...request, nodes: nodesHere(resources) }, signal),
    fetchAhead: async ({ lineages, isFromSource }, signal) => ({
      fit: isFromSource
        ? (
            await host.chooseSnapshot(
              { order: null, lineages, foundFit: null, isFromSource },
              signal,
            )
          ).choice.id
        : await host.fetchAhead(lineages, signal, nodesHere(resources)),
    }),
    stageSnapshot: async ({ plan }, signal) => {
      const settings = await host.stageSnapshot(plan, signal);
      return { planId: plan.id, ...(settings && { settings }) };
    },
    discardStaged: async () => {
      await host.discardStaged(null);
      return null;
    },
    vouchForOrder: async (restoreRequest, signal) => {
      await confirmRestoreRequest(restoreRequest, own, signal);
      return { planId: restoreRequest.plan.id };
    },
    awaitMachinesGone: ({ machines }, signal) =>
      machines.length === 0 ? rejectOnAbort(signal) : resources.awaitMachinesGone(machines, signal),
    awaitSilence: (request, signal) => awaitSilence(resources, request, signal),
    confirmLoss: async ({ formerMembers, takeover, ...request }, signal) => {
      if (formerMembers === undefined) return confirmLoss(resources, request, signal);
      await confirmAbsence(formerMembers, resources, signal);
      if (takeover !== undefined) await takeOver(resources, takeover, signal);
      return null;
    },
    installSnapshot: async ({ plan }, signal) => {
      await host.snapshots?.recordRollback(plan, signal);
      if (plan.snapshot?.isRebuild) refuseLaterWrites(await host.inspectData(), plan.snapshot);
      return host.installSnapshot(plan);
    },
    takeDataBack: () => trackPendingWork(resources, takeDataBack(host)),
  } satisfies Partial<Effects>;
}

/** Writes this node's restore request to etcd, or checks that etcd holds another node's request. */
export function confirmRestoreRequest(
  { plan, isOwn }: Omit<NodeEffects['vouchForOrder']['input'], 'reason'>,
  localEtcd: EtcdEndpoint,
  signal: AbortSignal,
): Promise<void> {
  // The chart repeats a failed check, but a failed write cancels the rollback.
  return isOwn
    ? retryTimeouts(() => writeRestoreRequest(localEtcd, plan, { signal }), signal)
    : checkRestoreRequest(localEtcd, plan, { signal });
}
