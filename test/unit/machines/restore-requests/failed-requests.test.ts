import { describe, expect, test } from 'vitest';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import { refuseRestoreRequest } from '../../../../machines/restore-requests/refuse-request.ts';
import { waitingFor } from '../../../../src/node/reports/waiting-for.ts';
import {
  acknowledgedRollbackRun,
  callOff,
  coordinatingRun,
  failedStagingRun,
  peersGossip,
  plan,
  proposalGossip,
  rollbackRequestedRun,
} from '../../../support/bound-to-go-back.ts';
import { type ChartRun, settledVoter } from '../../../support/chart-run.ts';

/** Asserts that etcd kept running, and that no part of the request remains to take effect later. */
function expectUnchanged(run: ChartRun): void {
  expect(run.state).toContain('active.running');
  expect(run.context).toMatchObject({ pid: 7, order: null, choice: null, failedRestores: 0 });
  expect(run.context.identity).toMatchObject({ lineage: 'l1', plan: null });
  expect(run.running, 'what was staged only fills the disk').toContain('discardStaged');
  expect(run.done('discardStaged', null).state).toContain('orders.heeding');
}

describe('a rollback request that a node cannot carry out', () => {
  test('S2: is cancelled with the name of the node, so that no rollback starts hours later', () => {
    const run = coordinatingRun().send(peersGossip({ cannotGoBack: true }));
    expect(run.running).toContain('withdrawProposal');
    expect(run.input('writeIdentity', 'withdrawProposal').identity.plan).toBeNull();
    run.writes('withdrawProposal');
    expect(waitingFor(run.snapshot)?.sentence).toContain(
      'the request is cancelled: b cannot prepare the snapshot',
    );
    run.elapse('restoreRetry');
    expect(run.context.fault?.message).toContain('b cannot prepare the snapshot');
    expectUnchanged(run);
  });

  test('stays pending at its coordinator after only occasional failures', () => {
    const run = coordinatingRun().send(peersGossip());
    expect(run.state).toBe('active.restoringFromSnapshot.agreeing');
  });

  test('is reported by that node after repeated failures, until the request ends', () => {
    expect(announcementOf(failedStagingRun(4).snapshot)).not.toHaveProperty('cannotGoBack');
    const run = failedStagingRun(5);
    expect(announcementOf(run.snapshot)).toHaveProperty('cannotGoBack', true);
    expect(waitingFor(run.snapshot)).toMatchObject({
      rule: 'S4',
      sentence: expect.stringMatching(/^a rollback was requested on c, .* stageSnapshot failed$/),
    });
    run.send(peersGossip());
    expect(announcementOf(run.snapshot)).not.toHaveProperty('cannotGoBack');
    expect(waitingFor(run.snapshot)).toBeNull();
    expectUnchanged(run);
    run.send(proposalGossip()).done('vouchForOrder', { planId: plan.id }, 'askForOrder');
    expect(run.running, 'the next order is followed at once').toContain('stageSnapshot');
  });
});

describe('a rollback request', () => {
  const cancelEvent = { type: 'operator.restore.requested', order: callOff } as const;

  test('can be cancelled on the node that received it, even after it was announced', () => {
    const run = coordinatingRun();
    expect(refuseRestoreRequest(run.context, callOff)).toBeNull();
    run.send(cancelEvent);
    expect(run.input('writeIdentity', 'pinRestore').identity.plan).toBeNull();
    expectUnchanged(run.writes('pinRestore'));
  });

  test('can be cancelled before anything was proposed', () => {
    const run = rollbackRequestedRun();
    expect(run.state).toBe('active.restoringFromSnapshot.choosing');
    expectUnchanged(run.send(cancelEvent));
  });

  test('cannot be cancelled once all nodes are ready', () => {
    const run = coordinatingRun();
    const vote = { id: run.context.identity.plan?.plan.id ?? '', stage: 'acknowledged' } as const;
    run.send(peersGossip({ plan: vote }, { plan: vote }));
    const last = { kind: 'taken', id: 's9', revision: 91, storedBytes: 1, atMs: 0 } as const;
    run.done('takeSnapshot', last, 'secureBeforeRestore').writes('pinRestore');
    expect(run.context.identity.plan?.stage).toBe('committed');
    expect(refuseRestoreRequest(run.context, callOff)).toContain('the plan is already committed');
  });

  test.each([
    ['has agreed to it', () => acknowledgedRollbackRun({})],
    ['has not', () => settledVoter().send(proposalGossip())],
  ])(
    'must be cancelled on the node that received it, according to a node that %s',
    (_, makeRun) => {
      expect(refuseRestoreRequest(makeRun().context, callOff)).toContain(
        'Run `e2d restore --call-off` on c',
      );
    },
  );

  test('that was cancelled leaves no staged data on the nodes that had agreed', () => {
    const run = settledVoter().send(proposalGossip());
    run.done('vouchForOrder', { planId: plan.id }, 'askForOrder');
    run.done('stageSnapshot', { planId: plan.id }).writes('pinRestore');
    expect(run.running).not.toContain('discardStaged');
    expectUnchanged(run.send(peersGossip()).writes('pinRestore'));
  });
});
