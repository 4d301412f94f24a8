import { bytesToIp, formatAddress, sameBytes } from './address.ts';
import type { CoreDeps } from './core-deps.ts';
import {
  evaluateAlive,
  evaluateDead,
  evaluateSuspect,
  isGone,
  type MemberRecord,
  sameAddress,
} from './member-record.ts';
import type { Alive, Dead, PacketMessage, PushPullNode, Suspect } from './messages.ts';
import { Suspicions } from './suspicions.ts';
import { hasSaneVersions, versionConflict } from './versions.ts';

export interface MembershipDeps extends CoreDeps {
  readonly probeDirectly: ProbeDirectly;
  /** Spreads an update to the pool. It replaces older updates about the same node. */
  readonly spread: (nodeName: string, update: PacketMessage, onSpread?: () => void) => void;
}

/**
 * Applies received messages to the member table, forwards them, and announces this node's state.
 */
export class Membership {
  readonly #deps: MembershipDeps;
  readonly #suspicions: Suspicions;
  readonly #newcomers: Newcomers;
  #leaving = false;
  #hasNameConflict = false;

  constructor(deps: MembershipDeps) {
    this.#deps = deps;
    const { clock, awareness, settings: rules } = deps;
    this.#newcomers = new Newcomers(deps.probeDirectly);
    this.#suspicions = new Suspicions({
      clock,
      awareness,
      rules,
      onExpired: (name) => this.#declareDead(name),
    });
  }

  handleAlive(alive: Alive): void {
    this.#applyAlive(alive, false);
  }

  /**
   * Applies an alive message. A node that is new, was gone or has moved must first answer a probe.
   */
  #applyAlive(alive: Alive, hasAnswered: boolean): void {
    const { table, clock, settings } = this.#deps;
    if (alive.node === table.self.name) {
      this.#handleAliveAboutSelf(alive);
      return;
    }
    const known = table.get(alive.node);
    if (known === undefined && !this.#admits(alive)) return;
    const { deadNodeReclaimTimeMs, yieldsName } = settings;
    const context = { nowMs: clock.nowMs(), deadNodeReclaimTimeMs, yieldsName };
    const verdict = evaluateAlive(known, alive, context);
    if (verdict.kind === 'conflict') this.#reportConflict(alive, known);
    if (verdict.kind === 'malformed') this.#reportMalformed(alive.node, verdict.reason);
    if (verdict.kind !== 'accepted') return;
    const isKnownThere = known !== undefined && !isGone(known) && sameAddress(known, alive);
    if (!hasAnswered && !isKnownThere) {
      this.#newcomers.probe(verdict.record, alive, (latest) => this.#applyAlive(latest, true));
      return;
    }
    this.#suspicions.stop(alive.node);
    this.#deps.spread(alive.node, alive);
    table.put(verdict.record);
  }

  handleSuspect(suspect: Suspect): void {
    const { table, clock } = this.#deps;
    if (suspect.node === table.self.name) {
      this.#handleAccusation(suspect.incarnation);
      return;
    }
    const verdict = evaluateSuspect(table.get(suspect.node), suspect, clock.nowMs());
    if (verdict.kind === 'confirmation' && this.#suspicions.confirm(suspect.node, suspect.from)) {
      this.#deps.spread(suspect.node, suspect);
    }
    if (verdict.kind !== 'accepted') return;
    this.#deps.spread(suspect.node, suspect);
    this.#suspicions.start(suspect.node, suspect.from, table.size);
    table.put(verdict.record);
  }

  handleDead(dead: Dead): void {
    const { table, clock } = this.#deps;
    if (dead.node === table.self.name) {
      this.#handleAccusation(dead.incarnation);
      return;
    }
    const verdict = evaluateDead(table.get(dead.node), dead, clock.nowMs());
    if (verdict.kind !== 'accepted') return;
    this.#suspicions.stop(dead.node);
    this.#deps.spread(dead.node, dead);
    table.put(verdict.record);
  }

  /**
   * Merges another node's state into ours. Nodes that it considers dead only become suspects, so
   * that they can refute. If the two are incompatible, it merges nothing and returns the reason.
   */
  merge(nodes: readonly PushPullNode[]): string | undefined {
    const versioned = [...this.#deps.table.all().map(asPushPullNode), ...nodes].map(
      ({ name, state, vsn }) => ({ name, vsn, alive: state === 'alive' }),
    );
    const conflict = versionConflict(versioned);
    if (conflict !== undefined) return conflict;
    const { self } = this.#deps.table;
    const sameName = nodes.find(({ name }) => name === self.name);
    this.#hasNameConflict = sameName !== undefined && !sameAddress(self, sameName);
    for (const node of nodes) this.#mergeNode(node);
    return undefined;
  }

  /**
   * True while the pool knows our name at another address. The pool then ignores this node until it
   * joins again.
   */
  isContested(): boolean {
    return this.#hasNameConflict;
  }

  /** Returns all records in the format of a push/pull. */
  ownState(): PushPullNode[] {
    return this.#deps.table.all().map(asPushPullNode);
  }

  /** Suspects a node that did not answer our probe. */
  suspect(record: MemberRecord): void {
    this.handleSuspect(this.suspicionOf(record));
  }

  suspicionOf({ name, incarnation }: MemberRecord): Suspect {
    return { type: 'suspect', incarnation, node: name, from: this.#deps.table.self.name };
  }

  /** Announces this node with a new incarnation, so that the pool accepts the changes. */
  announce(changes: { readonly meta: Uint8Array }): void {
    const { self } = this.#deps.table;
    const incarnation = refutingIncarnation(self.incarnation, 0);
    this.#broadcastAlive({ ...self, ...changes, incarnation });
  }

  /** Announces that this node leaves. `onSpread` runs when that has been sent often enough. */
  leave(onSpread: () => void): void {
    this.#leaving = true;
    const { table, clock } = this.#deps;
    const { name, incarnation } = table.self;
    this.#deps.spread(name, { type: 'dead', incarnation, node: name, from: name }, onSpread);
    table.put({ ...table.self, state: 'left', stateChangedAtMs: clock.nowMs() });
  }

  /** Removes nodes that have been gone too long to be gossiped about, and returns their names. */
  reapDeadNodes(): string[] {
    const { table, clock, settings } = this.#deps;
    const gone = table.others().filter((record) => {
      const sinceMs = clock.nowMs() - record.stateChangedAtMs;
      return isGone(record) && sinceMs > settings.gossipToTheDeadTimeMs;
    });
    for (const { name } of gone) table.forget(name);
    return gone.map(({ name }) => name);
  }

  stop(): void {
    this.#suspicions.stopAll();
    this.#newcomers.stop();
  }

  #mergeNode(node: PushPullNode): void {
    const { name, incarnation } = node;
    const ownName = this.#deps.table.self.name;
    switch (node.state) {
      case 'alive':
        this.handleAlive({ ...node, type: 'alive', node: name });
        break;
      case 'left':
        this.handleDead({ type: 'dead', incarnation, node: name, from: name });
        break;
      case 'dead':
      case 'suspect':
        this.handleSuspect({ type: 'suspect', incarnation, node: name, from: ownName });
        break;
    }
  }

  #handleAliveAboutSelf(alive: Alive): void {
    if (this.#leaving) return;
    const { self } = this.#deps.table;
    const verdict = evaluateAliveAboutSelf(self, alive);
    if (verdict === 'conflict') this.#reportConflict(alive, self);
    if (verdict === 'refute') this.#refute(alive.incarnation);
  }

  #handleAccusation(incarnation: number): void {
    if (this.#leaving) return;
    if (mustRefuteAccusation(this.#deps.table.self, incarnation)) this.#refute(incarnation);
  }

  #refute(accusedIncarnation: number): void {
    const { self } = this.#deps.table;
    const incarnation = refutingIncarnation(self.incarnation, accusedIncarnation);
    this.#deps.awareness.adjust(1);
    this.#broadcastAlive({ ...self, incarnation });
  }

  #broadcastAlive(self: MemberRecord): void {
    const { name, addr, port, meta, vsn, incarnation } = self;
    this.#deps.spread(name, { type: 'alive', node: name, incarnation, addr, port, meta, vsn });
    this.#deps.table.put(self);
  }

  #declareDead(name: string): void {
    const { table } = this.#deps;
    const record = table.get(name);
    if (record?.state !== 'suspect') return;
    const { incarnation } = record;
    this.handleDead({ type: 'dead', incarnation, node: name, from: table.self.name });
  }

  #admits(alive: Alive): boolean {
    const { table, settings, problems } = this.#deps;
    if (table.size >= settings.maxNodes) {
      const text = `gossip is at its limit of ${settings.maxNodes} nodes; new ones are ignored`;
      problems.report('tooManyNodes', table.self.name, text);
      return false;
    }
    const conflict = versionConflict([
      { ...table.self, alive: true },
      { name: alive.node, alive: true, vsn: alive.vsn },
    ]);
    if (conflict === undefined || !hasSaneVersions(alive.vsn)) return true;
    problems.report(
      'incompatibleVersions',
      alive.node,
      `ignored an incompatible node: ${conflict}`,
    );
    return false;
  }

  #reportConflict(alive: Alive, known: MemberRecord | undefined): void {
    const where = (at: { addr: Uint8Array; port: number } | undefined) =>
      at === undefined
        ? 'nowhere'
        : formatAddress({ addr: bytesToIp(at.addr) ?? '?', port: at.port });
    const message =
      `two nodes are named ${alive.node}, at ${where(known)} and at ${where(alive)}; the ` +
      'second is ignored until the first is gone';
    this.#deps.problems.report('nameConflict', `${alive.node} ${where(alive)}`, message);
  }

  #reportMalformed(name: string, reason: string): void {
    const shown = JSON.stringify(name.slice(0, 64));
    const message = `ignored the announcement of node ${shown}: ${reason}`;
    this.#deps.problems.report('malformedMember', name.slice(0, 64), message);
  }
}

function asPushPullNode(record: MemberRecord): PushPullNode {
  const { name, addr, port, meta, incarnation, state, vsn } = record;
  return { name, addr, port, meta, incarnation, state, vsn };
}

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

/**
 * The most nodes that are probed at once. This limits the cost of replayed packets with many names.
 */
const MAX_PENDING_NEWCOMERS = 256;

/** Probes a node directly. Returns a function that cancels the probe. */
type ProbeDirectly = (record: MemberRecord, onDone: (hasAnswered: boolean) => void) => () => void;

interface PendingProbe {
  /** The latest alive message about the node. */
  news: Alive;
  readonly cancel: () => void;
}

/**
 * Nodes that are announced as alive, but were unknown, gone or at another address. A packet proves
 * only that a key holder sent it at some time, and a replayed one could revive a dead node. So a
 * newcomer becomes a member only after it has answered a fresh probe.
 */
class Newcomers {
  readonly #pending = new Map<string, PendingProbe>();
  readonly #probeDirectly: ProbeDirectly;

  constructor(probeDirectly: ProbeDirectly) {
    this.#probeDirectly = probeDirectly;
  }

  /** Probes a newcomer. If it answers, `onAnswered` receives the latest alive message about it. */
  probe(record: MemberRecord, alive: Alive, onAnswered: (alive: Alive) => void): void {
    // The key includes the address, so that a stale message about the node's old address does not
    // block the probe of its new one.
    const key = `${record.addr.join('.')} ${record.port} ${record.name}`;
    const known = this.#pending.get(key);
    if (known !== undefined) {
      if (alive.incarnation > known.news.incarnation) known.news = alive;
      return;
    }
    if (this.#pending.size >= MAX_PENDING_NEWCOMERS) return;
    const cancel = this.#probeDirectly(record, (hasAnswered) => {
      const pending = this.#pending.get(key);
      this.#pending.delete(key);
      if (hasAnswered && pending !== undefined) onAnswered(pending.news);
    });
    this.#pending.set(key, { news: alive, cancel });
  }

  stop(): void {
    for (const { cancel } of this.#pending.values()) cancel();
    this.#pending.clear();
  }
}
