import { probeScoreDelta } from './awareness.ts';
import { isGone } from './member-record.ts';
import { Probe, type ProbeDeps, type ProbeResult } from './probe.ts';
import { type Random, randomIndex, shuffled } from './random.ts';

/** Probes the other nodes in turn, and suspects those that do not answer. */
export class FailureDetector {
  readonly #deps: ProbeDeps;
  readonly #order: ProbeOrder;
  #timer: unknown;
  #probe: Probe | undefined;
  #tickMissed = false;

  constructor(deps: ProbeDeps) {
    this.#deps = deps;
    this.#order = new ProbeOrder(deps.random);
  }

  /** The first probe starts at a random time, so that the nodes do not probe in lockstep. */
  start(): void {
    const { settings, random } = this.#deps;
    this.#schedule(random.next() * settings.probeIntervalMs);
  }

  stop(): void {
    if (this.#timer !== undefined) this.#deps.clock.clearTimeout(this.#timer);
    this.#probe?.cancel();
    this.#probe = undefined;
  }

  /** Adds a new node to the probe order. */
  added(name: string): void {
    this.#order.add(name);
  }

  #schedule(waitMs: number): void {
    this.#timer = this.#deps.clock.setTimeout(() => this.#tick(), waitMs);
  }

  #tick(): void {
    this.#schedule(this.#deps.settings.probeIntervalMs);
    // A probe may outlast its interval; then the next one follows it at once.
    if (this.#probe === undefined) this.#probeNext();
    else this.#tickMissed = true;
  }

  #probeNext(): void {
    this.#tickMissed = false;
    const { table } = this.#deps;
    const name = this.#order.take(
      (candidate) => {
        const record = table.get(candidate);
        return record !== undefined && !isGone(record);
      },
      () => this.#reapDeadNodes(),
    );
    const target = name === undefined ? undefined : table.get(name);
    if (target === undefined) return;
    this.#probe = new Probe(this.#deps, target, (result) => this.#probeDone(target.name, result));
  }

  #probeDone(name: string, result: ProbeResult): void {
    const { awareness, membership, table } = this.#deps;
    const known = table.get(name);
    const shouldSuspect = !result.acknowledged && !awareness.isSlow();
    if (shouldSuspect && known !== undefined && !isGone(known)) membership.suspect(known);
    awareness.adjust(probeScoreDelta(result));
    this.#probe = undefined;
    if (this.#tickMissed) this.#probeNext();
  }

  #reapDeadNodes(): void {
    for (const name of this.#deps.membership.reapDeadNodes()) this.#order.remove(name);
  }
}

/**
 * The round-robin order of probes. Each node is probed once per round, newcomers are inserted at
 * random, and every round is reshuffled. A node therefore waits at most two rounds for a probe.
 */
export class ProbeOrder {
  readonly #random: Random;
  #names: string[] = [];
  #next = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  add(name: string): void {
    const index = randomIndex(this.#random, this.#names.length + 1);
    this.#names.splice(index, 0, name);
    if (index < this.#next) this.#next += 1;
  }

  remove(name: string): void {
    const index = this.#names.indexOf(name);
    if (index < 0) return;
    this.#names.splice(index, 1);
    if (index < this.#next) this.#next -= 1;
  }

  /**
   * The next node that `isEligible`, or undefined when a whole round has none. `onWrap` runs as a
   * round ends, before the next is shuffled; it may remove names.
   */
  take(isEligible: (name: string) => boolean, onWrap: () => void): string | undefined {
    for (let budget = this.#names.length + 1; budget > 0; budget -= 1) {
      if (this.#next >= this.#names.length) {
        onWrap();
        this.#names = shuffled(this.#names, this.#random);
        this.#next = 0;
      }
      const name = this.#names[this.#next];
      if (name === undefined) return undefined;
      this.#next += 1;
      if (isEligible(name)) return name;
    }
    return undefined;
  }
}
