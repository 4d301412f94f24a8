import { isOwnData } from '../backup/snapshot-id.ts';
import { clusterView, type NodeContext } from '../context.ts';
import { writesAreRefused } from '../defrag/quota.ts';
import type { OperatorRestoreRequest, Peer } from '../facts.ts';
import { proposesToReplace } from '../lifecycle/going-back.ts';
import { logFor } from '../member/own-log.ts';
import { isSettled, ownStatus, quorumIsHeld } from '../member/status.ts';
import { seatsOf } from '../membership/size.ts';
import { lineageHere } from '../node/identities.ts';
import { isNodeOfMember, memberName, runsWithQuorum, votersOf } from '../quorum.ts';
import { checkOf, salvageOf } from '../recovery/survivor.ts';

/** The facts that decide whether this node accepts a restore request. */
export const requestView = [
  ...clusterView,
  'data',
  'dataIsSeen',
  'hasServed',
  'store',
  'storeSentence',
  'decision',
  'order',
] as const;

type RequestView = Pick<NodeContext, (typeof requestView)[number]>;

const notSettled = 'this node is no settled voter of a cluster with quorum';

const allMustRun = 'to go back, every one of them must';

/** Some refusals also occur for a few seconds after the nodes have started. */
export function mayPassAfterStart(refusal: string): boolean {
  return refusal === notSettled || refusal.endsWith(allMustRun);
}

/** Returns why an operator's request cannot be carried out now, or null if it can. */
export function refuseRestoreRequest(
  context: RequestView,
  order: OperatorRestoreRequest,
): string | null {
  if (order.kind === 'callOff') return refuseCancellation(context, order);
  const { plan, lineage } = context.identity;
  const awaitObservedEffect =
    order.kind === 'rebuild' && lineage === null && lineageHere(context) !== null;
  if (plan !== null && !awaitObservedEffect)
    return `this node is bound by plan ${plan.plan.id} already`;
  switch (order.kind) {
    case 'approve':
      return refuseApproval(context, order);
    case 'goBack':
      return refuseRollback(context, order);
    case 'rebuild':
      return refuseRebuilding(context, order);
  }
}

/**
 * Only the coordinator can have committed, so a cancellation must go to it while it is alive.
 * Before the commit, it can cancel its own request.
 */
function refuseCancellation(context: RequestView, order: OperatorRestoreRequest): string | null {
  const { identity, peers } = context;
  if (order.lineage !== identity.lineage) return refuseLineage(context, order);
  const pinned = identity.plan;
  if (pinned !== null && pinned.stage !== 'acknowledged') {
    return 'all nodes were ready, and the plan is being carried out';
  }
  const isOwn = pinned === null || pinned.plan.coordinator === identity.nodeId;
  if (isOwn && context.order?.kind === 'goBack') return null;
  const orderer = peers.find((peer) => proposesToReplace(peer, identity));
  if (orderer !== undefined) {
    return `the coordinator of the plan is here: run "e2d restore --call-off" on ${orderer.name}`;
  }
  if (pinned === null) {
    return 'there is nothing to call off, for this node has acknowledged no plan';
  }
  const coordinator = peers.find(({ nodeId }) => nodeId === pinned.plan.coordinator);
  if (coordinator?.liveness === 'alive' || pinned.plan.coordinator === identity.nodeId) {
    return 'the coordinator of the plan is here: stop its e2d, which withdraws the order';
  }
  const launched = peers.find(
    ({ lineage, plan }) =>
      lineage === pinned.plan.id || (plan?.id === pinned.plan.id && plan.stage !== 'acknowledged'),
  );
  return launched === undefined ? null : `${launched.name} has carried the plan out already`;
}

function refuseApproval(
  { data, store, storeSentence, settings, decision }: RequestView,
  order: OperatorRestoreRequest,
): string | null {
  if (data.kind === 'unknown') return `this node may have data (S1): ${data.problem}`;
  if (data.kind === 'unreadable')
    return 'this node has damaged data that has not been given up (S2)';
  if (data.kind !== 'none') {
    return 'this node has data, and data outranks every snapshot (S2)';
  }
  const isNamed = order.snapshotId !== null;
  const isAuto = store === 'snapshot' && settings.restorePolicy === 'auto';
  if (isAuto && decision?.kind !== 'ask' && decision?.rule !== 'S29' && !isNamed) {
    return (
      'the restore policy is auto: as soon as all nodes are here, ' +
      'the newest snapshot is restored'
    );
  }
  if (store === 'snapshot' || store === 'ambiguous') return null;
  if ((store === 'unreadable' || store === 'inDoubt') && isNamed) return null;
  return `the store holds no snapshot that could be restored (${storeSentence ?? store})`;
}

function refuseRollback(context: RequestView, order: OperatorRestoreRequest): string | null {
  const { identity, peers } = context;
  const unnamed = refuseLineage(context, order);
  if (unnamed !== null) return unnamed;
  if (!isSettled(context)) {
    return notSettled;
  }
  const { requiredSize } = identity;
  const listed = votersOf(context.observation?.members ?? []).length;
  if (identity.wantedSize !== undefined || listed > requiredSize) {
    const way = `"e2d cluster set --size ${requiredSize}" calls that off`;
    return (
      `the cluster has ${listed} voters on its way from ${requiredSize} ` +
      `to ${seatsOf(identity)}: wait for the end, or ${way}`
    );
  }
  const mates = peers.filter(
    ({ liveness, lineage, status }) =>
      liveness === 'alive' && lineage === identity.lineage && status === 'running',
  );
  const present = mates.length + 1;
  if (present === requiredSize) {
    return order.etcdVersion === undefined ? null : refuseCopying(context, mates);
  }
  const away = (context.observation?.members ?? [])
    .filter(({ id }) => id !== identity.memberId)
    .filter((member) => !mates.some((mate) => isNodeOfMember(mate, member)))
    .map(memberName);
  const missing = away.length === 0 ? '' : ` (missing: ${away.join(', ')})`;
  return `${present} of ${requiredSize} nodes run${missing}: ${allMustRun}`;
}

function refuseCopying(context: RequestView, mates: readonly Peer[]): string | null {
  if (context.identity.wantedSettings !== undefined) {
    return 'an earlier order for the etcd of all members is still carried out';
  }
  // Freeing space disarms alarms, including the one that blocks writes for a restore (S2).
  if (writesAreRefused(context)) return 'the database is full: first there must be room in it';
  const unable = mates.filter(({ copiesKeys }) => copiesKeys !== true).map(({ name }) => name);
  return unable.length === 0
    ? null
    : `the e2d on ${unable.join(', ')} is too old to go on with copied keys: upgrade it first`;
}

function refuseRebuilding(context: RequestView, order: OperatorRestoreRequest): string | null {
  const unnamed = refuseLineage(context, order);
  if (unnamed !== null) return unnamed;
  if (quorumIsHeld(context)) {
    return 'the cluster has quorum, and needs no rebuilding; "e2d restore" has it go back';
  }
  const check = checkOf(context.data);
  if (order.snapshotId === null && check?.damaged === 'database') return check.problem;
  const running = context.peers.filter(runsWithQuorum);
  if (running.length === 0) return refuseUnseenWrites(context, order);
  return `${running.map(({ name }) => name).join(', ')} says that the cluster has quorum`;
}

/** An operator can only discard writes of this node that they were shown (S15). */
function refuseUnseenWrites(
  context: RequestView,
  { ownRevision }: OperatorRestoreRequest,
): string | null {
  if (ownRevision === undefined || context.data.kind === 'none') return null;
  const revision = recoverableRevision(context);
  if (revision === undefined) {
    return (
      'how far the data of this node has come is not known now, ' +
      'and it may have more than was shown'
    );
  }
  if (revision <= ownRevision) return null;
  return (
    `the data of this node has come to revision ${revision}, ` +
    `and you were shown ${ownRevision}: run "e2d recover" again`
  );
}

/** Returns 0 only if a completed check found nothing readable, and undefined if it is unknown. */
function recoverableRevision(context: RequestView): number | undefined {
  const { data } = context;
  if (data.kind !== 'unreadable')
    return ownStatus(context)?.revision ?? logFor(context).log?.revision;
  const check = checkOf(data);
  return check === undefined ? undefined : (salvageOf(check)?.revision ?? 0);
}

function refuseLineage(context: RequestView, { lineage }: OperatorRestoreRequest): string | null {
  const here = lineageHere(context);
  if (here === null) return 'this node belongs to no cluster yet';
  if (here === lineage) return null;
  return `the cluster here is of lineage ${here}, and the order gives up ${lineage}`;
}

/** Tells whether this node's path is a recovery from its own data, without a stored snapshot. */
export function recoversFromOwnData({ path, order, identity }: NodeContext): boolean {
  if (path !== 'restore-from-snapshot') return false;
  if (order !== null) return order.kind === 'rebuild' && order.snapshotId === null;
  return isOwnData(identity.plan?.plan.snapshot?.id ?? identity.parent?.snapshotId ?? '');
}

export function requestIsAllowed(context: RequestView, order: OperatorRestoreRequest): boolean {
  return refuseRestoreRequest(context, order) === null;
}

export function cancellationIsAllowed(
  context: RequestView,
  order: OperatorRestoreRequest,
): boolean {
  return order.kind === 'callOff' && requestIsAllowed(context, order);
}

export function approvalIsAllowed(context: RequestView, order: OperatorRestoreRequest): boolean {
  return order.kind === 'approve' && requestIsAllowed(context, order);
}
