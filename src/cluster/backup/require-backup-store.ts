import { option, setOptions, words } from '../../../machines/advice/wording.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';

/** Returns a host's snapshot manager. Throws `E2D_NO_STORE` if no backup store is configured. */
export function requireBackupStore<T>({ snapshots }: { readonly snapshots: T | null }): T {
  if (snapshots !== null) return snapshots;
  throw new E2dError('No backup store is configured on this node.', {
    code: 'E2D_NO_STORE',
    remedy: words`${setOptions(option('snapshot-backup-url'), { verb: 'start' })}.`,
  });
}
