import { Coverage, type CoverageData } from '../../tools/simulation/coverage.ts';
import type { CampaignTotals } from '../../tools/simulation/coverage-page.ts';
import type { Outcome, ScenarioResult } from '../../tools/simulation/run-scenario.ts';
import { countOf } from '../output/amounts.ts';
import { table } from '../output/table.ts';

/** Omits the statechart samples, which are large and only needed for the coverage page. */
export function withoutSamples({
  samples: _,
  ...counts
}: CoverageData): Omit<CoverageData, 'samples'> {
  return counts;
}

export const outcomeTexts: Readonly<Record<Outcome, string>> = {
  healed: 'healthy without an operator',
  repaired: 'healthy after a remedy',
  'nothing-left': 'healthy after a remedy, with nothing left to restore',
  unhealthy: 'not healthy',
};

function briefOf(result: ScenarioResult) {
  const { seed, pair, size, traceHash, isWell, outcome, second } = result;
  const { verdict, knownRisks, violations } = result;
  return { seed, pair, size, traceHash, isWell, outcome, second, verdict, knownRisks, violations };
}

type Brief = ReturnType<typeof briefOf>;

function nameOf({ seed, pair }: Brief): string {
  return pair?.name ?? String(seed);
}

/** Accumulates the results of a campaign. */
export class CampaignSummary {
  readonly #unit: string;
  readonly #results: Brief[] = [];
  readonly #coverage = new Coverage();
  readonly #faults: Record<string, number> = {};
  readonly #knownRisks: Record<string, number> = {};
  readonly #verdicts = { passed: 0, unsafe: 0, 'not-recovered': 0 };
  readonly #outcomes = { healed: 0, repaired: 0, 'nothing-left': 0, unhealthy: 0 };
  #virtualMs = 0;

  constructor(unit: 'seed' | 'pair') {
    this.#unit = unit;
  }

  get failed(): number {
    return this.#results.length - this.#verdicts.passed;
  }

  add(result: ScenarioResult): void {
    this.#results.push(briefOf(result));
    this.#coverage.add(result.coverage);
    this.#virtualMs += result.virtualMs;
    this.#outcomes[result.outcome] += 1;
    this.#verdicts[result.verdict] += 1;
    for (const risk of result.knownRisks)
      this.#knownRisks[risk] = (this.#knownRisks[risk] ?? 0) + 1;
    for (const [kind, times = 0] of Object.entries(result.faults)) {
      this.#faults[kind] = (this.#faults[kind] ?? 0) + times;
    }
  }

  figures(): CampaignTotals {
    return {
      seeds: this.#results.length,
      virtualMs: this.#virtualMs,
      faults: this.#faults,
      coverage: this.#coverage.data(),
    };
  }

  json() {
    const { coverage, ...figures } = this.figures();
    return {
      ...figures,
      failed: this.failed,
      verdicts: this.#verdicts,
      knownRisks: this.#knownRisks,
      outcomes: this.#outcomes,
      coverage: withoutSamples(coverage),
      results: this.#sorted(),
    };
  }

  /** The nightly job reads the last line. */
  text(tookMs: number): string {
    const total = countOf(this.#results.length, this.#unit);
    const hours = (this.#virtualMs / 3_600_000).toFixed(1);
    const speed = `${Math.round(this.#virtualMs / tookMs)} times real time`;
    const column = `${this.#unit}s`.toUpperCase();
    const outcomes = (Object.keys(outcomeTexts) as Outcome[]).map((outcome) => [
      outcomeTexts[outcome],
      String(this.#outcomes[outcome]),
    ]);
    const { passed, unsafe, 'not-recovered': notRecovered } = this.#verdicts;
    return [
      `${total}, ${hours} virtual hours in ${(tookMs / 1_000).toFixed(1)} s (${speed}).`,
      ...countsTable(['FAULT', 'INJECTED'], this.#faults),
      ...table(['OUTCOME', column], outcomes),
      '',
      ...countsTable(['KNOWN RISK', column], this.#knownRisks),
      ...this.#list('A fault had no effect', ({ pair }) => Boolean(pair?.missed.length)),
      ...this.#list('Safety violations', ({ verdict }) => verdict === 'unsafe'),
      ...this.#list('Failures to recover', ({ verdict }) => verdict === 'not-recovered'),
      `${total}: ${passed} passed, ${unsafe} unsafe, ${notRecovered} not recovered.`,
      '',
    ].join('\n');
  }

  #sorted(): readonly Brief[] {
    return this.#results.toSorted((a, b) => a.seed - b.seed || nameOf(a).localeCompare(nameOf(b)));
  }

  #list(label: string, isListed: (result: Brief) => boolean): readonly string[] {
    const names = this.#sorted().filter(isListed).map(nameOf);
    return names.length === 0 ? [] : [`${label}: ${names.join(', ')}`];
  }
}

function countsTable(heading: readonly string[], counts: Readonly<Record<string, number>>) {
  const rows = Object.keys(counts)
    .sort()
    .map((name) => [name, String(counts[name])]);
  return rows.length === 0 ? [] : [...table(heading, rows), ''];
}
