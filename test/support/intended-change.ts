import { expect } from 'vitest';
import { decisionRevision, type Entry } from '../../src/node/event-log/entry.ts';
import { RunReplay } from '../../src/node/event-log/replay/run-replay.ts';
import { RecordedRun } from '../unit/node/event-log/replay/recorded-run.ts';
import type { ChartRun } from './chart-run.ts';

/**
 * Records a run, and rewrites its entries into what an older release logged. Expects replay to
 * explain the difference with this change, and to report a divergence if the log is a current one.
 */
export function expectIntendedChange(
  id: string,
  run: ChartRun,
  asOlderRelease: (entries: readonly Entry[]) => readonly Entry[],
  olderRevision = 0,
): void {
  const recorded = new RecordedRun('a', run.context.settings);
  for (const event of run.events) recorded.send(event);
  const entries = asOlderRelease(recorded.entries).map((one, at) => ({ ...one, seq: at + 1 }));
  const [older, current] = [olderRevision, decisionRevision].map((revision) => {
    const replay = new RunReplay();
    const header = { ...recorded.header, decisionRevision: revision };
    for (const entry of entries) replay.take(header, entry, { compare: true });
    return replay;
  });
  expect(older?.divergence).toBeNull();
  expect(older?.intendedChanges.map((change) => change.id)).toEqual([id]);
  expect(current?.divergence).not.toBeNull();
}

/** Returns a rewrite that replaces text in the JSON of the entries. */
export function replacing(text: string, older: string) {
  return (entries: readonly Entry[]): readonly Entry[] =>
    JSON.parse(JSON.stringify(entries).replaceAll(text, older));
}

/** Returns a rewrite that removes an effect and its result, and keeps what followed the result. */
export function withoutEffect(id: string) {
  const isResult = (entry?: Entry) => entry?.event['actorId'] === id;
  return (entries: readonly Entry[]): readonly Entry[] =>
    entries.flatMap((entry, at) => {
      if (isResult(entry)) return [];
      const next = entries[at + 1];
      const effects = [...entry.effects, ...(next && isResult(next) ? next.effects : [])];
      return [{ ...entry, effects: effects.filter((effect) => effect.id !== id) }];
    });
}
