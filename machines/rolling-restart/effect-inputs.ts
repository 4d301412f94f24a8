import { etcdHasOutdatedCas } from '../certificates/decisions.ts';
import type { NodeContext } from '../context.ts';
import { changeRequest } from '../membership/change-inputs.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';
import { minorOf } from '../versions/version-conflicts.ts';
import type { RestartContext } from './context.ts';
import { nextSettings } from './next-settings.ts';
import {
  requestedMinor,
  requestedSettingsHash,
  requestedVersion,
  settingsAreDue,
  versionToFetch,
} from './progress.ts';

export function binaryRequest(context: RestartContext): EffectInput<'fetchEtcd'> {
  const version = versionToFetch(context) ?? '';
  const { flags } = nextSettings(context.identity);
  return version === requestedVersion(context)
    ? {
        version,
        flags,
        ...because('S23', `an operator requested etcd ${version} for all members`),
      }
    : fetchForCopy(context, { version, isOwn: false });
}

/**
 * Requests the etcd version that all keys are to be copied for. As for a rollback, the cluster must
 * confirm the request, so that gossip alone cannot make a node do work.
 */
export function fetchForCopy(
  { identity }: Pick<NodeContext, 'identity'>,
  { version, isOwn }: { readonly version: string; readonly isOwn: boolean },
): EffectInput<'fetchEtcd'> {
  const snapshot = { id: version, sha256: '', revision: 0, replaces: identity.lineage ?? '' };
  const plan = { id: `etcd-${version}`, coordinator: '', members: [], snapshot };
  return {
    version,
    order: { plan, isOwn },
    ...because('S2', `every node must have etcd ${version} before writes are blocked`),
  };
}

/** Requests that etcd downgrade its data to the requested minor version. */
export function storageRequest(context: RestartContext): EffectInput<'lowerStorage'> {
  const minor = requestedMinor(context);
  const statuses = Object.values(context.observation?.statuses ?? {});
  return {
    minor,
    isBegun: statuses.some(({ version }) => minorOf(version) === minor),
    ...because('S23', `an operator requested a downgrade to etcd ${minor}`),
  };
}

/** Requests the restart lock through this node's etcd. A node that cannot reach it gets no lock. */
export function lockRequest(context: RestartContext): EffectInput<'takeTurn'> {
  const { flags, version } = nextSettings(context.identity);
  const settings = {
    flags,
    ...(version !== undefined && { version }),
    mark: requestedSettingsHash(context),
  };
  return {
    ...changeRequest(context),
    ...(settingsAreDue(context) && { settings }),
    endpoints: [context.settings.clientUrl],
    ...because(
      'S14',
      etcdHasOutdatedCas(context)
        ? 'the CA files have changed, and etcd loads them only when it starts'
        : 'an operator requested a change that needs a rolling restart',
    ),
  };
}

export function releaseRequest({ restart }: RestartContext): EffectInput<'yieldTurn'> {
  return {
    leaseId: restart.turn?.leaseId ?? '',
    ...because('S14', 'etcd is serving again, so the next member may restart'),
  };
}

export function restartStopRequest(
  context: Pick<NodeContext, 'restart' | 'certificates' | 'settings'>,
): EffectInput<'stopEtcd'> {
  const { restart, settings } = context;
  const { turn } = restart;
  const untilMs = turn === null ? 0 : turn.untilMs;
  const isWithoutLock = turn !== null && turn.leaseId === null;
  const cause = etcdHasOutdatedCas(context)
    ? 'to load the changed CA files'
    : 'at an operator’s request';
  return {
    graceMs: settings.stopGraceMs,
    ...(untilMs === null ? {} : { untilMs }),
    ...because(
      'S14',
      isWithoutLock
        ? 'etcd has no quorum and trusts outdated CAs, so it restarts without the restart ' +
            'lock. Writes resume when a majority of members has restarted'
        : `this node holds the restart lock, and restarts etcd ${cause}`,
    ),
  };
}
