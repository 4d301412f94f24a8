import type { EtcdExitKind } from '../../../../machines/exit-facts.ts';
import { probed } from '../../../support/chart-run.ts';

export const snapshots = { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null };
export const taken = { kind: 'taken', id: 's1', revision: 9, storedBytes: 1, atMs: 0 } as const;
export const unavailableError = { code: 'unavailable', message: 'nobody answers' } as const;
export const noQuorum = probed({ linearizable: unavailableError });
export const refused = { kind: 'refused', refusal: { rule: 'S12', sentence: 'unsafe' } } as const;
export const capped = { kind: 'refused', refusal: { rule: 'S14', sentence: 'capped' } } as const;

export function exited(kind: EtcdExitKind) {
  return { type: 'etcd.exited', atMs: 0, reason: { kind, sentence: kind } } as const;
}
