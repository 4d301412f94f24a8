import { describe, expect, onTestFinished, test } from 'vitest';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import { revisionReached } from '../../../../machines/backup/stored-lineage.ts';
import { rankSources } from '../../../../machines/recovery/rank-sources.ts';
import type { StatusReport } from '../../../../machines/status-report.ts';
import { unknown } from '../../../../machines/verdict.ts';
import { renderApproval, renderRollback } from '../../../../src/cli/restore/preview.ts';
import { renderReceipt } from '../../../../src/cli/restore/receipt.ts';
import {
  renderIntent,
  renderRecoverySources,
} from '../../../../src/cli/restore/render-recovery.ts';
import { discardedRangeOf } from '../../../../src/cluster/recovery/plan-restore.ts';
import { sourcesOf } from '../../../../src/cluster/recovery/stored-sources.ts';
import type { RestoreReceipt } from '../../../../src/cluster/restore/receipt.ts';
import { narrowTo } from '../../../support/narrow-terminal.ts';
import { entry, record } from '../restore-example.ts';
import { degraded, surveying } from '../status-example.ts';

const nowMs = Date.parse('2026-11-21T10:00:00Z');
const own = degraded.members[0]?.id ?? null;
const running: StatusReport = { ...degraded, etcd: { ...degraded.etcd, memberId: own } };
const now = { revision: 4711, raftTerm: 3, raftIndex: 6000 };
const otherLineage: SnapshotEntry = {
  ...entry,
  kind: 'e2d',
  record: { ...record, lineage: 'l-9' },
  proof: null,
};
const single: SnapshotEntry = {
  kind: 'single',
  id: 'etcd.snapshot',
  takenAt: '2026-11-20T10:00:00Z',
  storedBytes: 2_048,
};

function listing(...entries: readonly SnapshotEntry[]) {
  return { entries, unknown: [] };
}

describe('the rollback preview', () => {
  test('S38: does not call a dispute a rollback', () => {
    const history = { isUndone: true, isContradicted: true };
    const text = renderRollback({ report: running, position: now, entry, nowMs, ...history });
    expect(text).toContain("since etcd's data contradicted the backup");
  });

  test('shows the cluster next to the snapshot, and what will be discarded', () => {
    const text = renderRollback({ report: running, position: now, entry, nowMs });
    expect(text.split('\n').slice(0, 11)).toEqual([
      '              CLUSTER NOW  SNAPSHOT 2026-11-21T07:00:00Z-000000004650-a1b2c3',
      'lineage       l-1          l-1',
      'revision      4711         4650',
      'members       abc, m1, m2  m1, m2',
      'snapshot                   3h ago (2026-11-21T07:00:00Z)',
      'size          25.0 MiB     25.0 MiB',
      'keys                       120',
      'restore test               passed, 2h ago',
      '',
      'Will be kept: the data as of revision 4650 (2026-11-21T07:00:00Z).',
      'Will be discarded: revisions 4651 to 4711 (61 in total) and all writes until the ' +
        'restore starts.',
    ]);
    expect(text).toContain('e2d first takes a new snapshot');
    expect(text).toContain('serves while the backup is prepared, then stops to switch to it');
    expect(text).toContain(
      'moved aside: the current data on all 3 nodes.\nData that is moved aside is deleted after seven days',
    );
  });

  test('shows the current database size, or the last known size with its age', () => {
    const sizeOf = (room: StatusReport['etcd']['room']) => {
      const report = { ...running, membersAgeMs: 42_000, etcd: { ...running.etcd, room } };
      const text = renderRollback({ report, position: now, entry, nowMs });
      return /^size +(.*?) {2,}/m.exec(text)?.[1];
    };
    expect(sizeOf({ sizeBytes: 2 ** 20, inUseBytes: 0, quotaBytes: 2 ** 30 })).toBe('1.0 MiB');
    expect(sizeOf(null)).toBe('25.0 MiB, 42s ago');
  });

  test('omits the key count if no restore test has counted the keys', () => {
    const text = renderRollback({ report: running, position: now, entry: otherLineage, nowMs });
    expect(text).toMatch(/^size .*\nrestore test +none$/m);
  });

  test('keeps the cluster column on a narrow terminal', () => {
    onTestFinished(narrowTo(60));
    const [head] = renderRollback({ report: running, position: now, entry, nowMs }).split('\n');
    expect(head).toMatch(/^ +CLUSTER NOW +SNAPSHOT 2026-/);
  });

  test.each([
    ['another lineage', otherLineage],
    ['no known lineage', single],
  ])('warns about a snapshot of %s', (_, other) => {
    const text = renderRollback({ report: running, position: now, entry: other, nowMs });
    expect(text).toContain('Will be discarded: ALL data in the cluster');
    expect(discardedRangeOf({ report: running, position: now, entry: other, nowMs })).toBeNull();
  });

  test.each([
    [
      'etcd does not report its revision',
      null,
      'ALL writes after this snapshot. Their number is unknown',
    ],
    [
      'the cluster was reverted after the snapshot',
      { ...now, revision: 4000 },
      'ALL writes since the cluster was reverted',
    ],
  ])('does not claim that nothing is discarded when %s', (_, position, message) => {
    const input = { report: running, position, entry, nowMs };
    expect(renderRollback(input)).toContain(message);
    expect(discardedRangeOf(input)).toBeNull();
  });

  test('discards nothing if nothing was written since the snapshot', () => {
    const same: SnapshotEntry = {
      ...entry,
      record: { ...record, revision: 4711 },
    } as SnapshotEntry;
    expect(discardedRangeOf({ report: running, position: now, entry: same, nowMs })).toBeNull();
    const before = { ...entry, record: { ...record, revision: 4710 } } as SnapshotEntry;
    expect(discardedRangeOf({ report: running, position: now, entry: before, nowMs })).toEqual({
      from: 4711,
      to: 4711,
    });
  });
});

test('the preview for a lost cluster shows the snapshot that it is restored from', () => {
  const [m2] = degraded.peers;
  if (m2 === undefined) throw new Error('the example has changed');
  const approvalText = (...peers: StatusReport['peers']) =>
    renderApproval({ report: { ...surveying, peers }, position: null, entry, nowMs });
  const text = approvalText({ ...m2, data: 'none', status: 'surveying' });
  expect(text).toContain('snapshot      2026-11-21T07:00:00Z-000000004650-a1b2c3\n');
  expect(text).toContain(
    'No reachable node has data. All 3 nodes will restore this snapshot as a new lineage.',
  );
  expect(text).not.toContain('UNREACHABLE');
  // S2: the preview names absent machines whose data would be discarded. Data on a reachable node
  // blocks the restore.
  expect(approvalText()).toContain(
    "UNREACHABLE members of the snapshot's cluster: m2 at http://m2:2380.",
  );
  const held = approvalText({ ...m2, status: 'surveying' });
  expect(held).toContain(
    'Blocked: m2 may still have data, which takes precedence over any snapshot (S2)',
  );
  expect(held).not.toContain('No reachable node has data');
  expect(renderApproval({ report: surveying, position: null, entry: single, nowMs })).not.toContain(
    '?',
  );
});

test('the revision in the name of a missing snapshot counts as discarded', () => {
  const id = '2026-11-21T09:00:00Z-000000004700-d4e5f6';
  const missed = { id, isOwn: true, lineage: 'l-1', isBroken: false, problem: 'It is gone.' };
  const reached = revisionReached({ entries: [entry], unknown: [missed] }, 'l-1');
  const input = { report: surveying, position: null, entry, reached, nowMs };
  expect(discardedRangeOf(input)).toEqual({ from: 4651, to: 4700 });
  expect(renderApproval(input)).toContain(
    'Will be discarded: at least revisions 4651 to 4700 (50 in total)',
  );
  expect(revisionReached({ entries: [entry], unknown: [missed] }, 'l-2')).toBe(0);
});

describe('the recovery sources of a cluster without quorum', () => {
  const status = {
    clusterId: 'cdf818194e3a8c32',
    raftTerm: 4,
    index: 5_100,
    isAtRest: false,
    revision: 4711,
    dbSizeBytes: 25 * 1024 ** 2,
  };
  const of = { clusterId: status.clusterId, hasData: true, problem: null };
  const m1 = { ...of, name: 'm1', isOwn: true, clientUrl: 'http://m1:2379', status };
  const m2 = { ...of, name: 'm2', isOwn: false, clientUrl: 'http://m2:2379' };
  const survivors = [m1, { ...m2, status: { ...status, revision: 4700 } }];
  const criteria = { cluster: degraded.cluster, etcdVersion: '3.6.6', nowMs };
  const stored = sourcesOf(listing(entry, { ...otherLineage, id: 'other' }), criteria, []);
  const ranked = rankSources({
    survivors,
    snapshots: stored.snapshots,
    clusterId: 'cdf818194e3a8c32',
    lineage: 'l-1',
  });
  const m3 = { ...degraded.members[0], name: 'm3', id: 'm3' } as StatusReport['members'][number];
  const report: StatusReport = { ...degraded, members: [...degraded.members.slice(0, 2), m3] };
  const { latest } = stored;
  const view = { report, latest, ranked, storeProblem: null, olderSnapshots: 4, movedAside: [] };

  test('S24: do not claim that quorum is lost if its check only timed out', () => {
    const slow = unknown({ cause: 'slow', error: 'etcd did not answer in time' }, 12_000);
    const verdicts = { etcd: slow, quorum: slow, backup: null, certificates: null };
    const text = renderRecoverySources({ ...view, report: { ...report, verdicts } });
    expect(text).toMatch(/^Cannot tell whether .* unknown for 12s \(etcd did not answer in time\)/);
    expect(text).not.toContain('no quorum');
  });

  test('are listed with what each choice would lose', () => {
    expect(renderRecoverySources(view)).toBe(
      `Cluster cdf818194e3a8c32 (lineage l-1) has no quorum, as seen from this node.
Recommended: data of m1 (this node). No other usable source is more complete.

SOURCE                                    TERM  INDEX  REVISION  SIZE      AGE  TESTED  WOULD LOSE
data of m1 (this node)                    4     5100   4711      25.0 MiB  now  -       no known writes
data of m2                                4     5100   4700      25.0 MiB  now  -       revisions 4701 to 4711 (11 in total)
2026-11-21T07:00:00Z-000000004650-a1b2c3  3     5000   4650      25.0 MiB  3h   passed  revisions 4651 to 4711 (61 in total)
other                                     3     5000   4650      25.0 MiB  3h   never   possibly ALL current data (this snapshot is from lineage l-9)
and 4 more snapshots in the backup store

Warning: m3 may still be serving clients behind a network partition.
  Recovery would then create a second writable cluster. First run \`e2d status\` on each machine.
  If enough members still have their disks, start them instead. Then no writes are lost.

`,
    );
  });

  test('explain which columns leave out the change log', () => {
    const sources = ranked.sources.map((one) => {
      if (one.source.kind !== 'snapshot') return one;
      const snapshot = { ...one.source.snapshot, id: `${one.source.snapshot.id}@4690` };
      return { ...one, source: { ...one.source, snapshot } };
    });
    expect(renderRecoverySources({ ...view, ranked: { ...ranked, sources } })).toContain(
      'Its TERM, INDEX, SIZE and AGE describe only the snapshot.',
    );
  });

  test('include a second-cluster warning only if a current member is missing', () => {
    const warns = (overrides: Partial<StatusReport>) =>
      renderRecoverySources({ ...view, report: { ...running, ...overrides } }).includes(
        'second writable cluster',
      );
    const members = running.members.slice(0, 2);
    expect(warns({ members })).toBe(false);
    expect(warns({ members: [], etcd: { ...running.etcd, membersInData: members } })).toBe(false);
    expect(warns({ members: [] })).toBe(true);
    // A node that has left still has its old data, but does not replace a missing member.
    const left = running.peers.map((peer) => ({ ...peer, name: 'm4', peerUrl: 'http://m4:2380' }));
    expect(warns({ peers: [...running.peers, ...left] })).toBe(true);
  });

  test('keep every column on a narrow terminal', () => {
    const wide = renderRecoverySources(view);
    onTestFinished(narrowTo(85));
    expect(renderRecoverySources(view)).toBe(wide);
  });

  test('S15: show what a snapshot of the previous lineage lacks, and what was moved aside', () => {
    const cluster = { ...degraded.cluster, lineage: 'l-2' };
    const { snapshots } = sourcesOf(
      listing(entry),
      { ...criteria, cluster, parentLineage: 'l-1' },
      [],
    );
    const known = { clusterId: cluster.id, lineage: 'l-2', parentLineage: 'l-1' };
    const left = { ...view, latest: { lineage: 'l-2', sentence: null } };
    const of = { ...left, ranked: rankSources({ survivors: [], snapshots, ...known }) };
    const text = renderRecoverySources({ ...of, movedAside: ['/data/member.x.superseded'] });
    expect(text).toContain('all data of lineage l-2');
    expect(text).toContain('Not compared: /data/member.x.superseded');
    const best = of.ranked.best;
    if (best === null) throw new Error('the snapshot is proposed');
    expect(renderIntent(best, of)).toContain(
      'ALL data in the cluster. This source is not from lineage l-2',
    );
  });

  test('explain why the backup store is missing from the list', () => {
    expect(renderRecoverySources({ ...view, storeProblem: 'it answers 403' })).toContain(
      'The backup store is not listed: it answers 403',
    );
    const nothing = { ...ranked, best: null };
    expect(renderRecoverySources({ ...view, ranked: nothing })).toContain(
      'Recommended: none. No usable source is left.',
    );
  });

  test('S1: have no proposal and no claim of zero loss while a survivor may have more data', () => {
    const { snapshots } = stored;
    const left = { snapshots, clusterId: status.clusterId, lineage: 'l-1' };
    const unreachable = { ...m2, status: null, problem: 'no answer (deadline)' };
    const inDoubt = { ...view, ranked: rankSources({ survivors: [m1, unreachable], ...left }) };
    const text = renderRecoverySources(inDoubt);
    expect(text).toContain('Recommended: none. The latest revision on m2 is unknown.\n');
    expect(text).toContain('revisions 4651 to 4711 (61 in total) or more\n');
    expect(text).not.toContain('no known writes');
    const [first, second] = inDoubt.ranked.sources;
    if (first === undefined || second === undefined) throw new Error('there are sources');
    const unknown = 'ALL writes that reached only m2 and m3 (number unknown).\n';
    expect(renderIntent(first, inDoubt)).toContain(`Will be discarded: ${unknown}`);
    expect(renderIntent(second, inDoubt)).toContain(`4651 to 4711 (61 in total), and ${unknown}`);
  });

  test('show what happens to the data of each survivor', () => {
    const [first, second] = ranked.sources;
    if (first === undefined || second === undefined) throw new Error('there are sources');
    const text = renderIntent(first, view);
    expect(text).toContain('rebuilt from the data of m1 (this node), with m1 as its first member');
    expect(text).toContain('all writes up to revision 4711, copied into the new cluster.');
    expect(text).toContain('Will be discarded: any writes that reached only m3 (number unknown).');
    const emptied = {
      ...view.report,
      members: [...view.report.members, { ...view.report.members[0], name: 'm4', id: 'd4' }],
      peers: [...view.report.peers, { ...view.report.peers[0], name: 'm4', data: 'none' }],
    } as typeof view.report;
    expect(renderIntent(first, { ...view, report: emptied })).toContain('only m3 and m4 (number');
    const whole = { ...running, members: running.members.slice(0, 2) };
    expect(renderIntent(first, { ...view, report: whole })).toContain(
      'discarded: no known writes.',
    );
    expect(text).toContain('Will be moved aside: the original data on m1 and m2.');
    expect(text).toContain('is deleted after seven days');
    expect(text).toContain('Will join the new cluster, as a learner first: m2.');
    expect(renderIntent(second, view)).toContain('Will be discarded: revisions 4701 to 4711');
    const source = { kind: 'snapshot', snapshot: stored.find('other') } as const;
    expect(
      renderIntent({ source, revision: 4650, lost: null, excludedBecause: null }, view),
    ).toContain('ALL data in the cluster. This source is not from lineage l-1');
  });

  test('mark a snapshot that is encrypted with another key as unusable', () => {
    const locked: SnapshotEntry = {
      ...entry,
      record: { ...record, encryptionKeyId: 'k9' },
    } as SnapshotEntry;
    const [source] = sourcesOf(listing(locked), criteria, ['k1']).snapshots;
    expect(source?.obstacle).toContain('needs the encryption key k9');
  });
});

test('the receipt shows what was kept, what was discarded and where that is', () => {
  const receipt: RestoreReceipt = {
    version: 1,
    kind: 'goBack',
    writtenAt: '2026-11-21T10:00:01Z',
    node: 'm1',
    source: { name: 's-1', revision: 800, lineage: 'l0' },
    before: { lineage: 'l0', clusterId: 'c0' },
    after: { lineage: 'l1', clusterId: 'c1', revision: 900 },
    leftBehind: { from: 801, to: 900 },
    freshSnapshot: 's-9',
    movedAside: ['/data/member.20261121T100000Z.restored'],
  };
  const text = renderReceipt(receipt, '/state/receipts/l1.json');
  expect(text).toContain('kept         all writes up to revision 800 (source: s-1)\n');
  expect(text).toContain('discarded    revisions 801 to 900 (100 in total)\n');
  expect(text).toContain('saved in snapshot s-9\n');
  expect(text).toContain('any writes after that snapshot may be only in the data that was moved');
  expect(text).toContain('to reverse   e2d restore s-9@latest\n');
  const stored = (backedUpTo: number) =>
    renderReceipt({ ...receipt, lastRevision: 900, loggedRevision: 900, backedUpTo }, 'x');
  expect(stored(900)).toContain('every write that reached m1, and ends at revision 900\n');
  expect(stored(897)).toMatch(/not backed up.*: revisions 898 to 900 \(3 in total\)\n/);
  expect(text).toContain('new lineage  l1, cluster c1\n');
  expect(text).toContain('/data/member.20261121T100000Z.restored');
  expect(text).toContain('receipt      /state/receipts/l1.json on m1\n');
  const bare = { ...receipt, leftBehind: null, freshSnapshot: null, movedAside: [] };
  expect(renderReceipt({ ...bare, kind: 'approve' }, 'x')).toMatch(
    /any later writes \(number unknown\)\n.*no safety snapshot was taken\n/,
  );
  expect(renderReceipt(bare, 'x')).toContain("in the old lineage's newest snapshot");
  const foreign = { ...bare, source: { ...bare.source, lineage: 'l7' } };
  expect(renderReceipt(foreign, 'x')).toContain('discarded    all data of lineage l0\n');
});
