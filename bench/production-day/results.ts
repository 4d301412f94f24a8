import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { z } from 'zod';

export const sideNames = ['etcd', 'backup', 'run'] as const;
/** The restore test has one snapshot to test, and the steady writes to replay. */
export const phaseNames = [
  'steady',
  'restore-test',
  'snapshot',
  'restart',
  'lost-disk',
  'total-loss',
] as const;

export const figureTitles = {
  seconds: 'Time, s',
  safetySeconds: 'Of that, waits for safety rules, s',
  replaySeconds: 'Of that, replay, s',
  verificationSeconds: 'Of that, verification, s',
  netSeconds: 'Net time, s',
  downloadSeconds: 'Of the net time, download and decryption, s',
  defragmentationSeconds: 'Of the net time, compaction and defragmentation, s',
  stopSeconds: 'Longest stop of a member, s',
  launchSeconds: "Longest preparation of a member's start, s",
  startSeconds: 'Longest start of a member, until it serves, s',
  medianStartSeconds: 'Median start of a member, s',
  longestMs: 'Longest write, ms',
  longestKeptMs: 'Longest write that etcd did not drop, ms',
  droppedWrites: 'Writes that etcd dropped at a change of leader',
  p99Ms: '99th percentile of writes, ms',
  writes: 'Writes',
  compactions: 'Compactions',
  lagSeconds: 'Longest lag of the backup, s',
  afterwardsSeconds: 'Comparisons and snapshots afterwards, s',
  busyPercent: 'Use of all cores, %',
  e2dCpuPercent: 'Of that, the e2d daemons, %',
  peakMb: 'Peak memory of e2d, MB',
} as const;

export type Figure = keyof typeof figureTitles;
export type Figures = Partial<Record<Figure, number>>;

const resultSchema = z.object({
  megabytes: z.number(),
  rate: z.number(),
  side: z.enum(sideNames),
  phase: z.enum(phaseNames),
  figures: z.record(z.string(), z.number()),
});

export type Result = z.infer<typeof resultSchema>;

export function saveResult(file: string, result: Result): void {
  const line = JSON.stringify(result, (_, value) =>
    typeof value === 'number' ? Number(value.toFixed(3)) : value,
  );
  appendFileSync(file, `${line}\n`);
  console.error(line);
}

export function readResults(file: string): readonly Result[] {
  return readJsonLines(file).map((line) => resultSchema.parse(line));
}

export function readJsonLines(file: string): readonly unknown[] {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  return lines.map((line) => JSON.parse(line));
}
