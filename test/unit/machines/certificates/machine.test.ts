import { describe, expect, test } from 'vitest';
import type { CertificateReading } from '../../../../machines/certificates/facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import type { NodeEvent } from '../../../../machines/node/events.ts';
import { identity, status } from '../../../support/builders.ts';
import { ChartRun, prepared, probed, settledVoter } from '../../../support/chart-run.ts';

const unavailableError = { code: 'unavailable', message: 'nobody answers' } as const;
const upToDate: CertificateReading = { due: [], rotation: null, inFiles: 'x', inEtcd: 'x' };
const granted = { kind: 'granted', leaseId: '7', untilMs: 15_000 } as const;

function read(changes: Partial<CertificateReading> = {}): NodeEvent {
  return { type: 'certificates.read', atMs: 0, reading: { ...upToDate, ...changes } };
}

const changed = read({ inFiles: 'y' });

function stateOf(run: ChartRun, region: 'certificates' | 'etcd'): unknown {
  const { active } = run.snapshot.value as { active: { running: Record<string, unknown> } };
  return active.running[region];
}

/** A node that holds the restart lock and is transferring leadership. */
function holdingLock(voter = settledVoter()): ChartRun {
  return voter.send(changed).done('takeTurn', granted);
}

/** A node that has stopped etcd under the restart lock and started it again. */
function restarted(voter = settledVoter()): ChartRun {
  return holdingLock(voter)
    .done('handOverLeadership', { moved: true }, 'handOverBeforeRestart')
    .done('stopEtcd', null, 'endBeforeRestart')
    .done('launchEtcd', { pid: 8 });
}

describe('renewal', () => {
  test('runs when it is due, then waits for the next certificate check', () => {
    const run = settledVoter().send(read({ due: ['peer', 'server'] }));
    expect(run.input('renewCertificates').roles).toEqual(['peer', 'server']);
    run.done('renewCertificates', null);
    expect(stateOf(run, 'certificates')).toBe('watching');
    expect(run.send(read({ due: ['peer'] })).running).toContain('renewCertificates');
  });

  test('is retried after a delay, but not once new files make it unnecessary', () => {
    const failed = () =>
      settledVoter()
        .send(read({ due: ['peer'] }))
        .fails('renewCertificates');
    expect(stateOf(failed(), 'certificates')).toBe('obstructed');
    expect(failed().elapse('obstructionRetry').running).toContain('renewCertificates');
    expect(stateOf(failed().send(read()), 'certificates')).toBe('watching');
  });

  test('runs while a CA rotation waits for other nodes, but not during a rotation step', () => {
    const waiting = settledVoter().send(read({ due: ['peer'], rotation: { work: null } }));
    expect(waiting.running).toContain('renewCertificates');
    const working = settledVoter().send(read({ due: ['peer'], rotation: { work: 'trust-both' } }));
    expect(working.running).not.toContain('renewCertificates');
  });
});

describe('an etcd whose loaded CAs differ from its files', () => {
  const noQuorumProbe = probed({ linearizable: unavailableError });
  const cutOff = () => settledVoter().send(noQuorumProbe).send(changed);

  test('S14: is restarted without the restart lock if it has no quorum to grant one', () => {
    const run = cutOff();
    expect(stateOf(run, 'certificates')).toBe('cutOff');
    run.elapse('cutOffPause');
    expect(run.input('handOverLeadership', 'handOverBeforeRestart')).toBeDefined();
    run.done('handOverLeadership', { moved: false }, 'handOverBeforeRestart');
    expect(run.input('stopEtcd', 'endBeforeRestart')).not.toHaveProperty('untilMs');
    run.done('stopEtcd', null, 'endBeforeRestart').done('launchEtcd', { pid: 8 });
    expect(stateOf(run, 'certificates')).toBe('watching');
    expect(run.send(read({ inFiles: 'y', inEtcd: 'y' })).running).not.toContain('takeTurn');
  });

  test('is still due for a restart when a certificate renewal fails', () => {
    const reading = read({ inFiles: 'y', due: ['peer'] });
    const run = settledVoter().send(noQuorumProbe).send(reading).fails('renewCertificates');
    expect(stateOf(run, 'certificates')).toBe('cutOff');
    expect(stateOf(run.send(reading), 'certificates')).toBe('cutOff');
  });

  test('is not restarted while its files reject its peers, because it may still be voting', () => {
    const run = cutOff().send(read({ inFiles: 'y', refusesOthers: true }));
    expect(stateOf(run, 'certificates')).toBe('watching');
    expect(stateOf(run.send(changed), 'certificates')).toBe('cutOff');
  });

  test('requests the restart lock once it has quorum again', () => {
    const run = cutOff().send(probed());
    expect(run.running).toContain('takeTurn');
  });
});

describe('a CA rotation', () => {
  test('runs one step at a time', () => {
    const run = settledVoter().send(read({ rotation: { work: 'trust-both' } }));
    expect(run.input('followRotation').work).toBe('trust-both');
    run.done('followRotation', null);
    expect(stateOf(run, 'certificates')).toBe('watching');
    run.send(read({ rotation: { work: 'drop-old' } }));
    expect(run.input('followRotation').work).toBe('drop-old');
  });

  test('is marked as blocked when a step fails', () => {
    const run = settledVoter().send(read({ rotation: { work: 'drop-old' } }));
    expect(stateOf(run.fails('followRotation'), 'certificates')).toBe('obstructed');
  });

  test('lets a renewal run after a failed step, and is then retried', () => {
    const due = read({ due: ['peer'], rotation: { work: 'drop-old' } });
    const run = settledVoter().send(due).fails('followRotation').elapse('obstructionRetry');
    expect(run.input('renewCertificates').roles).toEqual(['peer']);
    expect(run.fails('renewCertificates').elapse('obstructionRetry').running).toContain(
      'followRotation',
    );
    run.fails('followRotation').elapse('obstructionRetry').done('renewCertificates', null);
    expect(run.running).toContain('followRotation');
  });
});

describe('a restart to load new CAs', () => {
  test.each<[string, () => ChartRun]>([
    [
      'the CAs that etcd trusts are unknown',
      () => settledVoter().send(read({ inFiles: 'y', inEtcd: null })),
    ],
    ['etcd already trusts the CAs in the files', () => settledVoter().send(read())],
    [
      'there is no quorum',
      () =>
        settledVoter()
          .send(probed({ linearizable: unavailableError }))
          .send(changed),
    ],
    [
      'the member is a learner',
      () =>
        settledVoter()
          .send(probed({ status: status('a', { learner: true }) }))
          .send(changed),
    ],
  ])('is not requested while %s', (_, run) => {
    expect(run().running).not.toContain('takeTurn');
  });

  test('is requested through the local etcd, and starts once the lock is granted', () => {
    const run = settledVoter().send(changed);
    expect(run.input('takeTurn')).toMatchObject({ endpoints: ['http://a:2379'] });
    expect(stateOf(run, 'etcd')).toEqual({ up: 'healthy' });
    run.done('takeTurn', granted);
    expect(stateOf(run, 'etcd')).toEqual({ restarting: 'handingOver' });
    run.done('handOverLeadership', { moved: false }, 'handOverBeforeRestart');
    expect(run.input('stopEtcd', 'endBeforeRestart')).toMatchObject({ untilMs: 15_000 });
  });

  test.each([
    { kind: 'busy', holder: 'b' },
    { kind: 'refused', refusal: { rule: 'S14', sentence: 'member b is away' } },
    { kind: 'failed', fault: unavailableError },
  ] as const)('waits and requests the lock again: $kind', (outcome) => {
    const run = settledVoter().send(changed).done('takeTurn', outcome);
    expect(stateOf(run, 'certificates')).toBe('pausing');
    expect(stateOf(run, 'etcd')).toEqual({ up: 'healthy' });
    expect(run.elapse('certificateRetry').running).toContain('takeTurn');
  });

  test('continues even if the leadership transfer fails', () => {
    const failed = holdingLock().fails('handOverBeforeRestart');
    expect(stateOf(failed, 'etcd')).toEqual({ restarting: 'ending' });
    const late = holdingLock().elapse('handOverDeadline');
    expect(stateOf(late, 'etcd')).toEqual({ restarting: 'ending' });
  });

  test('is cancelled if the restart lock expires before etcd is stopped', () => {
    const run = holdingLock().elapse('handOverDeadline').fails('endBeforeRestart', 'deadline');
    expect(stateOf(run, 'etcd')).toEqual({ up: 'healthy' });
    expect(stateOf(run, 'certificates')).toBe('pausing');
    expect(run.context.restart.turn).toBeNull();
  });

  test('ends only after a probe shows that etcd has quorum again', () => {
    const run = restarted();
    expect(run.context.pid).toBe(8);
    expect(stateOf(run, 'certificates')).toBe('restarting');
    run.send(probed({ linearizable: unavailableError }));
    expect(stateOf(run, 'certificates')).toBe('restarting');
    run.send(probed());
    expect(run.input('yieldTurn').leaseId).toBe('7');
    run.done('yieldTurn', null);
    expect(stateOf(run, 'certificates')).toBe('watching');
  });

  test('S15: announces no log position until the new etcd reports one', () => {
    const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
    const logEnd = { term: 1, index: 5, revision: 4 };
    const data = { kind: 'readable', member: null, logEnd } as const;
    const voter = new ChartRun()
      .done('prepare', prepared({ identity: known, data }))
      .done('launchEtcd', { pid: 7 });
    expect(announcementOf(voter.snapshot).log).toMatchObject(logEnd);
    const run = restarted(voter.send(probed()));
    expect(announcementOf(run.snapshot)).not.toHaveProperty('log');
    run.send(probed({ linearizable: unavailableError }));
    expect(announcementOf(run.snapshot).log).toMatchObject({ index: 1_000, revision: 900 });
  });

  test('S16: does not treat the stopped etcd as running', () => {
    const run = holdingLock().elapse('handOverDeadline').done('stopEtcd', null, 'endBeforeRestart');
    run.fails('launchEtcd').elapse('restartBackoff');
    expect(run.running).toContain('launchEtcd');
  });

  test('stops waiting for quorum at the deadline, and drops a lock it cannot release', () => {
    const run = restarted().elapse('turnDeadline');
    expect(stateOf(run, 'certificates')).toBe('pausing');
    expect(restarted().send(probed()).fails('yieldTurn').context.restart.turn).toBeNull();
  });

  test('releases the lock even if etcd was killed during startup', () => {
    const reason = { kind: 'killed', sentence: 'it was killed' } as const;
    const run = restarted().send({ type: 'etcd.exited', atMs: 0, reason });
    run.elapse('restartBackoff').done('launchEtcd', { pid: 9 }).send(probed());
    expect(run.input('yieldTurn').leaseId).toBe('7');
  });

  test('is not repeated because of a reading from the previous etcd process', () => {
    const run = restarted().send(probed()).done('yieldTurn', null);
    expect(run.running).not.toContain('takeTurn');
    expect(run.send(read({ inFiles: 'y', inEtcd: 'y' })).running).not.toContain('takeTurn');
    expect(run.send(changed).running).toContain('takeTurn');
  });

  test('does not stop etcd for the restart once the operator has requested a shutdown', () => {
    const run = holdingLock();
    run.send({ type: 'operator.stop.requested' });
    expect(run.running).not.toContain('endBeforeRestart');
  });
});
