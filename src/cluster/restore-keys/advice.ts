import { shellQuote } from '../../../machines/shell-quote.ts';
import { quotedCommand } from '../../../machines/suggested-command.ts';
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
