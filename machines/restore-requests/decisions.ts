import { clusterView } from '../context.ts';
import type { ErrorInfo, Peer } from '../facts.ts';
import { proposesToReplace } from '../lifecycle/rollback.ts';
import { quorumIsHeld } from '../local-member/status.ts';
import { backoffMs } from '../runtime/backoff.ts';
import { type ContextOf, defineContext, type UpdateOf } from '../runtime/chart-context.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';
import { rollbackProposer } from './claims.ts';

export const requestsContext = defineContext({
  publishes: { refusedClaims: [] },
  privateFields: {},
  reads: [...clusterView, 'order', 'vouchedPlan', 'failedRestores'],
});

type RequestsContext = ContextOf<typeof requestsContext>;
type RequestsUpdate = UpdateOf<typeof requestsContext>;

/** A claim is a rollback that a peer announces, and that the cluster has not confirmed yet. */
function uncheckedClaims({ peers, identity, vouchedPlan }: RequestsContext): readonly Peer[] {
  if (identity.plan !== null) return [];
  return peers.filter((peer) => proposesToReplace(peer, identity) && peer.plan?.id !== vouchedPlan);
}

/**
 * Finds the peer whose announced rollback is checked next. Unchecked claims come first, so that a
 * false claim cannot hide a real request.
 */
function claimToCheck(context: RequestsContext): Peer | undefined {
  const claims = uncheckedClaims(context);
  const isRefused = ({ plan }: Peer) =>
    context.refusedClaims.some(({ planId }) => planId === plan?.id);
  return claims.find((claim) => !isRefused(claim)) ?? claims[0];
}

export function restoreHasFailed({ failedRestores }: RequestsContext): boolean {
  return failedRestores > 0;
}

/** An announced rollback needs to be checked, which requires quorum. */
export function claimIsUnchecked(context: RequestsContext): boolean {
  return quorumIsHeld(context) && claimToCheck(context) !== undefined;
}

/** The nodes whose rollbacks were refused or failed no longer announce them. */
export function claimsAreOver(context: RequestsContext): boolean {
  const { refusedClaims, failedRestores } = context;
  return refusedClaims.length + failedRestores > 0 && claimToCheck(context) === undefined;
}

/** This node has started a rollback that is no longer requested. */
export function rollbackIsCancelled(context: RequestsContext): boolean {
  const { identity, vouchedPlan, failedRestores } = context;
  const hasStarted = vouchedPlan !== null || failedRestores > 0;
  return hasStarted && identity.plan === null && rollbackProposer(context) === undefined;
}

/** Asks the cluster whether the rollback announced in gossip was really requested. */
export function claimRequest(context: RequestsContext): EffectInput<'vouchForOrder'> {
  const claim = claimToCheck(context);
  const { id = '', proposal } = claim?.plan ?? {};
  const snapshot = proposal?.snapshot;
  return {
    plan: {
      id,
      coordinator: claim?.nodeId ?? '',
      members: [],
      ...(snapshot === undefined ? {} : { snapshot }),
    },
    isOwn: false,
    ...because('S2', `${claim?.name} announces a rollback, which the cluster must confirm`),
  };
}

export function discardRequest({ identity }: RequestsContext): EffectInput<'discardStaged'> {
  return because('S4', `the rollback of lineage ${identity.lineage} was cancelled`);
}

const maxRefusedClaims = 8;

export function refuseClaim(context: RequestsContext, { message }: ErrorInfo): RequestsUpdate {
  const claim = claimToCheck(context);
  if (claim === undefined) return {};
  const refused = { planId: claim.plan?.id ?? '', name: claim.name, problem: message };
  return { refusedClaims: [...context.refusedClaims, refused].slice(-maxRefusedClaims) };
}

export function forgetClaims(_: RequestsContext): RequestsUpdate {
  return { refusedClaims: [] };
}

export function claimRetryMs(context: RequestsContext): number {
  return backoffMs(context.failedRestores + context.refusedClaims.length, [500, 60_000], context);
}
