import type { Identity } from '../../../../machines/facts.ts';
import type { NodeSettings } from '../../../../machines/node/settings.ts';
import { votersKeyOf } from '../../../../machines/quorum.ts';
import { settingsHash } from '../../../../machines/rolling-restart/next-settings.ts';
import { peersGossip } from '../../../support/bound-to-go-back.ts';
import {
  evidence,
  identity,
  member,
  settings,
  status,
  statuses,
} from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';
import { admitted, clusterProbed } from '../../../support/chart-walks.ts';
import { capped, exited, noQuorum, snapshots, taken, unavailableError } from './walk-facts.ts';

const members = [member('a'), member('b'), member('c')];
const allAnswer = observed(0, { members, statuses: statuses('a', 'b', 'c') });
const leadershipMoves = probed({ status: status('a', { leaderId: 'mb' }) });
const stop = { type: 'operator.stop.requested' } as const;
const forceStop = { type: 'operator.hurry.requested' } as const;
const changed = { ...admitted, members, memberId: 'ma' };
const pruned = { atMs: 0, kept: 1, removed: 0, refusal: null };
const wantedFlags = { flags: { 'max-txn-ops': '256' }, version: null };
const fragmented = { memberId: 'ma', name: 'a', sizeBytes: 900_000_000, inUseBytes: 100_000_000 };

const memberWalks = {
  'etcd starts without quorum': () =>
    launched()
      .send({ type: 'cluster.surveyed', atMs: 0, answer: { kind: 'silent' } })
      .send(noQuorum)
      .send({ type: 'cluster.surveyed', atMs: 0, answer: { kind: 'silent' } })
      .send({ type: 'members.unlisted', atMs: 0, fault: unavailableError, statuses: {} })
      .send({ type: 'loop.delayed', atMs: 0, delayMs: 1_000 }),
  'etcd starts after its cluster was replaced': () => {
    const parent = { lineage: 'l1', snapshotId: 's1', revision: 7, replaces: 'l1' };
    const { answer, ...event } = clusterProbed();
    const record = { ...answer.record, lineage: 'l2', parent };
    return launched().send({ ...event, answer: { ...answer, clusterId: 'c2', record } });
  },
  'etcd rejects the requested flags': () =>
    launched({ wantedSettings: wantedFlags }).send(exited('bad-flags')),
  'the disk of etcd is full': () => settledVoter().send(exited('disk-full')),
  'etcd fails a read, and serves again': () =>
    settledVoter()
      .send(probed({ serializable: unavailableError }))
      .send(probed()),
  'an unresponsive etcd is not hung': () =>
    launched()
      .elapse('hangTimeout')
      .done('endHungEtcd', { spared: 'it is writing to disk' })
      .elapse('hangTimeout')
      .fails('endHungEtcd'),
  'a learner is promoted': () => {
    const learner = status('a', { learner: true, leaderId: 'mb' });
    const caughtUp = {
      members: [member('a', { learner: true }), member('b')],
      statuses: { ma: learner, mb: status('b', { leaderId: 'mb' }) },
      progress: { commit: 1_000, match: { ma: 1_000 } },
    };
    return launched()
      .send(probed({ status: learner }))
      .send(observed(0, caughtUp))
      .send(observed(1_000, caughtUp))
      .done('changeMembership', changed, 'promote')
      .send(probed());
  },
  'a voter loses quorum while it saves its identity': () =>
    launched({ lineage: null })
      .send(probed())
      .done('recordCluster', { lineage: 'l1', requiredSize: 3 })
      .send(noQuorum)
      .writes('rememberIdentity'),
  'a stop ends etcd': () =>
    settledVoter().send(stop).done('handOverLeadership', { moved: true }).done('stopEtcd', null),
  'a second signal kills etcd': () =>
    settledVoter().send(stop).send(forceStop).done('stopEtcd', null, 'killEtcd'),
  'a second signal keeps etcd running': () =>
    settledVoter(settings('a', { keepEtcdOnExit: true }))
      .send(stop)
      .send(forceStop),
};

const membershipWalks = {
  'a dead member is removed': () => removalDue().done('changeMembership', changed, 'remove'),
  'a removal fails after its snapshot': () =>
    removalDue({ snapshots }).done('takeSnapshot', taken, 'secureBeforeRemoval').fails('remove'),
  'a removal reaches the hourly cap': () =>
    removalDue().done('changeMembership', capped, 'remove').elapse('capRetry'),
  'a member leaves on request': () => leaving('c'),
  'a member leaves on request, after a snapshot': () => leaving('c', { snapshots }),
  'the leader leaves on request': () =>
    leaving('a')
      .fails('handOverBeforeLeaving')
      .elapse('membershipCooldown')
      .done('handOverLeadership', { moved: true }, 'handOverBeforeLeaving'),
  'all members run with the requested settings': () => {
    const upToDate = { settingsMark: settingsHash(wantedFlags, null) };
    return settledVoter(settings(), { wantedSettings: wantedFlags })
      .send(peersGossip(upToDate, upToDate))
      .send(allAnswer)
      .fails('concludeSettings')
      .elapse('membershipCooldown')
      .done('concludeSettings', null);
  },
};

const backupWalks = {
  'a follower takes snapshots while the leader has no e2d': () =>
    standingIn().elapse('standInPause'),
  'that follower becomes the leader': () => standingIn().send(probed()),
  'an idle cluster takes a snapshot only when its voters change': () =>
    backingUp()
      .send(allAnswer)
      .elapse('snapshotPause')
      .done('takeSnapshot', { ...taken, revision: 900, electorate: votersKeyOf(members) })
      .done('thinStore', pruned)
      .elapse('snapshotPause')
      .send(observed(1, { members: members.slice(0, 2), statuses: statuses('a', 'b') }))
      .done('takeSnapshot', { ...taken, id: 's2' }),
  'snapshots fail until quorum is lost': () =>
    backingUp()
      .elapse('snapshotPause')
      .fails('takeSnapshot')
      .elapse('snapshotRetry')
      .fails('takeSnapshot')
      .send(noQuorum),
  'a restore test is due': () =>
    testingRestore().done('proveSnapshot', {
      snapshotId: 's1',
      outcome: 'proven',
      sentence: 'restored',
      provenAt: '2026-01-01T00:00:00Z',
      rtoMs: 1_000,
    }),
  'a late restore test skips the pause': () =>
    backingUp({ verifyIntervalMs: 3_600_000 })
      .elapse('snapshotPause')
      .done('takeSnapshot', taken)
      .send(probed({ restoreTestIsLate: true }))
      .done('readProofs', { latest: null, ageMs: null, newestId: 's1' }),
  'restore tests fail until quorum is lost': () =>
    testingRestore()
      .fails('proveSnapshot')
      .elapse('proofPause')
      .fails('readProofs')
      .elapse('proofPause')
      .done('readProofs', { latest: null, ageMs: 0, newestId: 's1' })
      .send(noQuorum)
      .elapse('proofPause'),
  'an upload of changes is retried': () => {
    const changes = { snapshotId: 's1', revision: 10, waits: true, ended: null };
    return backingUp({ backupDelayMs: 5_000, fullIntervalMs: 86_400_000 })
      .elapse('snapshotPause')
      .done('takeSnapshot', taken)
      .send({ type: 'changes.followed', atMs: 0, changes })
      .fails('storeChanges')
      .elapse('changesRetry')
      .done('storeChanges', { snapshotId: 's1', revision: 10, atMs: 0 });
  },
};

const maintenanceWalks = {
  'the snapshot before an upgrade is retried': () => {
    const version = '3.6.15';
    const size = { lineage: 'l1', requiredSize: 3, wantedSettings: { flags: {}, version } };
    const others = { settingsMark: '0', etcdFetched: version };
    return backingUp()
      .send(peersGossip(others, others))
      .send(allAnswer)
      .send(probed({ size }))
      .done('recordCluster', size)
      .writes('rememberIdentity')
      .done('fetchEtcd', version)
      .send(leadershipMoves)
      .send(observed(1, { members, statuses: followingB() }))
      .fails('secureBeforeUpgrade')
      .elapse('certificateRetry')
      .done('takeSnapshot', taken, 'secureBeforeUpgrade');
  },
  'a database is defragmented': () => estimating(1_000).done('defragment', { members: [] }),
  'a defragmentation fails': () => estimating(1_000).fails('defragment'),
  'a defragmentation would take too long': () => estimating(60_000),
  'a member adds its HTTPS peer URL': () => {
    const peerUrls = ['http://a:2380', 'https://a:2380'];
    const run = settledVoter(settings('a', { peerUrls })).send(allAnswer);
    const saveListing = () => run.done('rememberListing', run.input('rememberListing'));
    const listed = [member('a', { peerUrls }), ...members.slice(1)];
    return saveListing()
      .fails('relist')
      .elapse('relistRetry')
      .done('changeMembership', changed, 'relist')
      .elapse('relistRetry')
      .done('changeMembership', changed, 'relist')
      .send(observed(1, { members: listed, statuses: statuses('a', 'b', 'c') }));
  },
  'endpoints are published until quorum is lost': () =>
    publishing()
      .done('publishEndpoints', null)
      .send(observed(1, { members, statuses: statuses('a', 'b') }))
      .send(noQuorum),
  'endpoints cannot be published': () => publishing().fails('publishEndpoints'),
};

/** Walks of a node whose etcd runs. */
export const runningWalks: Readonly<Record<string, () => ChartRun>> = {
  ...memberWalks,
  ...membershipWalks,
  ...backupWalks,
  ...maintenanceWalks,
};

/** Member c has been dead for the whole timeout. */
export function removalDue(changes: Partial<NodeSettings> = {}): ChartRun {
  const run = settledVoter(settings('a', changes));
  run.send({ type: 'gossip.changed', atMs: 0, peers: evidence().peers });
  for (let atMs = 0; atMs <= 60_000; atMs += 4_000) run.send(observed(atMs, evidence()));
  return run;
}

/** A member whose etcd was launched on its data, and has not answered yet. */
function launched(changes: Partial<Identity> = {}): ChartRun {
  const own = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1', ...changes });
  return new ChartRun()
    .done('prepare', prepared({ identity: own, data: { kind: 'readable', member: null } }))
    .done('launchEtcd', { pid: 7 });
}

function leaving(name: string, changes: Partial<NodeSettings> = {}): ChartRun {
  const { id, peerUrls } = member(name);
  const request = { id, name, peerUrl: peerUrls[0] ?? '' };
  return settledVoter(settings('a', changes), { leaving: [request] })
    .send(peersGossip())
    .send(allAnswer);
}

function followingB() {
  return Object.fromEntries(members.map(({ id, name }) => [id, status(name, { leaderId: 'mb' })]));
}

function backingUp(changes: Partial<NonNullable<NodeSettings['snapshots']>> = {}): ChartRun {
  return settledVoter(settings('a', { snapshots: { ...snapshots, ...changes } }));
}

function standingIn(): ChartRun {
  return backingUp()
    .send(leadershipMoves)
    .send(peersGossip({ liveness: 'failed' }))
    .send(observed(0, { members, statuses: followingB() }));
}

function testingRestore(): ChartRun {
  return backingUp({ verifyIntervalMs: 3_600_000 })
    .elapse('proofPause')
    .done('readProofs', { latest: null, ageMs: null, newestId: 's1' });
}

function estimating(expectedMs: number): ChartRun {
  const ma = status('a', { dbSizeBytes: 900_000_000, dbSizeInUseBytes: 100_000_000 });
  return settledVoter(settings('a', { defragMaxStallMs: 30_000 }))
    .send(peersGossip())
    .send(observed(0, { members, statuses: { ...statuses('b', 'c'), ma } }))
    .done('weighDefragmentation', [{ ...fragmented, expectedMs }]);
}

function publishing(): ChartRun {
  const kubernetesService = { namespace: 'db', name: 'etcd' };
  return settledVoter(settings('a', { kubernetesService })).send(allAnswer);
}
