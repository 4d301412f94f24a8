import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { statePath } from '../../../../machines/state-path.ts';
import { EntryEncoder, type RecordedStep } from '../../../../src/node/event-log/entry-encoder.ts';
import { readLog } from '../../../../src/node/event-log/read-log.ts';
import { settledVoter } from '../../../support/chart-run.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { collect, Recording } from './recording.ts';

const idleSnapshot = settledVoter().snapshot;
const otherContext = { ...idleSnapshot, context: { ...idleSnapshot.context, failedStarts: 1 } };
const otherState = { ...idleSnapshot, value: 'failed' };
const snapshots = [otherContext, otherState] as (typeof idleSnapshot)[];

const mostly = <Value>(usual: Value, ...others: Value[]) =>
  fc.oneof({ weight: 8, arbitrary: fc.constant(usual) }, fc.constantFrom(...others));

const event = fc.record(
  {
    type: mostly('etcd.probed', 'gossip.changed'),
    atMs: mostly<unknown>(5, 0, 7, -1, 1.5, 'soon', null),
    peers: mostly<unknown>(0, 'x', { y: 1 }),
  },
  { requiredKeys: ['type'] },
);
const step = fc.record({
  event,
  atMs: fc.constantFrom(5, 7),
  snapshot: mostly(idleSnapshot, ...snapshots),
  effects: mostly<RecordedStep['effects']>([], [{ kind: 'stop', id: 'x' }]),
});

function fullEntry({ seq, atMs, event: what, snapshot, effects }: RecordedStep): unknown {
  return {
    seq,
    atMs,
    actor: 'node',
    event: what,
    state: statePath(snapshot.value),
    effects,
  };
}

test('whatever comes in whatever order is read as it was', async () => {
  const [header = ''] = await new Recording(temporaryDirectory()).lines();
  let repeatCount = 0;
  const property = fc.property(fc.array(step, { maxLength: 20 }), async (generated) => {
    const steps = generated.map((one, index) => ({
      ...one,
      actor: 'node' as const,
      seq: index + 1,
    }));
    const encoder = new EntryEncoder(header);
    const lines = steps.map((one) => encoder.encode(one));
    repeatCount += lines.filter((line) => line.includes('"again"')).length;
    const bytes = (async function* () {
      yield Buffer.from([header, ...lines, ''].join('\n'));
    })();
    const [, ...entries] = await collect(readLog({ name: 'x', bytes }));
    expect(entries).toEqual(steps.map((one) => fullEntry(one)));
  });
  await fc.assert(property, { numRuns: 500 });
  expect(repeatCount).toBeGreaterThan(200);
});

test('an edited repeat is detected by the next line that has a hash', async () => {
  const recording = new Recording(temporaryDirectory()).begin();
  while (recording.last.seq < 70) recording.probe(900);
  const text = `${(await recording.lines()).join('\n')}\n`;
  const bytes = (async function* () {
    yield Buffer.from(text.replace('{"seq":10,"atMs":', '{"seq":10,"atMs":1'));
  })();
  const lines = await collect(readLog({ name: 'x', bytes }));
  expect(lines.filter((line) => 'tampered' in line)).toMatchObject([{ seq: 64 }]);
});
