import { expect, test } from 'vitest';
import type { Peer } from '../../../../../machines/facts.ts';
import type { OwnProbe } from '../../../../../machines/probe-facts.ts';
import { LocalRuns } from '../../../../../src/cluster/backup/digests/local-runs.ts';
import { clientUrlOf, peer, status } from '../../../../support/builders.ts';

const running = { status: 'running', clusterId: 'c1', lineage: 'l1' } as const;

const newProbe = (linearizable: OwnProbe['linearizable'] = 'ok'): OwnProbe => ({
  status: status('a'),
  linearizable,
  serializable: 'ok',
  alarms: [],
});

/** Node a, whose runs are called a1, a2 and so on. */
function node() {
  let count = 0;
  const runs = new LocalRuns(clientUrlOf('a'), () => `a${++count}`);
  runs.begin();
  const hears = (changes: Partial<Peer>, probe = newProbe()) =>
    runs.exchange(running, { peers: [peer('b', { ...running, ...changes })], probe });
  return { runs, hears, witnessed: () => [...(runs.runOf({})?.witnessed ?? [])] };
}

test('S35: gossip about a process that ended before this one began proves nothing', () => {
  const { runs, hears, witnessed } = node();
  hears({ runs: ['b1', 'a1'] });
  expect(witnessed()).toEqual(['b1']);
  runs.begin();
  hears({ runs: ['b1', 'a1'] });
  expect(witnessed()).toEqual([]);
});

test('S35: an ID is repeated only after a later probe has found quorum', () => {
  const { hears } = node();
  const probe = newProbe();
  expect(hears({ runs: ['b1'] }, probe)).toEqual(['a1']);
  expect(hears({ runs: ['b1'] }, probe)).toEqual(['a1']);
  expect(hears({ runs: ['b1'] }, newProbe({ code: 'deadline', message: '' }))).toBeNull();
  expect(hears({ runs: ['b1'] })).toEqual(['a1', 'b1']);
});

test.each<Partial<Peer>>([
  { clusterId: 'c2' },
  { lineage: 'l2' },
  { liveness: 'suspect' },
  { status: 'starting' },
])('S35: a peer is no witness with %o', (changes) => {
  const { hears, witnessed } = node();
  hears({ runs: ['b1', 'a1'], ...changes });
  expect(witnessed()).toEqual([]);
});

test('S35: the run is that of the local member and its stopped database', () => {
  const { runOf } = node().runs;
  const sources = [{ url: clientUrlOf('a') }, {}, { url: clientUrlOf('b') }];
  expect(sources.map((source) => runOf(source)?.id)).toEqual(['a1', 'a1', undefined]);
});
