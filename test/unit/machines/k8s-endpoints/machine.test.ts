import { expect, test } from 'vitest';
import { member, peer, settings, statuses } from '../../../support/builders.ts';
import { type ChartRun, observed, probed, settledVoter } from '../../../support/chart-run.ts';

const members = [member('a'), member('b'), member('c')];
const service = { namespace: 'kube-system', name: 'etcd' };
const withService = settings('a', { kubernetesService: service });

/** A settled voter that is the leader. All three members respond. */
function leader(own = withService): ChartRun {
  return settledVoter(own).send(observed(1_000, { members, statuses: statuses('a', 'b', 'c') }));
}

function readyIn(run: ChartRun): readonly string[] {
  const { endpoints } = run.input('publishEndpoints');
  return endpoints.filter(({ isReady }) => isReady).map(({ name }) => name);
}

test('updates the Kubernetes endpoints whenever the set of responding members changes', () => {
  const run = leader();
  expect(run.input('publishEndpoints')).toMatchObject({ service });
  expect(readyIn(run)).toEqual(['a', 'b', 'c']);
  run.send(observed(2_000, { members, statuses: statuses('a', 'c') }));
  expect(readyIn(run)).toEqual(['a', 'c']);
  expect(leader(settings()).running).not.toContain('publishEndpoints');
});

test('S16: an e2d that has quorum, but cannot check a majority, takes no endpoint away', () => {
  const run = leader().send(observed(2_000, { members, statuses: statuses('a') }));
  expect(run.running).not.toContain('publishEndpoints');
  run.send(observed(3_000, { members, statuses: statuses('a', 'b') }));
  expect(readyIn(run)).toEqual(['a', 'b']);
});

test('S18: a restarted founder exports no endpoints until authentication is on', () => {
  const seen = observed(1_000, { members, statuses: statuses('a', 'b', 'c') });
  const run = settledVoter(withService, { awaitsAuth: true }).send(seen);
  expect(run.running).not.toContain('publishEndpoints');
  expect(run.running).toContain('recordCluster');
  run.done('recordCluster', { lineage: 'l1', requiredSize: 3 });
  expect(run.running).toContain('publishEndpoints');
});

test('leaves the endpoints unchanged without quorum', () => {
  const run = leader().send(probed({ linearizable: { code: 'deadline', message: 'no answer' } }));
  expect(run.state).toContain('endpoints.left');
  expect(run.running).not.toContain('publishEndpoints');
});

test('leaves the endpoints unchanged while a second cluster of the same origin is running', () => {
  const other = peer('x', {
    status: 'running',
    clusterId: 'c2',
    lineage: 'l2',
    parentLineage: 'l1',
  });
  const run = leader().send({ type: 'gossip.changed', atMs: 2_000, peers: [other] });
  expect(run.running).not.toContain('publishEndpoints');
  run.send({ type: 'gossip.changed', atMs: 3_000, peers: [] });
  expect(run.input('publishEndpoints').lineage).toBe('l1');
});

test('a restored cluster takes over the endpoints published by its ancestors', () => {
  const parent = { lineage: 'l0', snapshotId: 's1', revision: 9 };
  const run = settledVoter(withService, { parent }).send(
    observed(1_000, { members, statuses: statuses('a', 'b', 'c') }),
  );
  expect(run.input('publishEndpoints').ancestors).toEqual(['l0']);
});

test('retries a failed update of the endpoints', () => {
  const run = leader().fails('publishEndpoints', 'E2D_DISCOVERY');
  expect(run.context.fault?.message).toBe('publishEndpoints failed');
  expect(run.elapse('publishingRetry').running).toContain('publishEndpoints');
});
