import { Cron } from 'croner';

/**
 * Returns the next run times of a schedule after `from`, in epoch milliseconds. The schedule is in
 * UTC, because a daylight saving change would skip a backup.
 */
export function timesOf(expression: string, from: Date, count: number): readonly number[] {
  const cron = new Cron(expression, { timezone: 'UTC', mode: '5-part' });
  return cron.nextRuns(count, from).map((time) => time.getTime());
}

const hourMs = 3_600_000;
/** An hourly schedule is compared over a whole week, because it may vary by hour and by day. */
const hoursCompared = 7 * 24;

/**
 * Returns the longest time between two runs. Null if the schedule is invalid or has no two runs.
 */
export function longestGapMs(expression: string): number | null {
  try {
    // Starts at the top of an hour, and includes a run at exactly that time.
    const runs = timesOf(expression, new Date(Date.UTC(2026, 0) - 1), 60);
    // Every active hour has the same minutes, so one hour gives all the gaps within an hour.
    const firstHourRuns = runs.filter((time) => hourOf(time) === hourOf(runs[0] ?? 0));
    const gaps = firstHourRuns.slice(1).map((time, at) => time - (firstHourRuns[at] ?? time));
    let last = firstHourRuns.at(-1);
    for (let hours = 0; last !== undefined && hours < hoursCompared; hours += 1) {
      const [next] = timesOf(expression, new Date((hourOf(last) + 1) * hourMs - 1), 1);
      if (next === undefined) break;
      gaps.push(next - last);
      last = next + (firstHourRuns.at(-1) ?? 0) - (firstHourRuns[0] ?? 0);
    }
    return gaps.length === 0 ? null : Math.max(...gaps);
  } catch {
    return null;
  }
}

function hourOf(time: number): number {
  return Math.floor(time / hourMs);
}
