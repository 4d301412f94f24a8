import { sameBytes } from './address.ts';
import type { Alive, Dead, Suspect } from './messages.ts';
import type { GossipSettings } from './settings.ts';
import { hasSaneVersions } from './versions.ts';
import { MAX_META_BYTES, MAX_NAME_BYTES } from './wire/wire-limits.ts';

/** A node's state as the protocol names it. */
export type RecordState = 'alive' | 'suspect' | 'dead' | 'left';

/** The latest known state of one node. Replaced as a whole, never changed in place. */
export interface MemberRecord {
  readonly name: string;
  /** Forwarded exactly as announced, because peers compare these bytes. */
  readonly addr: Uint8Array;
  readonly port: number;
  readonly meta: Uint8Array;
  /** memberlist's version field: min, max and current, of the protocol and the application. */
  readonly vsn: Uint8Array;
  readonly incarnation: number;
  readonly state: RecordState;
  readonly stateChangedAtMs: number;
}

/** The effect of a message about another node on that node's record. */
export type Verdict =
  | { readonly kind: 'ignored' }
  | { readonly kind: 'malformed'; readonly reason: string }
  | { readonly kind: 'conflict' }
  | { readonly kind: 'confirmation' }
  | { readonly kind: 'accepted'; readonly record: MemberRecord };

const IGNORED: Verdict = { kind: 'ignored' };

/** Returns why a node with these properties must not be gossiped, or undefined if it is valid. */
export function invalidReason(alive: Omit<Alive, 'type' | 'incarnation'>): string | undefined {
  if (alive.node === '') return 'its name is empty';
  if (Buffer.byteLength(alive.node) > MAX_NAME_BYTES) {
    return `its name is longer than ${MAX_NAME_BYTES} bytes`;
  }
  if ((alive.meta?.length ?? 0) > MAX_META_BYTES) {
    return `its metadata is longer than ${MAX_META_BYTES} bytes`;
  }
  if (alive.addr.length !== 4 && alive.addr.length !== 16) {
    return `its address has ${alive.addr.length} bytes`;
  }
  if (!hasSaneVersions(alive.vsn))
    return `its protocol versions are invalid (${[...alive.vsn].join(',') || 'missing'})`;
  return undefined;
}

export interface AliveContext extends Pick<GossipSettings, 'deadNodeReclaimTimeMs' | 'yieldsName'> {
  readonly nowMs: number;
}

/** Evaluates an alive message about another node. */
export function evaluateAlive(
  known: MemberRecord | undefined,
  alive: Alive,
  context: AliveContext,
): Verdict {
  const reason = invalidReason(alive);
  if (reason !== undefined) return { kind: 'malformed', reason };
  if (known === undefined) return { kind: 'accepted', record: aliveRecord(alive, context.nowMs) };
  const moved = !sameAddress(known, alive);
  if (moved && !mayMove(known, alive, context)) return { kind: 'conflict' };
  if (!moved && alive.incarnation <= known.incarnation) return IGNORED;
  const sinceMs = known.state === 'alive' ? known.stateChangedAtMs : context.nowMs;
  return { kind: 'accepted', record: aliveRecord(alive, sinceMs) };
}

/** The address of a node, as the node announced it. */
type NodeAddress = Pick<MemberRecord, 'addr' | 'port'>;

export function sameAddress(a: NodeAddress, b: NodeAddress): boolean {
  return a.port === b.port && sameBytes(a.addr, b.addr);
}

/**
 * A name may move to another address once its owner has left, has been dead long enough, or yields
 * it.
 */
function mayMove(known: MemberRecord, { meta }: Alive, context: AliveContext): boolean {
  if (known.state === 'left') return true;
  if (context.yieldsName(known.meta, meta ?? new Uint8Array(0))) return true;
  if (known.state !== 'dead' || context.deadNodeReclaimTimeMs <= 0) return false;
  return context.nowMs - known.stateChangedAtMs > context.deadNodeReclaimTimeMs;
}

/** Copies the bytes, because they may be a small view of a large receive buffer. */
function aliveRecord(alive: Alive, stateChangedAtMs: number): MemberRecord {
  const { node: name, port, incarnation } = alive;
  const addr = Uint8Array.from(alive.addr);
  const vsn = Uint8Array.from(alive.vsn);
  const meta = Uint8Array.from(alive.meta ?? []);
  return { name, addr, port, meta, vsn, incarnation, state: 'alive', stateChangedAtMs };
}

/** Evaluates a suspect message about another node. */
export function evaluateSuspect(
  known: MemberRecord | undefined,
  suspect: Suspect,
  nowMs: number,
): Verdict {
  if (known === undefined || suspect.incarnation < known.incarnation) return IGNORED;
  if (known.state === 'suspect') return { kind: 'confirmation' };
  if (known.state !== 'alive') return IGNORED;
  const { incarnation } = suspect;
  return {
    kind: 'accepted',
    record: { ...known, incarnation, state: 'suspect', stateChangedAtMs: nowMs },
  };
}

/** Evaluates a dead message about another node. If that node sent it itself, the node has left. */
export function evaluateDead(known: MemberRecord | undefined, dead: Dead, nowMs: number): Verdict {
  if (known === undefined || dead.incarnation < known.incarnation) return IGNORED;
  if (isGone(known)) return IGNORED;
  const state = dead.node === dead.from ? 'left' : 'dead';
  const { incarnation } = dead;
  return { kind: 'accepted', record: { ...known, incarnation, state, stateChangedAtMs: nowMs } };
}

export function isGone(record: MemberRecord): boolean {
  return record.state === 'dead' || record.state === 'left';
}
