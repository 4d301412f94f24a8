import { describe, expect, test } from 'vitest';
import type { CertificateReading } from '../../../../machines/certificates/facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import type { NodeEvent } from '../../../../machines/node/events.ts';
import { identity, status } from '../../../support/builders.ts';
import { ChartRun, prepared, probed, settledVoter } from '../../../support/chart-run.ts';

const silent = { code: 'unavailable', message: 'nobody answers' } as const;
const nothing: CertificateReading = { due: [], rotation: null, inFiles: 'x', inEtcd: 'x' };
const granted = { kind: 'granted', leaseId: '7', untilMs: 15_000 } as const;

function read(changes: Partial<CertificateReading> = {}): NodeEvent {
  return { type: 'certificates.read', atMs: 0, reading: { ...nothing, ...changes } };
}

const changed = read({ inFiles: 'y' });

function stateOf(run: ChartRun, region: 'certificates' | 'etcd'): unknown {
  const { active } = run.snapshot.value as { active: { running: Record<string, unknown> } };
  return active.running[region];
}

/** It was granted its turn, and hands over leadership. */
function itsTurn(voter = settledVoter()): ChartRun {
  return voter.send(changed).done('takeTurn', granted);
}

/** etcd was stopped for it, and started anew. */
function startedAnew(voter = settledVoter()): ChartRun {
  return itsTurn(voter)
    .done('handOverLeadership', { moved: true }, 'handOverBeforeRestart')
    .done('stopEtcd', null, 'endBeforeRestart')
    .done('launchEtcd', { pid: 8 });
}

describe('renewal', () => {
  test('is done when it is due, and then waits for the next reading', () => {
    const run = settledVoter().send(read({ due: ['peer', 'server'] }));
    expect(run.input('renewCertificates').roles).toEqual(['peer', 'server']);
    run.done('renewCertificates', null);
    expect(stateOf(run, 'certificates')).toBe('watching');
    expect(run.send(read({ due: ['peer'] })).running).toContain('renewCertificates');
  });

  test('that fails is tried again later, or once the files have changed', () => {
    const failed = () =>
      settledVoter()
        .send(read({ due: ['peer'] }))
        .fails('renewCertificates');
    expect(stateOf(failed(), 'certificates')).toBe('obstructed');
    expect(failed().elapse('obstructionRetry').running).toContain('renewCertificates');
    expect(stateOf(failed().send(read()), 'certificates')).toBe('watching');
  });

  test('goes on while a change of the authority waits for others, for as long as they need', () => {
    const waiting = settledVoter().send(read({ due: ['peer'], rotation: { work: null } }));
    expect(waiting.running).toContain('renewCertificates');
    const working = settledVoter().send(read({ due: ['peer'], rotation: { work: 'trust-both' } }));
    expect(working.running).not.toContain('renewCertificates');
  });
});

describe('an etcd that trusts others than its files name', () => {
  const alone = probed({ linearizable: silent });
  const cutOff = () => settledVoter().send(alone).send(changed);

  test('S14: is started anew without a turn where it has no quorum, for nobody could grant one', () => {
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

  test('is started anew though a certificate cannot be renewed meanwhile', () => {
    const reading = read({ inFiles: 'y', due: ['peer'] });
    const run = settledVoter().send(alone).send(reading).fails('renewCertificates');
    expect(stateOf(run, 'certificates')).toBe('cutOff');
    expect(stateOf(run.send(reading), 'certificates')).toBe('cutOff');
  });

  test('stays as it is while its files refuse the others: it may have its vote still', () => {
    const run = cutOff().send(read({ inFiles: 'y', refusesOthers: true }));
    expect(stateOf(run, 'certificates')).toBe('watching');
    expect(stateOf(run.send(changed), 'certificates')).toBe('cutOff');
  });

  test('asks for a turn once it has quorum again', () => {
    const run = cutOff().send(probed());
    expect(run.running).toContain('takeTurn');
  });
});

describe('a change of the authority', () => {
  test('is followed one work after the other', () => {
    const run = settledVoter().send(read({ rotation: { work: 'trust-both' } }));
    expect(run.input('followRotation').work).toBe('trust-both');
    run.done('followRotation', null);
    expect(stateOf(run, 'certificates')).toBe('watching');
    run.send(read({ rotation: { work: 'drop-old' } }));
    expect(run.input('followRotation').work).toBe('drop-old');
  });

  test('that a file is in the way of is tried again', () => {
    const run = settledVoter().send(read({ rotation: { work: 'drop-old' } }));
    expect(stateOf(run.fails('followRotation'), 'certificates')).toBe('obstructed');
  });

  test('that a file is in the way of lets a renewal go first, and is tried again after it', () => {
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

describe('a restart for other authorities', () => {
  test.each<[string, () => ChartRun]>([
    [
      'nobody knows what etcd trusts',
      () => settledVoter().send(read({ inFiles: 'y', inEtcd: null })),
    ],
    ['etcd trusts what the files say', () => settledVoter().send(read())],
    [
      'there is no quorum',
      () =>
        settledVoter()
          .send(probed({ linearizable: silent }))
          .send(changed),
    ],
    [
      'the member is a learner',
      () =>
        settledVoter()
          .send(probed({ status: status('a', { learner: true }) }))
          .send(changed),
    ],
  ])('is not asked for while %s', (_, run) => {
    expect(run().running).not.toContain('takeTurn');
  });

  test('is asked for through our own etcd, and begins when it is our turn', () => {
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
    { kind: 'failed', fault: silent },
  ] as const)('waits and asks again: $kind', (outcome) => {
    const run = settledVoter().send(changed).done('takeTurn', outcome);
    expect(stateOf(run, 'certificates')).toBe('pausing');
    expect(stateOf(run, 'etcd')).toEqual({ up: 'healthy' });
    expect(run.elapse('certificateRetry').running).toContain('takeTurn');
  });

  test('goes on although nobody took leadership over', () => {
    const failed = itsTurn().fails('handOverBeforeRestart');
    expect(stateOf(failed, 'etcd')).toEqual({ restarting: 'ending' });
    const late = itsTurn().elapse('handOverDeadline');
    expect(stateOf(late, 'etcd')).toEqual({ restarting: 'ending' });
  });

  test('is dropped when the turn was over before etcd was stopped', () => {
    const run = itsTurn().elapse('handOverDeadline').fails('endBeforeRestart', 'deadline');
    expect(stateOf(run, 'etcd')).toEqual({ up: 'healthy' });
    expect(stateOf(run, 'certificates')).toBe('pausing');
    expect(run.context.restart.turn).toBeNull();
  });

  test('ends once etcd has quorum again, and not before it was asked', () => {
    const run = startedAnew();
    expect(run.context.pid).toBe(8);
    expect(stateOf(run, 'certificates')).toBe('restarting');
    run.send(probed({ linearizable: silent }));
    expect(stateOf(run, 'certificates')).toBe('restarting');
    run.send(probed());
    expect(run.input('yieldTurn').leaseId).toBe('7');
    run.done('yieldTurn', null);
    expect(stateOf(run, 'certificates')).toBe('watching');
  });

  test('S15: leaves the end of the log unknown until the new etcd tells it', () => {
    const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
    const logEnd = { term: 1, index: 5, revision: 4 };
    const data = { kind: 'readable', member: null, logEnd } as const;
    const voter = new ChartRun()
      .done('prepare', prepared({ identity: known, data }))
      .done('launchEtcd', { pid: 7 });
    expect(announcementOf(voter.snapshot).log).toMatchObject(logEnd);
    const run = startedAnew(voter.send(probed()));
    expect(announcementOf(run.snapshot)).not.toHaveProperty('log');
    run.send(probed({ linearizable: silent }));
    expect(announcementOf(run.snapshot).log).toMatchObject({ index: 1_000, revision: 900 });
  });

  test('S16: does not take the etcd that it stopped for one that runs', () => {
    const run = itsTurn().elapse('handOverDeadline').done('stopEtcd', null, 'endBeforeRestart');
    run.fails('launchEtcd').elapse('restartBackoff');
    expect(run.running).toContain('launchEtcd');
  });

  test('that gets no quorum gives its turn up in the end, and the lock ends by itself', () => {
    const run = startedAnew().elapse('turnDeadline');
    expect(stateOf(run, 'certificates')).toBe('pausing');
    expect(startedAnew().send(probed()).fails('yieldTurn').context.restart.turn).toBeNull();
  });

  test('is given back although etcd was killed as it started', () => {
    const reason = { kind: 'killed', sentence: 'it was killed' } as const;
    const run = startedAnew().send({ type: 'etcd.exited', atMs: 0, reason });
    run.elapse('restartBackoff').done('launchEtcd', { pid: 9 }).send(probed());
    expect(run.input('yieldTurn').leaseId).toBe('7');
  });

  test('is not had twice: what is read of the etcd before says nothing of the new one', () => {
    const run = startedAnew().send(probed()).done('yieldTurn', null);
    expect(run.running).not.toContain('takeTurn');
    expect(run.send(read({ inFiles: 'y', inEtcd: 'y' })).running).not.toContain('takeTurn');
    expect(run.send(changed).running).toContain('takeTurn');
  });

  test('is had with a turn of its own: one from before counts no more', () => {
    const run = itsTurn();
    run.send({ type: 'operator.stop.requested' });
    expect(run.running).not.toContain('endBeforeRestart');
  });
});
