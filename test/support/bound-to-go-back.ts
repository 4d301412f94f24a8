import type { BootstrapPlan, Peer, PlannedMember } from '../../machines/facts.ts';
import { makePlan, proposalOf } from '../../machines/lifecycle/plan.ts';
import { identity, peer } from './builders.ts';
import { ChartRun, prepared, probed, settledVoter } from './chart-run.ts';

export function plannedMember(name: string): PlannedMember {
  const { nodeId, peerUrl } = identity(name);
  return { nodeId, name, peerUrl };
}

/** A plan to roll back the cluster of lineage `l1`, coordinated by `c`. */
export const plan: BootstrapPlan = makePlan('nonce-c.0', ['a', 'b', 'c'].map(plannedMember), {
  coordinator: plannedMember('c').nodeId,
  snapshot: { id: 's1', sha256: 'f'.repeat(64), revision: 7, replaces: 'l1' },
});

export const callOff = { kind: 'callOff', snapshotId: null, lineage: 'l1' } as const;

/** `a` has acknowledged a plan for a cluster that is not running yet, and its e2d has restarted. */
export function acknowledgedBootstrapRun(snapshot?: BootstrapPlan['snapshot']): ChartRun {
  const { snapshot: _, ...empty } = plan;
  const pinned = snapshot === undefined ? empty : { ...empty, snapshot };
  const ownIdentity = identity('a', { plan: { stage: 'acknowledged', plan: pinned } });
  return new ChartRun().done('prepare', prepared({ identity: ownIdentity }));
}

/** `a` has acknowledged the plan, and its e2d has restarted. Its etcd is still running. */
export function acknowledgedRollbackRun(coordinator: Partial<Peer>): ChartRun {
  const memberIdentity = identity('a', {
    memberId: 'ma',
    clusterId: 'c1',
    lineage: 'l1',
    plan: { stage: 'acknowledged', plan },
  });
  const vote = { id: plan.id, stage: 'acknowledged' as const };
  const peers = [
    peer('b', { data: 'readable', lineage: 'l1', plan: vote }),
    peer('c', {
      data: 'readable',
      lineage: 'l1',
      plan: { ...vote, proposal: proposalOf(plan) },
      ...coordinator,
    }),
  ];
  return new ChartRun()
    .done(
      'prepare',
      prepared({
        identity: memberIdentity,
        data: { kind: 'readable', member: null },
        adoptedPid: 7,
      }),
    )
    .send({ type: 'gossip.changed', atMs: 0, peers });
}

const runningPeer = (name: string, changes: Partial<Peer> = {}): Peer =>
  peer(name, { status: 'running', data: 'readable', lineage: 'l1', clusterId: 'c1', ...changes });

/** The gossip that `a` gets about `b` and `c`, which run in the same cluster. */
export function peersGossip(b: Partial<Peer> = {}, c: Partial<Peer> = {}) {
  return {
    type: 'gossip.changed',
    atMs: 0,
    peers: [runningPeer('b', b), runningPeer('c', c)],
  } as const;
}

const snapshotTaken = { kind: 'taken', id: 's9', revision: 90, storedBytes: 1, atMs: 0 } as const;

/** `a` got a request to roll back its cluster, and is about to choose the snapshot. */
export function rollbackRequestedRun(): ChartRun {
  return settledVoter()
    .send(peersGossip())
    .send({
      type: 'operator.restore.requested',
      order: { kind: 'goBack', snapshotId: 's1', lineage: 'l1' },
    })
    .done('takeSnapshot', snapshotTaken, 'secureBeforeRestore');
}

/** `a` has announced its rollback plan, and has staged its own data. */
export function coordinatingRun(): ChartRun {
  const choice = { id: 's1', sha256: 'f'.repeat(64), revision: 7 };
  const run = rollbackRequestedRun().done('chooseSnapshot', { choice, passedOver: [] });
  run.done('vouchForOrder', { planId: run.input('vouchForOrder').plan.id }).writes('pinRestore');
  return run.done('stageSnapshot', { planId: run.input('stageSnapshot').plan.id });
}

/** The gossip that `a` gets about the plan that `c` proposes. */
export function proposalGossip() {
  const vote = { id: plan.id, stage: 'acknowledged', proposal: proposalOf(plan) } as const;
  return peersGossip({}, { status: 'restoring', plan: vote });
}

/** The cluster has confirmed the rollback to `a`, which then fails `times` times to stage it. */
export function failedStagingRun(times: number): ChartRun {
  const run = settledVoter().send(proposalGossip());
  for (let failure = 1; failure <= times; failure += 1) {
    if (failure > 1) run.elapse('claimRetry');
    run.done('vouchForOrder', { planId: plan.id }, 'askForOrder');
    run.fails('stageSnapshot', 'E2D_DISK_FULL').elapse('restoreRetry').send(probed());
  }
  return run;
}
