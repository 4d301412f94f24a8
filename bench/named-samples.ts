import { formatSummary } from './compare.ts';

/** Collects several figures for each of several subjects, and prints them as they arrive. */
export class NamedSamples {
  readonly #runs = new Map<string, Readonly<Record<string, number>>[]>();

  add(subject: string, figures: Readonly<Record<string, number>>): void {
    this.#runs.set(subject, [...(this.#runs.get(subject) ?? []), figures]);
    const parts = Object.entries(figures).map(([name, value]) => `${name}: ${value.toFixed(2)}`);
    console.error(`${subject}: ${parts.join('; ')}`);
  }

  of(subject: string, figure: string): number[] {
    return (this.#runs.get(subject) ?? []).flatMap((run) => run[figure] ?? []);
  }

  /** Prints a Markdown table with a column for each subject. */
  print(title: string): void {
    const subjects = [...this.#runs.keys()];
    const figures = new Set([...this.#runs.values()].flat().flatMap(Object.keys));
    const cell = (samples: number[]) => (samples.length === 0 ? '' : formatSummary(samples));
    const head = [title, ...subjects];
    const rows = [...figures].map((name) => [
      name,
      ...subjects.map((one) => cell(this.of(one, name))),
    ]);
    for (const row of [head, head.map(() => '---'), ...rows]) console.log(`| ${row.join(' | ')} |`);
    console.log();
  }
}
