import { hash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Entry, Header } from '../../src/node/event-log/entry.ts';
import { openLogs } from '../../src/node/event-log/open-logs.ts';
import type { Divergence } from '../../src/node/event-log/replay/divergence.ts';
import type { ReplayedStep } from '../../src/node/event-log/replay/run-fold.ts';
import { RunReplay } from '../../src/node/event-log/replay/run-replay.ts';
import type { ScenarioName } from './stories.ts';

export const recordingsDirectory = join(import.meta.dirname, 'recordings');
export const setsDirectory = join(import.meta.dirname, 'sets');

/** One run of one node's e2d, read and replayed. */
export interface RecordedRun {
  readonly node: string;
  readonly file: string;
  readonly header: Header;
  readonly entries: readonly Entry[];
  /** The chart at each entry; shorter than the entries where the replay diverged. */
  readonly steps: readonly ReplayedStep[];
  readonly divergence: Divergence | null;
}

/** The directories of all sets of recordings. */
export function recordingSets(): readonly string[] {
  return [
    recordingsDirectory,
    ...readdirSync(setsDirectory).map((name) => join(setsDirectory, name)),
  ];
}

export function filesOf(set: string): readonly string[] {
  return readdirSync(set, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.jsonl.gz'))
    .sort()
    .map((file) => join(set, file));
}

export function checksumOf(set: string): string {
  return hash('sha256', Buffer.concat(filesOf(set).map((file) => readFileSync(file))), 'hex');
}

/** Returns all runs of a story, in the order in which they began. */
export async function readScenario(
  name: ScenarioName,
  set = recordingsDirectory,
): Promise<readonly RecordedRun[]> {
  const runs = await openLogs([join(set, name)]);
  return Promise.all(
    runs.map(async ({ header, segments, lines }) => {
      const [segment, ...more] = segments;
      if (segment === undefined || more.length > 0) throw new Error(`${name}: not one segment`);
      const entries: Entry[] = [];
      for await (const line of lines()) if ('seq' in line) entries.push(line);
      return {
        node: header.node ?? '',
        file: segment.file,
        header,
        entries,
        ...replayEntries(header, entries),
      };
    }),
  );
}

function replayEntries(
  header: Header,
  entries: readonly Entry[],
): Pick<RecordedRun, 'steps' | 'divergence'> {
  const replay = new RunReplay();
  const steps = entries.flatMap((entry) => replay.take(header, entry, { compare: true }) ?? []);
  return { steps, divergence: replay.divergence };
}
