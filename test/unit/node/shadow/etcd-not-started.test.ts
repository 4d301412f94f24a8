import { expect, test } from 'vitest';
import { statusReport } from '../../../../src/node/reports/status.ts';
import { withEtcdNotStarted } from '../../../../src/node/shadow/etcd-not-started.ts';
import { identity } from '../../../support/builders.ts';
import { ChartRun, prepared, settledVoter } from '../../../support/chart-run.ts';

const inputs = {
  processId: 1,
  stateSinceMs: 0,
  quorumSinceMs: 0,
  lastErrorAgeMs: 0,
  warnings: [],
  certificates: [],
  search: null,
  room: null,
  clock: { nowMs: () => 0, wallTime: () => new Date(0) },
};
const settled = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
const data = { kind: 'readable', member: null } as const;
const reason = { kind: 'crashed', sentence: 'it crashed' } as const;

test.each([
  ['before its start', new ChartRun().done('prepare', prepared({ identity: settled, data }))],
  ['after etcd has exited', settledVoter().send({ type: 'etcd.exited', atMs: 0, reason })],
])('a shadow reports that it will not start a missing etcd, %s', (_, { snapshot }) => {
  const report = statusReport(snapshot, inputs);
  expect(report.etcd.state).toMatch(/launching|backingOff/);
  expect(withEtcdNotStarted(report)).toMatchObject({
    etcd: { state: 'stopped' },
    waitingFor: null,
    next: expect.stringContaining('etcd is not running here, and e2d would have started it'),
  });
});

test('a shadow leaves the report of a running etcd unchanged', () => {
  const report = statusReport(settledVoter().snapshot, inputs);
  expect(withEtcdNotStarted(report)).toBe(report);
});
