import { expect, test } from 'vitest';
import { summaryOf } from '../../../../src/node/reports/inspect-summary.ts';
import { member, peer, status, statuses } from '../../../support/builders.ts';
import { healthyProbe, observed, probed } from '../../../support/chart-run.ts';

const fault = { code: 'unavailable', message: 'nobody is there' };
const done = (id: string, output: unknown) => ({ type: `xstate.done.actor.${id}`, output });
const answer = {
  kind: 'answers',
  clusterId: 'c1',
  members: [member('a'), member('b')],
  answering: ['mb'],
  record: null,
};
const nameless = member('', { id: 'mx', learner: true });

test.each([
  [{ type: 'xstate.init' }, 'node started'],
  [{ type: 'timer.planRetry' }, 'timer planRetry expired'],
  [done('prepare', { identity: {} }), 'prepare finished'],
  [done('promote', { kind: 'done', memberId: 'ma' }), 'promote finished: done'],
  [done('promote', { kind: 'busy', holder: 'b' }), 'promote finished: busy, b holds the lock'],
  [done('promote', { kind: 'failed', fault }), 'promote finished: nobody is there'],
  [
    done('remove', { kind: 'refused', refusal: { rule: 'S14', sentence: 'three went already' } }),
    'remove finished: refused by S14 (three went already)',
  ],
  [{ type: 'xstate.error.actor.prepare', error: fault }, 'prepare failed: nobody is there'],
  [{ type: 'xstate.error.actor.prepare', error: 7 }, 'prepare failed: unknown cause'],
  [{ type: 'gossip.changed', peers: [] }, 'gossip shows no peers'],
  [
    { type: 'gossip.changed', peers: [peer('b'), peer('c', { liveness: 'left' })] },
    'gossip shows b surveying, c left',
  ],
  [{ type: 'cluster.surveyed', answer: { kind: 'silent' } }, "no peer's etcd responds"],
  [
    { type: 'cluster.surveyed', answer: { kind: 'silent', candidate: 'c1' } },
    "cluster c1 responds, but another cluster that may be this node's does not",
  ],
  [{ type: 'cluster.surveyed', answer }, 'cluster c1 responds: 1 of 2 members'],
  [probed(), 'etcd is serving and has quorum'],
  [
    probed({ linearizable: fault, alarms: ['NOSPACE'] }),
    'etcd is serving, but linearizable reads fail (unavailable); alarms: NOSPACE',
  ],
  [
    probed({ status: status('a', { learner: true }), linearizable: fault }),
    'etcd is serving as a learner, but linearizable reads fail (unavailable)',
  ],
  [probed({ serializable: fault }), 'etcd is not serving reads (unavailable)'],
  [probed({ ...healthyProbe, status: fault }), 'etcd is unresponsive (unavailable)'],
  [
    observed(0, { members: [member('a'), nameless], statuses: statuses('a') }),
    '1 of 2 members respond (unreachable: mx); a is the leader; learners: mx',
  ],
  [
    observed(0, { members: [member('a')], statuses: {} }),
    '0 of 1 members respond (unreachable: a); no leader',
  ],
  [{ type: 'etcd.exited', reason: { kind: 'killed', sentence: 'it was killed' } }, 'it was killed'],
  [{ type: 'loop.delayed', delayMs: 900 }, 'the event loop stalled for 900 ms'],
  [{ type: 'operator.stop.requested' }, 'graceful shutdown requested'],
  [{ type: 'operator.hurry.requested' }, 'immediate shutdown requested'],
  [{ type: 'of.a.later.chart' }, 'of.a.later.chart'],
])('%j', (event, summary) => {
  expect(summaryOf(event)).toBe(summary);
});
