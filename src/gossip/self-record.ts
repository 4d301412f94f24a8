import { sameBytes } from './address.ts';
import { type MemberRecord, sameAddress } from './member-record.ts';
import type { Alive } from './messages.ts';

const MAX_INCARNATION = 0xffff_ffff;

/** Returns the incarnation that refutes an accusation against incarnation `accused`. */
export function refutingIncarnation(current: number, accused: number): number {
  return Math.min(MAX_INCARNATION, Math.max(current, accused) + 1);
}

/**
 * We must refute a suspect or dead message about this node, unless it predates our last
 * announcement.
 */
export function mustRefuteAccusation(self: MemberRecord, accusedIncarnation: number): boolean {
  return accusedIncarnation >= self.incarnation;
}

/**
 * Evaluates an alive message about this node. Returns `conflict` if another node has our name,
 * `refute` if the pool remembers an earlier run (as after a crash), and otherwise `ignored`.
 */
export function evaluateAliveAboutSelf(
  self: MemberRecord,
  alive: Alive,
): 'ignored' | 'conflict' | 'refute' {
  if (!sameAddress(self, alive)) return 'conflict';
  if (alive.incarnation < self.incarnation) return 'ignored';
  const same =
    alive.incarnation === self.incarnation &&
    sameBytes(alive.meta ?? new Uint8Array(0), self.meta) &&
    sameBytes(alive.vsn, self.vsn);
  return same ? 'ignored' : 'refute';
}
