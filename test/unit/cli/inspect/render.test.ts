import { stripVTControlCharacters } from 'node:util';
import { describe, expect, test } from 'vitest';
import type { InspectReport } from '../../../../machines/inspect-report.ts';
import { enteredStates } from '../../../../machines/state-path.ts';
import { subjectNamed } from '../../../../src/cli/inspect/picture.ts';
import { renderInspect } from '../../../../src/cli/inspect/render.ts';
import { needsOperatorRun, suspectingRun } from '../../../support/inspect-example.ts';

const warnings = ['etcd 3.4 is past its end of life'];
const suspecting = suspectingRun().report(undefined, warnings);
const asking = needsOperatorRun().report(undefined, warnings);
const plain = (columns: number) => ({ columns, colour: false });

describe('the rendered chart', () => {
  test('of a member that suspects another, on 100 columns', () => {
    expect(renderInspect(suspecting, plain(100)).join('\n')).toBe(`Node a, path restart-existing
cluster c1 · leader a · quorum held for 1h
etcd 3.6.14 healthy, pid 4343, member ma · e2d 0.1.0, pid 4242

node                 ● active.running                  1h
│    always running: deleteExpiredData
│    observers observePeers 1h, detectE2dStalls 1h
├─ member            ● etcd.up.healthy                 1h
│                    ● quorum.held                     1h
│                    ● role.voter                      1h
│                    ● hangCheck.responsive            1h
│                    ● splitBrainCheck.noOtherCluster  1h
│    always running: watchClusterRecordInEtcd, saveRaftIndex, publishCertificateStatus
│    observers watchEtcd 1h, observeEtcd 1h, observeMembers 1h
├─ membership        ● memberSuspected                 4s
├─ backup            ● snapshots.idle                  1h
│                    ● restoreTests.idle               1h
│                    ● changeLog.idle                  1h
│                    ● aliveRecords.idle               1h
│                    ● writer.inactive                 1h
├─ certificates      ● watching                        1h
│    observers observeCertificates 1h
├─ rolling-restart   ● idle                            1h
├─ restore-requests  ● idle                            1h
├─ defrag            ● idle                            1h
├─ tls-migration     ● idle                            1h
├─ k8s-endpoints     ● idle                            1h
└─ control-store     ● idle                            1h

Decision   act: this node has data, and restarts from it
           rule S9: Nodes that have data restart from it, without a bootstrap or a restore.
           facts: ownData = readable, clusterAnswers = false, memberId = ma, peersAlive = 0,
             requiredSize = 3, store = none
Next       wait for c to return. If it is still down in 1m, a new node can replace it (rule S11)
Recent     1h  → member.etcd.up.starting  launchEtcd finished
           1h  → member.etcd.up.healthy, member.quorum.held, member.role.voter, member.hangCheck.re…
           1h  → member.splitBrainCheck.noOtherCluster  timer stableQuorumWait expired
           4s  → membership.memberSuspected  2 of 3 members respond (unreachable: c); a is the lead…

MEMBER  ROLE      HEALTH     LAG  REVISION  DB SIZE  ADDRESS
a       leader    healthy    0    900       4.0 KiB  http://a:2379
b       follower  healthy    0    900       4.0 KiB  http://b:2379
c       follower  unhealthy  ?    ?         ?        http://c:2379

PEER  GOSSIP  STATUS       DATA          ADDRESS
b     alive   running      readable      http://b:2380
c     failed  was running  was readable  http://c:2380

Event log: recording to /var/lib/e2d/events/000001.jsonl
Warning: etcd 3.4 is past its end of life`);
  });

  test('shows the age of member data when it is stale', () => {
    const lines = renderInspect({ ...suspecting, membersAgeMs: 30_000 }, plain(100));
    expect(lines).toContain('(checked 30s ago)');
  });

  test('of a node that waits for an operator, on 40 columns', () => {
    expect(renderInspect(asking, plain(40)).join('\n')).toBe(`Node a, no startup path chosen yet
cluster c1 · no known leader · quorum
  unknown for 5s (etcd is not running on
  this node)
etcd 3.6.14 stopped, member ma · e2d
  0.1.0, pid 4242

node
     ● …awaitingOperator.blocked  5s
     always running: deleteExpiredData
     observers observePeers 5s,
       detectE2dStalls 5s, checkDisks
       5s, findRunningCluster 5s,
       observeBackupStore 5s

Decision
  ask (see "Waiting" below)
  rule S8: A lost disk never leads to a
    new cluster.
  facts: ownData = none, clusterAnswers
    = false, memberId = ma, peersAlive =
    0, requiredSize = 1, store = none
Waiting
  this node was member ma, but its data
    is missing, so it cannot restart
    (rule S8)
  What to do: Put the data back, or
    mount its disk. To start a new,
    empty cluster instead, stop e2d, run
    "e2d reset", and start e2d again.
Recent
  5s  started prepare (S18)  node start…
  5s  decision: ask (S8); → deciding.aw…

Event log: recording to
  /var/lib/e2d/events/000001.jsonl
Warning: etcd 3.4 is past its end of
  life`);
  });

  test.each([20, 40, 59, 60, 80, 100, 200])('is never wider than %i columns', (columns) => {
    for (const report of [suspecting, asking]) {
      for (const line of renderInspect(report, plain(columns))) {
        expect([...line].length, line).toBeLessThanOrEqual(columns);
      }
    }
  });

  test('fits on a screen of 100 columns and 50 rows', () => {
    expect(renderInspect(suspecting, plain(100)).length).toBeLessThanOrEqual(50);
  });

  test.each([40, 100])('has the same text with and without colour, on %i columns', (columns) => {
    const coloured = renderInspect(suspecting, { columns, colour: true });
    expect(coloured.join('\n')).toContain('\u001b[32m● etcd.up.healthy\u001b[0m');
    const without = coloured.map((line) => stripVTControlCharacters(line).trimEnd());
    expect(without).toEqual(renderInspect(suspecting, plain(columns)));
  });

  test('strips control characters from names sent by other nodes', () => {
    const [peer] = suspecting.peers;
    const peers = peer ? [{ ...peer, name: '\u001b[2Jb\u202e\n' }] : [];
    const lines = renderInspect({ ...suspecting, peers }, plain(100));
    expect(lines.join('')).not.toMatch(/\p{Cc}|\p{Cf}/u);
    expect(lines.join('')).toContain('?[2Jb??');
  });

  test('warns when the node runs a different chart, and shows unknown states', () => {
    const other = { name: 'node', definitionHash: 'f'.repeat(64) } as const;
    const added = { id: 'node.active.dreaming', description: '', sinceMs: 1_000 };
    const active = [...suspecting.active, added];
    const text = renderInspect({ ...suspecting, chart: other, active }, plain(100));
    expect(text.join('\n')).toMatch(/● active.dreaming +1s \(unknown to this version of e2d\)/);
    expect(text.join('\n')).toContain('Warning: the node runs a different version of e2d');
  });

  test('maps the states of an older release to the current charts', () => {
    const { charts: _, ...older } = asking;
    const names = [
      '',
      '.active',
      '.active.running',
      '.active.running.space',
      '.active.running.space.full',
    ];
    const report: InspectReport = {
      ...older,
      active: names.map((name) => ({ id: `node${name}`, description: '', sinceMs: 2_000 })),
      actors: [{ id: 'watchEtcd', src: 'watchEtcd', kind: 'observer', sinceMs: 0, reason: null }],
      timers: [{ id: 't', name: 'retry', state: 'node.active.running.space.full', leftMs: 5 }],
    };
    expect(renderInspect(report, plain(100)).slice(4, 8)).toEqual([
      expect.stringMatching(/^node +● active.running +2s$/),
      '│    observers watchEtcd 0s',
      expect.stringMatching(/^└─ defrag +● full +2s$/),
      '     timer retry fires in 5ms (full)',
    ]);
  });

  test('shows the last error below its chart', () => {
    const error = { code: 'unavailable', message: 'no leader' };
    const report = suspectingRun().fails('publishCertificates', error).after(3_000).report();
    expect(report.charts?.filter((chart) => chart.error !== null)).toMatchObject([
      { name: 'member', parent: 'node', running: true, error: { ...error, ageMs: 3_000 } },
    ]);
    expect(renderInspect(report, plain(100)).join('\n')).toMatch(
      /├─ member [^├]+last error, 3s ago: no leader/,
    );
  });

  test('of one chart lists all of its states', () => {
    const lines = renderInspect(suspecting, plain(100), subjectNamed('membership'));
    expect(lines.slice(4, 7)).toEqual(['membership', '├─ ○ watching', '├─ ● memberSuspected  4s']);
    expect(renderInspect(suspecting, plain(100), subjectNamed('join'))).toContain(
      'join  not running',
    );
    expect(() => subjectNamed('bakup')).toThrow(
      '--chart "bakup" is not a chart. Did you mean backup?',
    );
  });

  test('shows delays, and effects with their reasons', () => {
    const reason = { rule: 'S13', sentence: 'it has caught up' } as const;
    const report = {
      ...asking,
      timers: [
        {
          id: 't',
          name: 'restartBackoff',
          state: 'node.active.deciding',
          leftMs: 300,
        },
      ],
      actors: [
        { id: 'promote', src: 'changeMembership', kind: 'effect', sinceMs: 2_000, reason } as const,
      ],
      recording: { state: 'not-recording', file: null, problem: 'the disk is full' } as const,
    };
    const lines = renderInspect(report, plain(100));
    expect(lines).toContain('     timer restartBackoff fires in 300ms (active.deciding)');
    expect(lines).toContain(
      '     effect promoteLearner (changeMembership) for 2s: it has caught up (S13)',
    );
    expect(lines).toContain('Event log: not recording: the disk is full');
  });
});

test('lists the innermost states that a step entered', () => {
  const from = 'active.running.(etcd.up.starting quorum.unknown)';
  const to = 'active.running.(etcd.up.healthy quorum.unknown)';
  expect(enteredStates(from, to)).toEqual(['etcd.up.healthy']);
  expect(enteredStates('preparing', 'active.deciding.surveying')).toEqual(['deciding.surveying']);
});
