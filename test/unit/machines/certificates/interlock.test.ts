import { describe, expect, test } from 'vitest';
import type { CertificateReading } from '../../../../machines/certificates/facts.ts';
import type { Peer } from '../../../../machines/facts.ts';
import { member, peer, status, statuses } from '../../../support/builders.ts';
import { observed, probed, settledVoter } from '../../../support/chart-run.ts';

/** The CAs that etcd has loaded differ from those in its files, so a restart is due. */
function outdated(work: Partial<CertificateReading> = {}) {
  const reading = { due: [], rotation: null, inFiles: 'y', inEtcd: 'x', ...work };
  return { type: 'certificates.read', atMs: 0, reading } as const;
}

const busy = { kind: 'busy', holder: 'b' } as const;
const granted = { kind: 'granted', leaseId: '7', untilMs: 15_000 } as const;

describe.each([
  ['a renewal', 'renewCertificates', { due: ['peer'] }],
  ['a rotation step', 'followRotation', { rotation: { work: 'trust-both' } }],
] as const)('%s', (_, effect, work) => {
  const active = ({ running }: { readonly running: readonly string[] }) =>
    running.filter((id) => id === effect || id === 'takeTurn');

  test('delays a restart until it is done', () => {
    const run = settledVoter().send(outdated(work));
    expect(active(run)).toEqual([effect]);
    expect(active(run.send(probed()))).toEqual([effect]);
    expect(active(run.done(effect, null))).toEqual(['takeTurn']);
  });

  test('lets a restart go first while it is blocked', () => {
    const run = settledVoter().send(outdated(work)).fails(effect);
    expect(active(run)).toEqual(['takeTurn']);
  });

  test('keeps its error separate from a restart error', () => {
    const run = settledVoter().send(outdated(work)).fails(effect).fails('takeTurn');
    expect(run.context.certificates.fault).toMatchObject({ message: `${effect} failed` });
    expect(run.context.restart.fault).toMatchObject({ message: 'takeTurn failed' });
    run.elapse('obstructionRetry').elapse('certificateRetry').done(effect, null);
    expect(run.context.certificates.fault).toBeNull();
    expect(run.context.restart.fault).toMatchObject({ message: 'takeTurn failed' });
  });
});

describe('a rotation step', () => {
  const effect = 'followRotation';
  const work = { rotation: { work: 'trust-both' } } as const;
  const active = ({ running }: { readonly running: readonly string[] }) =>
    running.filter((id) => id === effect || id === 'takeTurn');

  test('waits until the restart is over', () => {
    const run = settledVoter().send(outdated()).send(outdated(work));
    for (const step of [
      () => run,
      () => run.done('takeTurn', granted),
      () => run.done('handOverLeadership', { moved: true }, 'handOverBeforeRestart'),
      () => run.done('stopEtcd', null, 'endBeforeRestart'),
      () => run.done('launchEtcd', { pid: 8 }),
      () => run.send(probed()),
    ]) {
      expect(step().running).not.toContain(effect);
    }
    expect(active(run.done('yieldTurn', null))).toEqual([effect]);
  });

  test('is not retried while a restart that went first is in progress', () => {
    const run = settledVoter().send(outdated(work)).fails(effect);
    expect(active(run.elapse('obstructionRetry'))).toEqual(['takeTurn']);
  });

  test('runs between two requests for the restart lock', () => {
    const run = settledVoter().send(outdated()).send(outdated(work));
    for (let round = 0; round < 3; round += 1) {
      expect(active(run.done('takeTurn', busy).elapse('certificateRetry'))).toEqual([effect]);
      expect(active(run.fails(effect).elapse('obstructionRetry'))).toEqual(['takeTurn']);
    }
  });
});

describe('a renewal', () => {
  const effect = 'renewCertificates';

  test('does not wait for the back-off after a denied restart lock', () => {
    const run = settledVoter().send(outdated()).done('takeTurn', busy);
    expect(run.send(outdated({ due: ['peer'] })).running).toContain(effect);
    expect(run.elapse('certificateRetry').running).not.toContain('takeTurn');
    expect(run.done(effect, null).running).toContain('takeTurn');
  });

  test('does not wait for a restarted etcd, which cannot serve with an expired certificate', () => {
    const run = settledVoter()
      .send(outdated())
      .done('takeTurn', granted)
      .done('handOverLeadership', { moved: true }, 'handOverBeforeRestart')
      .done('stopEtcd', null, 'endBeforeRestart')
      .done('launchEtcd', { pid: 8 });
    expect(run.send(outdated({ due: ['peer'] })).running).toContain(effect);
  });
});

describe('with new CAs, the leader', () => {
  const members = ['a', 'b', 'c'].map((name) => member(name));
  const seenAt = (atMs: number) => observed(atMs, { members, statuses: statuses('a', 'b', 'c') });
  const gossipOf = (c: Partial<Peer>) => {
    const running = { status: 'running', data: 'readable', clusterId: 'c1' } as const;
    const peers = [peer('b', { ...running, caMark: 'y' }), peer('c', { ...running, ...c })];
    return { type: 'gossip.changed', atMs: 0, peers } as const;
  };
  const leader = (c: Partial<Peer> = { caMark: 'x' }, work: Partial<CertificateReading> = {}) =>
    settledVoter()
      .send(seenAt(0))
      .send(gossipOf(c))
      .send({ ...outdated(work), atMs: 10_000 });

  test('restarts after the last follower', () => {
    const run = leader();
    expect(run.running).not.toContain('takeTurn');
    expect(run.send(gossipOf({ caMark: 'y' })).running).toContain('takeTurn');
  });

  test('waits a minute for each follower, whose files may never change', () => {
    const run = leader();
    expect(run.send(seenAt(129_000)).running).not.toContain('takeTurn');
    expect(run.send(seenAt(130_000)).running).toContain('takeTurn');
  });

  test('stops waiting when it is no longer the leader', () => {
    const run = leader().send(probed({ status: status('a', { leaderId: 'mb' }) }));
    expect(run.running).toContain('takeTurn');
  });

  test('does not wait for an earlier release, a dead node, or with unusable files', () => {
    const dead = { caMark: 'x', liveness: 'failed' } as const;
    for (const run of [leader({}), leader(dead), leader(undefined, { isUnusable: true })])
      expect(run.running).toContain('takeTurn');
  });
});
