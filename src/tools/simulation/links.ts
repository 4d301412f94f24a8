import type { SeededRandom } from './seeded-random.ts';

/** Network faults that affect every message, in addition to cut links. */
interface LinkFaults {
  /**
   * The fraction of datagrams that are lost. `duplicateRate` is the fraction that arrives twice.
   */
  readonly lossRate: number;
  readonly duplicateRate: number;
  /** The one-way latency. `jitterMs` is its random part, which can reorder messages. */
  readonly latencyMs: number;
  readonly jitterMs: number;
}

const noFaults: LinkFaults = {
  lossRate: 0,
  duplicateRate: 0,
  latencyMs: 0.5,
  jitterMs: 0,
};

/** The directed links between hosts. Hosts are IP addresses. */
export class Links {
  /** Called when the answers of `reaches` may have changed. */
  onChange: () => void = () => undefined;
  readonly #random: SeededRandom;
  /** The number of active faults that cut each link, by `from>to`. */
  readonly #cuts = new Map<string, number>();
  readonly #activeFaults = new Set<Partial<LinkFaults>>();
  #faults: LinkFaults = noFaults;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  reaches(from: string, to: string): boolean {
    return from === to || this.#cuts.size === 0 || !this.#cuts.has(`${from}>${to}`);
  }

  latencyMs(from: string, to: string): number {
    if (from === to) return 0.02;
    const { latencyMs, jitterMs } = this.#faults;
    return jitterMs === 0 ? latencyMs : latencyMs + jitterMs * this.#random.next();
  }

  /** Returns the number of times that a datagram arrives. */
  copies(from: string, to: string): 0 | 1 | 2 {
    const { lossRate, duplicateRate } = this.#faults;
    if (!this.reaches(from, to)) return 0;
    if (lossRate > 0 && this.#random.chance(lossRate)) return 0;
    return duplicateRate > 0 && this.#random.chance(duplicateRate) ? 2 : 1;
  }

  /** Adds a fault until the returned function is called. If faults overlap, the worst applies. */
  add(fault: Partial<LinkFaults>): () => void {
    this.#activeFaults.add(fault);
    this.#recomputeFaults();
    return () => {
      this.#activeFaults.delete(fault);
      this.#recomputeFaults();
    };
  }

  #recomputeFaults(): void {
    const worst = (field: keyof LinkFaults) =>
      Math.max(noFaults[field], ...[...this.#activeFaults].map((fault) => fault[field] ?? 0));
    this.#faults = {
      lossRate: worst('lossRate'),
      duplicateRate: worst('duplicateRate'),
      latencyMs: worst('latencyMs'),
      jitterMs: worst('jitterMs'),
    };
    this.onChange();
  }

  /** Cuts the links from every host in `from` to every host in `to`. Returns an undo function. */
  cut(from: readonly string[], to: readonly string[]): () => void {
    const links = from.flatMap((one) => to.map((other) => `${one}>${other}`));
    for (const link of links) this.#cuts.set(link, (this.#cuts.get(link) ?? 0) + 1);
    this.onChange();
    return () => {
      for (const link of links) {
        const remaining = (this.#cuts.get(link) ?? 1) - 1;
        if (remaining === 0) this.#cuts.delete(link);
        else this.#cuts.set(link, remaining);
      }
      this.onChange();
    };
  }
}
