import type { ErrorInfo, EtcdLaunch } from '../facts.ts';
import { otherEndpoints } from '../membership/change-inputs.ts';
import { message } from '../messages.ts';
import type { Prepared } from '../node/prepared.ts';
import { noSettingsHash } from '../rolling-restart/next-settings.ts';
import { settingsOfLaunch } from '../rolling-restart/progress.ts';
import { because, type EffectInput, reasonFromDecision } from '../runtime/effect-input.ts';
import { panicsOnV2Entries } from '../versions/v2-entries.ts';
import type { MemberContext, MemberUpdate } from './context.ts';
import { recordFallbackFailure } from './fallback.ts';
import { forgetEtcd } from './observations.ts';

const noLaunch: EtcdLaunch = {
  clusterState: 'existing',
  initialCluster: '',
  clusterToken: 'e2d',
};

export function launchRequest(context: MemberContext): EffectInput<'launchEtcd'> {
  const { launch, identity, data, failedStarts, lastExit } = context;
  const { isRestored, ...baseLaunch } = { ...(launch ?? noLaunch), ...settingsOfLaunch(context) };
  // S36: the peers serve during a planned restart, so etcd's own check is enough.
  const isFirstStart = isRestored && !isPlannedRestart(context);
  const isChecked = failedStarts > 0 || !isFirstStart;
  const firstTry: EtcdLaunch = isChecked ? baseLaunch : { ...baseLaunch, isRestored: true };
  // S38: it is unknown which member is damaged, and e2d can compare only those that run.
  const isDisputed = failedStarts > 0 && lastExit?.kind === 'disputed-data';
  return {
    launch: isDisputed ? { ...baseLaunch, isRestored: true, isDisputed } : firstTry,
    name: identity.name,
    premise: data.kind === 'readable' ? 'data' : 'no-data',
    ...clusterToJoin(context, baseLaunch),
    ...launchReason(context),
  };
}

function isPlannedRestart({ restart, data }: MemberContext): boolean {
  return restart.turn?.isUsed === true && data.kind === 'readable';
}

function launchReason(context: MemberContext): ReturnType<typeof because> {
  const { failedStarts, lastExit } = context;
  if (failedStarts > 0) {
    const exit = lastExit?.sentence ?? 'before it started';
    return because('S9', `etcd exited (${exit}), and its data is still on this node`);
  }
  // A planned restart makes no new decision, so the last decision does not explain it.
  return isPlannedRestart(context)
    ? because('S14', 'etcd was stopped for a planned restart, and starts again with its data')
    : reasonFromDecision(context);
}

/** Returns how to reach the cluster that this member joins, if the launch must prepare it. */
function clusterToJoin(
  context: MemberContext,
  { settings }: EtcdLaunch,
): Pick<EffectInput<'launchEtcd'>, 'joins' | 'joinsBySnapshot'> {
  const { data, identity, launch, etcdVersion } = context;
  if (data.kind === 'readable' || launch?.clusterState !== 'existing') return {};
  const cluster = { endpoints: otherEndpoints(context), clusterId: identity.clusterId };
  // A node that lacks the cluster's version joins with the one that it has installed.
  const version = [settings?.version, etcdVersion].find((one) => one && panicsOnV2Entries(one));
  return {
    ...(identity.wantedSettings?.version !== undefined && { joins: cluster }),
    ...(version && { joinsBySnapshot: { ...cluster, version } }),
  };
}

/** Records what is known at e2d's start about the database, and an etcd that already runs. */
export function recordAdoptedSettings(_: MemberContext, prepared: Prepared): MemberUpdate {
  const { outdatedFlags = null, startedWith = noSettingsHash, fallback = null } = prepared;
  const { databaseBytes } = prepared;
  const refusedSettings = fallback?.mark ?? null;
  return { outdatedFlags, startedWith, fallback, refusedSettings, databaseBytes };
}

export function etcdIsAdopted({ adoptedPid }: MemberContext): boolean {
  return adoptedPid !== null;
}

/** Forgets the previous etcd process, so that a failed start cannot lead to adopting it (S16). */
export function beginLaunch(context: MemberContext): MemberUpdate {
  const startedWith = settingsOfLaunch(context).settings?.mark ?? noSettingsHash;
  const cleared = { outdatedFlags: null, hasServed: false, hangExcuse: null };
  return { ...forgetEtcd(), ...cleared, startedWith };
}

export function recordLaunchError(context: MemberContext, error: ErrorInfo): MemberUpdate {
  const isDataNewer = error.code === 'E2D_ETCD_VERSION';
  // S27: a new member whose etcd rejected the settings has no data yet. It decides again before it
  // launches, so the previous settings have not been tried.
  const isUntried = error.code === 'E2D_DATA_CHANGED';
  return {
    send: [message('error.reported', error)],
    failedStarts: context.failedStarts + 1,
    ...(!isUntried && recordFallbackFailure(context, { failure: error.message, isDataNewer })),
  };
}

export function restartIsAllowed({ restart: { turn } }: MemberContext): boolean {
  return turn !== null && !turn.isUsed;
}

export function recordStopForRestart(): MemberUpdate {
  return { probe: null, send: [message('restart.etcdStopped')] };
}

/** A restart should not wait long for the leadership to move. */
export const handOverDeadlineMs = 3_000;
