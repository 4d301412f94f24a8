import { isAdmittedLearner, ownStatus, quorumIsHeld } from '../../machines/member/status.ts';
import { seatsOf } from '../../machines/membership/size.ts';
import { runsWithQuorum } from '../../machines/quorum.ts';
import type { NodeSnapshot } from '../../machines/runtime/snapshot.ts';
import type { NodeConfig } from '../config/node-config.ts';

const attentiveMs = 200;
const learnerMs = 100;
const quietOwnMs = 2_000;
/** Nobody else could tell a cluster of one that it is to grow. */
const aloneMs = 1_000;
const suspectMs = 1_000;
/** Nobody waits for an e2d that only observes, and its etcd has others to serve. */
const observerMs = 1_000;

/** Returns the pause of this node between looks that one that acts would take after `everyMs`. */
export function pauseOf({ observes }: Pick<NodeConfig, 'observes'>, everyMs: number): number {
  return observes ? Math.max(everyMs, observerMs) : everyMs;
}

/**
 * Returns the interval between probes of our own etcd: short for a learner, without quorum, and
 * where other nodes know of an order that this one has yet to read.
 */
export function ownProbeEveryMs({ context }: NodeSnapshot): number {
  const { identity, peers } = context;
  if (ownStatus(context)?.learner || isAdmittedLearner(context)) return learnerMs;
  const isOrdered = peers.some(
    ({ lineage, settingsMark }) => lineage === identity.lineage && settingsMark !== undefined,
  );
  const isBehind = isOrdered && identity.wantedSettings === undefined;
  if (!quorumIsHeld(context) || isBehind) return attentiveMs;
  return seatsOf(identity) === 1 ? aloneMs : quietOwnMs;
}

/**
 * Returns the interval between probes of all members: `healthCheckIntervalMs` while all is well, at
 * most a second while anything is off, and less while our own member is a learner.
 */
export function membersProbeEveryMs(
  { context }: NodeSnapshot,
  healthCheckIntervalMs: number,
): number {
  if (ownStatus(context)?.learner || isAdmittedLearner(context)) return learnerMs;
  const { observation, peers, identity } = context;
  // A member without a leader counts too, or status would call it leaderless for too long.
  const ailing = observation?.members.some(({ id }) => !observation.statuses[id]?.leaderId) ?? true;
  const learner = observation?.members.some((member) => member.learner) ?? false;
  const alive = 1 + peers.filter(({ liveness }) => liveness === 'alive').length;
  const isOff = ailing || learner || alive < seatsOf(identity);
  return isOff ? Math.min(suspectMs, healthCheckIntervalMs) : healthCheckIntervalMs;
}

/**
 * Returns the client URLs at which members of the cluster may answer a person's question: our own
 * first, and then those of the running peers, for a node that stands by has no etcd.
 */
export function membersKnownTo({ context }: Pick<NodeSnapshot, 'context'>): readonly string[] {
  const running = context.peers.filter(runsWithQuorum).map(({ clientUrl }) => clientUrl);
  return [context.settings.clientUrl, ...running];
}

/**
 * Returns the client URLs to read the member list from, in the order in which they are tried: our
 * own or, while our member is a learner, which may not give the list, those of the running peers.
 */
export function memberListFrom({ context }: NodeSnapshot): readonly string[] {
  const { settings, peers } = context;
  if (!ownStatus(context)?.learner && !isAdmittedLearner(context)) return [settings.clientUrl];
  const running = peers.filter(runsWithQuorum).map(({ clientUrl }) => clientUrl);
  return running.length > 0 ? running : [settings.clientUrl];
}
