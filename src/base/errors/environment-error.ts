import { E2dError } from './e2d-error.ts';

const badDataCodes = new Set([
  'E2D_SNAPSHOT_CORRUPT',
  'E2D_SNAPSHOT_DIGEST',
  'E2D_SNAPSHOT_EMPTY',
  'E2D_CHAIN_BROKEN',
]);
/** The codes of an `EtcdError` that an overloaded machine can cause. */
const overloadCodes = new Set(['deadline', 'unavailable', 'no-leader', 'aborted']);
const errnoName = /^E[A-Z]+$/;

/**
 * Tells whether an error during a restore comes from the machine, the backup store, the
 * configuration or a cancellation. Such an error says nothing about the backup. Any other error
 * means damaged data or a bug in e2d, and will happen again.
 */
export function isEnvironmentError(problem: unknown): boolean {
  if (problem instanceof E2dError) return !badDataCodes.has(problem.code);
  if (!(problem instanceof Error)) return false;
  if (problem.name === 'AbortError' || problem.name === 'TimeoutError') return true;
  const code = 'code' in problem ? String(problem.code) : '';
  return 'syscall' in problem || errnoName.test(code) || overloadCodes.has(code);
}
