import { formatSummary, median, printTable, type Row } from '../compare.ts';
import { type Figure, figureTitles, phaseNames, type Result, sideNames } from './results.ts';
import { backupDelaySeconds } from './surroundings.ts';

const noiseMs = 250;
/** etcd's default election timeout. */
const electionMs = 1_000;

interface Goal extends Pick<Row, 'goal' | 'met'> {
  readonly phases: readonly Result['phase'][];
  readonly figure: Figure;
  /** The reference's phase, if it is another one. Null if the goal is absolute. */
  readonly against?: Result['phase'] | null;
}

const within = (times: number, plus = 0, unit = 'ms'): Pick<Goal, 'goal' | 'met'> => ({
  goal: `at most ${times} times${plus === 0 ? '' : `, plus ${plus} ${unit}`}`,
  met: (e2d, reference) => e2d <= times * reference + plus,
});
const under = (limit: number) => ({
  against: null,
  goal: `under ${limit}`,
  met: (e2d: number) => e2d < limit,
});

const goals: readonly Goal[] = [
  { phases: ['steady'], figure: 'p99Ms', ...within(1.25) },
  { phases: ['steady'], figure: 'lagSeconds', ...under(backupDelaySeconds + 2) },
  {
    phases: ['snapshot', 'restore-test'],
    figure: 'longestMs',
    against: 'snapshot',
    ...within(1.5, noiseMs),
  },
  { phases: ['restart'], figure: 'longestKeptMs', ...within(1, electionMs) },
  { phases: ['restart'], figure: 'lagSeconds', ...under(15) },
  { phases: ['lost-disk'], figure: 'longestMs', ...within(1, electionMs + noiseMs) },
  { phases: ['lost-disk'], figure: 'seconds', ...within(1.5, 3, 's') },
  { phases: ['total-loss'], figure: 'longestMs', against: 'snapshot', ...within(1.5) },
  { phases: ['lost-disk', 'total-loss'], figure: 'netSeconds', ...within(1.25) },
  { phases: phaseNames, figure: 'peakMb', ...under(400) },
];

const e2dSides = ['backup', 'run'] as const;

/** Prints the figures and the verdicts for each size, and then how the times grow. */
export function printReport(all: readonly Result[]): void {
  for (const [rate, results] of groupedBy('rate', all)) {
    const sizes = groupedBy('megabytes', results);
    for (const [megabytes, ofSize] of sizes) {
      console.log(`\n## ${megabytes} MB, ${rate} writes a second\n`);
      printFigures(ofSize);
      printVerdicts(goals.flatMap((goal) => rowsOf(goal, ofSize)));
    }
    const [small, large] = sizes.slice(-2);
    if (small === undefined || large === undefined) continue;
    console.log(`\n## Growth from ${small[0]} MB to ${large[0]} MB\n`);
    printVerdicts(growthRows(small[1], large[1]));
  }
}

function groupedBy(field: 'rate' | 'megabytes', results: readonly Result[]) {
  return [...new Set(results.map((result) => result[field]))]
    .sort((left, right) => left - right)
    .map((value) => [value, results.filter((result) => result[field] === value)] as const);
}

function samples(results: readonly Result[], side: string, phase: string, figure: string) {
  return results
    .filter((result) => result.side === side && result.phase === phase)
    .flatMap(({ figures }) => figures[figure] ?? []);
}

function printFigures(results: readonly Result[]): void {
  console.log(`| phase | figure | etcd | e2d backup | e2d run |\n|${' --- |'.repeat(5)}`);
  for (const phase of phaseNames) {
    for (const [figure, title] of Object.entries(figureTitles)) {
      const columns = sideNames.map((side) => samples(results, side, phase, figure));
      const cells = columns.map((values) => (values.some(Boolean) ? formatSummary(values) : ''));
      if (cells.some(Boolean)) console.log(`| ${[phase, title, ...cells].join(' | ')} |`);
    }
  }
  console.log();
}

function printVerdicts(rows: readonly Row[]): void {
  const measured = rows.filter(({ e2d }) => e2d.length > 0);
  printTable(measured.filter(({ reference }) => reference?.length !== 0));
  for (const { measure, unit } of measured.filter(({ reference }) => reference?.length === 0))
    console.log(`No verdict without the reference: ${measure}, ${unit}`);
}

function rowsOf({ phases, figure, against, ...goal }: Goal, results: readonly Result[]): Row[] {
  return phases.flatMap((phase) =>
    e2dSides.map((side) => ({
      ...goal,
      measure: `e2d ${side}, ${phase}`,
      unit: figureTitles[figure],
      e2d: samples(results, side, phase, figure),
      reference: against === null ? null : samples(results, 'etcd', against ?? phase, figure),
    })),
  );
}

function growthRows(small: readonly Result[], large: readonly Result[]): Row[] {
  return phaseNames.flatMap((phase) => {
    const growthOf = (side: string) => {
      const timeIn = (results: readonly Result[]) =>
        median(samples(results, side, phase, 'netSeconds'));
      return [timeIn(large) / timeIn(small)].filter(Number.isFinite);
    };
    return e2dSides.map((side) => ({
      ...within(1),
      measure: `e2d ${side}, ${phase}`,
      unit: 'factor of time',
      e2d: growthOf(side),
      reference: growthOf('etcd'),
    }));
  });
}
