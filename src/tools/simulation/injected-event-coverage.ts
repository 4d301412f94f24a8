import type { AnyEventObject } from 'xstate';
import { type Checkpoint, snapshotOf } from '../../../machines/runtime/checkpoint.ts';
import { nextStep } from '../../../machines/runtime/step.ts';
import { delayNameOf, timerEvent } from '../../../machines/runtime/timers.ts';
import { Coverage, instrumentedCharts, transitionCounter } from './coverage.ts';

/** etcd exit reasons that no seed causes. */
const exitKinds = ['corrupt-data', 'removed-from-cluster', 'member-mismatch'];
const fault = { code: 'injected', message: 'injected for coverage' };

const requests = ['approve', 'goBack', 'rebuild', 'callOff'].map((kind) => ({
  kind,
  snapshotId: null,
  lineage: null,
}));

/** Makes up an effect's result. If a chart crashes because it lacks a field, add the field here. */
function outputOf(actorId: string | undefined, { context }: Checkpoint): unknown {
  if (actorId === 'weighDefragmentation') return [];
  return {
    ...context.identity,
    id: 'injected',
    kind: 'failed',
    fault,
    choice: { id: 'injected', sha256: '', revision: 0 },
    planId: 'injected',
  };
}

/**
 * Returns the coverage gained by injecting events into a chart state that a run has reached. The
 * events are results and deadlines of effects that only a bug could make fail or hang, so they
 * never occur in a simulated world.
 */
export function coverByInjectedEvents(
  samples: Readonly<Record<string, Checkpoint>>,
  names: readonly string[],
): Coverage {
  const coverage = new Coverage();
  const charts = instrumentedCharts(coverage);
  for (const name of names) {
    const [state = '', , eventType = ''] = name.split(' ');
    const sample = samples[state];
    if (sample === undefined) continue;
    for (const event of sampleEventsFor(eventType, sample)) {
      nextStep(snapshotOf(sample, charts), event, transitionCounter(coverage));
    }
  }
  return coverage;
}

function sampleEventsFor(type: string, sample: Checkpoint): readonly AnyEventObject[] {
  const actorId = type.split('.').at(-1);
  if (type.startsWith('xstate.error.actor.')) return [{ type, error: fault, actorId }];
  if (type.startsWith('xstate.done.actor.')) {
    return [{ type, output: outputOf(actorId, sample), actorId }];
  }
  if (type === 'operator.restore.requested') return requests.map((order) => ({ type, order }));
  if (type === 'etcd.exited') {
    return exitKinds.map((kind) => ({ type, atMs: 0, reason: { kind, sentence: kind } }));
  }
  const delay = delayNameOf(type);
  if (delay !== null) return [timerEvent(delay)];
  return type.startsWith('operator.') ? [{ type }] : [];
}
