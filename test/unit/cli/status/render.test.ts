import { describe, expect, test } from 'vitest';
import { allOfIts } from '../../../../machines/phrases.ts';
import type { SnapshotReport, StatusReport } from '../../../../machines/status-report.ts';
import { snapshotLines } from '../../../../src/cli/snapshot/status-lines.ts';
import { renderVerdict } from '../../../../src/cli/status/compare.ts';
import { renderStatus, renderVerboseStatus } from '../../../../src/cli/status/render.ts';
import { isStatusReport } from '../../../../src/cli/status/report-shape.ts';
import { degraded, surveying } from '../status-example.ts';

describe('the rendered report', () => {
  test('of a cluster that replaces a member', () => {
    expect(
      renderStatus(degraded),
    ).toBe(`Cluster cdf818194e3a8c32 — degraded (2 of 3 required voters), 1 warning

MEMBER              ROLE      HEALTH   LAG  REVISION  DB SIZE   ADDRESS
m1                  follower  healthy  0    4711      25.0 MiB  http://m1:2379
m2                  leader    healthy  0    4711      25.0 MiB  http://m2:2379
(not started, abc)  learner   unknown  120  ?         ?         http://m3:2380

Quorum: held for 1m1s (leader: m2)
Backup: not reported by this version of e2d
Last snapshot: 42s ago (revision 4700)
Last restore test: passed 6h ago
Certificates: none (TLS is off)
Safe to stop one more member: no (only 2 of 3 voters are healthy)
This node: m1 (e2d 0.1.0, etcd 3.6.6)

Waiting: m3 is a learner and 120 entries behind (rule S13)
Warning: etcd 3.4 is past its end of life.
`);
  });

  test('has the details of restore tests and retention with --verbose', () => {
    const text = renderVerboseStatus(degraded);
    expect(text).toMatch(/000000004200-d4e5f6.* 120 keys.* 12\.3 s/s);
    expect(text).toContain('last pruned 20m ago: 71 kept, 3 removed');
  });

  test('of a node that a restore has locked out', () => {
    const etcd = { ...surveying.etcd, accessDenied: true };
    expect(renderStatus({ ...surveying, etcd })).toMatch(/^The cluster is running, but etcd rej/);
  });

  test('of a node whose peer is locked out', () => {
    const lockedOut = { status: 'starting', isLockedOut: true } as const;
    const peers = degraded.peers.map((peer) => ({ ...peer, ...lockedOut }));
    expect(renderStatus({ ...surveying, peers })).toMatch(/^A cluster is running, but its etcd/);
    expect(renderStatus({ ...degraded, peers })).toMatch(/^m2 +alive +locked out /m);
  });

  test('of a restored node whose etcd is too busy to report its cluster', () => {
    const cluster = { ...degraded.cluster, id: null };
    expect(renderStatus({ ...degraded, cluster, peers: [] })).toMatch(/^The cluster has started/);
    expect(renderStatus({ ...degraded, cluster })).not.toMatch(/not a member|has no data/);
  });

  test('of a new node that reaches no member does not claim that quorum is lost', () => {
    const peers = degraded.peers.map((peer) => ({ ...peer, liveness: 'failed' as const }));
    expect(renderStatus({ ...surveying, peers })).toMatch(/^The cluster of .* is unreachable/);
  });

  test('of a node that waits alone', () => {
    expect(renderStatus(surveying)).toBe(`No cluster yet (3 nodes required)

Quorum: unknown (no known leader)
Backup: none. No backup store is configured (--snapshot-backup-url).
Certificates: none (TLS is off)
Safe to stop one more member: no (only 2 of 3 voters are healthy)
This node: m1 (e2d 0.1.0)
Local etcd: stopped

Waiting: this node lost its disk, and no peer answers (rule S8)
  What to do: e2d run --bootstrap-addrs ...
`);
  });

  test.each([
    [
      { by: 'ann@db1', why: 'moving racks', leftMs: 7_140_000 },
      ' for another 1h59m by ann@db1 (moving racks)',
    ],
    [{ by: null, why: null, leftMs: null }, ' by an unknown operator (reason unreadable)'],
    [
      {
        by: 'ann@db1',
        why: 'it',
        at: '2026-12-20T09:00:00Z',
        leftMs: null,
        isEndless: true as const,
      },
      ' indefinitely, requested 2026-12-20T09:00:00Z by ann@db1 (it)',
    ],
  ])('shows in the headline that the cluster is paused: %j', (pause, words) => {
    const [first] = renderStatus({ ...degraded, pause }).split('\n');
    expect(first?.endsWith(`(2 of 3 required voters), paused${words}, 1 warning`)).toBe(true);
    expect(renderStatus({ ...degraded, pause: null })).toBe(renderStatus(degraded));
  });

  test('shows the next step when the node is not waiting', () => {
    const text = renderStatus({ ...degraded, waitingFor: null });
    expect(text).toContain('\nNext: m3 is promoted once it has caught up.\n');
  });

  test('of a node whose etcd is unresponsive while the others have quorum', () => {
    const quorum = { state: 'lost', sinceMs: 1, witnesses: ['m2', 'm3'] } as const;
    const text = renderStatus({ ...degraded, quorum });
    expect(text).toMatch(
      /^Cluster cdf818194e3a8c32 — degraded \(2 of 3 required voters\), 1 warning\n/,
    );
    expect(text).toContain('\nQuorum: held, according to m2 and m3 (leader: m2)\n');
  });

  test('of a node that has not joined the running cluster yet', () => {
    const quorum = { state: 'unknown', sinceMs: null, witnesses: ['m2'] } as const;
    const text = renderStatus({ ...surveying, peers: degraded.peers, quorum });
    expect(text).toMatch(
      /^Cluster cdf818194e3a8c32 is running, but this node is not a member yet\n/,
    );
    expect(text).toContain('\nQuorum: held, according to m2\n');
  });

  test('of a removed member, which has no member list', () => {
    const quorum = { state: 'unknown', sinceMs: null, witnesses: ['m2'] } as const;
    const text = renderStatus({ ...degraded, members: [], quorum });
    expect(text).toContain('— has quorum (member list unavailable), 1 warning\n');
  });

  test.each([
    ['alive', 'learner m3 starting for 4s', 'starting'],
    ['failed', 'http://m3:2380 unreachable for 4s', 'unhealthy'],
  ] as const)('of a starting learner whose node is %s', (liveness, verdict, health) => {
    const members = degraded.members.map((one) =>
      one.learner ? { ...one, health: 'unhealthy' as const, silentMs: 4_000 } : one,
    );
    const node = { name: 'm3', peerUrl: 'http://m3:2380', status: 'starting', liveness } as const;
    const peers = degraded.peers.slice(0, 1).map((peer) => ({ ...peer, ...node }));
    const text = renderStatus({ ...degraded, members, peers });
    expect(text).toContain(`(2 of 3 required voters; ${verdict})`);
    expect(text).toMatch(new RegExp(`learner +${health} `));
  });

  test('distinguishes leaderless members from unreachable ones', () => {
    const members = degraded.members.map((one, index) => ({
      ...one,
      learner: false,
      health: index === 0 ? ('leaderless' as const) : ('unhealthy' as const),
      silentMs: index === 0 ? null : 240_000,
    }));
    const quorum = { state: 'lost', sinceMs: 1, witnesses: [] } as const;
    const text = renderStatus({ ...degraded, members, quorum });
    expect(text).toContain(
      '— quorum lost (1 of 3 voters reachable; m2 unreachable for 4m; ' +
        'http://m3:2380 unreachable for 4m), 1 warning\n',
    );
  });

  test('of a cluster without quorum, which takes no snapshots', () => {
    const snapshots = degraded.snapshots && { ...degraded.snapshots, state: 'idle' as const };
    const lost = { state: 'lost', sinceMs: 1, witnesses: [] } as const;
    const line = (overrides: Partial<StatusReport>) =>
      /^Snapshots: .*$/m.exec(renderVerboseStatus({ ...degraded, snapshots, ...overrides }))?.[0];
    expect(line({})).toBe('Snapshots: taken by the leader');
    const named = snapshots && { ...snapshots, writer: 'b' };
    expect(line({ snapshots: named })).toBe('Snapshots: taken by b');
    expect(line({ quorum: lost })).toBe('Snapshots: paused until quorum returns');
    expect(line({ quorum: { ...lost, witnesses: ['m2'] } })).toContain('by the leader');
  });

  test('of a follower shows the age of the newest verified snapshot', () => {
    const old = { newestAgeMs: 300_000, provenAgeMs: 21_600_000, storeReadMs: 30_000 };
    const lines = (overrides: Partial<SnapshotReport>, quorum = degraded.quorum) => {
      const snapshots = degraded.snapshots && {
        ...degraded.snapshots,
        state: 'idle' as const,
        ...old,
        ...overrides,
      };
      return snapshotLines({ snapshots, quorum });
    };
    expect(lines({})).toEqual([
      'Snapshots: taken by the leader; the newest was taken at most 5m ago',
      '  the newest restore-tested snapshot was taken 6h ago',
    ]);
    expect(lines({ storeReadMs: 600_000 })[0]).toMatch(/5m ago \(backup store checked 10m ago\)$/);
    expect(lines({ newestAgeMs: null, provenAgeMs: null })).toEqual([
      'Snapshots: taken by the leader; none in the backup store yet',
      '  no snapshot is known to have passed a restore test yet',
    ]);
    expect(lines({}, { state: 'lost', sinceMs: 1, witnesses: [] })).toEqual([
      'Snapshots: paused until quorum returns; the newest was taken at most 5m ago',
      '  the newest restore-tested snapshot was taken 6h ago',
    ]);
    expect(lines({ storedRevision: 4711 })[0]).toMatch(/5m ago, with changes up to revision 4711$/);
    const changes = {
      revision: 4711,
      behindMs: 3_000,
      failures: 0,
      fault: null,
      ended: null,
      reachableFrom: '2026-11-14T00:00:00Z',
      monthly: { requests: 518_400, bytes: 5_000_000 },
    };
    expect(lines({ state: 'resting', changes }).slice(-2)).toEqual([
      '  restorable from 2026-11-14T00:00:00Z onward (see "e2d snapshot list --ranges")',
      '  continuous backup needs 518,400 requests and 4.8 MiB a month at the rate of the last hour',
    ]);
    const proof = degraded.snapshots?.proof && {
      ...degraded.snapshots.proof,
      outcome: 'failed' as const,
    };
    const failed = lines({ state: 'resting', proof: proof ?? null });
    expect(failed).toContain('  the newest restore-tested snapshot was taken 6h ago');
  });

  test('colours the headline by cluster health if colour is enabled', () => {
    const lost = { state: 'lost', sinceMs: 1, witnesses: [] } as const;
    const headlineOf = (overrides: Partial<StatusReport>, colour = true) =>
      JSON.stringify(renderStatus({ ...degraded, ...overrides }, { colour }).split('\n')[0]);
    expect(headlineOf({})).toMatch(/^"\\u001b\[33mCluster .*\\u001b\[0m"$/);
    expect(headlineOf({ quorum: lost })).toMatch(/^"\\u001b\[31mCluster /);
    expect(headlineOf({}, false)).toMatch(/^"Cluster [^[]+"$/);
  });

  test('shows a warning once, even if it is also the next step', () => {
    const [warning = ''] = degraded.warnings;
    const next = `an operator should check the warning: ${warning}`;
    const text = renderStatus({ ...degraded, waitingFor: null, next });
    expect(text.split(warning)).toHaveLength(2);
    expect(text).toContain(`\n\nWarning: ${warning}\n`);
    expect(text).not.toContain('Next:');
  });

  test('shows the node’s address until it has a name', () => {
    const text = renderStatus({ ...surveying, node: { ...surveying.node, name: '' } });
    expect(text).toContain('\nThis node: http://m1:2379 (');
  });

  test('shows the node’s gossip address', () => {
    const node = { ...degraded.node, address: '10.0.0.1:7980' };
    const text = renderVerboseStatus({ ...degraded, node });
    expect(text).toContain('\nGossip address: 10.0.0.1:7980\n');
  });

  test.each([
    ['active.running.(etcd.up.healthy quorum.held)', 'running'],
    ['active.bootstrappingNew.pinning', 'bootstrappingNew.pinning'],
    ['preparing', 'preparing'],
  ])('state %s', (state, expected) => {
    const report = { ...degraded, node: { ...degraded.node, state } };
    expect(renderVerboseStatus(report)).toContain(`\nState: ${expected} for 1h30m\n`);
    expect(renderStatus(report)).not.toContain(expected);
  });

  const full = { etcd: { ...degraded.etcd, alarms: ['nospace'] } };
  const twoNodes = { cluster: { ...degraded.cluster, requiredSize: 2 }, waitingFor: null };
  const headlines: readonly (readonly [string, Partial<StatusReport>, string])[] = [
    ['healthy', { ...twoNodes, members: degraded.members.slice(0, 2) }, '— healthy (2 of 2 voters'],
    ['a learner, for which --check exits with 1', twoNodes, '— degraded (2 of 2 voters'],
    [
      'one of three is ill',
      { members: degraded.members.map((member) => ({ ...member, learner: false })) },
      'degraded (2 of 3 voters healthy)',
    ],
    [
      'members whose data differs',
      { etcd: { ...degraded.etcd, alarms: ['corrupt'] } },
      'corrupt, rejecting writes (2 of 3 voters healthy)',
    ],
    [
      'no quorum',
      { quorum: { state: 'lost', sinceMs: 1, witnesses: [] } },
      'quorum lost (2 of 3 voters',
    ],
    ['a full database', full, 'full, rejecting writes (2 of 3 voters healthy)'],
    [
      'unknown',
      { quorum: { state: 'unknown', sinceMs: 1, witnesses: [] } },
      'quorum unknown (2 of 3 voters',
    ],
  ];
  test.each(headlines)('headline: %s', (_, overrides, expected) => {
    expect(renderStatus({ ...degraded, ...overrides }).split('\n')[0]).toContain(expected);
  });
});

test('a cluster that has reached its desired size is not shown as resizing', () => {
  const first = (wantedSize: number) => {
    const members = degraded.members.map((member) => ({ ...member, learner: false }));
    const cluster = { ...degraded.cluster, wantedSize };
    return renderStatus({ ...degraded, cluster, members }).split('\n')[0];
  };
  const reached = degraded.members.length;
  expect(first(reached + 1)).toContain(`resizing to ${reached + 1} members`);
  expect(first(reached)).not.toContain('resizing');
});

describe('the status report schema', () => {
  test.each([degraded, surveying])(
    'accepts what a node builds, also after a JSON round trip',
    (report) => {
      expect(isStatusReport(JSON.parse(JSON.stringify(report)))).toBe(true);
      expect(isStatusReport({ ...report, later: 'addition' })).toBe(true);
    },
  );

  /** Every key path in the report. */
  function keyPaths(value: unknown, path: readonly string[] = []): (readonly string[])[] {
    if (typeof value !== 'object' || value === null) return [path];
    return [
      path,
      ...Object.entries(value).flatMap(([key, inner]) => keyPaths(inner, [...path, key])),
    ];
  }

  function replaced(value: unknown, [key, ...rest]: readonly string[], wrong: unknown): unknown {
    if (key === undefined || typeof value !== 'object' || value === null) return wrong;
    const copy: Record<string, unknown> | unknown[] = Array.isArray(value)
      ? [...value]
      : { ...value };
    Object.assign(copy, { [key]: replaced(Reflect.get(value, key), rest, wrong) });
    return copy;
  }

  test.each(keyPaths(degraded).map((path) => [path.join('.'), path] as const))(
    'rejects a wrong value at "%s"',
    (_, path) => {
      expect(isStatusReport(replaced(degraded, path, undefined))).toBe(false);
      expect(isStatusReport(replaced(degraded, path, Symbol.for('wrong')))).toBe(false);
    },
  );
});

test('a single member is not counted in the plural', () => {
  const comparison = { members: [{ name: 'a' }], differences: [] };
  expect(renderVerdict(comparison as never)).toMatch(/^The only member/);
  expect([1, 3].map((size) => allOfIts(size, 'member'))).toEqual([
    'its only member',
    'all 3 members',
  ]);
});
