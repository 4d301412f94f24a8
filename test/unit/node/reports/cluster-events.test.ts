import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../../machines/facts.ts';
import type { LogEvent } from '../../../../src/cluster/shared/log-events.ts';
import { clusterEventReporter } from '../../../../src/node/reports/cluster-events.ts';
import { identity, member, peer, settings, status, statuses } from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';
import {
  cleanShutdown,
  newMachine,
  stoppedFounder,
  storeRead,
} from '../../../support/shutdown-walks.ts';

const serving = { status: 'running', data: 'readable', clusterId: 'c1' } as const;
const timeoutError = { code: 'timeout', message: 'no answer' } as const;
const timedOutProbe = probed({
  status: timeoutError,
  serializable: timeoutError,
  linearizable: timeoutError,
});

/** Returns a function that gives the log events of each step. */
function eventCollector(stepMs = 10_000): (run: ChartRun) => readonly LogEvent[] {
  const eventsOf = clusterEventReporter();
  let atMs = 0;
  return ({ snapshot, events }) => {
    atMs += stepMs;
    return eventsOf({ atMs, snapshot, event: events.at(-1) ?? { type: '' }, effects: [] });
  };
}

function leading(): ChartRun {
  const members = ['a', 'b', 'c'].map((name) => member(name));
  const peers = ['b', 'c'].map((name) => peer(name, serving));
  return settledVoter()
    .send({ type: 'gossip.changed', atMs: 0, peers })
    .send(observed(0, { members, statuses: statuses('a', 'b', 'c') }));
}

test('one hung etcd is not logged as quorum loss while the other nodes have quorum', () => {
  const peers = ['b', 'c'].map((name) => peer(name, serving));
  const run = settledVoter().send({ type: 'gossip.changed', atMs: 0, peers });
  const eventsOf = eventCollector();
  expect([...eventsOf(run), ...eventsOf(run.send(timedOutProbe))]).toEqual([]);
  expect(eventsOf(run.send(timedOutProbe))).toEqual([
    {
      level: 'warn',
      news: 'etcd.silent',
      sentence: 'etcd on a is unresponsive. The cluster still has quorum, according to b and c',
    },
  ]);
  expect(eventsOf(run.send(timedOutProbe))).toEqual([]);
  expect(eventsOf(run.send(probed()))).toEqual([
    { level: 'warn', news: 'etcd.back', sentence: 'etcd on a is serving again after 30s' },
  ]);
});

test('logs quorum loss as soon as no peer announces quorum', () => {
  const peers = ['b', 'c'].map((name) => peer(name, serving));
  const run = settledVoter().send({ type: 'gossip.changed', atMs: 0, peers });
  const eventsOf = eventCollector();
  for (let steps = 0; steps < 3; steps += 1) eventsOf(run.send(timedOutProbe));
  run.send({ type: 'gossip.changed', atMs: 0, peers: [] });
  expect(eventsOf(run)).toMatchObject([{ level: 'error', news: 'quorum.lost' }]);
  expect(eventsOf(run.send(probed()))).toMatchObject([{ news: 'quorum.back' }]);
});

test('says that a new node can replace a dead one only while the cluster has quorum', () => {
  const run = leading();
  const eventsOf = eventCollector();
  eventsOf(run);
  const messageWithDead = (...dead: readonly string[]) => {
    const peers = ['b', 'c'].map((name) =>
      peer(name, { ...serving, liveness: dead.includes(name) ? 'failed' : 'alive' }),
    );
    return eventsOf(run.send({ type: 'gossip.changed', atMs: 0, peers }))[0]?.sentence;
  };
  expect(messageWithDead('b')).toMatch(
    /^b at .* keeps quorum, a new node can replace this member after .* \(--health-check-timeout\)$/,
  );
  expect(messageWithDead('b', 'c')).toMatch(/^c at .* or the network is down$/);
});

test('does not promise the health check timeout for a dead learner, which has its own', () => {
  const members = [member('a'), member('b'), member('c', { learner: true })];
  const gossip = (liveness: 'alive' | 'failed') =>
    ({
      type: 'gossip.changed',
      atMs: 0,
      peers: [peer('b', serving), peer('c', { ...serving, liveness })],
    }) as const;
  const run = leading()
    .send(observed(0, { members, statuses: { ma: status('a') } }))
    .send(gossip('alive'));
  const eventsOf = eventCollector();
  eventsOf(run);
  expect(eventsOf(run.send(gossip('failed')))[0]?.sentence).toMatch(/^c at .* is down$/);
});

test('logs permanent quorum loss once, as a separate error with the recovery command', () => {
  const members = ['a', 'b', 'c'].map((name) => member(name));
  const leaderless = status('a', { leaderId: null });
  const run = leading()
    .send({ type: 'gossip.changed', atMs: 0, peers: [peer('b', { liveness: 'failed' })] })
    .send(observed(0, { members, statuses: { ma: leaderless } }))
    .send(probed({ status: leaderless, linearizable: timeoutError }));
  const eventsOf = eventCollector();
  expect([...eventsOf(run), ...eventsOf(run), ...eventsOf(run)]).toHaveLength(1);
  run.send({ type: 'gossip.changed', atMs: 0, peers: [peer('b', { data: 'lost' }), peer('c')] });
  expect([...eventsOf(run), ...eventsOf(run), ...eventsOf(run)]).toEqual([
    {
      level: 'error',
      news: 'quorum.lost',
      rule: 'S10',
      whatHelps: 'e2d recover',
      sentence: expect.stringMatching(
        /will not return automatically, because b and c came back without data/,
      ),
    },
  ]);
});

test('an e2d that starts after the other voters lost their data also advises recovery', () => {
  const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
  const members = ['a', 'b', 'c'].map((name) => member(name));
  const run = new ChartRun()
    .done(
      'prepare',
      prepared({ identity: known, data: { kind: 'readable', member: null, members } }),
    )
    .done('launchEtcd', { pid: 7 })
    .send(probed({ status: timeoutError, serializable: timeoutError, linearizable: timeoutError }));
  const eventsOf = eventCollector();
  const remediesWith = (...peers: readonly Peer[]) => {
    run.send({ type: 'gossip.changed', atMs: 0, peers });
    return [...eventsOf(run), ...eventsOf(run)].flatMap(({ whatHelps }) => whatHelps ?? []);
  };
  // The machines of b and c may be about to start; d and e have never been members.
  expect(remediesWith(peer('d'), peer('e'))).toEqual([]);
  expect(remediesWith(peer('b'), peer('c'))).toEqual([expect.stringContaining('e2d recover')]);
});

test('an e2d that starts without quorum logs who is present, and its own wait time', () => {
  const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
  const peers = [peer('b', { ...serving, status: 'starting' }), peer('c', { liveness: 'failed' })];
  const unresponsive = { code: 'deadline', message: 'no answer' } as const;
  const run = new ChartRun()
    .done('prepare', prepared({ identity: known, data: { kind: 'readable', member: null } }))
    .done('launchEtcd', { pid: 7 })
    .send({ type: 'gossip.changed', atMs: 0, peers })
    .send(probed({ status: unresponsive, serializable: unresponsive, linearizable: unresponsive }));
  const eventsOf = eventCollector();
  expect([...eventsOf(run), ...eventsOf(run)]).toMatchObject([
    {
      news: 'quorum.lost',
      sentence: expect.stringMatching(/is not serving, .*; b is up with data; c is unreachable$/),
    },
  ]);
  expect(eventsOf(run.send(probed()))).toMatchObject([
    {
      news: 'quorum.back',
      sentence: 'a has quorum. e2d waited 20s for it after starting',
    },
  ]);
});

describe('a silent etcd with a large database', () => {
  const late = { code: 'deadline', message: 'no answer' };
  const failed = { status: late, serializable: late, linearizable: late };
  const silent = { ...failed, databaseBytes: 2e9 };
  const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
  const startingWith = (...peers: readonly Peer[]) =>
    new ChartRun()
      .done('prepare', prepared({ identity: known, data: { kind: 'readable', member: null } }))
      .done('launchEtcd', { pid: 7 })
      .send({ type: 'gossip.changed', atMs: 0, peers })
      .send(probed(silent));
  const newsOf = (run: ChartRun, steps: number) => {
    const eventsOf = eventCollector();
    return Array.from({ length: steps }, () => eventsOf(run).map(({ news }) => news)).flat();
  };

  test('is progress for as long as loading can take', () => {
    const run = startingWith(peer('b', { ...serving, status: 'starting' }));
    expect(newsOf(run, 9)).toEqual(['etcd.busy', 'etcd.busy', 'etcd.busy', 'quorum.lost']);
  });

  test('gets time for an election after it has loaded', () => {
    const run = startingWith(peer('b', { ...serving, status: 'starting' }));
    const eventsOf = eventCollector(3_000);
    for (let step = 0; step < 5; step += 1) eventsOf(run);
    expect(eventsOf(run.send(probed({ linearizable: late })))).toEqual([]);
    expect(eventsOf(run)).toMatchObject([{ news: 'quorum.lost' }]);
  });

  test('is an error at once if the majority is absent, or if it had served', () => {
    expect(newsOf(startingWith(), 2)).toEqual(['quorum.lost']);
    expect(newsOf(settledVoter().send(probed(silent)), 2)).toEqual(['quorum.lost']);
  });

  test('is no error while e2d has it hashed, unless it reports that it has no leader', () => {
    const hashing = { ...silent, isComparing: true } as const;
    expect(newsOf(settledVoter().send(probed(hashing)), 2)).toEqual(['etcd.busy']);
    const leaderless = probed({ ...hashing, status: status('a', { leaderId: null }) });
    expect(newsOf(settledVoter().send(leaderless), 2)).toEqual(['quorum.lost']);
  });
});

test('logs total data loss as an error immediately, and not again on approval', () => {
  const run = new ChartRun(settings('a', { requiredSize: 1, restorePolicy: 'manual' }));
  const alone = identity('a', { requiredSize: 1 });
  run.done('prepare', prepared({ identity: alone, store: 'snapshot' }));
  run.send({ type: 'cluster.surveyed', atMs: 0, answer: { kind: 'silent' } });
  expect(run.state).toContain('awaitingOperator');
  const eventsOf = eventCollector();
  expect(eventsOf(run)).toMatchObject([
    {
      level: 'error',
      news: 'cluster.lost',
      sentence: expect.stringContaining('An operator must choose what to restore'),
    },
  ]);
  const order = { kind: 'approve', snapshotId: null, lineage: null } as const;
  expect(eventsOf(run.send({ type: 'operator.restore.requested', order }))).toEqual([]);
  expect(run.state).toContain('restoringFromSnapshot');
});

test('logs once when the backup store becomes unreadable, and once when it recovers', () => {
  const run = new ChartRun(settings('a', { requiredSize: 1, restorePolicy: 'manual' }));
  const alone = identity('a', { requiredSize: 1 });
  run.done('prepare', prepared({ identity: alone, store: 'unreadable' }));
  const eventsOf = eventCollector();
  expect(eventsOf(run)).toEqual([]);
  const unreadable = { fact: 'unreadable', sentence: 'It is not mounted.' } as const;
  const [logged] = eventsOf(run.send({ type: 'store.read', atMs: 0, reading: unreadable }));
  expect(logged).toMatchObject({ level: 'warn', news: 'store.away' });
  expect(logged?.sentence).toContain('It is not mounted.');
  expect(eventsOf(run.send({ type: 'store.read', atMs: 0, reading: unreadable }))).toEqual([]);
  const reading = { fact: 'snapshot', sentence: 'the store holds a snapshot' } as const;
  const back = {
    level: 'warn',
    news: 'store.back',
    sentence: 'the backup store is readable again',
  };
  expect(eventsOf(run.send({ type: 'store.read', atMs: 0, reading }))).toContainEqual(back);
  expect(eventsOf(run.send({ type: 'store.read', atMs: 0, reading }))).toEqual([]);
});

test('logs a data mismatch once, and again when the member is identified', () => {
  const run = settledVoter();
  const eventsOf = eventCollector();
  const [logged] = eventsOf(run.send(probed({ alarms: ['corrupt'] })));
  expect(logged).toMatchObject({ level: 'warn', news: 'database.corrupt' });
  expect(logged?.sentence).toMatch(
    /data of one member differs.*"e2d etcd check" to find that member/,
  );
  expect(eventsOf(run.send(probed({ alarms: ['corrupt', 'corrupt'] })))).toEqual([]);
  const dataVerdict = { kind: 'differing', names: ['c'] } as const;
  const [named] = eventsOf(run.send(probed({ alarms: ['corrupt'], dataVerdict })));
  expect(named?.sentence).toMatch(
    /^the data of c differs .*"e2d node replace c" to clear the alarm/,
  );
  expect(eventsOf(run.send(probed({ alarms: ['corrupt'], dataVerdict })))).toEqual([]);
});

describe('a full database', () => {
  const full = probed({ alarms: ['nospace', 'nospace', 'nospace'] });
  const refused = { level: 'error', news: 'database.full' };

  test('is logged when it begins and ends, but not while the alarm flaps', () => {
    const run = settledVoter();
    const eventsOf = eventCollector();
    expect(eventsOf(run)).toEqual([]);
    expect(eventsOf(run.send(full))).toMatchObject([refused]);
    const flapping = [full, probed(), full, timedOutProbe].flatMap((probe) =>
      eventsOf(run.send(probe)),
    );
    expect(flapping.filter(({ news }) => news.startsWith('database'))).toEqual([]);
    expect([...eventsOf(run.send(probed())), ...eventsOf(run.send(probed()))]).toContainEqual({
      level: 'warn',
      news: 'database.back',
      sentence: 'etcd accepts writes again. The database was full for 50s',
    });
    expect(eventsOf(run.send(probed()))).toEqual([]);
  });

  test('is logged without a duration if it was already full when e2d started', () => {
    const run = settledVoter().send(full);
    const eventsOf = eventCollector();
    eventsOf(run);
    expect([...eventsOf(run.send(probed())), ...eventsOf(run.send(probed()))]).toMatchObject([
      {
        news: 'database.back',
        sentence: expect.stringMatching(/was already full when e2d started/),
      },
    ]);
  });

  test('is logged with the history that e2d compacted to free space', () => {
    const run = leading().send(full);
    const eventsOf = eventCollector();
    eventsOf(run);
    expect(eventsOf(run.done('freeSpace', { kind: 'made', keptRevisions: 1_000 }))).toEqual([
      {
        level: 'warn',
        news: 'database.freed',
        rule: 'S14',
        sentence:
          'freed space in the database: the history was compacted except for the latest ' +
          '1000 revisions. Watchers that are further behind must list again',
      },
    ]);
  });

  test('is logged as an error if live data uses most of the quota, as it will recur', () => {
    const run = leading().send(full);
    const eventsOf = eventCollector();
    eventsOf(run);
    const room = { sizeBytes: 17e6, inUseBytes: 17e6, quotaBytes: 20e6 };
    expect(eventsOf(run.done('freeSpace', { kind: 'made', keptRevisions: 0, room }))).toMatchObject(
      [
        {
          level: 'error',
          news: 'database.freed',
          sentence: expect.stringMatching(
            /live data uses 16\.2 MiB of the 19\.1 MiB quota.*\. Run "e2d usage"/,
          ),
        },
      ],
    );
  });

  test('is logged once with the action that an operator must take', () => {
    const outcome = { kind: 'full', inUseBytes: 19_000_000, quotaBytes: 20_000_000 } as const;
    const run = leading().send(full);
    const eventsOf = eventCollector();
    eventsOf(run);
    expect(eventsOf(run.done('freeSpace', outcome))).toMatchObject([
      {
        ...refused,
        sentence: expect.stringMatching(/18\.1 MiB of the 19\.1 MiB quota is live data\. Add/),
      },
    ]);
    run.elapse('spaceRetry');
    expect(eventsOf(run.done('freeSpace', outcome))).toEqual([]);
  });
});

test('the restore after a clean shutdown is not logged as a loss', () => {
  const run = newMachine().send(storeRead(cleanShutdown)).done('awaitSilence', null);
  const sentence = expect.stringMatching(/^the cluster shut down cleanly at revision 90\. It will/);
  expect(eventCollector()(run)).toMatchObject([{ level: 'info', sentence }]);
});

test('S30: a node that stops before it could register warns that it backed up nothing', () => {
  const run = stoppedFounder()
    .elapse('registrationDeadline')
    .done('handOverLeadership', { moved: false });
  run.answersDiskChecks = false;
  run.done('stopEtcd', null);
  expect(eventCollector()(run)).toMatchObject([{ level: 'warn', rule: 'S30' }]);
});

test('a restored cluster logs the last revision that was restored', () => {
  const { snapshot } = settledVoter();
  const logged = (revision: number, more: object = {}) => {
    const id = '2026-11-21T10:00:00Z-000000000012-a1b2c3';
    const plan = { plan: { snapshot: { id, revision, sha256: '' } } };
    const own = { ...snapshot.context.identity, plan };
    const context = { ...snapshot.context, identity: own, ...more };
    const event = { type: 'xstate.done.actor.installSnapshot' };
    const step = { atMs: 0, snapshot: { ...snapshot, context }, event, effects: [] };
    return clusterEventReporter()(step as never).map((one) => `${one.level} ${one.sentence}`);
  };
  expect(logged(12)).toEqual([
    expect.stringContaining(
      '(revision 12, taken at 2026-11-21T10:00:00Z). Any later writes are not restored',
    ),
  ]);
  const shutDown = (more: object) => ({ storeOrigin: { shutdown: { revision: 40, ...more } } });
  expect(logged(40, shutDown({}))).toEqual([expect.stringMatching(/^info .* up to revision 40$/)]);
  const warning = [expect.stringMatching(/^warn .* are not restored$/)];
  expect(logged(12, shutDown({}))).toEqual(warning);
  const claimedBy = [{ nodeId: 'x', name: 'x', peerUrl: 'http://x:2380' }];
  expect(logged(40, shutDown({ claimedBy }))).toEqual(warning);
  expect(logged(40)).toEqual([
    expect.stringContaining(
      ' and the changes after it, up to revision 40. Any later writes are not restored',
    ),
  ]);
});
