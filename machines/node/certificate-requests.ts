import type { RotationWork } from '../certificates/facts.ts';
import { etcdTrustsOthers } from '../member/status.ts';
import { nextSettings } from '../rolling-restart/next-settings.ts';
import {
  minorOrdered,
  orderedMark,
  settingsAreDue,
  versionOrdered,
  versionToFetch,
} from '../rolling-restart/progress.ts';
import { minorOf } from '../versions/fit.ts';
import type { NodeContext } from './context.ts';
import type { NodeEffects } from './effects.ts';
import { because, changeRequest } from './requests.ts';

/** The inputs of the effects on certificates, made by total functions of the context. */
type Input<Name extends keyof NodeEffects> = NodeEffects[Name]['input'];

export function publishRequest({ identity }: NodeContext): Input<'publishCertificates'> {
  return {
    member: { id: identity.memberId ?? '', name: identity.name },
    ...because('S18', 'no change of authorities may lock anybody out'),
  };
}

export function renewalRequest({ certificates }: NodeContext): Input<'renewCertificates'> {
  const roles = certificates.reading?.due ?? [];
  return {
    roles,
    ...because('S18', `two thirds of the life of ${roles.join(' and ')} are over`),
  };
}

export function rotationRequest({ certificates }: NodeContext): Input<'followRotation'> {
  const work = certificates.reading?.rotation?.work ?? 'trust-both';
  return {
    work,
    ...because(
      'S14',
      `the authority of the cluster is changed, and this node is to ${words[work]}`,
    ),
  };
}

const words: Readonly<Record<RotationWork, string>> = {
  'trust-both': 'trust the old one and the new one',
  'take-certificates': 'take its certificates of the new one',
  'drop-old': 'trust the old one no longer',
  'drop-new': 'go back to the old one',
};

export function fetchRequest(context: NodeContext): Input<'fetchEtcd'> {
  const version = versionToFetch(context) ?? '';
  const { flags } = nextSettings(context.identity);
  return version === versionOrdered(context)
    ? {
        version,
        flags,
        ...because('S23', `by an operator’s order every member gets etcd ${version}`),
      }
    : fetchForCopy(context, { version, isOwn: false });
}

/**
 * Asks for the etcd that all keys are to be copied for. The cluster holds the order for it as one
 * to go back: gossip alone makes no node work.
 */
export function fetchForCopy(
  { identity }: NodeContext,
  { version, isOwn }: { readonly version: string; readonly isOwn: boolean },
): Input<'fetchEtcd'> {
  const snapshot = { id: version, sha256: '', revision: 0, replaces: identity.lineage ?? '' };
  const plan = { id: `etcd-${version}`, coordinator: '', members: [], snapshot };
  return {
    version,
    order: { plan, isOwn },
    ...because('S2', `clients are shut out only once every node has etcd ${version}`),
  };
}

export function storageRequest(context: NodeContext): Input<'lowerStorage'> {
  const minor = minorOrdered(context);
  const statuses = Object.values(context.observation?.statuses ?? {});
  return {
    minor,
    isBegun: statuses.some(({ version }) => minorOf(version) === minor),
    ...because('S23', `by an operator’s order etcd ${minor} is to go on with this data`),
  };
}

/** Asks for a turn through our own etcd: a node that cannot reach that one gets no turn. */
export function turnRequest(context: NodeContext): Input<'takeTurn'> {
  const { flags, version } = nextSettings(context.identity);
  const settings = { flags, ...(version !== undefined && { version }), mark: orderedMark(context) };
  return {
    ...changeRequest(context),
    ...(settingsAreDue(context) && { settings }),
    endpoints: [context.settings.clientUrl],
    ...because(
      'S14',
      etcdTrustsOthers(context)
        ? 'etcd trusts other authorities than its files name, until it starts anew'
        : 'by an operator’s order etcd is to start anew, as on every member',
    ),
  };
}

export function endRequest(context: NodeContext): Input<'stopEtcd'> {
  const { certificates, settings } = context;
  const { turn } = certificates;
  const untilMs = turn === null ? 0 : turn.untilMs;
  const isAlone = turn !== null && turn.leaseId === null;
  return {
    graceMs: settings.stopGraceMs,
    ...(untilMs === null ? {} : { untilMs }),
    ...because(
      'S14',
      isAlone
        ? 'etcd has no quorum, and trusts other authorities than its files name: nobody can grant a turn, and writes pause until most members have restarted'
        : `it is the turn of this node to restart etcd ${etcdTrustsOthers(context) ? 'with other authorities' : 'by an operator’s order'}`,
    ),
  };
}

/** Ends an etcd that runs without serving. */
export function rousingRequest(context: NodeContext): Input<'stopEtcd'> {
  return {
    graceMs: 1_000,
    ...(context.wasRoused
      ? because('S13', 'this learner has caught up, but its etcd does not open its port')
      : because('S27', 'etcd does not serve with the new binary or settings, so it falls back')),
  };
}

export function yieldRequest({ certificates }: NodeContext): Input<'yieldTurn'> {
  return {
    leaseId: certificates.turn?.leaseId ?? '',
    ...because('S14', 'etcd serves again, so that the next member may have its turn'),
  };
}
