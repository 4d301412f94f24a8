import { describe, expect, test } from 'vitest';
import type { SnapshotOrigin } from '../../../../machines/backup/snapshot-facts.ts';
import type { Identity, Peer, PinnedPlan, PinnedSnapshot } from '../../../../machines/facts.ts';
import { type PlanStep, planStep, proposalOf } from '../../../../machines/lifecycle/plan.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import type { NodeEvent } from '../../../../machines/node/events.ts';
import type { NodeSettings } from '../../../../machines/node/settings.ts';
import { currentDecisionOf } from '../../../../src/node/reports/current-decision.ts';
import { statusReport } from '../../../../src/node/reports/status.ts';
import { waitingFor } from '../../../../src/node/reports/waiting-for.ts';
import { acknowledgedRollbackRun, plan as boundPlan } from '../../../support/bound-to-go-back.ts';
import { identity, member, peer, settings, status, statuses } from '../../../support/builders.ts';
import {
  ChartRun,
  completeIdentityWrites,
  observed,
  prepared,
  probed,
  settledVoter,
} from '../../../support/chart-run.ts';
import { clusterProbed } from '../../../support/chart-walks.ts';
import { expectIntendedChange, replacing } from '../../../support/intended-change.ts';

const choice: PinnedSnapshot = { id: 's1', sha256: '1'.repeat(64), revision: 9 };
const rollbackRequest = { kind: 'goBack', snapshotId: 's1', lineage: 'l1' } as const;
const rebuild = { kind: 'rebuild', snapshotId: null, lineage: 'l1' } as const;
const unavailableError = { code: 'unavailable', message: 'nobody answers' };
const taken = { kind: 'taken', id: 's9', revision: 90, storedBytes: 1, atMs: 0 } as const;
const alone = settings('a', { requiredSize: 1 });
const snapshots = { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null };

function gossip(...peers: Peer[]): NodeEvent {
  return { type: 'gossip.changed', atMs: 0, peers };
}

const runningPeer = (name: string, changes: Partial<Peer> = {}) =>
  peer(name, { status: 'running', data: 'readable', lineage: 'l1', clusterId: 'c1', ...changes });

/** Returns the peer as it announces the given stage of a plan. */
function voting(of: Peer, stage: PinnedPlan['stage'], pinned: PinnedPlan['plan']): Peer {
  const vote = { id: pinned.id, stage };
  return {
    ...of,
    status: 'restoring',
    plan: pinned.coordinator === of.nodeId ? { ...vote, proposal: proposalOf(pinned) } : vote,
  };
}

const planIn = (run: ChartRun) => {
  const { plan } = run.context.identity;
  if (plan === null) throw new Error('there is no plan');
  return plan.plan;
};

const restoring = (state: string) => `active.restoringFromSnapshot.${state}`;

/** Three nodes without data see a snapshot of a cluster whose members may be presumed lost. */
function seeing(origin: SnapshotOrigin, presumeLostAfterMs: number | null): ChartRun {
  return new ChartRun(settings('a', { snapshots: { ...snapshots, presumeLostAfterMs } }))
    .done('prepare', prepared({ store: 'unread' }))
    .send(gossip(peer('b'), peer('c')))
    .send({ type: 'store.read', atMs: 0, reading: { fact: 'snapshot', sentence: 's', origin } });
}

/**
 * Three nodes without data. This one, `a`, is the coordinator and is about to choose a snapshot.
 */
function choosing(own: NodeSettings = settings()): ChartRun {
  return new ChartRun(own)
    .done('prepare', prepared({ store: 'snapshot' }))
    .send(gossip(peer('b'), peer('c')));
}

/** The coordinator has persisted its proposal and is staging it in parallel with the others. */
function staging(): ChartRun {
  return pin(choosing().done('chooseSnapshot', { choice, passedOver: [] }));
}

function staged(run: ChartRun): ChartRun {
  return run.done('stageSnapshot', { planId: run.input('stageSnapshot').plan.id });
}

function pin(run: ChartRun): ChartRun {
  const id = run.running.find((one) => ['pinRestore', 'forgetPlan'].includes(one)) ?? 'pinRestore';
  return run.done('writeIdentity', run.input('writeIdentity', id).identity, id);
}

/** All nodes have acknowledged, and the coordinator checks once more for the lost cluster. */
function confirming(run = staging()): ChartRun {
  const plan = planIn(staged(run));
  return run.send(gossip(...['b', 'c'].map((name) => voting(peer(name), 'acknowledged', plan))));
}

/** The commit and the launch have been persisted. */
function installing(): ChartRun {
  return pin(pin(confirming().done('confirmLoss', null)));
}

describe('the coordinator of a restore', () => {
  test('S4: is told which snapshots its peers found intact, if it has peers', () => {
    const run = new ChartRun()
      .done('prepare', prepared({ store: 'snapshot' }))
      .send(gossip(peer('b', { fit: 's1' }), peer('c')));
    expect(run.input('chooseSnapshot').foundFit).toEqual(['s1']);
    const lone = new ChartRun(alone).done(
      'prepare',
      prepared({ identity: identity('a', { requiredSize: 1 }), store: 'snapshot' }),
    );
    expect(lone.input('chooseSnapshot').foundFit).toBeNull();
  });

  test('chooses, proposes, stages, commits, launches and installs, in that order', () => {
    const run = choosing();
    expect(run.state).toBe(restoring('choosing'));
    run.done('chooseSnapshot', { choice, passedOver: [] });
    expect(run.input('writeIdentity', 'pinRestore').identity.plan?.stage).toBe('acknowledged');
    expect(announcementOf(run.snapshot).plan).toBeNull();
    pin(run);
    expect(announcementOf(run.snapshot).plan).toMatchObject({
      stage: 'acknowledged',
      proposal: { nodeIds: ['id-a', 'id-b', 'id-c'], snapshot: choice },
    });
    expect(run.state).toBe(restoring('staging'));
    const plan = planIn(run);
    expect(run.input('stageSnapshot').plan).toEqual(plan);
    staged(run);
    run.send(gossip(voting(peer('b'), 'acknowledged', plan), peer('c')));
    expect(run.state).toBe(restoring('agreeing'));
    run.send(gossip(...['b', 'c'].map((name) => voting(peer(name), 'acknowledged', plan))));
    run.done('confirmLoss', null);
    expect(run.input('writeIdentity', 'pinRestore').identity.plan?.stage).toBe('committed');
    pin(run);
    expect(run.input('writeIdentity', 'pinRestore').identity.plan?.stage).toBe('launched');
    expect(run.running).not.toContain('installSnapshot');
    pin(run);
    expect(run.input('installSnapshot').plan).toEqual(plan);
    expect(run.running).not.toContain('launchEtcd');
    run.done('installSnapshot', { movedTo: null });
    expect(run.input('launchEtcd').launch).toMatchObject({
      initialCluster: 'a=http://a:2380,b=http://b:2380,c=http://c:2380',
      clusterToken: plan.id,
    });
  });

  test('is shown as finished once etcd runs, and not before', () => {
    const run = installing();
    expect(currentDecisionOf(run.snapshot)?.reason).toBe(run.context.decision?.reason);
    run.done('installSnapshot', { movedTo: null }).done('launchEtcd', { pid: 7 }).send(probed());
    expect(currentDecisionOf(run.snapshot)?.reason).toBe('the restore has finished on this node');
    const clock = { nowMs: () => 0, wallTime: () => new Date(0) };
    const inputs = { clock, certificates: [], warnings: [], search: null, room: null };
    expect(statusReport(run.snapshot, inputs).decision?.reason).toContain('has finished');
  });

  test('never lets etcd create a new cluster, in case the restored data has been lost', () => {
    const run = installing().done('installSnapshot', { movedTo: null });
    expect(run.input('launchEtcd').launch.clusterState).toBe('existing');
  });

  test('starts with the previous etcd settings, and drops them if etcd rejects them', () => {
    const shared = { flags: { 'max-txn-ops': '9' } };
    const voters = [{ name: 'a', peerUrls: ['http://a:2380'] }];
    const origin = { requiredSize: 1, voters, settings: shared };
    const own = identity('a', { requiredSize: 1 });
    const run = new ChartRun({ ...alone, snapshots })
      .done('prepare', prepared({ identity: own, store: 'unread' }))
      .send({ type: 'store.read', atMs: 0, reading: { fact: 'snapshot', sentence: 's', origin } })
      .done('chooseSnapshot', { choice, passedOver: [] });
    pin(pin(staged(pin(run)).done('confirmLoss', null))).done('installSnapshot', { movedTo: null });
    expect(run.input('launchEtcd').launch.settings).toMatchObject(shared);
    const reason = { kind: 'bad-flags', sentence: 'no', evidence: null } as const;
    run.done('launchEtcd', { pid: 7 }).send({ type: 'etcd.exited', atMs: 0, reason });
    expect(run.input('launchEtcd').launch).not.toHaveProperty('settings');
  });

  test('S34: a new machine starts with the settings in the restored database', () => {
    const stored = { flags: { 'max-txn-ops': '9' } };
    const own = identity('a', { requiredSize: 1 });
    const run = new ChartRun({ ...alone, snapshots })
      .done('prepare', prepared({ identity: own, store: 'unread' }))
      .send({ type: 'store.read', atMs: 0, reading: { fact: 'snapshot', sentence: 's' } })
      .done('chooseSnapshot', { choice, passedOver: [] });
    const planId = pin(run).input('stageSnapshot').plan.id;
    run.done('stageSnapshot', { planId, settings: stored }).done('confirmLoss', null);
    pin(pin(run)).done('installSnapshot', { movedTo: null });
    expect(run.input('launchEtcd').launch.settings?.flags).toEqual(stored.flags);
  });

  test('records what was restored, once it runs, and takes a snapshot of the new lineage', () => {
    const run = new ChartRun({ ...alone, snapshots })
      .done(
        'prepare',
        prepared({ identity: identity('a', { requiredSize: 1 }), store: 'snapshot' }),
      )
      .done('chooseSnapshot', { choice, passedOver: [] });
    pin(pin(staged(pin(run)).done('confirmLoss', null))).done('installSnapshot', { movedTo: null });
    const { id } = planIn(run);
    run.done('launchEtcd', { pid: 7 }).send(probed());
    expect(run.input('recordCluster')).toMatchObject({
      record: { lineage: id, requiredSize: 1 },
      restored: choice,
      reason: { rule: 'S5' },
    });
    const record = {
      lineage: id,
      requiredSize: 1,
      parent: { lineage: 'l1', snapshotId: 's1', revision: 9 },
    };
    run.done('recordCluster', record);
    run.done(
      'writeIdentity',
      run.input('writeIdentity', 'rememberIdentity').identity,
      'rememberIdentity',
    );
    expect(run.context.identity).toMatchObject({ lineage: id, parentLineage: 'l1', plan: null });
    expect(run.delayOf('snapshotPause')).toBeLessThan(1_000);
    run.elapse('snapshotPause');
    expect(run.input('takeSnapshot')).toMatchObject({ trigger: 'after-restore', lineage: id });
  });

  test('S2: does not commit after seeing a node with data, however long staging took', () => {
    const run = staging();
    const acknowledged = ['b', 'c'].map((name) => voting(peer(name), 'acknowledged', planIn(run)));
    run.send(gossip(...acknowledged, peer('d', { data: 'readable' })));
    expect(run.state).toBe(restoring('staging'));
    staged(run);
    expect(run.input('writeIdentity', 'pinRestore').identity.plan).toBeNull();
    expect(pin(run).state).toBe('active.deciding.surveying');
    expect(run.context.decision).toMatchObject({ kind: 'wait', rule: 'S2' });
  });

  test('S4: does not commit what it has not staged itself, though all others have', () => {
    const run = staging();
    const plan = planIn(run);
    run.send(gossip(...['b', 'c'].map((name) => voting(peer(name), 'acknowledged', plan))));
    expect(run.running).toContain('stageSnapshot');
    expect(run.running).not.toContain('pinRestore');
    staged(run).done('confirmLoss', null);
    expect(run.input('writeIdentity', 'pinRestore').identity.plan?.stage).toBe('committed');
  });

  /** The lost cluster had members `a` and `x`. No node is present for `x`. */
  const missing = () => {
    const voters = ['a', 'x'].map((name) => {
      return { id: `m${name}`, name, peerUrls: [`http://${name}:2380`] };
    });
    const origin = { requiredSize: 3, voters };
    return seeing(origin, 1);
  };
  const formerMembers = [
    { id: 'ma', peerUrl: 'http://a:2380' },
    { id: 'mx', peerUrl: 'http://x:2380' },
  ];

  test('S2: probes the members of the lost cluster again before it commits', () => {
    const run = missing().elapse('presumeLost').done('chooseSnapshot', { choice, passedOver: [] });
    confirming(pin(run));
    expect(run.running).not.toContain('pinRestore');
    expect(run.input('confirmLoss')).toMatchObject({ formerMembers, reason: { rule: 'S2' } });
    run.fails('confirmLoss', 'E2D_DATA_AT_STAKE');
    expect(run.input('writeIdentity', 'withdrawProposal').identity.plan).toBeNull();
    expect(run.context.membersPresumedLost).toBeNull();
  });

  test('skips that check after an approval, and records the former members at launch', () => {
    const order = { kind: 'approve', snapshotId: 's1', lineage: null } as const;
    const run = missing()
      .send({ type: 'operator.restore.requested', order })
      .done('chooseSnapshot', { choice, passedOver: [] });
    confirming(pin(run));
    expect(run.input('writeIdentity', 'pinRestore').identity.plan?.stage).toBe('committed');
    expect(pin(run).context.identity).not.toHaveProperty('formerMembers');
    expect(pin(run).context.identity).toMatchObject({ formerMembers });
  });

  test('withdraws its proposal when it cannot stage it', () => {
    const run = staging().fails('stageSnapshot', 'E2D_DISK_FULL');
    expect(run.state).toBe(restoring('withdrawing'));
    expect(announcementOf(run.snapshot).plan).not.toBeNull();
    const { identity: wanted, reason } = run.input('writeIdentity', 'withdrawProposal');
    expect(wanted.plan).toBeNull();
    expect(reason).toMatchObject({ rule: 'S4', sentence: expect.stringContaining('propose') });
    run.done('writeIdentity', wanted, 'withdrawProposal');
    expect(announcementOf(run.snapshot).plan).toBeNull();
    expect(run.state).toBe(restoring('faltering'));
  });

  test('stays bound if it cannot withdraw, and then stages again', () => {
    const run = staging().fails('stageSnapshot').fails('withdrawProposal');
    expect(run.state).toBe(restoring('faltering'));
    expect(run.context.identity.plan?.stage).toBe('acknowledged');
    run.elapse('restoreRetry');
    expect(run.state).toBe(restoring('staging'));
  });

  test('S1: drops its plan and chooses again when a peer finds the backup store changed', () => {
    const storeRead = (content: string): NodeEvent => ({
      type: 'store.read',
      atMs: 0,
      reading: { fact: 'snapshot', sentence: '', content },
    });
    const seeing = (name: string, storeContent: string) =>
      peer(name, { storeUrl: 's3://b', storeContent });
    const own = settings('a', { snapshots: { ...snapshots, url: 's3://b' } });
    const run = new ChartRun(own)
      .done('prepare', prepared({ store: 'unread' }))
      .send(gossip(seeing('b', 'old'), seeing('c', 'old')))
      .send(storeRead('old'))
      .done('chooseSnapshot', { choice, passedOver: [] });
    staged(pin(run));
    const c = voting(seeing('c', 'old'), 'acknowledged', planIn(run));
    run.send(gossip(seeing('b', 'new'), c));
    expect(run.input('writeIdentity', 'pinRestore').identity.plan).toBeNull();
    expect(pin(run).state).toMatch(/^active\.deciding/);
    run.send(storeRead('new')).send(gossip(seeing('b', 'new'), seeing('c', 'new')));
    expect(run.state).toBe(restoring('choosing'));
  });

  test('cancels its plan and decides again when a node with data appears', () => {
    const run = staged(staging());
    run.send(gossip(peer('b'), peer('c'), peer('d', { data: 'readable' })));
    expect(run.input('writeIdentity', 'pinRestore').identity.plan).toBeNull();
    expect(pin(run).state).toBe('active.deciding.surveying');
  });
});

describe('a participant in a restore', () => {
  const plan = () => planIn(staging());

  function fetching(): ChartRun {
    return new ChartRun(settings('b'))
      .done('prepare', prepared({ identity: identity('b'), store: 'snapshot' }))
      .send(gossip(peer('a'), peer('c')));
  }

  function joined(): ChartRun {
    return new ChartRun(settings('b'))
      .done('prepare', prepared({ identity: identity('b'), store: 'snapshot' }))
      .send(gossip(voting(peer('a'), 'acknowledged', plan()), peer('c')));
  }

  test('prefetches the likely snapshot while the coordinator is choosing', () => {
    const run = fetching();
    expect(run.state).toBe(restoring('fetchingAhead'));
    expect(run.input('fetchAhead')).toMatchObject({ lineages: [], reason: { rule: 'S4' } });
    run.done('fetchAhead', { fit: null });
    expect(run.state).toBe(restoring('agreeing'));
    run.elapse('planRetry').done('fetchAhead', { fit: 's1' });
    expect(announcementOf(run.snapshot).fit).toBe('s1');
    run.elapse('planRetry');
    expect(run.running).not.toContain('fetchAhead');
    run.send(gossip(voting(peer('a'), 'acknowledged', plan()), peer('c')));
    expect(run.input('stageSnapshot').plan).toEqual(plan());
  });

  test('still takes part if the prefetch fails, and reports the error', () => {
    const run = fetching().fails('fetchAhead', 'E2D_STORE_UNREACHABLE');
    expect(run.state).toBe(restoring('agreeing'));
    expect(run.context.fault?.code).toBe('E2D_STORE_UNREACHABLE');
    run.send(gossip(voting(peer('a'), 'acknowledged', plan()), peer('c')));
    expect(run.state).toBe(restoring('staging'));
  });

  test('stages the exact snapshot of the plan before it acknowledges', () => {
    const run = joined();
    expect(run.running).toContain('stageSnapshot');
    expect(run.input('stageSnapshot').plan).toEqual(plan());
    expect(run.running).not.toContain('chooseSnapshot');
    staged(run);
    expect(run.input('writeIdentity', 'pinRestore').identity.plan).toEqual({
      stage: 'acknowledged',
      plan: plan(),
    });
  });

  test('S2: acknowledges nothing once a node with data was seen, however long the staging took', () => {
    const run = joined();
    const proposed = voting(peer('a'), 'acknowledged', plan());
    run.send(gossip(proposed, peer('c'), peer('d', { data: 'readable' })));
    staged(run);
    expect(run.running).not.toContain('pinRestore');
    expect(run.state).toBe('active.deciding.surveying');
    expect(run.context.decision).toMatchObject({ kind: 'wait', rule: 'S2' });
  });

  test('installs only after the coordinator has committed', () => {
    const run = pin(staged(joined()));
    const c = voting(peer('c'), 'acknowledged', plan());
    run.send(gossip(voting(peer('a'), 'acknowledged', plan()), c));
    expect(run.state).toBe(restoring('agreeing'));
    run.send(gossip(voting(peer('a'), 'committed', plan()), c));
    expect(pin(run).input('installSnapshot').plan).toEqual(plan());
  });

  test('is released when the coordinator cancels the plan', () => {
    const run = pin(staged(joined()));
    run.send(gossip(peer('a', { data: 'none' }), peer('c')));
    expect(run.input('writeIdentity', 'pinRestore').identity.plan).toBeNull();
  });
});

describe('a failed restore step', () => {
  const takingSafetySnapshot = () =>
    settledVoter()
      .send(gossip(runningPeer('b'), runningPeer('c')))
      .send({ type: 'operator.restore.requested', order: rollbackRequest });

  test.each<[string, () => ChartRun]>([
    ['chooseSnapshot', choosing],
    ['pinRestore', () => choosing().done('chooseSnapshot', { choice, passedOver: [] })],
    ['secureBeforeRestore', takingSafetySnapshot],
  ])('%s: changes nothing, and the node decides again', (id, makeRun) => {
    const run = makeRun();
    const { identity: before } = run.context;
    run.fails(id);
    expect(run.state).toBe(restoring('faltering'));
    expect(run.context.identity).toEqual(before);
    const reset = { choice: null, stagedPlan: null, failedRestores: 1 };
    expect(run.contextOf('restore-from-snapshot')).toMatchObject(reset);
    expect(run.running.filter((one) => /install|stop|move/.test(one))).toEqual([]);
    run.elapse('restoreRetry');
    expect(run.state).toMatch(/active\.(deciding|running)/);
  });

  test('is retried with backoff', () => {
    const run = choosing();
    const pauses = [1, 2, 3].map(() => {
      run.fails('chooseSnapshot');
      const pauseMs = run.delayOf('restoreRetry') ?? 0;
      run.elapse('restoreRetry');
      const reading = { fact: 'snapshot', sentence: '' } as const;
      run.send({ type: 'store.read', atMs: 0, reading });
      return pauseMs;
    });
    expect(pauses).toEqual([pauses[0], 2 * (pauses[0] ?? 0), 4 * (pauses[0] ?? 0)]);
  });

  test('S4: a failed installation is retried with the same plan', () => {
    const run = installing();
    const plan = planIn(run);
    run.fails('installSnapshot', 'E2D_DISK_FULL').elapse('restoreRetry');
    expect(run.input('stageSnapshot').plan).toEqual(plan);
    expect(run.running).not.toContain('launchEtcd');
    pin(staged(run));
    expect(run.input('installSnapshot').plan).toEqual(plan);
  });
});

describe('a node that restarts during a restore', () => {
  const acknowledgedRollbackRun = (stage: PinnedPlan['stage'], changes: Partial<Identity> = {}) => {
    const run = staged(staging());
    return identity('a', { ...changes, plan: { stage, plan: planIn(run) } });
  };

  test('after acknowledging stays bound and does not read the backup store', () => {
    const { plan } = acknowledgedRollbackRun('acknowledged').plan as PinnedPlan;
    const own = identity('b', { plan: { stage: 'acknowledged', plan } });
    const run = new ChartRun(settings('b')).done(
      'prepare',
      prepared({ identity: own, store: 'unread' }),
    );
    expect(run.state).toBe(restoring('agreeing'));
    expect(run.running).not.toContain('observeStore');
    run.send(gossip(voting(peer('a'), 'committed', plan), peer('c')));
    expect(run.state).toBe(restoring('staging'));
  });

  test('as an uncommitted coordinator cancels its plan, because it sees no peers yet', () => {
    const run = new ChartRun().done(
      'prepare',
      prepared({ identity: acknowledgedRollbackRun('acknowledged') }),
    );
    expect(run.input('writeIdentity', 'pinRestore').identity.plan).toBeNull();
  });

  test('after committing stages the snapshot before it launches', () => {
    const run = new ChartRun().done(
      'prepare',
      prepared({ identity: acknowledgedRollbackRun('committed') }),
    );
    expect(run.state).toBe(restoring('staging'));
    staged(run);
    expect(run.input('writeIdentity', 'pinRestore').identity.plan?.stage).toBe('launched');
    expect(pin(run).state).toBe(restoring('installing'));
  });

  test('after launching starts from the restored data and records the restore', () => {
    const own = acknowledgedRollbackRun('launched');
    const run = new ChartRun().done(
      'prepare',
      prepared({ identity: own, data: { kind: 'readable', member: null } }),
    );
    run.done('launchEtcd', { pid: 7 }).send(probed());
    expect(run.input('recordCluster')).toMatchObject({
      record: { lineage: own.plan?.plan.id },
      restored: choice,
    });
  });

  test('after launching, with its data lost, drops the plan and starts a new one', () => {
    const run = new ChartRun()
      .done(
        'prepare',
        prepared({ identity: acknowledgedRollbackRun('launched'), store: 'snapshot' }),
      )
      .send(gossip(peer('b', { data: 'lost' }), peer('c', { data: 'lost' })));
    expect(run.input('writeIdentity', 'forgetPlan').identity.plan).toBeNull();
    expect(pin(run).state).toBe(restoring('choosing'));
  });

  test('and cannot drop its plan waits to retry', () => {
    const run = new ChartRun()
      .done(
        'prepare',
        prepared({ identity: acknowledgedRollbackRun('launched'), store: 'snapshot' }),
      )
      .send(gossip(peer('b', { data: 'lost' }), peer('c', { data: 'lost' })));
    expect(run.fails('forgetPlan').state).toBe(restoring('faltering'));
  });

  test('before committing a rollback drops the plan, because the request is not persisted', () => {
    const step: PlanStep = planStep({
      identity: identity('a', { lineage: 'l1' }),
      peers: [runningPeer('b'), runningPeer('c')],
      nonce: 'n',
      restore: { choice: { ...choice, replaces: 'l1' }, hasFetched: false, order: rollbackRequest },
    });
    if (step.kind !== 'acknowledge') throw new Error(step.kind);
    const own = identity('a', {
      memberId: 'ma',
      clusterId: 'c1',
      lineage: 'l1',
      plan: { stage: 'acknowledged', plan: step.plan },
    });
    const facts = prepared({
      identity: own,
      data: { kind: 'readable', member: null },
      adoptedPid: 7,
    });
    const run = pin(new ChartRun().done('prepare', facts));
    expect(run.state).toContain('active.running');
    expect(run.context.pid).toBe(7);
    expect(run.running).not.toContain('launchEtcd');
  });
});

describe('a rollback of a running cluster', () => {
  const rollbackRequested = (own?: NodeSettings) =>
    settledVoter(own)
      .send(gossip(runningPeer('b'), runningPeer('c')))
      .send({ type: 'operator.restore.requested', order: rollbackRequest });

  const storingRequest = () =>
    rollbackRequested()
      .done('takeSnapshot', taken, 'secureBeforeRestore')
      .done('chooseSnapshot', { choice, passedOver: [] });

  const confirmed = (run: ChartRun) =>
    run.done('vouchForOrder', { planId: run.input('vouchForOrder').plan.id });

  /** All nodes have acknowledged and the launch is persisted, so etcd is about to be stopped. */
  function stoppingEtcd(): ChartRun {
    const run = staged(pin(confirmed(storingRequest())));
    const plan = planIn(run);
    run.send(gossip(...['b', 'c'].map((name) => voting(runningPeer(name), 'acknowledged', plan))));
    return pin(pin(run.done('takeSnapshot', taken, 'secureBeforeRestore')));
  }

  test('takes a safety snapshot first, and does not proceed without one', () => {
    const run = rollbackRequested();
    expect(run.state).toBe(restoring('securing'));
    expect(run.input('takeSnapshot', 'secureBeforeRestore')).toMatchObject({
      trigger: 'before-change',
      lineage: 'l1',
    });
    run.fails('secureBeforeRestore').elapse('restoreRetry');
    expect(run.state).toContain('active.running');
    expect(run.context).toMatchObject({ order: null, choice: null, pid: 7 });
  });

  describe('for another version of etcd', () => {
    const order = { ...rollbackRequest, snapshotId: null, etcdVersion: '3.4.23' };
    const canCopyKeys = { copiesKeys: true } as const;
    const downloadingEtcd = () =>
      settledVoter()
        .send(gossip(runningPeer('b', canCopyKeys), runningPeer('c', canCopyKeys)))
        .send({ type: 'operator.restore.requested', order });

    test('S2: blocks no clients until every node has that version', () => {
      const run = downloadingEtcd();
      expect(run.state).toBe(restoring('equipping'));
      const fetchInput = run.input('fetchEtcd', 'fetchForCopy');
      expect(fetchInput).toMatchObject({ version: '3.4.23', order: { isOwn: true } });
      expect(announcementOf(run.snapshot)).not.toHaveProperty('etcdFetched');
      run.done('fetchEtcd', '3.4.23', 'fetchForCopy');
      const announced = announcementOf(run.snapshot);
      expect(announced).toMatchObject({ status: 'restoring', etcdFetched: '3.4.23' });
      const own = identity('b', { memberId: 'mb', clusterId: 'c1', lineage: 'l1' });
      const other = new ChartRun(settings('b'))
        .done('prepare', prepared({ identity: own, data: { kind: 'readable', member: null } }))
        .done('launchEtcd', { pid: 7 })
        .send(probed({ status: status('b') }))
        .send(gossip({ ...announced, liveness: 'alive' }, runningPeer('c')));
      expect(other.input('fetchEtcd')).toMatchObject({
        version: '3.4.23',
        order: { isOwn: false, plan: fetchInput.order?.plan },
      });
      other.done('fetchEtcd', '3.4.23');
      expect(other.running, 'it is fetched once').not.toContain('fetchEtcd');
      const ready = { ...announcementOf(other.snapshot), liveness: 'alive' } as const;
      expect(run.send(gossip(ready, runningPeer('c', canCopyKeys))).state).toBe(
        restoring('equipping'),
      );
      run.send(gossip(ready, runningPeer('c', { ...canCopyKeys, etcdFetched: '3.4.23' })));
      expect(run.state).toBe(restoring('securing'));
    });

    test('S2: is cancelled if a node cannot get that version', () => {
      const run = downloadingEtcd().done('fetchEtcd', '3.4.23', 'fetchForCopy');
      run.send(
        gossip(
          runningPeer('b', { ...canCopyKeys, etcdFetched: '3.4.23' }),
          runningPeer('c', canCopyKeys),
        ),
      );
      expect(run.elapse('equippingDeadline').context.fault?.message).toContain(
        'c cannot download etcd',
      );
      expect(run.elapse('restoreRetry').context).toMatchObject({ order: null, pid: 7 });
    });
  });

  test('S4: withdraws the proposal and restarts etcd if the coordinator’s etcd dies', () => {
    const run = staged(pin(confirmed(storingRequest())));
    expect(run.state).toBe(restoring('agreeing'));
    const reason = { kind: 'killed', sentence: 'it was killed' } as const;
    run.send({ type: 'etcd.exited', atMs: 0, reason });
    expect(run.input('writeIdentity', 'withdrawProposal').identity.plan).toBeNull();
    const { identity } = run.input('writeIdentity', 'withdrawProposal');
    run.done('writeIdentity', identity, 'withdrawProposal').elapse('restoreRetry');
    expect(run.running).toContain('launchEtcd');
  });

  test('S4: restarts an etcd that dies before anything was proposed', () => {
    const run = rollbackRequested().send(
      gossip(runningPeer('b'), runningPeer('c', { status: 'starting' })),
    );
    run.done('takeSnapshot', taken, 'secureBeforeRestore');
    expect(run.state).toBe(restoring('agreeing'));
    run.fails('watchServingEtcd');
    expect(run.state).toBe(restoring('agreeing'));
    run.send({ type: 'etcd.exited', atMs: 0, reason: { kind: 'killed', sentence: 'it was' } });
    expect(run.elapse('restoreRetry').running).toContain('launchEtcd');
  });

  /** Another node, to which the cluster has confirmed the rollback request. */
  function restoredByPeer(): ChartRun {
    const plan = planIn(staged(pin(confirmed(storingRequest()))));
    const own = identity('b', { memberId: 'mb', clusterId: 'c1', lineage: 'l1' });
    return new ChartRun(settings('b'))
      .done('prepare', prepared({ identity: own, data: { kind: 'readable', member: null } }))
      .done('launchEtcd', { pid: 7 })
      .send(probed({ status: status('b') }))
      .send(gossip(voting(runningPeer('a'), 'acknowledged', plan), runningPeer('c')))
      .done('vouchForOrder', { planId: plan.id }, 'askForOrder');
  }

  test.each<[string, string, () => ChartRun]>([
    [
      'fetched',
      'choosing',
      () => rollbackRequested().done('takeSnapshot', taken, 'secureBeforeRestore'),
    ],
    ['restored by its proposer', 'staging', () => pin(confirmed(storingRequest()))],
    ['restored by another node', 'staging', restoredByPeer],
  ])('S4: restarts an etcd that dies while the snapshot is %s', (_, state, makeRun) => {
    const run = makeRun();
    expect(run.state).toBe(restoring(state));
    run.send({ type: 'etcd.exited', atMs: 0, reason: { kind: 'killed', sentence: 'it was' } });
    if (run.running.includes('withdrawProposal')) {
      const { identity } = run.input('writeIdentity', 'withdrawProposal');
      run.done('writeIdentity', identity, 'withdrawProposal');
    }
    expect(run.elapse('restoreRetry').running).toContain('launchEtcd');
  });

  test('takes a second safety snapshot when all are ready, which may be hours later', () => {
    const run = staged(pin(confirmed(storingRequest())));
    const plan = planIn(run);
    const ready = gossip(
      ...['b', 'c'].map((name) => voting(runningPeer(name), 'acknowledged', plan)),
    );
    run.send(ready);
    expect(run.state).toBe(restoring('securing'));
    expect(run.context.identity.plan?.stage).toBe('acknowledged');
    run.fails('secureBeforeRestore').elapse('restoreRetry');
    expect(run.context).toMatchObject({ order: null, pid: 7 });
  });

  test('S2: gets a new snapshot after waiting for a node, or after this node has stalled', () => {
    const run = staged(pin(confirmed(storingRequest())));
    const plan = planIn(run);
    const votes = (...names: string[]) =>
      gossip(
        ...['b', 'c'].map((name) =>
          names.includes(name)
            ? voting(runningPeer(name), 'acknowledged', plan)
            : runningPeer(name),
        ),
      );
    run.send(votes('b', 'c'));
    const begun = run.input('takeSnapshot', 'secureBeforeRestore');
    run.send({ type: 'loop.delayed', atMs: 0, delayMs: 14_000 });
    expect(run.input('takeSnapshot', 'secureBeforeRestore'), 'it is begun again').not.toBe(begun);
    run.send(votes('b')).done('takeSnapshot', taken, 'secureBeforeRestore');
    expect(run.state).toBe(restoring('agreeing'));
    run.send(votes('b', 'c'));
    expect(run.state).toBe(restoring('securing'));
  });

  test('S2: S23: its keys move to another etcd version only if nothing was written since', () => {
    const copy = { etcdVersion: '3.4.23', ofRevision: 90 };
    const copied = { choice: { ...choice, jumps: 0, copy }, passedOver: [] };
    const run = rollbackRequested()
      .done('takeSnapshot', taken, 'secureBeforeRestore')
      .done('chooseSnapshot', copied);
    const plan = planIn(staged(pin(confirmed(run))));
    run.send(gossip(...['b', 'c'].map((name) => voting(runningPeer(name), 'acknowledged', plan))));
    expect(run.input('takeSnapshot', 'secureBeforeRestore')).toMatchObject({ endsAt: 90 });
    pin(pin(run.done('takeSnapshot', taken, 'secureBeforeRestore')));
    const settings = { flags: {}, version: '3.4.23' };
    expect(run.context.identity).toMatchObject({ lineage: null, settings });
    run.done('stopEtcd', null, 'stopReplacedEtcd').done('installSnapshot', { movedTo: 'member.x' });
    expect(run.input('launchEtcd').launch.settings).toMatchObject(settings);
  });

  test('S2: keeps the old data if clients wrote after it was copied', () => {
    const copy = { etcdVersion: '3.4.23', ofRevision: 90 };
    const run = rollbackRequested()
      .done('takeSnapshot', taken, 'secureBeforeRestore')
      .done('chooseSnapshot', { choice: { ...choice, copy }, passedOver: [] });
    const plan = planIn(staged(pin(confirmed(run))));
    run.send(gossip(...['b', 'c'].map((name) => voting(runningPeer(name), 'acknowledged', plan))));
    pin(pin(run.done('takeSnapshot', taken, 'secureBeforeRestore')));
    run.done('stopEtcd', null, 'stopReplacedEtcd').fails('installSnapshot', 'E2D_DATA_AT_STAKE');
    expect(run.state).toBe('active.takingBack.moving');
  });

  test('stores the request before anything is staged', () => {
    const run = storingRequest();
    expect(run.running).toContain('vouchForOrder');
    expect(run.input('vouchForOrder')).toMatchObject({
      isOwn: true,
      plan: { snapshot: { ...choice, replaces: 'l1' } },
    });
    expect(run.running).not.toContain('stageSnapshot');
    expect(pin(confirmed(run)).state).toBe(restoring('staging'));
  });

  test('S4: stops an etcd that was being launched on the data that is to be replaced', () => {
    const plan = planIn(staged(pin(confirmed(storingRequest()))));
    const acknowledgedRollbackRun = identity('b', {
      memberId: 'mb',
      clusterId: 'c1',
      lineage: 'l1',
      plan: { stage: 'acknowledged', plan },
    });
    const run = new ChartRun(settings('b'))
      .done(
        'prepare',
        prepared({ identity: acknowledgedRollbackRun, data: { kind: 'readable', member: null } }),
      )
      .send(gossip(voting(runningPeer('a'), 'acknowledged', plan), runningPeer('c')));
    expect(run.running).toContain('launchEtcd');
    const ready = voting(runningPeer('c'), 'acknowledged', plan);
    run.send(gossip(voting(runningPeer('a'), 'committed', plan), ready));
    expect(staged(run).state).toBe(restoring('pinning'));
    expect(pin(run).running).toContain('stopReplacedEtcd');
  });

  test('announced by another node is followed only if the cluster confirms it', () => {
    const plan = planIn(staged(pin(confirmed(storingRequest()))));
    const own = identity('b', { memberId: 'mb', clusterId: 'c1', lineage: 'l1' });
    const run = new ChartRun(settings('b'))
      .done('prepare', prepared({ identity: own, data: { kind: 'readable', member: null } }))
      .done('launchEtcd', { pid: 7 })
      .send(probed({ status: status('b') }))
      .send(gossip(voting(runningPeer('a'), 'acknowledged', plan), runningPeer('c')));
    const { id, coordinator, snapshot } = plan;
    expect(run.input('vouchForOrder', 'askForOrder')).toMatchObject({
      isOwn: false,
      plan: { id, coordinator, snapshot },
    });
    run.fails('askForOrder');
    expect(run.state).toContain('orders.pausing');
    expect(run.running).toContain('watchEtcd');
    expect(run.context.refusedClaims).toMatchObject([{ planId: id, name: 'a' }]);
    const firstMs = run.delayOf('claimRetry') ?? 0;
    run.elapse('claimRetry').fails('askForOrder');
    expect(run.delayOf('claimRetry')).toBe(2 * firstMs);
    run.elapse('claimRetry').done('vouchForOrder', { planId: id }, 'askForOrder');
    expect(run.state).toBe(restoring('staging'));
  });

  test('S14: a node that is bound by a rollback plan removes no member', () => {
    const run = acknowledgedRollbackRun({}).send(probed());
    const isGone = ({ name }: Peer) => (name === 'b' ? { liveness: 'failed' as const } : {});
    const spare = peer('d');
    run.send(gossip(...run.context.peers.map((one) => ({ ...one, ...isGone(one) })), spare));
    const members = [member('a'), member('b'), member('c')];
    for (let atMs = 0; atMs <= 61_000; atMs += 1_000) {
      run.send(observed(atMs, { members, statuses: statuses('a', 'c') }));
    }
    expect(run.state).toContain('membership.suspecting');
  });

  test('does not ask its cluster about the rollback of another cluster', () => {
    const plan = planIn(staged(pin(confirmed(storingRequest()))));
    const snapshot = { ...choice, replaces: 'l9' };
    const of = { ...plan, coordinator: 'id-b', snapshot };
    const run = settledVoter().send(
      gossip(voting(runningPeer('b'), 'acknowledged', of), runningPeer('c')),
    );
    expect(run.running).not.toContain('askForOrder');
  });

  test('forgets an unconfirmed request once no peer announces it', () => {
    const plan = planIn(staged(pin(confirmed(storingRequest()))));
    const run = settledVoter().send(
      gossip(
        voting(runningPeer('b'), 'acknowledged', { ...plan, coordinator: 'id-b' }),
        runningPeer('c'),
      ),
    );
    run.fails('askForOrder').send(gossip(runningPeer('b'), runningPeer('c')));
    expect(run.state).toContain('orders.heeding');
    expect(run.context.refusedClaims).toEqual([]);
  });

  test('a node that has acknowledged keeps managing its etcd until the plan is committed', () => {
    const run = acknowledgedRollbackRun({});
    expect(run.state).toContain('active.running');
    run.send(probed()).send({
      type: 'etcd.exited',
      atMs: 0,
      reason: { kind: 'killed', sentence: 'etcd was killed' },
    });
    run.elapse('restartBackoff');
    expect(run.running).toContain('launchEtcd');
    expect(run.context.identity.plan?.stage).toBe('acknowledged');
    run.done('launchEtcd', { pid: 8 }).send(probed());
    expect(run.state).toContain('standing.voting');
    const [b, c] = run.context.peers as [Peer, Peer];
    const committed = { id: boundPlan.id, stage: 'committed' } as const;
    run.send({ type: 'gossip.changed', atMs: 0, peers: [b, { ...c, plan: committed }] });
    expect(run.state).toBe(restoring('staging'));
    // From here on etcd is being replaced, so it does not matter whether it still runs.
    run.send({ type: 'etcd.exited', atMs: 0, reason: { kind: 'killed', sentence: 'it was' } });
    expect(run.state).toBe(restoring('staging'));
  });

  test('gives the replaced etcd only a second to stop', () => {
    const run = stoppingEtcd();
    expect(run.input('stopEtcd', 'stopReplacedEtcd').graceMs).toBe(1_000);
    const older = replacing('"graceMs":1000,', `"graceMs":${run.context.settings.stopGraceMs},`);
    expectIntendedChange('rollback-grace', run, older, 1);
  });

  test('stops etcd once all is ready and pinned, and only then moves data', () => {
    const run = stoppingEtcd();
    expect(run.state).toBe(restoring('shuttingOut'));
    expect(run.running).not.toContain('installSnapshot');
    run.done('stopEtcd', null, 'stopReplacedEtcd');
    expect(run.context).toMatchObject({ pid: null, adoptedPid: null });
    expect(run.input('installSnapshot').plan).toEqual(planIn(run));
    run.done('installSnapshot', { movedTo: 'member.x' });
    expect(run.running).toContain('launchEtcd');
    expect(run.context.backup.last).toBeNull();
    expect(run.context.identity).toMatchObject({ memberId: null, clusterId: null, lineage: null });
  });

  test('S4: does not settle on its old data if etcd could not be stopped', () => {
    const run = stoppingEtcd().fails('stopReplacedEtcd').elapse('restoreRetry');
    expect(run.state).toBe(restoring('staging'));
    expect(run.running).not.toContain('recordCluster');
    expect(pin(staged(run)).state).toBe(restoring('shuttingOut'));
  });

  test('keeps etcd running when it is cancelled', () => {
    const run = staged(pin(confirmed(storingRequest())));
    run.elapse('orderDeadline').elapse('planRetry');
    expect(run.input('writeIdentity', 'pinRestore').identity.plan).toBeNull();
    pin(run);
    expect(run.state).toContain('active.running');
    expect(run.running).toContain('watchEtcd');
    expect(run.context).toMatchObject({ pid: 7, order: null, choice: null });
  });

  test('S2: is not carried out in a single-member cluster after the request has expired', () => {
    const own = identity('a', {
      memberId: 'ma',
      clusterId: 'c1',
      lineage: 'l1',
      requiredSize: 1,
    });
    const run = new ChartRun(alone)
      .done('prepare', prepared({ identity: own, data: { kind: 'readable', member: null } }))
      .done('launchEtcd', { pid: 7 })
      .send(probed())
      .send({ type: 'operator.restore.requested', order: rollbackRequest })
      .elapse('orderDeadline')
      .done('takeSnapshot', taken, 'secureBeforeRestore');
    expect(run.state).toContain('active.running');
    expect(run.running).not.toContain('chooseSnapshot');
  });

  test.each<[string, () => ChartRun]>([
    ['a node is missing', () => settledVoter().send(gossip(runningPeer('b')))],
    [
      'a node is not running',
      () => settledVoter().send(gossip(runningPeer('b'), runningPeer('c', { status: 'starting' }))),
    ],
    [
      'quorum is lost',
      () =>
        settledVoter()
          .send(gossip(runningPeer('b'), runningPeer('c')))
          .send(probed({ linearizable: unavailableError })),
    ],
  ])('is refused while %s', (_, makeRun) => {
    const run = makeRun().send({ type: 'operator.restore.requested', order: rollbackRequest });
    expect(run.state).toContain('active.running');
    expect(run.context.order).toBeNull();
  });

  test('is refused if the request names another lineage', () => {
    const order = { ...rollbackRequest, lineage: 'l2' };
    const run = settledVoter()
      .send(gossip(runningPeer('b'), runningPeer('c')))
      .send({ type: 'operator.restore.requested', order });
    expect(run.state).toContain('active.running');
  });
});

describe('a cluster that is rebuilt from one node', () => {
  const survivor = () => settledVoter().send(probed({ linearizable: unavailableError }));

  test('uses this node’s data for a single member, and stops etcd before moving it', () => {
    const run = survivor().send({ type: 'operator.restore.requested', order: rebuild });
    expect(run.input('chooseSnapshot')).toMatchObject({ order: rebuild, reason: { rule: 'S15' } });
    pin(run.done('chooseSnapshot', { choice, passedOver: [] }));
    expect(run.state).toBe(restoring('heralding'));
    run.elapse('hearsay').done('confirmLoss', null);
    run.send({ type: 'etcd.exited', atMs: 0, reason: { kind: 'crashed', sentence: 'it did' } });
    expect(run.input('stageSnapshot').plan).toMatchObject({
      members: [{ name: 'a' }],
      snapshot: { replaces: 'l1' },
    });
    // The machines that were presumed lost may have returned while the snapshot was being staged.
    pin(pin(staged(run).done('confirmLoss', null)));
    run.done('stopEtcd', null, 'stopReplacedEtcd').done('installSnapshot', { movedTo: 'member.x' });
    expect(run.input('launchEtcd').launch.initialCluster).toBe('a=http://a:2380');
  });

  test('S15: also works if quorum was lost before this node had recorded its identity', () => {
    const owner = { memberId: 'ma', clusterId: 'c1' };
    const plan = { id: 'p1', coordinator: 'b', members: [], snapshot: choice };
    const restored = identity('a', { plan: { stage: 'launched', plan } });
    const run = new ChartRun()
      .done('prepare', prepared({ identity: restored, data: { kind: 'readable', member: owner } }))
      .done('stopEtcd', null, 'endUnfollowedEtcd')
      .fails('takeDataBack', 'it may have taken writes')
      .done('launchEtcd', { pid: 7 })
      .send(probed({ linearizable: unavailableError }));
    run.send({ type: 'operator.restore.requested', order: rebuild });
    expect(run.running).not.toContain('chooseSnapshot');
    const order = { ...rebuild, lineage: 'p1' };
    run.send({ type: 'operator.restore.requested', order });
    pin(run.done('chooseSnapshot', { choice, passedOver: [] }));
    expect(run.context.identity).toMatchObject({ lineage: 'p1' });
    expect(planIn(run).snapshot).toMatchObject({ replaces: 'p1', isRebuild: true });
  });

  test('is cancelled if the old cluster turns out to have quorum', () => {
    const run = survivor().send({ type: 'operator.restore.requested', order: rebuild });
    pin(run.done('chooseSnapshot', { choice, passedOver: [] }));
    run.elapse('hearsay').fails('confirmLoss', 'it has quorum again');
    expect(run.input('writeIdentity', 'withdrawProposal').identity.plan).toBeNull();
    expect(run.context.pid).toBe(7);
  });

  test('S2: is abandoned if the cluster has accepted writes, and the old data runs again', () => {
    const run = survivor().send({ type: 'operator.restore.requested', order: rebuild });
    pin(run.done('chooseSnapshot', { choice, passedOver: [] }));
    run.elapse('hearsay').done('confirmLoss', null);
    pin(pin(staged(run).done('confirmLoss', null)));
    run.done('stopEtcd', null, 'stopReplacedEtcd').fails('installSnapshot', 'E2D_DATA_AT_STAKE');
    expect(run.state).toBe('active.takingBack.moving');
    const own = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
    run.done('takeDataBack', own);
    expect(run.context).toMatchObject({ order: null, choice: null, identity: own });
    expect(run.input('launchEtcd')).toMatchObject({ premise: 'data' });
  });

  test('S28: pauses and asks an operator if it is abandoned and cannot be undone', () => {
    const run = survivor().send({ type: 'operator.restore.requested', order: rebuild });
    pin(run.done('chooseSnapshot', { choice, passedOver: [] }));
    run.elapse('hearsay').done('confirmLoss', null);
    pin(pin(staged(run).done('confirmLoss', null)));
    run.done('stopEtcd', null, 'stopReplacedEtcd').fails('installSnapshot', 'E2D_DATA_AT_STAKE');
    run.fails('takeDataBack');
    pin(staged(run)).done('stopEtcd', null, 'stopReplacedEtcd');
    run.fails('installSnapshot', 'E2D_DATA_AT_STAKE');
    expect(run.running).not.toContain('takeDataBack');
    expect(waitingFor(run.snapshot)?.sentence).toContain('reversing it failed');
    expect(run.elapse('restoreRetry').state).toBe('active.takingBack.moving');
  });

  describe('whose launch is refused, because the old cluster has quorum again', () => {
    function refusedLaunch(): ChartRun {
      const run = survivor().send({ type: 'operator.restore.requested', order: rebuild });
      pin(run.done('chooseSnapshot', { choice, passedOver: [] }));
      run.elapse('hearsay').done('confirmLoss', null);
      return pin(pin(staged(run).done('confirmLoss', null)))
        .done('stopEtcd', null, 'stopReplacedEtcd')
        .done('installSnapshot', { movedTo: 'member.x' })
        .fails('launchEtcd', 'E2D_DATA_AT_STAKE')
        .done('stopEtcd', null, 'endUnfollowedEtcd');
    }

    test('S15: is undone, and the old data runs again', () => {
      const own = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
      const run = refusedLaunch().done('takeDataBack', own);
      expect(run.context).toMatchObject({ order: null, identity: own });
      expect(run.input('launchEtcd')).toMatchObject({ premise: 'data' });
    });

    test('S28: asks an operator if it cannot be undone, and the remedies work', () => {
      const run = refusedLaunch().fails('takeDataBack').fails('launchEtcd', 'E2D_DATA_AT_STAKE');
      expect(run.snapshot.hasTag('waitsForOperator')).toBe(true);
      expect(waitingFor(run.snapshot)).toMatchObject({
        sentence: expect.stringContaining('reversing it failed: takeDataBack failed'),
        remedies: [{ action: 'fix-cause' }, { action: 'move-data-aside' }],
      });
      const restarted = (data: Parameters<typeof prepared>[0]) =>
        new ChartRun().done('prepare', prepared({ identity: run.context.identity, ...data }));
      const repaired = restarted({ data: { kind: 'readable', member: null } });
      expect(repaired.fails('launchEtcd', 'E2D_DATA_AT_STAKE').state).toContain('takingBack');
      const emptied = restarted({ data: { kind: 'none' } }).send(
        gossip(runningPeer('b'), runningPeer('c')),
      );
      expect(emptied.send(clusterProbed(member('a'))).context.decision).toMatchObject({
        path: 'remove-dead-then-rejoin',
      });
    });
  });

  test('yields to another rebuild that was requested at the same time', () => {
    const run = survivor().send({ type: 'operator.restore.requested', order: rebuild });
    pin(run.done('chooseSnapshot', { choice, passedOver: [] }));
    const { plan } = run.context.identity;
    const proposal = { nonce: 'n', nodeIds: ['id-0'], snapshot: plan?.plan.snapshot as never };
    const first = peer('0', { plan: { id: 'p0', stage: 'acknowledged', proposal } });
    run.send(gossip(first)).elapse('hearsay').done('confirmLoss', null);
    expect(run.input('writeIdentity', 'pinRestore').identity.plan).toBeNull();
  });

  test('is refused while the cluster has quorum, as seen from here or from another node', () => {
    const order = { type: 'operator.restore.requested', order: rebuild } as const;
    expect(settledVoter().send(order).state).toContain('active.running');
    const elsewhere = survivor()
      .send(gossip(runningPeer('b')))
      .send(order);
    expect(elsewhere.state).toContain('active.running');
  });
});

describe('facts about the backup store', () => {
  const reading = (fact: 'empty' | 'snapshot' | 'ambiguous' | 'unreadable'): NodeEvent => ({
    type: 'store.read',
    atMs: 0,
    reading: { fact, sentence: fact },
  });
  const read = (fact: 'empty' | 'snapshot' | 'ambiguous' | 'unreadable') =>
    new ChartRun()
      .done('prepare', prepared({ store: 'unread' }))
      .send(gossip(peer('b'), peer('c')))
      .send(reading(fact));

  test.each([
    ['empty', 'active.bootstrappingNew.pinning'],
    ['snapshot', restoring('choosing')],
    ['ambiguous', 'active.deciding.awaitingOperator.asking'],
    ['unreadable', 'active.deciding.surveying'],
  ] as const)('%s leads to %s', (fact, state) => {
    expect(read(fact).state).toBe(state);
  });

  test('S2: missing members block new machines for the configured time', () => {
    const origin = {
      requiredSize: 3,
      voters: ['x', 'y', 'z'].map((name) => ({ name, peerUrls: [`http://${name}:2380`] })),
    };
    const startWith = (afterMs: number | null) => seeing(origin, afterMs);
    const waiting = startWith(null);
    expect(waiting.context.decision).toMatchObject({ kind: 'ask', rule: 'S2' });
    expect(waiting.state).toContain('active.deciding.awaitingOperator');
    const bounded = startWith(5_000);
    expect(bounded.state).toBe('active.deciding.presuming');
    expect(bounded.delayOf('presumeLost')).toBe(5_000);
    expect(bounded.elapse('presumeLost').state).toBe(restoring('choosing'));
  });

  test('are not read by a node that has its data (S9)', () => {
    const run = new ChartRun().done(
      'prepare',
      prepared({ data: { kind: 'unreadable', problem: 'torn' }, store: 'unread' }),
    );
    expect(run.running).toContain('observeStore');
    expect(settledVoter().running).not.toContain('observeStore');
  });

  test('an approval chooses between several lineages', () => {
    const run = read('ambiguous').send({
      type: 'operator.restore.requested',
      order: { kind: 'approve', snapshotId: 's1', lineage: null },
    });
    expect(run.input('chooseSnapshot').order?.snapshotId).toBe('s1');
  });
});

describe('bootstrap-new', () => {
  test('S2: is not acknowledged by a node that learns of data at the same moment', () => {
    const begun = completeIdentityWrites(
      new ChartRun().done('prepare', prepared()).send(gossip(peer('b'), peer('c'))),
    );
    const run = new ChartRun(settings('b'))
      .done('prepare', prepared({ identity: identity('b') }))
      .send(gossip(peer('a'), peer('c')));
    expect(run.state).toBe('active.bootstrappingNew.agreeing');
    const a = { ...peer('a'), plan: announcementOf(begun.snapshot).plan };
    run.send(gossip(a, peer('c'), peer('d', { data: 'readable' })));
    expect(run.state).toBe('active.deciding.surveying');
    expect(run.context.identity.plan).toBeNull();
  });
});
