import { expect, test } from 'vitest';
import { memberEvents } from '../../../../src/node/reports/member-news.ts';
import { member, peer, statuses } from '../../../support/builders.ts';
import { type ChartRun, observed, settledVoter } from '../../../support/chart-run.ts';

const members = ['a', 'b', 'c'].map((name) => member(name));
const serving = { status: 'running', data: 'readable', clusterId: 'c1' } as const;

interface Scene {
  /** The other members whose etcd responds. */
  readonly answering: readonly string[];
  /** The other nodes whose e2d is visible in gossip. */
  readonly heard: readonly string[];
  /** Those visible nodes that need an operator. */
  readonly stuck?: readonly string[];
}

const whole: Scene = { answering: ['b', 'c'], heard: ['b', 'c'] };

/** Plays the scenes in order, ten seconds each, and returns the logged messages. */
function told(...scenes: readonly Scene[]): readonly string[] {
  const run: ChartRun = settledVoter();
  const tell = memberEvents();
  return scenes.flatMap(({ answering, heard, stuck = [] }, at) => {
    const atMs = at * 10_000;
    const peers = heard.map((name) =>
      peer(name, { ...serving, ...(stuck.includes(name) && { needsOperator: true }) }),
    );
    run.send({ type: 'gossip.changed', atMs, peers });
    run.send(observed(atMs, { members, statuses: statuses('a', ...answering) }));
    return tell({ atMs, snapshot: run.snapshot }).map(({ sentence }) => sentence);
  });
}

test('logs a hung etcd on another node after a delay, and again when it recovers', () => {
  const hung = { ...whole, answering: ['c'] };
  expect(told(whole, hung, whole)).toEqual([]);
  expect(told(whole, hung, hung, hung, whole)).toEqual([
    expect.stringMatching(/^etcd on b is unresponsive\. Its e2d is running/),
    'etcd on b is responding again',
  ]);
});

test('logs once that an etcd needs an operator to start it', () => {
  const hung = { ...whole, answering: ['c'] };
  const stuck = { ...hung, stuck: ['b'] };
  expect(told(whole, stuck, stuck, hung, stuck, hung, whole)).toEqual([
    expect.stringMatching(/^etcd on b is unresponsive, and needs an operator/),
    'etcd on b is responding again',
  ]);
});

test('logs a running etcd whose e2d is missing', () => {
  const alone = { ...whole, heard: ['b'] };
  expect(told(whole, alone, alone, whole)).toEqual([
    expect.stringMatching(/^etcd on c is serving, but its e2d is unreachable.*Start e2d there, or/),
    'e2d on c is reachable again',
  ]);
});

test('does not log a recovery for a hung etcd whose machine then dies', () => {
  const hung = { ...whole, answering: ['c'] };
  const gone = { answering: ['c'], heard: ['c'] };
  expect(told(whole, hung, hung, gone, gone)).toHaveLength(1);
  expect(told(whole, hung, hung, gone, whole)).toHaveLength(1);
});

test('leaves it to other code to log a machine that is completely down', () => {
  const gone = { answering: ['c'], heard: ['c'] };
  expect(told(whole, gone, gone, gone)).toEqual([]);
});
