import { isBoundToGoBack, stepBack } from '../../../machines/lifecycle/going-back.ts';
import { claimantOf } from '../../../machines/node/claims.ts';
import { clusterIsForeign } from '../../../machines/node/guards.ts';
import { liveDataFills } from '../../../machines/node/space-readings.ts';
import type { NodeSnapshot } from '../../../machines/node/step.ts';
import type { WaitReport } from '../../../machines/status-report.ts';
import { fullOfLiveData } from './database-news.ts';
import { withoutQuorum } from './lost-quorum.ts';
import { rivalWarning } from './rival-warning.ts';

/** Returns what a node waits for, and the rule that demands it; null while it goes on. */
export function waitingFor(snapshot: NodeSnapshot): WaitReport | null {
  return (
    undecided(snapshot) ??
    unplanned(snapshot) ??
    unrestored(snapshot) ??
    refused(snapshot) ??
    failing(snapshot) ??
    besideForeign(snapshot) ??
    withoutQuorum(snapshot) ??
    withoutSpace(snapshot) ??
    withoutEtcd(snapshot) ??
    withoutVote(snapshot) ??
    boundToGoBack(snapshot) ??
    unableToGoBack(snapshot) ??
    contested(snapshot) ??
    stuck(snapshot)
  );
}

function undecided({ context: { decision }, tags }: NodeSnapshot): WaitReport | null {
  if (!tags.has('deciding') || decision === null || decision.kind === 'act') return null;
  const command = decision.kind === 'ask' ? decision.command : null;
  return { rule: decision.rule, sentence: decision.reason, command };
}

function unplanned({ context }: NodeSnapshot): WaitReport | null {
  const { planStep, launch, path } = context;
  if (planStep?.kind !== 'wait' || launch !== null || path !== 'bootstrap-new') return null;
  return { rule: 'S7', sentence: planStep.reason, command: wayOut(context) };
}

/**
 * Explains why a restore does not go on: it waits for another node's word, or a step has failed.
 */
function unrestored(snapshot: NodeSnapshot): WaitReport | null {
  const { planStep, fault, order, identity } = snapshot.context;
  if (snapshot.matches({ active: { restoringFromSnapshot: 'faltering' } })) {
    const isDropped = order?.kind === 'goBack' && identity.plan === null;
    const next = isDropped ? 'the order is dropped' : 'is tried again';
    const sentence = `a step of the restore failed, and ${next}: ${fault?.message ?? 'nothing is known of why'}`;
    return { rule: 'S4', sentence, command: null };
  }
  const isFetching = (['choosing', 'fetchingAhead'] as const).some((step) =>
    snapshot.matches({ active: { restoringFromSnapshot: step } }),
  );
  // With many segments to list, a node that waits for a missing one spends much of its time here.
  if (isFetching && fault?.code === 'E2D_CHAIN_BROKEN') {
    return {
      rule: 'S1',
      sentence: `the store is looked at again: ${fault.message}`,
      command: null,
    };
  }
  const isAgreeing = snapshot.matches({ active: { restoringFromSnapshot: 'agreeing' } });
  if (!isAgreeing || planStep?.kind !== 'wait') return null;
  return { rule: 'S4', sentence: planStep.reason, command: wayOut(snapshot.context) };
}

/**
 * Returns the command that frees a node from a plan whose coordinator is away; null while it is
 * here, or nothing binds.
 */
function wayOut({ identity, peers }: NodeSnapshot['context']): string | null {
  const { plan } = identity;
  const coordinator = plan?.stage === 'acknowledged' ? plan.plan.coordinator : identity.nodeId;
  const isHere =
    coordinator === identity.nodeId ||
    peers.some(({ nodeId, liveness }) => nodeId === coordinator && liveness === 'alive');
  return isHere ? null : 'e2d restore --call-off, once that machine is gone for good';
}

/**
 * Explains a refused change, only while that very change is still wanted: an old refusal explains
 * nothing (S24).
 */
function refused(snapshot: NodeSnapshot): WaitReport | null {
  const { lastChange } = snapshot.context;
  if (lastChange?.kind !== 'refused') return null;
  const isCapped = snapshot.matches({ active: { running: { membership: 'capped' } } });
  if (!isCapped && !snapshot.hasTag('seeksAdmission')) return null;
  const { rule, sentence, command = null } = lastChange.refusal;
  return { rule, sentence, command };
}

function failing({ context: { lastChange, decision }, tags }: NodeSnapshot): WaitReport | null {
  if (lastChange?.kind !== 'failed' || decision === null) return null;
  if (!tags.has('seeksAdmission')) return null;
  const sentence = `${decision.reason}; the last attempt failed: ${lastChange.fault.message}`;
  return { rule: decision.rule, sentence, command: null };
}

function besideForeign({ context }: NodeSnapshot): WaitReport | null {
  if (!clusterIsForeign(context) || context.fault === null) return null;
  const command = 'stop that etcd, or start e2d with the data dir and state dir that belong to it';
  return { rule: 'S22', sentence: context.fault.message, command };
}

/** Explains a database that is full of live data. e2d cannot say what to delete. */
function withoutSpace(snapshot: NodeSnapshot): WaitReport | null {
  const { space } = snapshot.context;
  return space?.kind === 'full' && liveDataFills(snapshot)
    ? { rule: 'S14', ...fullOfLiveData(space) }
    : null;
}

function withoutEtcd(snapshot: NodeSnapshot): WaitReport | null {
  const { lastExit, failedStarts } = snapshot.context;
  const isDown = snapshot.matches({ active: { running: { etcd: 'backingOff' } } });
  if (!isDown || lastExit === null) return null;
  const sentence = `etcd is down, and is started again after a pause (failed starts: ${failedStarts}; how it last ended: ${lastExit.sentence})`;
  return { rule: 'S9', sentence, command: null };
}

function withoutVote(snapshot: NodeSnapshot): WaitReport | null {
  const isLearner = (['learning', 'waitingToPromote'] as const).some((standing) =>
    snapshot.matches({ active: { running: { standing } } }),
  );
  if (!isLearner) return null;
  const { learnerLagMaxEntries } = snapshot.context.settings.policy;
  const sentence = `this learner votes once the members say that it has stayed within ${learnerLagMaxEntries} entries of their leader`;
  return { rule: 'S13', sentence, command: null };
}

/** Explains why a cluster that is to go back has not done so yet. It serves on meanwhile. */
function boundToGoBack(snapshot: NodeSnapshot): WaitReport | null {
  const { identity } = snapshot.context;
  if (!snapshot.matches({ active: 'running' }) || !isBoundToGoBack(identity)) return null;
  const step = stepBack(snapshot.context);
  if (step.kind !== 'wait') return null;
  return {
    rule: 'S4',
    sentence: `this node agreed that its cluster goes back, and serves on until then: ${step.reason}`,
    command: wayOut(snapshot.context),
  };
}

/** Explains why this node holds up an order to go back that another one got. */
function unableToGoBack(snapshot: NodeSnapshot): WaitReport | null {
  const { failedRestores, fault } = snapshot.context;
  const orderer = claimantOf(snapshot.context);
  if (!snapshot.matches({ active: 'running' }) || failedRestores === 0 || !orderer) return null;
  return {
    rule: 'S4',
    sentence: `${orderer.name} has the cluster go back, and this node, which serves on, could not get the snapshot ready, and tries again: ${fault?.message ?? 'nothing is known of why'}`,
    command: null,
  };
}

/** Explains what a person has to do about a rival cluster. Both clusters serve on meanwhile. */
function contested(snapshot: NodeSnapshot): WaitReport | null {
  const isContested = snapshot.matches({ active: { running: { succession: 'contested' } } });
  const sentence = isContested ? rivalWarning(snapshot.context) : null;
  const command =
    'choose one of the two: on each node of the other one stop e2d and its etcd, move "member" out of its data dir, and start e2d again';
  return sentence === null ? null : { rule: 'S15', sentence, command };
}

/** Explains what a person has to mend before this node, or its etcd, goes on. */
export function stuck({
  context: { lastExit, fault },
  tags,
  ...snapshot
}: NodeSnapshot): WaitReport | null {
  if (!tags.has('waitsForOperator')) return null;
  if (snapshot.matches('awaitingDisk')) {
    return { rule: null, sentence: fault?.message ?? 'a disk cannot be used', command: null };
  }
  return {
    rule: null,
    sentence: lastExit?.sentence ?? 'etcd cannot be started as it is',
    command:
      lastExit?.kind === 'bad-flags'
        ? 'mend --etcd-extra-args, and restart e2d'
        : 'mend what the sentence says: etcd is tried again by itself',
  };
}
