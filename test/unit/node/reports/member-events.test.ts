import { expect, test } from 'vitest';
import { memberEvents } from '../../../../src/node/reports/member-events.ts';
import { member, peer, statuses } from '../../../support/builders.ts';
import { type ChartRun, observed, settledVoter } from '../../../support/chart-run.ts';

const members = ['a', 'b', 'c'].map((name) => member(name));
const serving = { status: 'running', data: 'readable', clusterId: 'c1' } as const;

interface ClusterState {
  /** The other members whose etcd responds. */
  readonly answering: readonly string[];
  /** The other nodes whose e2d is visible in gossip. */
  readonly heard: readonly string[];
  /** Those visible nodes that need an operator. */
  readonly stuck?: readonly string[];
  /** An operator has requested a rolling restart. */
  readonly isRestarting?: true;
}

const healthy: ClusterState = { answering: ['b', 'c'], heard: ['b', 'c'] };

/** Plays the scenes in order, ten seconds each, and returns the logged messages. */
function messagesFor(...states: readonly ClusterState[]): readonly string[] {
  const run: ChartRun = settledVoter();
  const eventsOf = memberEvents();
  return states.flatMap(({ answering, heard, stuck = [], isRestarting }, at) => {
    const atMs = at * 10_000;
    const peers = heard.map((name) =>
      peer(name, { ...serving, ...(stuck.includes(name) && { needsOperator: true }) }),
    );
    run.send({ type: 'gossip.changed', atMs, peers });
    run.send(observed(atMs, { members, statuses: statuses('a', ...answering) }));
    const { context } = run.snapshot;
    const wanted = isRestarting && { wantedSettings: { flags: { cors: '*' } } };
    const identity = { ...context.identity, ...wanted };
    const snapshot = Object.create(run.snapshot, { context: { value: { ...context, identity } } });
    return eventsOf({ atMs, snapshot }).map(({ sentence }) => sentence);
  });
}

test('logs a hung etcd on another node after a delay, and again when it recovers', () => {
  const hung = { ...healthy, answering: ['c'] };
  expect(messagesFor(healthy, hung, healthy)).toEqual([]);
  expect(messagesFor(healthy, hung, hung, hung, healthy)).toEqual([
    expect.stringMatching(/^etcd on b is unresponsive\. Its e2d is running/),
    'etcd on b is responding again',
  ]);
});

test('logs once that an etcd needs an operator to start it', () => {
  const hung = { ...healthy, answering: ['c'] };
  const stuck = { ...hung, stuck: ['b'] };
  expect(messagesFor(healthy, stuck, stuck, hung, stuck, hung, healthy)).toEqual([
    expect.stringMatching(/^etcd on b is unresponsive, and needs an operator/),
    'etcd on b is responding again',
  ]);
});

test('logs a running etcd whose e2d is missing', () => {
  const alone = { ...healthy, heard: ['b'] };
  expect(messagesFor(healthy, alone, alone, healthy)).toEqual([
    expect.stringMatching(/^etcd on c is serving, but its e2d is unreachable.*Start e2d there, or/),
    'e2d on c is reachable again',
  ]);
});

test('does not log a recovery for a hung etcd whose machine then dies', () => {
  const hung = { ...healthy, answering: ['c'] };
  const gone = { answering: ['c'], heard: ['c'] };
  expect(messagesFor(healthy, hung, hung, gone, gone)).toHaveLength(1);
  expect(messagesFor(healthy, hung, hung, gone, healthy)).toHaveLength(1);
});

test('leaves it to other code to log a machine that is completely down', () => {
  const gone = { answering: ['c'], heard: ['c'] };
  expect(messagesFor(healthy, gone, gone, gone)).toEqual([]);
});

test('does not ask for an operator who is no longer needed', () => {
  const hung = { ...healthy, answering: ['c'] };
  expect(messagesFor(healthy, { ...hung, stuck: ['b'] }, hung, hung)).toEqual(
    messagesFor(healthy, hung, hung),
  );
});

test('gives a requested restart a minute', () => {
  const loading = { ...healthy, answering: ['c'], isRestarting: true } as const;
  expect(messagesFor(...Array.from({ length: 6 }, () => loading))).toEqual([]);
  expect(messagesFor(...Array.from({ length: 8 }, () => loading))).toHaveLength(1);
});
