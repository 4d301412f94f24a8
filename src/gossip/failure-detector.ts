import { probeScoreDelta } from './awareness.ts';
import { isGone } from './member-record.ts';
import { Probe, type ProbeDeps, type ProbeResult } from './probe.ts';
import { ProbeOrder } from './probe-order.ts';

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
