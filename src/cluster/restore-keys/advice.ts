import { shellQuote } from '../../../machines/shell-quote.ts';
import { quotedCommand } from '../../../machines/suggested-command.ts';
import { isKubernetesValue } from '../../adapters/kubernetes/object-summary.ts';
import type { PlannedKey, RestoreOptions } from './key-plan.ts';
import { printableKey } from './selector.ts';

/** Says how to see the old value. Without `--at`, `get-key` would show what the mistake wrote. */
export function readAdvice({ key, stored }: PlannedKey, { at, outcomes }: RestoreOptions): string {
  // The backup may not reach back to the revision that wrote the value.
  const point = at ?? outcomes?.get(key)?.storedAt ?? (stored.modRevision || undefined);
  const flags = point === undefined ? [] : ['--at', String(point)];
  return `Read it with ${quotedCommand('snapshot', 'get-key', printableKey(key), ...flags, '--yaml')}`;
}

/** `--overwrite` applies to all selected keys, and would discard their later changes too. */
export function overwriteAdvice({ key }: PlannedKey): string {
  return `repeat this command with "--key ${shellQuote(printableKey(key))} --overwrite", and select nothing else`;
}

/** The same advice without the key, so that the preview lists many keys under one message. */
export const overwriteOnlyIt = 'select only this key with --key, and pass --overwrite';

/** S37: an undo adds an object's dependents to any selection, and `--overwrite` covers them too. */
export function dependentsNote({ stored }: Pick<PlannedKey, 'stored'>): string {
  return isKubernetesValue(stored)
    ? ' That also discards later changes to any dependents that were deleted with it, so read the preview.'
    : '';
}

/** An object with a finalizer is written once more when its deletion begins. */
export function previousVersionCommand({ key, stored }: PlannedKey): string {
  const flags = ['--key', printableKey(key), '--at', stored.modRevision - 1, '--overwrite'];
  return quotedCommand('snapshot', 'restore-keys', ...flags);
}

export function markedWarning(planned: PlannedKey): string {
  return (
    'It is encrypted, and its last write may have marked it for deletion. If kubectl shows a ' +
    `deletionTimestamp afterwards, restore its previous version with ${previousVersionCommand(planned)}.`
  );
}

/** A volume names its claim by UID, and a copy of that claim would get a new one. */
export function rebindAdvice({ live }: PlannedKey, volume: string): string {
  const makeRoom = live
    ? 'Then delete the new claim and its pod, which may destroy what was written since. '
    : '';
  return (
    `If its volume ${volume} still exists, set that volume's reclaim policy to Retain, and remove its ` +
    `spec.claimRef.uid. ${makeRoom}The next claim that is created with this name binds to it.`
  );
}
