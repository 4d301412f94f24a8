import { describe, expect, test } from 'vitest';
import type {
  PeerReport,
  SnapshotReport,
  StatusReport,
} from '../../../../machines/status-report.ts';
import { renderStatus, renderVerboseStatus } from '../../../../src/cli/status/render.ts';
import { nothingToDo } from '../../../../src/node/reports/health.ts';
import { degraded } from '../status-example.ts';

const [member] = degraded.members;
const [peer] = degraded.peers;
if (!member || !peer || !degraded.snapshots) throw new Error('the example has changed');

const dayMs = 86_400_000;
const at = (number: number) => ({
  name: `n${number}`,
  peerUrl: `https://10.0.0.${number}:2380`,
  clientUrl: `https://10.0.0.${number}:2379`,
});
const certificate = (role: string, leftMs: number) => ({
  role,
  leftMs,
  path: `/etc/e2d/${role}.crt`,
  subject: `CN=${role}`,
  notAfter: new Date(leftMs).toISOString(),
});
const snapshots: SnapshotReport = {
  ...degraded.snapshots,
  health: { behindMs: 0, limitMs: 40_000, restorableRevision: 4711, checkedAgoMs: 0 },
  changes: {
    revision: 4711,
    behindMs: 0,
    failures: 0,
    fault: null,
    ended: null,
    reachableFrom: '2026-11-14T00:00:00Z',
    monthly: { requests: 518_400, bytes: 5_000_000 },
  },
};
const restoreTime = { estimateMs: 41_200, minimumMs: 3_000, targetMs: 300_000, isCalibrated: true };
const healthy: StatusReport = {
  ...degraded,
  node: { ...degraded.node, name: 'n1' },
  etcd: { ...degraded.etcd, clientUrl: at(1).clientUrl },
  waitingFor: null,
  leader: 'n1',
  members: [1, 2, 3].map((n) => ({ ...member, ...at(n), id: `m${n}`, leader: n === 1 })),
  peers: [2, 3].map((n) => ({ ...peer, ...at(n) })),
  snapshots: { ...snapshots, restoreTime },
  certificates: [certificate('ca', 3_000 * dayMs), certificate('server', 300 * dayMs)],
  next: nothingToDo,
  safeToStopOne: { safe: true, reason: '3 of 3 voters are healthy' },
  warnings: [],
};
const withN3 = (overrides: Partial<PeerReport>) =>
  healthy.peers.map((one) => (one.name === 'n3' ? { ...one, ...overrides } : one));
const oneDown: StatusReport = {
  ...healthy,
  members: healthy.members.map((one) =>
    one.name === 'n3' ? { ...one, health: 'unhealthy', silentMs: 240_000 } : one,
  ),
  membersAgeMs: 12_000,
  peers: withN3({ liveness: 'failed' }),
  next: 'wait for n3 to return. If it is still down in 1m, a new node can replace it (rule S11)',
  safeToStopOne: {
    safe: false,
    reason: 'quorum needs 2 healthy voters, and the cluster has only 2',
  },
  warnings: ['certificates on n2 are expiring. Run "e2d status" there for details'],
};

const render = (report: StatusReport) => renderStatus(report, { colour: false });

test('a healthy cluster shows the verdict, the members and one fact per line', () => {
  expect(render(healthy)).toBe(`Cluster cdf818194e3a8c32 — healthy (3 of 3 voters healthy)

MEMBER  ROLE      HEALTH   LAG  REVISION  DB SIZE   ADDRESS
n1      leader    healthy  0    4711      25.0 MiB  https://10.0.0.1:2379
n2      follower  healthy  0    4711      25.0 MiB  https://10.0.0.2:2379
n3      follower  healthy  0    4711      25.0 MiB  https://10.0.0.3:2379

Quorum: held for 1m1s (leader: n1)
Backup: up to date (revision 4711)
Restorable from: 2026-11-14T00:00:00Z onward (see "e2d snapshot list --ranges")
Last snapshot: 42s ago (revision 4700)
Last restore test: passed 6h ago
Estimated restore time: 42s (target 5m)
Certificates: valid for 300d (server, the first to expire)
Safe to stop one more member: yes
This node: n1 (e2d 0.1.0, etcd 3.6.6)
`);
});

test.each([
  ['is healthy', healthy],
  ['has a member down and a warning', oneDown],
  ['replaces a member', degraded],
])('a cluster that %s fits on 80x24, with a row left for the prompt', (_, report) => {
  const lines = render(report).trimEnd().split('\n');
  const rows = lines.reduce((sum, { length }) => sum + Math.max(1, Math.ceil(length / 80)), 0);
  expect(rows).toBeLessThan(24);
});

test('a restore time from default speeds is marked as not calibrated', () => {
  const rough = { ...restoreTime, targetMs: null, isCalibrated: false };
  expect(render({ ...healthy, snapshots: { ...snapshots, restoreTime: rough } })).toContain(
    'Estimated restore time: 42s (based on default speeds instead of a restore test)\n',
  );
});

describe('the peer table', () => {
  test.each<readonly [string, StatusReport]>([
    ['has a healthy etcd, but no e2d', { ...healthy, peers: withN3({ liveness: 'failed' }) }],
    ['is up without data', { ...oneDown, peers: withN3({ data: 'none' }) }],
    ['is not a member', { ...healthy, members: healthy.members.slice(0, 2) }],
  ])('lists only the peer that %s', (_, report) => {
    expect(render(report)).toMatch(/\nPEER .*\nn3 .*\n\n/);
  });

  test('lists all peers with --verbose', () => {
    expect(renderVerboseStatus(healthy)).toMatch(/\nPEER .*\nn2 .*\nn3 .*\n\n/);
  });
});

test.each<readonly [Partial<StatusReport>, string]>([
  [{ certificates: [certificate('peer', -dayMs)] }, 'Certificates: EXPIRED 1d ago (peer'],
  [{ certificates: [] }, 'Certificates: unknown'],
  [
    { snapshots: { ...snapshots, state: 'idle', newestAgeMs: 300_000 } },
    'Last snapshot: 5m ago\nCertificates:',
  ],
  [
    { snapshots: { ...snapshots, state: 'idle', newestAgeMs: 900_000, storeReadMs: 600_000 } },
    'Last snapshot: 15m ago (backup store listed 10m ago)',
  ],
  [
    { etcd: { ...healthy.etcd, room: { sizeBytes: 600, inUseBytes: 500, quotaBytes: 1_000 } } },
    'Database: 600 B of the 1000 B quota (500 B in use)',
  ],
])('fact %#', (overrides, line) => {
  expect(render({ ...healthy, ...overrides })).toContain(`\n${line}`);
});
