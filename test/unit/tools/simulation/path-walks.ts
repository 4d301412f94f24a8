import type { Peer } from '../../../../machines/facts.ts';
import { makePlan, proposalOf } from '../../../../machines/lifecycle/plan.ts';
import {
  acknowledgedBootstrapRun,
  acknowledgedRollbackRun,
  callOff,
  coordinatingRun,
  plan,
  plannedMember,
  proposalGossip,
} from '../../../support/bound-to-go-back.ts';
import {
  hostCheck,
  identity,
  member,
  peer,
  settings,
  statuses,
} from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';
import { admitted, clusterProbed, failed } from '../../../support/chart-walks.ts';
import { capped, exited, noQuorum, refused, snapshots, taken } from './walk-facts.ts';

const choice = { id: 's1', sha256: '1'.repeat(64), revision: 9 };
const restorePlan = makePlan('nonce-a.0', ['a', 'b', 'c'].map(plannedMember), {
  coordinator: plannedMember('a').nodeId,
  snapshot: choice,
});

/** Walks from the start of e2d until etcd runs. */
export const pathWalks: Readonly<Record<string, () => ChartRun>> = {
  'a node stops while it prepares': () => new ChartRun().send({ type: 'operator.stop.requested' }),
  'a node cannot prepare': () => new ChartRun().fails('prepare', 'E2D_IDENTITY_CHANGED'),
  'a disk is mounted late': () =>
    new ChartRun()
      .done('prepare', prepared({ store: 'unread' }))
      .looks(hostCheck({ data: { kind: 'readable', member: null } })),
  'an operator approves a restore': () =>
    new ChartRun(settings('a', { restorePolicy: 'manual' }))
      .done('prepare', prepared({ store: 'snapshot' }))
      .send(gossip(peer('b'), peer('c')))
      .send({
        type: 'operator.restore.requested',
        order: { kind: 'approve', snapshotId: 's1', lineage: null },
      }),
  'no cluster confirms a removal': () => removed().elapse('removalDoubt'),
  'the cluster confirms a removal': () => removed().send(clusterProbed()),
  'overdue nodes turn out to be a full cluster': () =>
    new ChartRun()
      .done('prepare', prepared())
      .elapse('bootstrapTimeout')
      .send(clusterProbed(member('d')))
      .fails('noteCluster')
      .elapse('settleRetry')
      .writes('noteCluster'),
  'a join is refused': () =>
    joining()
      .done('takeSnapshot', taken, 'secureBeforeAdmission')
      .done('addLearner', refused)
      .elapse('refusalRetry'),
  'a join fails after its snapshot has failed': () =>
    joining().fails('secureBeforeAdmission').done('addLearner', failed).elapse('changeRetry'),
  'the snapshot before a join takes too long': () => joining().elapse('securingDeadline'),
  'a rejoin is refused': () => rejoining().done('replaceMember', refused).elapse('refusalRetry'),
  'a rejoin reaches the hourly cap': () =>
    rejoining().done('replaceMember', capped).elapse('capRetry'),
  'a member with damaged data rejoins': () =>
    settledVoter()
      .send(exited('corrupt-data'))
      .send(clusterProbed(member('a')))
      .done('replaceMember', admitted),
  'the plan for a new cluster is canceled': () =>
    acknowledgedBootstrapRun()
      .send(gossip(peer('b')))
      .send({ type: 'operator.restore.requested', order: { ...callOff, lineage: null } })
      .writes('writeIdentity'),
  'a node prefetches a snapshot, and restores it': () =>
    prefetching()
      .done('fetchAhead', { fit: 's1' })
      .send(coordinatorGossip('acknowledged'))
      .done('stageSnapshot', { planId: restorePlan.id })
      .writes('pinRestore')
      .send(coordinatorGossip('committed'))
      .writes('pinRestore'),
  'the prefetch fails, and a node with data appears': () =>
    prefetching()
      .fails('fetchAhead')
      .send(gossip(peer('a'), peer('c', { data: 'readable' }))),
  'etcd exits while a coordinator waits for the other nodes': () =>
    coordinatingRun().send(exited('killed')),
  'a member acknowledges a rollback, and waits for the others': () =>
    settledVoter()
      .send(proposalGossip())
      .done('vouchForOrder', { planId: plan.id }, 'askForOrder')
      .done('stageSnapshot', { planId: plan.id })
      .writes('pinRestore'),
  'the coordinator of a rollback does not return': () => {
    const seen = {
      members: ['a', 'b', 'c'].map((name) => member(name)),
      statuses: statuses('a', 'b'),
    };
    return acknowledgedRollbackRun({ liveness: 'failed' })
      .send(probed())
      .send(observed(0, seen))
      .send(observed(10_000, seen));
  },
  'a rebuild cannot confirm that the cluster is lost': () =>
    settledVoter()
      .send(noQuorum)
      .send({
        type: 'operator.restore.requested',
        order: { kind: 'rebuild', snapshotId: null, lineage: 'l1' },
      })
      .done('chooseSnapshot', { choice, passedOver: [] })
      .writes('pinRestore')
      .elapse('hearsay')
      .fails('confirmLoss'),
};

function gossip(...peers: readonly Peer[]) {
  return { type: 'gossip.changed', atMs: 0, peers } as const;
}

function coordinatorGossip(stage: 'acknowledged' | 'committed') {
  const { id } = restorePlan;
  return gossip(
    peer('a', { status: 'restoring', plan: { id, stage, proposal: proposalOf(restorePlan) } }),
    peer('c', { status: 'restoring', plan: { id, stage: 'acknowledged' } }),
  );
}

function removed(): ChartRun {
  return settledVoter().send(exited('removed-from-cluster')).elapse('restartBackoff');
}

function joining(): ChartRun {
  return new ChartRun(settings('a', { snapshots }))
    .done('prepare', prepared())
    .send(clusterProbed());
}

function rejoining(): ChartRun {
  return new ChartRun().done('prepare', prepared()).send(clusterProbed(member('a')));
}

function prefetching(): ChartRun {
  return new ChartRun(settings('b'))
    .done('prepare', prepared({ identity: identity('b'), store: 'snapshot' }))
    .send(gossip(peer('a'), peer('c')));
}
