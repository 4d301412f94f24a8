import type { CertificateReading } from '../../../../machines/certificates/facts.ts';
import type { ChangeOutcome } from '../../../../machines/membership/effects.ts';
import { votersKeyOf } from '../../../../machines/quorum.ts';
import { autoScalingWalks } from '../../../support/auto-scaling-walks.ts';
import { backupOnlyWalks } from '../../../support/backup-only-walks.ts';
import { backupWalks, seesCopy } from '../../../support/backup-walks.ts';
import {
  acknowledgedBootstrapRun,
  acknowledgedRollbackRun,
  callOff,
  coordinatingRun,
  failedStagingRun,
  peersGossip,
} from '../../../support/bound-to-go-back.ts';
import { hostCheck, identity, member, peer, settings, status } from '../../../support/builders.ts';
import {
  ChartRun,
  launchedSingleNode,
  observed,
  prepared,
  probed,
  settledVoter,
} from '../../../support/chart-run.ts';
import { failed, registeringAddress, undoingRestore } from '../../../support/chart-walks.ts';
import { installedEtcdWalks } from '../../../support/installed-etcd-walks.ts';
import { newMachine, shutdownScenarios, storeRead } from '../../../support/shutdown-walks.ts';
import { writerWalks } from '../../../support/writer-walks.ts';
import { pathWalks } from './path-walks.ts';
import { rareWalks } from './rare-walks.ts';
import { runningWalks } from './running-walks.ts';
import { splitBrainWalks } from './split-brain-walks.ts';
import { exited, snapshots, unavailableError } from './walk-facts.ts';

const stop = { type: 'operator.stop.requested' } as const;
const learner = status('a', { learner: true });
const list = [member('a', { learner: true }), member('b')];
const statuses = { ma: learner, mb: status('b') };
const forceStop = { type: 'operator.hurry.requested' } as const;
const killed = exited('killed');
const voters = [member('a'), member('b'), member('c')];

/** Walks over transitions that no seed takes, each with the state that it ends in. */
export const checkedWalks: Readonly<Record<string, readonly [() => ChartRun, string]>> = {
  ...backupOnlyWalks,
  ...rareWalks,
  ...splitBrainWalks,
  'etcd exits while a rollback chooses its snapshot': [
    () => rollingBack().send(killed),
    'restoringFromSnapshot.faltering',
  ],
  'etcd exits while the coordinator of a rollback stages its snapshot': [
    () => {
      const choice = { id: 's1', sha256: '1'.repeat(64), revision: 9 };
      const run = rollingBack().done('chooseSnapshot', { choice, passedOver: [] });
      return run
        .done('vouchForOrder', { planId: run.input('vouchForOrder').plan.id })
        .writes('pinRestore')
        .send(killed);
    },
    'restoringFromSnapshot.withdrawing',
  ],
  'a restore cannot confirm that the cluster is lost': [
    () => {
      const run = proposing();
      const planId = run.input('stageSnapshot').plan.id;
      return run.done('stageSnapshot', { planId }).fails('confirmLoss');
    },
    'restoringFromSnapshot.withdrawing',
  ],
  'a node has lost the data that it had committed to recover from': [
    () => {
      const { plan } = proposing().input('stageSnapshot');
      const ofOwnData = { ...plan, snapshot: { ...plan.snapshot, id: 'data-of-ma' } };
      const bound = identity('a', {
        requiredSize: 1,
        plan: { stage: 'committed', plan: ofOwnData },
      });
      return new ChartRun(settings('a', { requiredSize: 1 }))
        .done('prepare', prepared({ identity: bound, store: 'snapshot' }))
        .fails('stageSnapshot', 'E2D_RESTORE_COPY_GONE');
    },
    'restoringFromSnapshot.withdrawing',
  ],
  'the disk check after a second signal takes too long': [
    () => killedFirstLaunch().elapse('leaveDeadline'),
    'stopped',
  ],
  'a member without quorum restarts for new CAs without the lock': [
    () =>
      settledVoter()
        .send(probed({ linearizable: unavailableError }))
        .send(read({ inFiles: 'y' }))
        .elapse('cutOffPause')
        .elapse('handOverDeadline')
        .done('stopEtcd', null, 'endBeforeRestart'),
    'etcd.launching',
  ],
  'the disk check after a second signal fails': [
    () => killedFirstLaunch().fails('surveyHost'),
    'stopped',
  ],
  'that check finds data': [
    () => killedFirstLaunch().looks(hostCheck({ data: { kind: 'readable', member: null } })),
    'stopped',
  ],
  'the cloud provider cannot report whether missing machines are gone': [
    () => newMachine().send(storeRead(null)).fails('awaitMachinesGone'),
    'deciding.presuming',
  ],
  'etcd exits while the nodes download the version for a copy': [
    () => requestCopy(settledVoter()).send(killed),
    'restoringFromSnapshot.faltering',
  ],
  'etcd exits during that download, after an abandoned rebuild': [
    () => requestCopy(afterAbandonedRebuild()).send(killed),
    'restoringFromSnapshot.faltering',
  ],
  'etcd cannot be watched during that download': [
    () => requestCopy(settledVoter()).fails('watchServingEtcd'),
    'restoringFromSnapshot.equipping',
  ],
  'the download of the version for a copy fails': [
    () => requestCopy(settledVoter()).fails('fetchForCopy'),
    'restoringFromSnapshot.faltering',
  ],
  'etcd exits while a rebuild chooses its snapshot': [
    () => rebuilding().send(killed),
    'restoringFromSnapshot.choosing',
  ],
  'etcd exits while a rebuild waits for another coordinator to cancel its plan': [
    () => {
      const proposal = { nonce: 'n', nodeIds: [peer('b').nodeId] };
      const peers = [peer('b', { plan: { id: 'p2', stage: 'acknowledged', proposal } })];
      return stagedRebuild()
        .send({ type: 'gossip.changed', atMs: 0, peers })
        .done('confirmLoss', null)
        .send(killed);
    },
    'restoringFromSnapshot.agreeing',
  ],
  'the old cluster has quorum again when its replacement is launched': [
    () =>
      installingRebuild()
        .done('installSnapshot', { movedTo: 'member.x' })
        .fails('launchEtcd', 'E2D_DATA_AT_STAKE'),
    'takingBack',
  ],
  'the update of a peer URL fails': [
    () => {
      const members = [member('a', { peerUrls: ['http://localhost:2380'] })];
      return settledVoter()
        .send(observed(0, { members, statuses: { ma: status('a') } }))
        .fails('move');
    },
    'standing.moved',
  ],
  'e2d stalls while etcd is unresponsive': [
    () => {
      const timeout = { code: 'deadline', message: 'no answer in time' };
      return settledVoter()
        .send(probed({ status: timeout, linearizable: timeout, serializable: timeout }))
        .send({ type: 'loop.delayed', atMs: 0, delayMs: 5_000 });
    },
    'pulse.silent',
  ],
  'a known rival cluster returns while this one has no quorum': [
    () => {
      const rival = { clusterId: 'c2', lineage: 'l2', parentLineage: 'l1' };
      return settledVoter(settings(), { withstood: ['l2'] })
        .send(observed(0, { members: voters, statuses: { ma: status('a') } }))
        .send(probed({ linearizable: unavailableError }))
        .send(peersGossip(rival, { liveness: 'failed' }));
    },
    'succession.contested',
  ],
  'writes are found blocked during the pause between defragmentations': [
    () => {
      const fragmented = status('a', { dbSizeBytes: 900_000_000, dbSizeInUseBytes: 100_000_000 });
      const all = { ma: fragmented, mb: status('b'), mc: status('c') };
      return settledVoter(settings('a', { defragMaxStallMs: 30_000 }))
        .send(peersGossip())
        .send(observed(0, { members: voters, statuses: all }))
        .fails('weighDefragmentation')
        .send(probed({ alarms: ['shut-out'] }));
    },
    'space.shutOut',
  ],
  'an operator frees space in a full database': [
    () =>
      settledVoter()
        .send(probed({ alarms: ['nospace'] }))
        .done('freeSpace', { kind: 'full', inUseBytes: 15, quotaBytes: 16 })
        .send(probed())
        .elapse('spaceRetry'),
    'space.enough',
  ],
  'blocked writes cannot be allowed again': [
    () =>
      settledVoter()
        .send(probed({ alarms: ['shut-out'] }))
        .elapse('defragHearsay')
        .fails('readmitClients'),
    'space.pausing',
  ],
  'the observer of the control files fails': [
    () => watchingControlFiles().fails('observeControl'),
    'failed',
  ],
  'another node takes over the control files': [
    () => watchingControlFiles().send(probed({ status: status('a', { leaderId: 'mb' }) })),
    'controlStore.left',
  ],
  'undoing a first launch takes too long during a stop': [
    () => stoppingFirstLaunch().done('stopEtcd', null).elapse('leaveDeadline'),
    'stopping.leavingGossip',
  ],
  'the disk check before that fails': [
    () => {
      const run = stoppingFirstLaunch();
      run.answersDiskChecks = false;
      return run.done('stopEtcd', null).fails('surveyHost');
    },
    'stopping.leavingGossip',
  ],
  'a first launch cannot be undone during a stop': [
    () => stoppingFirstLaunch().done('stopEtcd', null).fails('takeLaunchBack'),
    'stopping.leavingGossip',
  ],
  'a first launch cannot be undone after a second signal': [
    () =>
      stoppingFirstLaunch()
        .send(forceStop)
        .done('stopEtcd', null, 'killEtcd')
        .fails('takeLaunchBack'),
    'stopped',
  ],
  'a second signal arrives while a launch is written to disk': [
    () =>
      new ChartRun(settings('a', { requiredSize: 1, keepEtcdOnExit: true }))
        .done('prepare', prepared({ identity: identity('a', { requiredSize: 1 }) }))
        .writes('writeIdentity')
        .writes('writeIdentity')
        .send(stop)
        .send(forceStop),
    'stopping.hurrying.killingEtcd',
  ],
};

/** All walks. Together they take every transition, so that coverage does not depend on a seed. */
export const walks: Readonly<Record<string, () => ChartRun>> = {
  ...pathWalks,
  ...runningWalks,
  ...autoScalingWalks,
  ...installedEtcdWalks,
  ...writerWalks,
  ...Object.fromEntries(Object.entries(backupWalks).map(([name, [walk]]) => [name, walk])),
  ...Object.fromEntries(
    Object.entries({ ...shutdownScenarios, ...checkedWalks }).map(([name, [walk]]) => [name, walk]),
  ),
  'a damaged leader gives up leadership': () => {
    const leading = (name: string) => status(name, { leaderId: 'ma' });
    const all = { ma: leading('a'), mb: leading('b'), mc: leading('c') };
    return settledVoter()
      .send(observed(0, { members: voters, statuses: all }))
      .send(probed({ status: all.ma, isDamaged: true }))
      .fails('giveUpLeadership')
      .elapse('refusalRetry');
  },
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
    const run = launchedSingleNode();
    run.send({ type: 'etcd.exited', atMs: 0, reason: { kind: 'port-taken', sentence: 'taken' } });
    const { identity: written } = run.input('writeIdentity', 'takeLaunchBack');
    return run.done('writeIdentity', written, 'takeLaunchBack').elapse('obstructionPause');
  },
  'a learner is promoted by somebody else': () => learning().send(probed({ status: status('a') })),
  'a learner is a voter after all when its promotion has failed': () => {
    const run = learning();
    run.send(observed(0, { members: list, statuses }));
    run.send(observed(1_000, { members: list, statuses }));
    run.done('changeMembership', { kind: 'failed', fault: unavailableError }, 'promote');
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
  'a learner is restarted because no voter confirms its leader': () =>
    strandedLearner().done('stopEtcd', null, 'stopStrandedLearner'),
  'the etcd of a stranded learner does not stop': () =>
    strandedLearner().fails('stopStrandedLearner'),
  'an operator calls off what a coordinator that is gone has left': () =>
    acknowledgedRollbackRun({ liveness: 'failed' }).send({
      type: 'operator.restore.requested',
      order: callOff,
    }),
  'an order to go back ends for a node that cannot follow, and what it left stays': () =>
    coordinatingRun()
      .send(peersGossip({ cannotGoBack: true }))
      .writes('withdrawProposal')
      .elapse('restoreRetry')
      .fails('discardStaged'),
  'what it left is removed': () => {
    const run = failedStagingRun(1).send(peersGossip());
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
  'a restore test lets earlier lineages expire': () =>
    settledVoter(settings('a', { snapshots: { ...snapshots, verifyIntervalMs: 60_000 } }))
      .elapse('proofPause')
      .done('readProofs', { latest: null, ageMs: null, newestId: 's1' })
      .done('proveSnapshot', {
        snapshotId: 's1',
        outcome: 'proven',
        sentence: 'It passed.',
        provenAt: '2026-01-01T00:00:00Z',
        rtoMs: 10,
        ancestorsMayExpire: true,
      })
      .done('thinStore', { atMs: 0, kept: 1, removed: 1, refusal: null }),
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
  'an original records that it is alive': () =>
    seesCopy().elapse('aliveConfirmation').done('recordAlive', null),
  'it cannot record that': () => seesCopy().elapse('aliveConfirmation').fails('recordAlive'),
  'another node has recorded that': () => seesCopy().send(probed()),
  'the gossip key file holds another key': () => {
    const reading = { inFile: ['b'], inUse: ['a'], warnings: [], problem: null };
    const run = settledVoter().send({ type: 'gossipKeys.read', atMs: 0, reading });
    return run.done('useGossipKeys', null);
  },
  'certificates are renewed': () => reading({ due: ['peer'] }).done('renewCertificates', null),
  'renewal has to wait, and a restart comes first': () =>
    reading({ due: ['peer'] })
      .fails('renewCertificates')
      .send(probed({ linearizable: unavailableError }))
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
  'the restart is no longer needed when the lock is granted': () =>
    reading({ inFiles: 'y' })
      .send(read({}))
      .done('takeTurn', { kind: 'granted', leaseId: '1', untilMs: 9 }),
  'etcd is restarted': () => restarted().send(probed()).done('yieldTurn', null),
  'the turn is not given back': () => restarted().send(probed()).fails('yieldTurn'),
  'etcd does not come back while its turn lasts': () => restarted().elapse('turnDeadline'),
  'nobody takes over before a restart': () => holdingLock().fails('handOverBeforeRestart'),
  'it takes too long to hand over before a restart': () => holdingLock().elapse('handOverDeadline'),
  'the turn is over before etcd is stopped': () =>
    holdingLock().elapse('handOverDeadline').fails('endBeforeRestart'),
  'a member whose data differs from that of most joins anew': () =>
    differing().done('stopEtcd', null, 'endDifferingEtcd'),
  'its etcd does not end': () => differing().fails('endDifferingEtcd'),
  'a last snapshot is taken before quorum ends': () =>
    stoppingAlone().done('takeSnapshot', finalSnapshot, 'takeLastSnapshot'),
  'it fails': () => stoppingAlone().fails('takeLastSnapshot'),
  'it takes too long': () => stoppingAlone().elapse('lastSnapshotDeadline'),
  'a snapshot is taken before a rejoin': () =>
    rejoining().done('takeSnapshot', finalSnapshot, 'secureBeforeAdmission').fails('replaceMember'),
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

const finalSnapshot = { kind: 'taken', id: 's1', revision: 9, storedBytes: 1, atMs: 0 } as const;

function replacing(): ChartRun {
  const continuous = { ...snapshots, backupDelayMs: 5_000, fullIntervalMs: 86_400_000 };
  const run = settledVoter(settings('a', { snapshots: continuous })).elapse('snapshotPause');
  const electorate = votersKeyOf(run.context.observation?.members ?? []);
  const changes = {
    snapshotId: 's1',
    revision: 9,
    waits: false,
    ended: 'etcd compacted revisions',
  };
  return run
    .done('takeSnapshot', { ...finalSnapshot, electorate })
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

function holdingLock(): ChartRun {
  return reading({ inFiles: 'y' }).done('takeTurn', { kind: 'granted', leaseId: '1', untilMs: 9 });
}

function restarted(): ChartRun {
  return holdingLock()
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

function strandedLearner(): ChartRun {
  const unlisted = { type: 'members.unlisted', fault: unavailableError, statuses: {} } as const;
  return learning()
    .send({ ...unlisted, atMs: 0 })
    .send({ ...unlisted, atMs: 15_000 });
}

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
  const run = settledVoter().send(probed({ linearizable: unavailableError }));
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

/** An operator asks to copy all keys into a cluster of another etcd version. */
function requestCopy(run: ChartRun): ChartRun {
  const order = { kind: 'goBack', snapshotId: null, lineage: 'l1', etcdVersion: '3.4.23' } as const;
  return run
    .send(peersGossip({ copiesKeys: true }, { copiesKeys: true }))
    .send({ type: 'operator.restore.requested', order });
}

function rebuilding(): ChartRun {
  const order = { kind: 'rebuild', snapshotId: null, lineage: 'l1' } as const;
  return settledVoter()
    .send(probed({ linearizable: unavailableError }))
    .send({ type: 'operator.restore.requested', order });
}

/** The rebuild has staged its data, and checks again that the cluster is lost. */
function stagedRebuild(): ChartRun {
  const choice = { id: 's1', sha256: '1'.repeat(64), revision: 9 };
  const run = rebuilding()
    .done('chooseSnapshot', { choice, passedOver: [] })
    .writes('pinRestore')
    .elapse('hearsay')
    .done('confirmLoss', null);
  return run.done('stageSnapshot', { planId: run.input('stageSnapshot').plan.id });
}

function installingRebuild(): ChartRun {
  return stagedRebuild()
    .done('confirmLoss', null)
    .writes('pinRestore')
    .writes('pinRestore')
    .done('stopEtcd', null, 'stopReplacedEtcd');
}

/** The cluster accepted writes before the rebuild was installed, so its old data runs again. */
function afterAbandonedRebuild(): ChartRun {
  return installingRebuild()
    .fails('installSnapshot', 'E2D_DATA_AT_STAKE')
    .done('takeDataBack', identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' }))
    .done('launchEtcd', { pid: 8 })
    .send(probed());
}

function watchingControlFiles(): ChartRun {
  return settledVoter(settings('a', { snapshots: { ...snapshots, controlStore: true } }));
}

/** The node is stopping an etcd that has never answered and has written no data. */
function stoppingFirstLaunch(): ChartRun {
  const run = launchedSingleNode();
  run.host = hostCheck();
  return run.send(stop).done('handOverLeadership', { moved: false });
}

function killedFirstLaunch(): ChartRun {
  const run = stoppingFirstLaunch().send(forceStop);
  run.answersDiskChecks = false;
  return run.done('stopEtcd', null, 'killEtcd');
}

function rollingBack(): ChartRun {
  const order = { kind: 'goBack', snapshotId: 's1', lineage: 'l1' } as const;
  return settledVoter()
    .send(peersGossip())
    .send({ type: 'operator.restore.requested', order })
    .done('takeSnapshot', finalSnapshot, 'secureBeforeRestore');
}
