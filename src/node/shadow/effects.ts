import { shouldDefragmentAutomatically } from '../../../machines/defrag/defragmentation.ts';
import { effectDescriptions, type NodeEffects } from '../../../machines/effects.ts';
import type { ChangeOutcome } from '../../../machines/membership/effects.ts';
import { readClusterRecord } from '../../adapters/etcd/e2d-keys/cluster-record.ts';
import { queryMembers } from '../../adapters/etcd/probes/member-statuses.ts';
import { rejectOnAbort } from '../../base/clock/reject-on-abort.ts';
import { measureDatabases } from '../../cluster/defrag/defragment.ts';
import { reasonNotToKill } from '../../cluster/local-member/hung-etcd.ts';
import { refuseOtherData } from '../../cluster/local-member/launch-own-etcd.ts';
import { gossipEffects } from '../../cluster/peers/effects.ts';
import type { Effects } from '../../cluster/shared/effects.ts';
import {
  awaitObservedEffect,
  changeStatusIn,
  unreachableMemberIn,
} from './await-observed-effect.ts';
import { evaluateChange } from './evaluate-change.ts';
import { prepareShadow } from './prepare-shadow.ts';
import type { ShadowResources } from './shadow-host.ts';

/** Receives an effect that e2d would run now if it were not only observing. */
export type OnProposedEffect = <Name extends keyof NodeEffects>(
  effect: Name,
  input: NodeEffects[Name]['input'],
) => void;

/**
 * Creates the effects of an observing e2d, which change nothing. Each waits until the other manager
 * has produced the same result, and then the chart continues. Any effect that is not listed here,
 * including a new one, does nothing and never completes.
 */
export function createShadowEffects(
  resources: ShadowResources,
  onProposed: OnProposedEffect,
): Effects {
  const pendingForever = Object.keys(effectDescriptions).map((name) => [
    name,
    (_: unknown, signal: AbortSignal) => rejectOnAbort(signal),
  ]);
  return {
    ...(Object.fromEntries(pendingForever) as Effects),
    ...bookkeepingEffects(resources),
    ...gossipEffects(resources),
    ...observedEtcdEffects(resources, onProposed),
    ...observedMemberEffects(resources, onProposed),
    ...observedSpaceEffects(resources, onProposed),
  };
}

type BookkeepingEffect =
  'prepare' | 'writeIdentity' | 'rememberListing' | 'moveDataAside' | 'recordCluster' | 'meetPeers';

/** Bookkeeping effects, which write only the observer's own state or pretend to succeed. */
function bookkeepingEffects(resources: ShadowResources): Pick<Effects, BookkeepingEffect> {
  const { host, own: localEtcd } = resources;
  return {
    prepare: (_, signal) => prepareShadow(resources, signal),
    writeIdentity: async ({ identity }) => {
      await host.writeIdentity(identity);
      return identity;
    },
    rememberListing: async ({ tlsListing }) => ({ tlsListing }),
    moveDataAside: async () => ({ movedTo: null }),
    // With auth enabled, an observing e2d may not be allowed to read the record.
    recordCluster: async ({ record }, signal) =>
      (await readClusterRecord(localEtcd, { signal }).catch(() => null)) ?? record,
    meetPeers: async ({ identity }) => {
      resources.gossip ??= await resources.meetPeers(identity);
      return null;
    },
  };
}

function observedEtcdEffects(
  resources: ShadowResources,
  onProposed: OnProposedEffect,
): Pick<Effects, 'launchEtcd' | 'stopEtcd' | 'endHungEtcd'> {
  const { host, clock } = resources;
  return {
    launchEtcd: (request, signal) =>
      awaitObservedEffect(
        async () => {
          const { kind } = await host.neighbour();
          if (kind !== 'gone') {
            resources.etcd = await host.observedProcess();
            return { pid: resources.etcd.pid };
          }
          refuseOtherData(await host.inspectData(), request.premise);
          onProposed('launchEtcd', request);
          return undefined;
        },
        { clock, signal },
      ),
    stopEtcd: async (request, signal) => {
      const hasServed = (await host.neighbour()).kind === 'answers';
      onProposed('stopEtcd', request);
      const probe = async () => {
        const { kind } = await host.neighbour();
        if (kind === 'answers' && !hasServed) throw new Error('etcd started responding');
        return kind === 'gone' ? null : undefined;
      };
      return awaitObservedEffect(probe, { clock, signal });
    },
    endHungEtcd: async (request, signal) => {
      if ((await host.neighbour()).kind === 'gone') return { spared: 'etcd is not running' };
      const spareReason = reasonNotToKill(
        await host.processActivity(resources.etcd),
        request.hasServed,
      );
      if (spareReason !== null) return { spared: spareReason };
      onProposed('endHungEtcd', request);
      const probe = async () =>
        (await host.neighbour()).kind === 'answers'
          ? { spared: 'it is responding again' }
          : undefined;
      return awaitObservedEffect(probe, { clock, signal });
    },
  };
}

type Request = Omit<NodeEffects['changeMembership']['input'], 'change'>;
type Change = NodeEffects['changeMembership']['input']['change'];

function observedMemberEffects(
  resources: ShadowResources,
  onProposed: OnProposedEffect,
): Pick<Effects, 'addLearner' | 'replaceMember' | 'changeMembership'> {
  const { clock } = resources;
  /** Evaluates a change until it is allowed, and then waits for the other manager to make it. */
  const proposeChange = async (
    change: Change,
    request: Request,
    {
      probe,
      reportProposal,
      signal,
    }: {
      readonly probe: () => Promise<ChangeOutcome | undefined>;
      readonly reportProposal: () => void;
      readonly signal: AbortSignal;
    },
  ): Promise<ChangeOutcome> => {
    let isAllowed = false;
    const evaluate = async () => {
      const outcome = await probe();
      if (outcome !== undefined || isAllowed) return outcome;
      const verdict = await evaluateChange(change, request, { resources, signal });
      if (verdict.kind === 'refused' || verdict.kind === 'failed') return verdict;
      isAllowed = verdict.kind === 'allowed';
      if (isAllowed) reportProposal();
      return undefined;
    };
    return awaitObservedEffect(evaluate, { clock, signal });
  };
  return {
    addLearner: (request, signal) =>
      proposeChange({ kind: 'addLearner', peerUrl: request.peerUrl }, request, {
        probe: () => localMembership(resources, signal),
        reportProposal: () => onProposed('addLearner', request),
        signal,
      }),
    replaceMember: (request, signal) => {
      const { memberId, peerUrl } = request;
      const removalReason = { kind: 'sameAddress', peerUrl } as const;
      return proposeChange({ kind: 'remove', memberId, ground: removalReason }, request, {
        probe: () => localMembership(resources, signal),
        reportProposal: () => onProposed('replaceMember', request),
        signal,
      });
    },
    changeMembership: (request, signal) =>
      proposeChange(request.change, request, {
        probe: () => observedChangeOutcome(resources, request, signal),
        reportProposal: () => onProposed('changeMembership', request),
        signal,
      }),
  };
}

/** Returns the membership of an etcd that the other manager started here, or undefined if none. */
async function localMembership(
  resources: ShadowResources,
  signal: AbortSignal,
): Promise<ChangeOutcome | undefined> {
  const { host, own: localEtcd } = resources;
  const etcd = await host.neighbour();
  if (etcd.kind !== 'answers') return undefined;
  resources.etcd = await host.observedProcess();
  const list = await localEtcd.memberList({ signal, linearizable: false }).catch(() => null);
  return list === null ? undefined : { kind: 'done', ...list, memberId: etcd.owner.memberId };
}

/** Returns the outcome of a membership change, or undefined while it is still pending. */
async function observedChangeOutcome(
  { endpoints }: ShadowResources,
  { change, endpoints: urls }: NodeEffects['changeMembership']['input'],
  signal: AbortSignal,
): Promise<ChangeOutcome | undefined> {
  const memberId = 'memberId' in change ? change.memberId : '';
  const bounds = { signal, timeoutMs: 2_000 };
  for (const url of urls) {
    const list = await endpoints
      .at(url)
      .memberList(bounds)
      .catch(() => null);
    if (list === null) continue;
    const changeStatus = changeStatusIn(change, list);
    if (changeStatus === 'done') return { kind: 'done', ...list, memberId };
    const unreachable = list.members.filter(({ id }) => id === unreachableMemberIn(change));
    const { statuses } = await queryMembers({ ...list, members: unreachable }, endpoints, bounds);
    const isObsolete = changeStatus === 'obsolete' || Object.keys(statuses).length > 0;
    return isObsolete ? { kind: 'failed', memberId, fault: memberReturnedError } : undefined;
  }
  return undefined;
}

const memberReturnedError = { code: 'overtaken', message: 'the member came back' };

function observedSpaceEffects(
  resources: ShadowResources,
  onProposed: OnProposedEffect,
): Pick<Effects, 'freeSpace' | 'weighDefragmentation' | 'defragment'> {
  const { host, clock } = resources;
  const findFragmented = async (signal: AbortSignal) =>
    (await measureDatabases(resources, signal)).filter(shouldDefragmentAutomatically);
  const isFull = async () => {
    const etcd = await host.neighbour();
    return etcd.kind === 'answers' && etcd.isFull;
  };
  return {
    freeSpace: (request, signal) => {
      onProposed('freeSpace', request);
      const probe = async () =>
        (await isFull()) ? undefined : ({ kind: 'made', keptRevisions: null } as const);
      return awaitObservedEffect(probe, { clock, signal });
    },
    weighDefragmentation: (_, signal) => findFragmented(signal),
    defragment: (request, signal) => {
      onProposed('defragment', request);
      const probe = async () => {
        const remaining = await findFragmented(signal);
        const isDone = !remaining.some(({ memberId }) => request.memberIds.includes(memberId));
        return isDone || (await isFull()) ? { members: [] } : undefined;
      };
      return awaitObservedEffect(probe, { clock, signal, everyMs: 60_000 });
    },
  };
}
