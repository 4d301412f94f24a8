import { reasonFromDecision } from '../../../../machines/runtime/effect-input.ts';
import { reasonOf } from '../../../../machines/runtime/reason.ts';
import { nextStep, type Step } from '../../../../machines/runtime/step.ts';
import { timerEvent } from '../../../../machines/runtime/timers.ts';
import type { Entry } from '../entry.ts';
import type { ChangedField } from './allowances.ts';
import type { ReplayedStep } from './run-fold.ts';

type Outcome = Pick<Step, 'snapshot' | 'effects'>;

/** A decision that e2d makes differently on purpose than an earlier release did. */
export interface IntendedChange {
  readonly id: string;
  /** The first `decisionRevision` with the new behaviour. Later logs get no allowance for it. */
  readonly revision: number;
  readonly reason: string;
  /** Input fields that are accepted only in a step that this change explains. */
  readonly newFields?: readonly ChangedField[];
  /**
   * Returns the step as the earlier release took it, or null if this change does not apply. The
   * result is compared with the log like any other step, and the replay continues from it.
   */
  readonly undo: (step: ReplayedStep) => Outcome | null;
}

/** Keep each entry as narrow as possible: whatever it accepts is not reported as a divergence. */
export const intendedChanges: readonly IntendedChange[] = [
  {
    id: 'last-changes-on-every-node',
    revision: 1,
    reason:
      'Every member completes the change log when it stops, because the node that writes the log may be stopping too (S6).',
    undo: (step) => {
      // Only a node that was not writing the change log passes the lineage.
      const isNew = 'lineage' in Object(started(step, 'storeLastChanges')?.input);
      return isNew ? skip(step, 'storeLastChanges', null) : null;
    },
  },
  {
    id: 'stop-report',
    revision: 1,
    reason:
      'A member reports its stop in the backup store, so that new machines can restore a cluster that shut down cleanly (S29).',
    undo: (step) => {
      const skipped = skip(step, 'reportStop', { isDown: false });
      return skipped && (skip({ ...step, ...skipped }, 'finishBackup', null) ?? skipped);
    },
  },
  {
    id: 'replacement-snapshot',
    revision: 1,
    reason:
      'After a failed restore test or a broken change log, the next snapshot does not wait for the schedule (S6).',
    newFields: [{ src: 'takeSnapshot', path: 'input.replaces' }],
    undo: ({ entry, before }) =>
      before !== null && entry.event.type === 'timer.snapshotPause'
        ? nextStep(before, timerEvent('replacementPause'))
        : null,
  },
  {
    id: 'immediate-retest',
    revision: 1,
    reason: 'After a failed restore test, the next snapshot is tested at once (S6).',
    undo: ({ entry: { event }, before }) => {
      const output = Object(event['output']);
      const hasFailed =
        event.type === 'xstate.done.actor.readProofs' && output.latest?.outcome === 'failed';
      if (before === null || !hasFailed) return null;
      return nextStep(before, { ...event, output: { ...output, latest: null } });
    },
  },
  {
    id: 'fallback-for-settings',
    revision: 1,
    reason: 'If etcd never serves with new settings, it falls back to the previous ones (S27).',
    undo: ({ entry, before, effects }) =>
      before !== null && entry.event.type === 'timer.trialDeadline' && effects.some(isFallback)
        ? { snapshot: before, effects: [] }
        : null,
  },
  {
    id: 'fallback-rule',
    revision: 1,
    reason: 'Falling back to the previous etcd binary is now part of rule S27 instead of S23.',
    undo: (step) => {
      const stop = step.effects.find((one) => isFallback(one));
      if (stop?.kind !== 'start') return null;
      const input = { ...Object(stop.input), reason: { ...reasonOf(stop), rule: 'S23' } };
      return {
        ...step,
        effects: step.effects.map((one) => (one === stop ? { ...stop, input } : one)),
      };
    },
  },
  {
    id: 'restart-rule',
    revision: 2,
    reason: 'The launch of etcd in a planned restart now cites rule S14, not the last decision.',
    undo: (step) => {
      const launch = started(step, 'launchEtcd');
      if (launch === null || reasonOf(launch)?.rule !== 'S14') return null;
      const input = { ...Object(launch.input), ...reasonFromDecision(step.snapshot.context) };
      return {
        ...step,
        effects: step.effects.map((one) => (one === launch ? { ...launch, input } : one)),
      };
    },
  },
  {
    id: 'rollback-grace',
    revision: 2,
    reason: 'In a rollback, the replaced etcd gets one second to stop before it is killed (S4).',
    undo: (replayed) => {
      const step = { ...replayed, ...skip(replayed, 'uploadBeforeRollback', null) };
      const stop = started(step, 'stopReplacedEtcd');
      if (stop === null) return null;
      const input = { ...Object(stop.input), graceMs: step.snapshot.context.settings.stopGraceMs };
      return {
        ...step,
        effects: step.effects.map((one) => (one === stop ? { ...stop, input } : one)),
      };
    },
  },
  {
    id: 'finish-backup',
    revision: 3,
    reason:
      'Every stop and rollback uploads the last changes, also those that etcd accepts while it stops (S30).',
    undo: (step) =>
      skip(step, 'finishBackup', null) ??
      skip(step, 'uploadBeforeRollback', null) ??
      skip(step, 'storeLastChanges', null),
  },
  {
    id: 'register-at-stop',
    revision: 3,
    reason:
      'A node that is stopped just after a bootstrap or restore registers first, so that its writes can be backed up (S30).',
    undo: (step) => {
      if (started(step, 'observeEtcdAtStop') === null) return null;
      const next = nextStep(step.snapshot, timerEvent('registrationDeadline'));
      const added = ['observeEtcdAtStop', 'registrationDeadline'];
      const effects = [...step.effects, ...next.effects].filter(({ id }) => !added.includes(id));
      return { ...next, effects };
    },
  },
  {
    id: 'stranded-learner',
    revision: 4,
    reason: 'A learner is restarted if no reachable voter has a leader (S24).',
    undo: (step) =>
      step.before !== null && started(step, 'stopStrandedLearner') !== null
        ? { snapshot: step.before, effects: [] }
        : null,
  },
];

type Effect = Entry['effects'][number];

function isFallback(effect: Effect): boolean {
  return effect.kind === 'start' && effect.src === 'stopEtcd' && reasonOf(effect)?.rule === 'S27';
}

function started({ effects }: { readonly effects: readonly Effect[] }, id: string) {
  const effect = effects.findLast((one) => one.id === id);
  return effect?.kind === 'start' ? effect : null;
}

/** Completes an effect that the earlier release did not request, as if it had nothing to do. */
function skip(step: ReplayedStep, id: string, output: unknown): Outcome | null {
  if (started(step, id) === null || started(step.entry, id) !== null) return null;
  const next = nextStep(step.snapshot, { type: `xstate.done.actor.${id}`, output, actorId: id });
  return { ...next, effects: [...step.effects, ...next.effects].filter((one) => one.id !== id) };
}
