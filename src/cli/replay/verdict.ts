import { formatDuration } from '../../base/config/durations.ts';
import { e2dCommit } from '../../base/config/e2d-version.ts';
import {
  type Divergence,
  describeEffect,
  type EffectDifference,
} from '../../node/event-log/replay/divergence.ts';
import { chartPath } from '../../node/event-log/replay/state-paths.ts';
import type { RunVerdict } from './pass.ts';

/** Describes the result of a replayed run. */
export function verdictLines(verdict: RunVerdict): readonly string[] {
  const { run, first, last, same, total, divergence, notCompared } = verdict;
  const { e2d, commit } = first.header;
  const version = `recorded by e2d ${e2d}${commit ? `, commit ${commit}` : ''}`;
  const changes = intendedChangeLines(verdict);
  if (divergence !== null) {
    return [
      `${run.label}: the replay diverges at entry ${divergence.seq}, ${timeOf(verdict, divergence)} (${version}).`,
      ...divergenceLines(divergence),
      ...(same === 0 ? [] : [`  No decision differs in the ${entries(same)} before it.`]),
      ...changes,
      ...(commit && commit !== e2dCommit && divergence.problem === null
        ? [buildAdvice(commit)]
        : []),
    ];
  }
  const compared = `Compared ${same} of ${entries(total)}.`;
  if (notCompared !== null) {
    return [
      `${run.label}: ${notCompared} (${version}). ${compared}`,
      '  --states, --why and --web still show what was recorded.',
      ...changes,
    ];
  }
  const duration = formatDuration(last.wallMs - first.wallMs);
  return [
    `${run.label}: no decision differs over ${duration} (${version}). ${compared}`,
    ...changes,
  ];
}

/** `git describe` adds `-dirty` to the commit of a build with uncommitted changes. */
function buildAdvice(commit: string): string {
  return commit.endsWith('-dirty')
    ? '  To see the original decisions, replay it with the binary that recorded it. That build had uncommitted changes.'
    : `  To see the original decisions, replay it with a build of commit ${commit}.`;
}

function intendedChangeLines({ intendedChanges }: RunVerdict): readonly string[] {
  return [...new Set(intendedChanges.map(({ reason }) => reason))].map((reason) => {
    const applied = intendedChanges.filter((one) => one.reason === reason);
    const more = applied.length > 1 ? ` and ${applied.length - 1} more` : '';
    return `  Intended change at entry ${applied[0]?.seq}${more}: ${reason}`;
  });
}

function entries(count: number): string {
  return count === 1 ? '1 entry' : `${count} entries`;
}

/** The JSON form of `verdictLines`. */
export function verdictRecord(verdict: RunVerdict, currentChartHash: string): object {
  const { run, first, last, same, divergence } = verdict;
  return {
    run: run.label,
    node: run.node,
    from: new Date(first.wallMs).toISOString(),
    until: new Date(last.wallMs).toISOString(),
    e2d: first.header.e2d,
    commit: first.header.commit ?? null,
    sameChart: !isOtherChart(verdict, currentChartHash),
    entries: same,
    totalEntries: verdict.total,
    notCompared: verdict.notCompared,
    intendedChanges: verdict.intendedChanges,
    ok: divergence === null,
    divergence: divergence === null ? null : { time: timeOf(verdict, divergence), ...divergence },
  };
}

function isOtherChart({ first, last }: RunVerdict, currentChartHash: string): boolean {
  return [first, last].some(({ header }) => header.charts['node'] !== currentChartHash);
}

function divergenceLines(divergence: Divergence): readonly string[] {
  const { problem, expectedState, actualState, effect } = divergence;
  return [
    ...(problem === null ? [] : [`  Problem: ${problem}.`]),
    ...(effect === null ? [] : effectLines(effect)),
    `  recorded state: ${chartPath(expectedState)}`,
    ...(actualState === null ? [] : [`  replayed state: ${chartPath(actualState)}`]),
  ];
}

function effectLines({ expected, actual, field }: EffectDifference): readonly string[] {
  const describe = (effect: EffectDifference['expected']) => {
    if (field === null) return describeEffect(effect);
    const value = field.split('.').reduce<unknown>((outer, key) => Object(outer)[key], effect);
    return `${describeEffect(effect)}, with ${field} = ${JSON.stringify(value) ?? 'none'}`;
  };
  return [
    '  First decision that differs:',
    `    recorded: ${describe(expected)}`,
    `    replayed: ${describe(actual)}`,
  ];
}

function timeOf({ last }: RunVerdict, { atMs }: Divergence): string {
  return new Date(last.wallMs - last.entry.atMs + atMs).toISOString();
}
