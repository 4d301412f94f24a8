import { describe, expect, test } from 'vitest';
import type { Entry, Header } from '../../../../../src/node/event-log/entry.ts';
import { RunReplay } from '../../../../../src/node/event-log/replay/run-replay.ts';
import { prepared } from '../../../../support/chart-run.ts';
import { type ReplayResult, replayRun } from '../../../../support/replay-run.ts';
import { allMembersRespond, probe, RecordedRun, removalRun, settledRun } from './recorded-run.ts';

/** A whole life: a join, a promotion's worth of sweeps, an exit, a stop. */
function fullLifecycleRun(): RecordedRun {
  const run = settledRun();
  for (let count = 0; count < 5; count += 1) run.after(500).send(allMembersRespond(run.atMs));
  const reason = { kind: 'crashed', sentence: 'etcd crashed' };
  run.after(100).send({ type: 'etcd.exited', atMs: run.atMs, reason });
  return run
    .after(500)
    .elapse('restartBackoff')
    .done('launchEtcd', { pid: 8 })
    .send(probe())
    .send({ type: 'operator.stop.requested' })
    .fails('handOverLeadership')
    .done('stopEtcd', null)
    .done('leaveGossip', null);
}

/** The log with one of its entries changed. */
function replayEdited(run: RecordedRun, seq: number, changes: Partial<Entry>): ReplayResult {
  const entries = run.entries.map((entry) =>
    entry.seq === seq ? { ...entry, ...changes } : entry,
  );
  return replayRun(run.header, entries);
}

describe('a log of this version', () => {
  test.each([
    ['of a full lifecycle', fullLifecycleRun()],
    ['of a removal', removalRun()],
    ['of a node that has only just started', new RecordedRun()],
  ])('%s replays the same', (_, run) => {
    const entries = run.entries.length;
    expect(replayRun(run.header, run.entries)).toEqual({ entries, divergence: null });
  });

  test('replays from each of its segments alone, and across them', () => {
    const run = removalRun().cut();
    run.after(10).send(probe()).cut();
    run.after(10).send({ type: 'operator.stop.requested' });
    for (const { header, entries } of run.segments) {
      expect(replayRun(header, entries)).toEqual({ entries: entries.length, divergence: null });
    }
    const replay = new RunReplay();
    for (const { header, entries } of run.segments) {
      for (const entry of entries) replay.take(header, entry, { compare: true });
    }
    expect([replay.same, replay.divergence]).toEqual([run.entries.length, null]);
  });

  test('of a run whose middle was not recorded continues from the checkpoint', () => {
    const run = removalRun().cut();
    run.after(10).send(probe());
    const replay = new RunReplay();
    const [first, second] = run.segments;
    for (const entry of first?.entries.slice(0, 10) ?? []) {
      replay.take(run.header, entry, { compare: true });
    }
    for (const entry of second?.entries ?? []) {
      replay.take(second?.header ?? run.header, entry, { compare: true });
    }
    expect([replay.same, replay.divergence]).toEqual([11, null]);
  });

  test('is compared between two entries only, where that is asked for', () => {
    const run = fullLifecycleRun();
    const entries = run.entries.map((one) => (one.seq === 3 ? { ...one, effects: [] } : one));
    const limits = { fromSeq: 4, untilSeq: 8 };
    expect(replayRun(run.header, entries, limits)).toEqual({ entries: 5, divergence: null });
    expect(replayRun(run.header, entries, { untilSeq: 2 }).divergence).toBeNull();
    expect(replayRun(run.header, entries, { fromSeq: 3 }).divergence?.seq).toBe(3);
  });
});

describe('a replay diverges', () => {
  test('at an effect that was not recorded', () => {
    const run = fullLifecycleRun();
    const effects = run.entries[2]?.effects.filter(({ id }) => id !== 'observeEtcd') ?? [];
    expect(replayEdited(run, 3, { effects }).divergence).toMatchObject({
      seq: 3,
      differs: ['effects'],
      effect: { index: effects.length, expected: null, actual: { id: 'observeEtcd' } },
    });
  });

  test('where another event came in', () => {
    const run = fullLifecycleRun();
    const output = prepared({ data: { kind: 'none' } });
    const event = { type: 'xstate.done.actor.prepare', output, actorId: 'prepare' };
    const { divergence } = replayEdited(run, 2, { event });
    expect(divergence).toMatchObject({
      seq: 2,
      expectedState: run.entries[1]?.state,
      actualState: 'active.deciding.surveying',
      differs: ['state', 'effects'],
    });
  });

  test('behind a dropped entry', () => {
    const run = fullLifecycleRun();
    const { entries, divergence } = replayRun(
      run.header,
      run.entries.filter(({ seq }) => seq !== 6),
    );
    expect([entries, divergence?.seq]).toEqual([5, 7]);
    expect(divergence?.problem).toBe('it follows entry 5: entry 6 is missing');
  });

  test('at swapped entries, also when their numbers were made to fit', () => {
    const run = fullLifecycleRun();
    const [one, two, three, four, ...rest] = run.entries;
    if (!one || !two || !three || !four) throw new Error('too short');
    expect(replayRun(run.header, [one, two, four, three, ...rest]).divergence?.seq).toBe(4);
    const renumbered = [{ ...four, seq: 2 }, three, { ...two, seq: 4 }];
    expect(replayRun(run.header, [one, ...renumbered, ...rest]).divergence?.seq).toBe(2);
  });

  test('where this chart cannot begin with what the header says', () => {
    const run = fullLifecycleRun();
    const { divergence } = replayRun({ ...run.header, settings: {} }, run.entries);
    expect(divergence).toMatchObject({ seq: 1, actualState: null });
    expect(divergence?.problem).toContain('settings');
    const without = replayRun(run.header, run.entries.slice(1)).divergence;
    expect(without?.problem).toContain('begins with entry 2');
  });

  test('where the chart cannot process the event', () => {
    const event = { type: 'etcd.exited', atMs: 1 };
    expect(replayEdited(removalRun(), 5, { event }).divergence?.problem).toContain(
      'cannot process',
    );
  });
});

test('a renamed state is not a divergence', () => {
  expect(replayEdited(fullLifecycleRun(), 4, { state: 'active.renamed' }).divergence).toBeNull();
});

describe('a segment on its own', () => {
  function replayWith(change: (checkpoint: NonNullable<Header['checkpoint']>) => object) {
    const run = removalRun().cut();
    const [, second] = run.send(allMembersRespond(run.atMs)).segments;
    const checkpoint = second?.header.checkpoint;
    if (!second || !checkpoint) throw new Error('no checkpoint');
    const header = { ...second.header, checkpoint: { ...checkpoint, ...change(checkpoint) } };
    const replay = new RunReplay();
    for (const entry of second.entries) replay.take(header, entry, { compare: true });
    return replay;
  }

  test('is compared although its checkpoint lacks a newer context field', () => {
    const replay = replayWith(({ context: { backup: _, ...context } }) => ({ context }));
    expect([replay.same, replay.divergence]).toEqual([1, null]);
  });

  test('is reported as not compared if its checkpoint cannot be loaded', () => {
    const replay = replayWith(() => ({ value: 'nowhere', actors: undefined }));
    expect([replay.same, replay.divergence]).toEqual([0, null]);
    expect(replay.notCompared).toContain('segment 2 starts from a checkpoint');
  });
});

test('nothing but JSON counts: keys in another order are the same effect', () => {
  const run = settledRun();
  const effects = run.entries[1]?.effects.map((effect) =>
    Object.fromEntries(Object.entries(effect).reverse()),
  );
  const changes = { effects: effects as Entry['effects'] };
  expect(replayEdited(run, 2, changes).divergence).toBeNull();
});
