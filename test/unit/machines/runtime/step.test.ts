import { describe, expect, test } from 'vitest';
import type { AnyEventObject } from 'xstate';
import { chartNames } from '../../../../machines/index.ts';
import { checkpointOf } from '../../../../machines/runtime/checkpoint.ts';
import { effectOf, type StepEffect } from '../../../../machines/runtime/run-chart.ts';
import { isActive, ownerOf, timerState } from '../../../../machines/runtime/snapshot.ts';
import { firstStep, nextStep } from '../../../../machines/runtime/step.ts';
import { timerEvent } from '../../../../machines/runtime/timers.ts';
import { identity, member, settings } from '../../../support/builders.ts';
import { ChartRun, prepared, settledVoter } from '../../../support/chart-run.ts';
import {
  admitted,
  certificatesRead,
  chartScenarios,
  clusterProbed,
  failed,
  stepsOf,
} from '../../../support/chart-walks.ts';

const stop = { type: 'operator.stop.requested' } as const;
const granted = { kind: 'granted', leaseId: '7', untilMs: 15_000 } as const;

const renewing = () => settledVoter().send(certificatesRead({ due: ['peer'] }));
const askingForLock = () => settledVoter().send(certificatesRead({ inFiles: 'y' }));
const deciding = () => new ChartRun().done('prepare', prepared());
const isRequest = ({ kind }: StepEffect) => kind === 'start' || kind === 'schedule';

test('the effects of a step are plain data and carry their reason', () => {
  const first = firstStep(settings());
  const [start] = first.effects;
  expect(start).toMatchObject({ kind: 'start', id: 'prepare', src: 'prepare' });
  expect(start).toHaveProperty('input.reason.rule', 'S18');
  const done = { type: 'xstate.done.actor.prepare', output: prepared(), actorId: 'prepare' };
  const { effects } = nextStep(first.snapshot, done);
  expect(JSON.parse(JSON.stringify(effects))).toEqual(effects);
  expect(effects.map(({ kind }) => kind)).toContain('schedule');
});

test('a chart pauses after sending a message, so its next guard sees the resulting facts', () => {
  // The path reports each written identity to the supervisor, and reads it back in the same step.
  const alone = { requiredSize: 1 };
  const run = new ChartRun(settings('a', alone));
  run.done('prepare', prepared({ identity: identity('a', alone) }));
  const written = [1, 2, 3].map(() => {
    const stage = run.input('writeIdentity').identity.plan?.stage;
    run.writes('writeIdentity');
    return stage;
  });
  expect(written).toEqual(['acknowledged', 'committed', 'launched']);
  expect(run.running).toContain('launchEtcd');
});

test('an effect or timer that is cancelled in the step that requested it never starts', () => {
  const dropped: string[] = [];
  for (const walk of Object.values(chartScenarios)) {
    const run = walk();
    for (const [at, { snapshot }] of stepsOf(run).slice(0, -1).entries()) {
      const requested: StepEffect[] = [];
      const { effects } = nextStep(snapshot, run.events[at] as AnyEventObject, (action) => {
        requested.push(...[effectOf(action) ?? []].flat().filter(isRequest));
      });
      const started = effects.filter(isRequest);
      for (const one of started.filter((it) => it.src !== 'writeIdentity')) {
        expect(effects.findLast(({ id }) => id === one.id)).toBe(one);
      }
      dropped.push(
        ...requested.map(({ id }) => id).filter((id) => !started.some((it) => it.id === id)),
      );
    }
  }
  expect(dropped).toContain('surveyCluster');
});

describe('a chart that is stopped', () => {
  test.each<[string, () => ChartRun]>([
    ['a renewal', renewing],
    ['a blocked renewal', () => renewing().fails('renewCertificates')],
    ['a request for the restart lock', askingForLock],
    ['a restart', () => askingForLock().done('takeTurn', granted)],
    ['a join', () => deciding().send(clusterProbed())],
  ])('requests nothing on the way out of %s', (_, makeRun) => {
    const run = makeRun();
    const before = run.running;
    const { snapshot, effects } = nextStep(run.snapshot, stop);
    const active = chartNames.filter((name) => isActive(snapshot.charts[name]));
    expect(active.filter((name) => name !== 'node' && name !== 'shutdown')).toEqual([]);
    const owners = effects
      .filter(isRequest)
      .map(({ id }) => ownerOf(snapshot, id) ?? timerState(snapshot, id)?.split('.')[0]);
    expect(owners.filter((owner) => owner !== 'shutdown')).toEqual([]);
    expect(effects.flatMap(({ kind, id }) => (kind === 'stop' ? [id] : []))).toEqual(
      expect.arrayContaining([...before]),
    );
  });

  test('keeps its error and its counter for the next start', () => {
    const run = deciding().send(clusterProbed()).fails('addLearner').elapse('changeRetry');
    run.send(clusterProbed()).done('addLearner', failed);
    const firstMs = run.delayOf('changeRetry') ?? 0;
    expect(isActive(run.elapse('changeRetry').snapshot.charts.join)).toBe(false);
    const error = { message: 'addLearner failed' };
    expect(run.contextOf('join')).toMatchObject({ failedChanges: 1, error });
    expect(run.send(clusterProbed()).done('addLearner', failed).delayOf('changeRetry')).toBe(
      2 * firstMs,
    );
  });
});

describe('a late input changes nothing', () => {
  const answer = { type: 'xstate.done.actor.takeTurn', output: granted };
  const error = { type: 'xstate.error.actor.takeTurn', error: failed.fault };
  const blocked = () => renewing().fails('renewCertificates');

  test.each<[string, () => ChartRun, AnyEventObject]>([
    ['an answer for a stopped chart', () => askingForLock().send(stop), answer],
    ['an error for a stopped chart', () => askingForLock().send(stop), error],
    ['a second answer', () => askingForLock().fails('takeTurn'), answer],
    ['an error after the answer', () => askingForLock().done('takeTurn', granted), error],
    ['a timer of a stopped chart', () => blocked().send(stop), timerEvent('obstructionRetry')],
    ['a cancelled timer', () => blocked().send(certificatesRead()), timerEvent('obstructionRetry')],
    ['a fact for a stopped chart', () => blocked().send(stop), certificatesRead()],
  ])('%s', (_, makeRun, event) => {
    const before = makeRun().snapshot;
    const { snapshot, effects } = nextStep(before, event);
    expect(effects).toEqual([]);
    expect(checkpointOf(snapshot)).toEqual(checkpointOf(before));
  });
});

describe('each chart has its own backoff', () => {
  test('failed joins do not delay a rejoin', () => {
    const run = deciding();
    const delays = [1, 2, 3].map(() => {
      const delayMs = run.send(clusterProbed()).done('addLearner', failed).delayOf('changeRetry');
      run.elapse('changeRetry');
      return delayMs;
    });
    expect(new Set(delays).size).toBe(3);
    run.send(clusterProbed(member('a'))).done('replaceMember', failed);
    expect(run.delayOf('changeRetry')).toBe(delays[0]);
  });

  test('failures before the launch do not delay the next start of etcd', () => {
    const run = deciding().send(clusterProbed()).done('addLearner', admitted);
    const delays = [1, 2, 3].map(() => {
      const delayMs = run.fails('rememberAdmission').delayOf('restartBackoff');
      run.elapse('restartBackoff');
      return delayMs;
    });
    expect(new Set(delays).size).toBe(3);
    run.writes('rememberAdmission').fails('launchEtcd');
    expect(run.delayOf('restartBackoff')).toBe(delays[0]);
  });
});
