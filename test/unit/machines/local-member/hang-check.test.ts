import { describe, expect, test } from 'vitest';
import { nextStep } from '../../../../machines/runtime/step.ts';
import { launchedSingleNode, probed, settledVoter } from '../../../support/chart-run.ts';

const timeoutError = { code: 'deadline', message: 'no answer in time' };
const timedOutProbe = probed({
  status: timeoutError,
  linearizable: timeoutError,
  serializable: timeoutError,
});
const exited = { type: 'etcd.exited', atMs: 0 } as const;

describe('an etcd that does not answer', () => {
  test('is checked after the hang timeout, and is no longer watched once it is killed', () => {
    const run = settledVoter().send(timedOutProbe);
    expect(run.state).toContain('pulse.silent');
    expect(run.delayOf('hangTimeout')).toBe(60_000);
    run.elapse('hangTimeout');
    expect(run.input('endHungEtcd')).toMatchObject({ hasServed: true });
    run.send({ ...exited, reason: { kind: 'killed', sentence: 'etcd was killed' } });
    expect(run.context.pid).toBeNull();
    expect(run.running).not.toContain('watchEtcd');
  });

  test('is checked again while it is spared, and the reason is recorded', () => {
    const run = settledVoter().send(timedOutProbe).elapse('hangTimeout');
    run.done('endHungEtcd', { spared: 'a debugger holds it' });
    expect(run.context.hangExcuse).toBe('a debugger holds it');
    expect(run.elapse('hangTimeout').running).toContain('endHungEtcd');
    expect(run.send(probed()).state).toContain('pulse.ending');
    run.done('endHungEtcd', { spared: null });
    expect(run.state).toContain('pulse.beating');
    expect(run.context.hangExcuse).toBeNull();
  });

  test('gets more time to read its data at startup', () => {
    expect(launchedSingleNode().send(timedOutProbe).delayOf('hangTimeout')).toBe(300_000);
  });

  test('S17: gets a new timeout after e2d itself has stalled', () => {
    const { snapshot } = settledVoter().send(timedOutProbe);
    const { effects } = nextStep(snapshot, { type: 'loop.delayed', atMs: 0, delayMs: 5_000 });
    const timers = effects.filter(({ id }) => id.includes('hangTimeout'));
    expect(timers.map(({ kind }) => kind)).toEqual(['cancel', 'schedule']);
  });

  test('does not include one that denies the status request or has lost quorum', () => {
    const permissionError = { code: 'permission', message: 'permission denied' };
    for (const probe of [{ status: permissionError }, { linearizable: timeoutError }]) {
      expect(settledVoter().send(probed(probe)).state).toContain('pulse.beating');
    }
  });
});
