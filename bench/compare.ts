/** Runs one side of a comparison once, and resolves to the measured value. */
export type Measurement = () => Promise<number>;

export interface SideSamples {
  readonly e2d: readonly number[];
  readonly reference: readonly number[];
}

export interface Row {
  readonly measure: string;
  readonly unit: string;
  readonly e2d: readonly number[];
  /** Null if the goal is absolute. */
  readonly reference: readonly number[] | null;
  readonly goal: string;
  /** The waits in the measured time that a safety rule or etcd requires. */
  readonly requiredWaits?: readonly string[];
  /** Checks the medians against the goal. */
  readonly met: (e2d: number, reference: number) => boolean;
}

/** Returns the value of `--runs N`, or the default. */
export function parseRuns(argv: readonly string[], fallback: number): number {
  const index = argv.indexOf('--runs');
  const runs = index < 0 ? fallback : Number(argv[index + 1]);
  if (!Number.isInteger(runs) || runs < 1) throw new Error('--runs must be a positive integer');
  return runs;
}

/** Returns the number after a flag, or the default. */
export function parsePositive(argv: readonly string[], flag: string, fallback: number): number {
  const index = argv.indexOf(flag);
  const value = index < 0 ? fallback : Number(argv[index + 1]);
  if (!(value > 0)) throw new Error(`${flag} must be a positive number`);
  return value;
}

/** Returns the value of `--megabytes N`, or the default. */
export function parseMegabytes<T>(argv: readonly string[], fallback: T): number | T {
  const index = argv.indexOf('--megabytes');
  return index < 0 ? fallback : Number(argv[index + 1]);
}

/**
 * Measures both sides in turn, and swaps their order in each run. Background load and leftovers of
 * the previous run then affect both sides equally.
 */
export async function measureAlternately(
  runs: number,
  measure: {
    readonly e2d: Measurement;
    readonly reference: Measurement;
    /** Runs before each side and is not measured. */
    readonly before?: () => Promise<void>;
  },
): Promise<SideSamples> {
  // Clusters stop their processes in exit handlers, which an unhandled signal would skip.
  process.once('SIGINT', () => process.exit(130));
  const samples = { e2d: [] as number[], reference: [] as number[] };
  for (let run = 0; run < runs; run += 1) {
    const sides = ['e2d', 'reference'] as const;
    for (const side of run % 2 === 0 ? sides : sides.toReversed()) {
      await measure.before?.();
      const sample = await measure[side]();
      samples[side].push(sample);
      console.error(`run ${run + 1} of ${runs}, ${side}: ${sample.toFixed(3)}`);
    }
  }
  return samples;
}

export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startedAtMs = performance.now();
  await work();
  return (performance.now() - startedAtMs) / 1_000;
}

export function median(samples: readonly number[]): number {
  const sorted = [...samples].sort((a, b) => a - b);
  const middle = Math.floor(sorted.length / 2);
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : (upper + (sorted[middle - 1] ?? Number.NaN)) / 2;
}

/** Prints the rows as a Markdown table: medians with (smallest to largest, number of runs). */
export function printTable(rows: readonly Row[]): void {
  const lines = rows.map((row) => {
    const e2d = median(row.e2d);
    const reference = row.reference === null ? Number.NaN : median(row.reference);
    const cells = [
      `${row.measure}, ${row.unit}`,
      formatSummary(row.e2d),
      row.reference === null ? '' : formatSummary(row.reference),
      row.reference === null ? '' : (e2d / reference).toFixed(2),
      row.goal,
      row.met(e2d, reference) ? 'yes' : 'NO',
    ];
    return `| ${cells.join(' | ')} |`;
  });
  console.log('| measure | e2d | reference | ratio | goal | met |');
  console.log('| --- | --- | --- | --- | --- | --- |');
  console.log(lines.join('\n'));
  for (const { measure, requiredWaits = [] } of rows) {
    if (requiredWaits.length > 0) console.log(`\nRequired waits (${measure}):`);
    for (const wait of requiredWaits) console.log(`- ${wait}`);
  }
}

export function formatSummary(samples: readonly number[]): string {
  const formatValue = (sample: number) =>
    sample < 100 ? sample.toPrecision(3) : sample.toFixed(0);
  const range = `${formatValue(Math.min(...samples))} to ${formatValue(Math.max(...samples))}`;
  return `${formatValue(median(samples))} (${range}, ${samples.length})`;
}
