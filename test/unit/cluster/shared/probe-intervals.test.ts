import { of, VirtualTimeScheduler } from 'rxjs';
import { expect, test } from 'vitest';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import {
  membersProbeEveryMs,
  ownProbeEveryMs,
} from '../../../../src/cluster/shared/probe-intervals.ts';
import type { NodeResources } from '../../../../src/cluster/shared/resources.ts';
import { createObservers } from '../../../../src/node/observers.ts';
import { evidence, peer, settings, status, statuses } from '../../../support/builders.ts';
import { observed, probed, settledVoter } from '../../../support/chart-run.ts';

test('a single-member cluster polls its desired state more often, because no peer notifies it', () => {
  const alone = settledVoter(settings('a', { requiredSize: 1 }), { requiredSize: 1 });
  expect(ownProbeEveryMs(alone.snapshot)).toBeLessThan(ownProbeEveryMs(settledVoter().snapshot));
});

test('a node polls sooner when a peer announces a new request', () => {
  const quiet = settledVoter();
  const quietMs = ownProbeEveryMs(quiet.snapshot);
  const announcingPeer = peer('b', { lineage: quiet.context.identity.lineage, settingsMark: '0' });
  quiet.send({ type: 'gossip.changed', atMs: 0, peers: [announcingPeer] });
  expect(ownProbeEveryMs(quiet.snapshot)).toBeLessThan(quietMs);
});

test('the members are probed again when the local etcd names a new leader', () => {
  const run = settledVoter();
  const peers = ['b', 'c'].map((name) => peer(name, { lineage: run.context.identity.lineage }));
  const seen = { members: evidence().members, statuses: statuses('a', 'b', 'c') };
  run.send({ type: 'gossip.changed', atMs: 0, peers }).send(observed(0, seen));
  expect(membersProbeEveryMs(run.snapshot, 60_000)).toBe(60_000);
  run.send(probed({ status: status('a', { leaderId: 'mc' }) }));
  expect(membersProbeEveryMs(run.snapshot, 60_000)).toBe(1_000);
});

test('an observer surveys other clusters once a second, and a normal node more often', () => {
  const surveyDelays = (observes: boolean) => {
    const scheduler = new VirtualTimeScheduler();
    const resources = { config: { observes }, gossip$: of(null), scheduler, clock: systemClock };
    const observers = createObservers(resources as unknown as NodeResources);
    observers.surveyCluster({} as never).subscribe();
    return scheduler.actions.map(({ delay }) => delay);
  };
  expect(surveyDelays(false)).toEqual([100]);
  expect(surveyDelays(true)).toEqual([1_000]);
});
