import type { NodeSnapshot } from '../../machines/runtime/snapshot.ts';
import { E2dError } from '../base/errors/e2d-error.ts';

/**
 * Returns the error that a failed node exits with: the refusal and its rule, or else the last
 * thrown value (null if none), or else the error in the chart's context.
 */
export function failureOf({ context }: NodeSnapshot, thrown: unknown): unknown {
  const { decision } = context;
  if (decision?.kind === 'refuse') {
    const message = `${decision.reason} (rule ${decision.rule}).`;
    return decision.facts['lostAddress'] === undefined
      ? new E2dError(message, { code: 'E2D_REFUSED' })
      : new E2dError(message, { code: 'E2D_ADDRESS_LOST' });
  }
  return (
    thrown ?? new E2dError(context.fault?.message ?? 'The node failed.', { code: 'E2D_FAILED' })
  );
}
