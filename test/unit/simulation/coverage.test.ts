import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { CertificateReading } from '../../../machines/certificates/facts.ts';
import type { ChangeOutcome } from '../../../machines/membership/effects.ts';
import { electorateOf } from '../../../machines/quorum.ts';
import { rules } from '../../../machines/rules.ts';
import { firstStep, nextStep } from '../../../machines/runtime/step.ts';
import {
  Coverage,
  countMarks,
  guardNames,
  markedCharts,
  stateNames,
  transitionNames,
} from '../../../src/simulation/coverage.ts';
import { faultKinds } from '../../../src/simulation/faults.ts';
import {
  acknowledgedBootstrapRun,
  bound,
  callOff,
  coordinating,
  failing,
  mates,
} from '../../support/bound-to-go-back.ts';
import { identity, member, peer, settings, status } from '../../support/builders.ts';
import {
  ChartRun,
  launchedAlone,
  observed,
  prepared,
  probed,
  settledVoter,
} from '../../support/chart-run.ts';
import { failed, registeringAddress, undoingRestore } from '../../support/chart-walks.ts';
import { shutdownWalks } from '../../support/shutdown-walks.ts';

const silent = { code: 'unavailable', message: 'nobody answers' } as const;
const snapshots = { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null };
const stop = { type: 'operator.stop.requested' } as const;
const learner = status('a', { learner: true });
const list = [member('a', { learner: true }), member('b')];
const statuses = { ma: learner, mb: status('b') };

/** What no seed reaches: each walk leads over one or more of these transitions. */
const walks: Readonly<Record<string, () => ChartRun>> = {
  ...Object.fromEntries(Object.entries(shutdownWalks).map(([name, [walk]]) => [name, walk])),
  'a node of another size than its cluster is refused': () =>
    new ChartRun().done('prepare', prepared()).send(answer({ requiredSize: 5, lineage: 'l' })),
  'an operator ends a conflict of addresses': () =>
    new ChartRun()
      .done('prepare', prepared())
      .send(answer(null, ['ma', 'mb']))
      .send({ type: 'cluster.surveyed', atMs: 1, answer: { kind: 'silent' } }),
  'etcd says that it is of another cluster': () =>
    settledVoter().send(probed({ status: status('a', { clusterId: 'c2' }) })),
  'the port of a first launch is taken, and free again': () => {
    const run = launchedAlone();
    run.send({ type: 'etcd.exited', atMs: 0, reason: { kind: 'port-taken', sentence: 'taken' } });
    const { identity: written } = run.input('writeIdentity', 'takeLaunchBack');
    return run.done('writeIdentity', written, 'takeLaunchBack').elapse('obstructionPause');
  },
  'a learner is promoted by somebody else': () => learning().send(probed({ status: status('a') })),
  'a learner is a voter after all when its promotion has failed': () => {
    const run = learning();
    run.send(observed(0, { members: list, statuses }));
    run.send(observed(1_000, { members: list, statuses }));
    run.done('changeMembership', { kind: 'failed', fault: silent }, 'promote');
    return run.send(probed({ status: status('a') }));
  },
  'what a voter writes down about itself fails, and is tried again': () =>
    learning()
      .send(probed({ status: status('a') }))
      .fails('recordCluster')
      .elapse('settleRetry'),
  'a learner that has caught up is started anew, for its etcd does not serve': () =>
    unresponsiveLearner().done('stopEtcd', null, 'rouseEtcd'),
  'the etcd of such a learner does not end': () => unresponsiveLearner().fails('rouseEtcd'),
  'an operator calls off what a coordinator that is gone has left': () =>
    bound({ liveness: 'failed' }).send({ type: 'operator.restore.requested', order: callOff }),
  'an order to go back ends for a node that cannot follow, and what it left stays': () =>
    coordinating()
      .send(mates({ cannotGoBack: true }))
      .writes('withdrawProposal')
      .elapse('restoreRetry')
      .fails('discardStaged'),
  'what it left is removed': () => {
    const run = failing(1).send(mates());
    return run.done('discardStaged', null);
  },
  'and a plan for a cluster that does not run yet': () =>
    acknowledgedBootstrapRun().send({
      type: 'operator.restore.requested',
      order: { ...callOff, lineage: null },
    }),
  'and names another snapshot while a restore goes on, for an hour': () => {
    const peers = [peer('b', { data: 'lost' }), peer('c', { data: 'lost' })];
    return new ChartRun()
      .done('prepare', prepared({ store: 'snapshot' }))
      .send({ type: 'gossip.changed', atMs: 0, peers })
      .send({
        type: 'operator.restore.requested',
        order: { kind: 'approve', snapshotId: 's0', lineage: null },
      })
      .elapse('orderDeadline');
  },
  'a change log that has ended is replaced': () => replacing().elapse('replacementPause'),
  'another node leads before it is replaced': () =>
    replacing().send(probed({ status: status('a', { leaderId: 'mb' }) })),
  'the members change before it is replaced': () =>
    replacing().send(
      observed(1, {
        members: [member('a'), member('b')],
        statuses: { ma: status('a'), mb: status('b') },
      }),
    ),
  'a store is full': () =>
    settledVoter(settings('a', { snapshots }))
      .elapse('snapshotPause')
      .fails('takeSnapshot', 'E2D_STORE_FULL')
      .elapse('snapshotRetry')
      .done('thinStore', { atMs: 0, kept: 1, removed: 1, refusal: null }),
  'what a coordinator proposed it cannot restore itself': () => {
    const run = proposing().fails('stageSnapshot');
    const { identity: written } = run.input('writeIdentity', 'withdrawProposal');
    return run.done('writeIdentity', written, 'withdrawProposal');
  },
  'nor can it be withdrawn': () => proposing().fails('stageSnapshot').fails('withdrawProposal'),
  'a survivor makes way for the cluster that was built anew': () =>
    superseded().done('stopEtcd', null, 'stopOldEtcd'),
  'the etcd of a survivor that makes way does not end': () => superseded().fails('stopOldEtcd'),
  'the gossip key file holds another key': () => {
    const reading = { inFile: ['b'], inUse: ['a'], warnings: [], problem: null };
    const run = settledVoter().send({ type: 'gossipKeys.read', atMs: 0, reading });
    return run.done('useGossipKeys', null);
  },
  'certificates are renewed': () => reading({ due: ['peer'] }).done('renewCertificates', null),
  'renewal has to wait, and a restart comes first': () =>
    reading({ due: ['peer'] })
      .fails('renewCertificates')
      .send(probed({ linearizable: silent }))
      .elapse('obstructionRetry')
      .fails('renewCertificates')
      .send(read({ due: ['peer'], inFiles: 'y' }))
      .fails('renewCertificates')
      .send(probed()),
  'a renewal that waits is overtaken by other authorities': () =>
    reading({ due: ['peer'], inFiles: 'y' }).fails('renewCertificates'),
  'a change of the authority is followed': () =>
    reading({ rotation: { work: 'trust-both' } }).done('followRotation', null),
  'a change of the authority is obstructed': () =>
    reading({ rotation: { work: 'trust-both' } })
      .fails('followRotation')
      .send(read({})),
  'the turn to restart etcd is asked for in vain': () =>
    reading({ inFiles: 'y' }).fails('takeTurn').elapse('certificateRetry'),
  'the turn to restart etcd is refused': () =>
    reading({ inFiles: 'y' }).done('takeTurn', { kind: 'busy', holder: 'b' }),
  'etcd is restarted': () => restarted().send(probed()).done('yieldTurn', null),
  'the turn is not given back': () => restarted().send(probed()).fails('yieldTurn'),
  'etcd does not come back while its turn lasts': () => restarted().elapse('turnDeadline'),
  'nobody takes over before a restart': () => turning().fails('handOverBeforeRestart'),
  'it takes too long to hand over before a restart': () => turning().elapse('handOverDeadline'),
  'the turn is over before etcd is stopped': () =>
    turning().elapse('handOverDeadline').fails('endBeforeRestart'),
  'a member whose data differs from that of most joins anew': () =>
    differing().done('stopEtcd', null, 'endDifferingEtcd'),
  'its etcd does not end': () => differing().fails('endDifferingEtcd'),
  'a last snapshot is taken before quorum ends': () =>
    stoppingAlone().done('takeSnapshot', lastTaken, 'takeLastSnapshot'),
  'it fails': () => stoppingAlone().fails('takeLastSnapshot'),
  'it takes too long': () => stoppingAlone().elapse('lastSnapshotDeadline'),
  'a snapshot is taken before a rejoin': () =>
    rejoining().done('takeSnapshot', lastTaken, 'secureBeforeAdmission').fails('replaceMember'),
  'the snapshot before a rejoin fails': () => rejoining().fails('secureBeforeAdmission'),
  'the snapshot before a rejoin takes too long': () => rejoining().elapse('securingDeadline'),
  'the request for a new address fails': () =>
    registeringAddress().fails('registerAddress').elapse('changeRetry'),
  'the cluster cannot record a new address': () =>
    registeringAddress().done('changeMembership', failed, 'registerAddress'),
  'a new address cannot be written to disk': () =>
    registeringAddress()
      .done('changeMembership', admitted, 'registerAddress')
      .fails('rememberAddress'),
  'a node stops during a restore': () => proposing().send(stop),
  'a node stops while it undoes a restore': () => undoingRestore().send(stop),
  'a node stops just after its admission': () =>
    rejoining().elapse('securingDeadline').done('replaceMember', admitted).send(stop),
};

function rejoining(): ChartRun {
  return new ChartRun(settings('a', { snapshots })).done('prepare', prepared()).send(answer(null));
}

const lastTaken = { kind: 'taken', id: 's1', revision: 9, storedBytes: 1, atMs: 0 } as const;

function replacing(): ChartRun {
  const continuous = { ...snapshots, backupDelayMs: 5_000, fullIntervalMs: 86_400_000 };
  const run = settledVoter(settings('a', { snapshots: continuous })).elapse('snapshotPause');
  const electorate = electorateOf(run.context.observation?.members ?? []);
  const changes = {
    snapshotId: 's1',
    revision: 9,
    waits: false,
    ended: 'etcd compacted revisions',
  };
  return run
    .done('takeSnapshot', { ...lastTaken, electorate })
    .done('thinStore', { atMs: 0, kept: 1, removed: 0, refusal: null })
    .send({ type: 'changes.followed', atMs: 0, changes });
}

function stoppingAlone(): ChartRun {
  return settledVoter(settings('a', { snapshots })).send({ type: 'operator.stop.requested' });
}

/** The only node of a lost cluster restores what it has proposed to itself. */
function proposing(): ChartRun {
  const [own, required] = ['a', { requiredSize: 1 }] as const;
  const run = new ChartRun(settings(own, required));
  run.done('prepare', prepared({ identity: identity(own, required), store: 'snapshot' }));
  const choice = { id: 's1', sha256: '1'.repeat(64), revision: 9 };
  run.done('chooseSnapshot', { choice, passedOver: [] });
  const { identity: written } = run.input('writeIdentity', 'pinRestore');
  return run.done('writeIdentity', written, 'pinRestore');
}

function read(changes: Partial<CertificateReading>) {
  const nothing = { due: [], rotation: null, inFiles: 'x', inEtcd: 'x' };
  return { type: 'certificates.read', atMs: 0, reading: { ...nothing, ...changes } } as const;
}

function reading(changes: Partial<CertificateReading>): ChartRun {
  return settledVoter().send(read(changes));
}

function turning(): ChartRun {
  return reading({ inFiles: 'y' }).done('takeTurn', { kind: 'granted', leaseId: '1', untilMs: 9 });
}

function restarted(): ChartRun {
  return turning()
    .done('handOverLeadership', { moved: true }, 'handOverBeforeRestart')
    .done('stopEtcd', null, 'endBeforeRestart')
    .done('launchEtcd', { pid: 8 });
}

const admitted = {
  kind: 'done' as const,
  clusterId: 'c1',
  members: [member('b'), member('a', { name: '', learner: true, id: 'mnew' })],
  memberId: 'mnew',
} satisfies ChangeOutcome;

const caughtUp = {
  members: admitted.members,
  statuses: { mb: status('b', { leaderId: 'mb' }) },
  progress: { commit: 1_000, match: { mnew: 950 } },
};

function unresponsiveLearner(): ChartRun {
  const run = new ChartRun().done('prepare', prepared()).send(answer(null));
  run.done('replaceMember', admitted);
  const { identity: written } = run.input('writeIdentity', 'rememberAdmission');
  run.done('writeIdentity', written, 'rememberAdmission').done('launchEtcd', { pid: 7 });
  run.send(observed(0, caughtUp)).send(observed(400, caughtUp));
  return run;
}

/** Its cluster lost quorum, and was built anew from another node, which has let this one in. */
function superseded(): ChartRun {
  const run = settledVoter().send(probed({ linearizable: silent }));
  const parent = { lineage: 'l1', snapshotId: 's1', revision: 7, replaces: 'l1' };
  const record = { requiredSize: 3, lineage: 'l2', parent };
  const members = [member('b')];
  const rebuilt = { kind: 'answers', clusterId: 'c2', members, answering: ['mb'], record } as const;
  run.send({ type: 'cluster.surveyed', atMs: 0, answer: rebuilt });
  // Its etcd does not end at once, and is ended once there is a seat.
  run.fails('endReplacedEtcd');
  return run.done('addLearner', { ...admitted, clusterId: 'c2' });
}

function answer(record: { requiredSize: number; lineage: string } | null, answering = ['mb']) {
  const members = [member('a'), member('b')];
  const answers = { kind: 'answers', clusterId: 'c1', members, answering, record } as const;
  return { type: 'cluster.surveyed', atMs: 0, answer: answers } as const;
}

function differing(): ChartRun {
  return settledVoter().send(probed({ dataVerdict: { kind: 'differing', names: ['a'] } }));
}

function learning(): ChartRun {
  return new ChartRun()
    .done('prepare', prepared({ data: { kind: 'readable', member: null } }))
    .done('launchEtcd', { pid: 7 })
    .send(probed({ status: learner }));
}

/** What the walks reach, by the names of the page. */
function walked(): Coverage {
  const coverage = new Coverage();
  const machines = markedCharts(coverage);
  for (const walk of Object.values(walks)) {
    const run = walk();
    let { snapshot } = firstStep(run.context.settings, machines);
    for (const event of run.events)
      ({ snapshot } = nextStep(snapshot, event, countMarks(coverage)));
  }
  return coverage;
}

/** The second cell of each row of a table of the page, by its first. */
function rowsOf(title: string): ReadonlyMap<string, string> {
  const page = readFileSync('docs/simulation-coverage.md', 'utf8').replaceAll('\\|', '|');
  const section = page.split('\n## ').find((part) => part.startsWith(`${title}\n`)) ?? '';
  const rows = section
    .split('\n')
    .filter((line) => line.startsWith('| '))
    .slice(2);
  return new Map(
    rows.map((row) => {
      const [name = '', count = ''] = row.slice(2, -2).split(' | ');
      return [name.replaceAll('`', ''), count.trim()];
    }),
  );
}

/** The states and transitions that only the tests in test/unit/machines reach. */
const walkedByChartTests: readonly string[] = [
  'backup.active.snapshots.resting #0',
  'bootstrap-new.active #1',
  'clear-data.active.faltering #0',
  'control-store.active.following',
  'control-store.active.following #0',
  'control-store.active.following #1',
  'control-store.active.following #2',
  'control-store.active.left #0',
  'control-store.active.pausing',
  'control-store.active.pausing #0',
  'control-store.active.watching',
  'control-store.active.watching #0',
  'control-store.active.watching #3',
  'defrag.active.enough #1',
  'defrag.active.freeing #0',
  'defrag.active.full',
  'defrag.active.readmitting',
  'defrag.active.readmitting #0',
  'defrag.active.resting #1',
  'defrag.active.shutOut',
  'defrag.active.shutOut #0',
  'defrag.active.shutOut #1',
  'join.active.capped',
  'join.active.capped #0',
  'join.active.deferring #0',
  'join.active.requesting #1',
  'k8s-endpoints.active.pausing #0',
  'member #2',
  'member.active.etcd.launching #1',
  'member.active.etcd.up.starting #1',
  'member.active.quorum.lost #1',
  'member.active.quorum.lost #2',
  'member.active.quorum.lost #7',
  'member.active.quorum.lost #8',
  'member.active.quorum.unknown #6',
  'member.active.standing.moved',
  'member.active.standing.moved #0',
  'member.active.standing.moving',
  'member.active.standing.moving #0',
  'member.active.standing.voting #7',
  'member.active.standing.waitingToPromote #0',
  'member.active.succession.disputed #3',
  'member.active.succession.heard #2',
  'node.active.deciding #3',
  'node.active.deciding.awaitingOperator.asking #0',
  'node.active.deciding.awaitingOperator.besideRival',
  'node.active.deciding.awaitingOperator.besideRival #0',
  'node.active.deciding.awaitingOperator.besideRival #1',
  'node.active.deciding.comparing',
  'node.active.deciding.comparing #0',
  'node.active.deciding.comparing #1',
  'node.active.deciding.contradicted',
  'node.active.deciding.contradicted #0',
  'node.active.deciding.contradicted #1',
  'node.active.deciding.presuming #0',
  'node.active.deciding.presuming #2',
  'node.active.deciding.presuming #3',
  'node.active.deciding.surveying #4',
  'node.active.deciding.surveying #6',
  'node.active.restoringFromSnapshot #3',
  'node.active.restoringFromSnapshot #5',
  'node.active.running #0',
  'node.active.running #2',
  'node.active.running #4',
  'node.active.running #5',
  'node.active.running #8',
  'node.active.takingBack #0',
  'node.awaitingDisk',
  'node.awaitingDisk #0',
  'node.awaitingDisk #1',
  'node.preparing #3',
  'register-address.active.asking #1',
  'register-address.active.refused',
  'register-address.active.refused #0',
  'register-address.active.remembering #0',
  'restore-from-snapshot.active.agreeing #2',
  'restore-from-snapshot.active.beginning #0',
  'restore-from-snapshot.active.beginning #1',
  'restore-from-snapshot.active.equipping',
  'restore-from-snapshot.active.equipping #4',
  'restore-from-snapshot.active.equipping #6',
  'restore-from-snapshot.active.equipping #7',
  'restore-from-snapshot.active.forgetting',
  'restore-from-snapshot.active.forgetting #0',
  'restore-from-snapshot.active.forgetting #1',
  'restore-from-snapshot.active.installing #1',
  'restore-from-snapshot.active.securing #0',
  'restore-from-snapshot.active.staging #0',
  'restore-from-snapshot.active.staging #2',
  'restore-requests.active.pausing #0',
  'rolling-restart #4',
  'rolling-restart.active.lowering',
  'rolling-restart.active.lowering #0',
  'rolling-restart.active.lowering #1',
  'rolling-restart.active.lowering #2',
  'rolling-restart.active.proving #2',
  'rolling-restart.active.resuming #0',
  'rolling-restart.active.watching #3',
  'shutdown.active.choosing #0',
  'shutdown.active.departing',
  'shutdown.active.departing #0',
  'shutdown.active.departing #1',
  'shutdown.active.departing #2',
  'shutdown.active.hurrying.takingBack.looking #0',
  'shutdown.active.hurrying.takingBack.writing',
  'shutdown.active.hurrying.takingBack.writing #0',
  'shutdown.active.staying #0',
  'shutdown.active.stoppingEtcd #0',
  'shutdown.active.takingBack',
  'shutdown.active.takingBack.looking',
  'shutdown.active.takingBack.looking #0',
  'shutdown.active.takingBack.looking #1',
  'shutdown.active.takingBack.writing',
  'shutdown.active.takingBack.writing #0',
  'undo-restore #0',
  'undo-restore.active.ending #0',
  'undo-restore.active.ending #1',
  'undo-restore.active.moving',
  'undo-restore.active.moving #0',
  'undo-restore.active.moving #1',
];

/** This chart ends in the step that starts it, so the supervisor never has to stop it. */
const unreachable = 'restart-existing.active #0 chart.stopped → restart-existing.inactive';

const howTo = 'npm run simulate -- --seeds 450 --coverage docs/simulation-coverage.md';

describe('the page of what the simulation reaches', () => {
  test.each([
    ['States', stateNames()],
    ['Transitions', transitionNames()],
    ['Guards', guardNames()],
    ['Rules', Object.keys(rules)],
    ['Faults', [...faultKinds]],
  ])(`%s are those of the chart; if not: ${howTo}`, (title, names) => {
    expect([...rowsOf(title).keys()]).toEqual(names);
  });

  test('every kind of fault was injected', () => {
    expect([...rowsOf('Faults')].filter(([, count]) => !(Number(count) > 0))).toEqual([]);
  });

  test.each(['States', 'Transitions'])(
    '%s are all reached: by seeds, by hand or by a walk',
    (title) => {
      const reached = title === 'States' ? walked().states : walked().transitions;
      const missed = [...rowsOf(title)].filter(
        ([name, count]) =>
          !(Number(count) > 0) &&
          count !== 'by hand' &&
          name !== unreachable &&
          !reached.has(name) &&
          !walkedByChartTests.includes(name.split(' ', 2).join(' ')),
      );
      expect(missed).toEqual([]);
    },
  );

  test('most transitions are taken by seeds', () => {
    const rows = [...rowsOf('Transitions').values()];
    const bySeeds = rows.filter((count) => Number(count) > 0).length;
    expect(bySeeds / rows.length).toBeGreaterThan(0.5);
  });
});
