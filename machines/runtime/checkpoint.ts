import { type AnyMachineSnapshot, matchesState, type StateValue } from 'xstate';
import type { NodeContext } from '../context.ts';
import {
  type ChartName,
  chartContext,
  chartNames,
  charts,
  contexts,
  initialContext,
  isChartName,
} from '../index.ts';
import { currentValue, releasedValue } from '../renamed-states.ts';
import { chartState } from '../state-names.ts';
import { mapValues } from './chart-setup.ts';
import { type NodeSnapshot, nodeSnapshot } from './snapshot.ts';

/**
 * The state of all charts between two steps, as plain data: enough to continue a replay from there.
 */
export interface Checkpoint {
  readonly value: StateValue;
  readonly context: NodeContext;
  /** The ids of the effects and observers that run. */
  readonly children: readonly string[];
  /** The state and the private fields of each chart. Event logs of format 1 lack them. */
  readonly actors?: Readonly<Record<string, ChartCheckpoint>>;
}

interface ChartCheckpoint {
  readonly value: StateValue;
  readonly context: object;
}

export function checkpointOf(snapshot: NodeSnapshot): Checkpoint {
  const ids = chartNames.flatMap((name) => Object.keys(snapshot.charts[name].children));
  return {
    value: snapshot.value,
    context: snapshot.context,
    children: ids.filter((id) => !isChartName(id)),
    actors: mapValues(snapshot.charts, ({ value, context }, name) => ({
      value: releasedValue(name, value),
      context: pick(context, [...Object.keys(contexts[name as ChartName].privateFields), 'error']),
    })),
  };
}

/**
 * Returns the snapshot that a checkpoint was taken of. A field that the checkpoint lacks gets its
 * initial value.
 * @throws Error if the charts have no such state.
 */
export function snapshotOf(checkpoint: Checkpoint, machines = charts): NodeSnapshot {
  const recorded = checkpoint.actors ? checkpoint.context : migrateFormat1(checkpoint);
  const initial = initialContext(recorded.settings);
  const context: NodeContext = { ...initial, ...pick(recorded, Object.keys(initial)) };
  const unclaimed = new Set(checkpoint.children);
  const restore = (name: ChartName): AnyMachineSnapshot => {
    const saved = checkpoint.actors?.[name];
    const kept = saved?.context ?? pick(recorded, Object.keys(contexts[name].privateFields));
    const snapshot: AnyMachineSnapshot = machines[name].resolveState({
      value: saved ? currentValue(name, saved.value) : chartState(name, checkpoint.value),
      context: { ...chartContext(name, context), ...kept },
    });
    const invoked = snapshot._nodes.flatMap(({ invoke }) => invoke.map(({ id }) => id));
    for (const id of invoked) unclaimed.delete(id);
    // Only the supervisor spawns actors outside of a state.
    const ids = name === 'node' ? [...invoked, ...unclaimed] : invoked;
    return { ...snapshot, children: Object.fromEntries(ids.map((id) => [id, { id }])) };
  };
  const restored = chartNames.toReversed().map((name) => [name, restore(name)]);
  return nodeSnapshot(Object.fromEntries(restored), context);
}

/** `vainTurns` is the name of `deniedRestarts` in format 1. */
type CertificatesOfFormat1 = NodeContext['certificates'] &
  Partial<Pick<NodeContext['restart'], 'turn' | 'lastTurn'> & { readonly vainTurns: number }>;

/** Format 1 kept the restart lock among the certificate facts, and had one state for both. */
function migrateFormat1({ context, value }: Checkpoint): NodeContext {
  const old: CertificatesOfFormat1 = context.certificates;
  const { reading, fault, turn = null, lastTurn = null, vainTurns = 0 } = old;
  const isIn = (chart: ChartName, ...states: readonly string[]) =>
    states.some((active) => matchesState({ active }, chartState(chart, value)));
  const inactive = isIn('certificates', 'blocked') ? 'blocked' : 'idle';
  const activity = isIn('certificates', 'renewing', 'rotatingCa') ? 'working' : inactive;
  const isUnderWay = !isIn('rolling-restart', 'idle');
  return {
    ...context,
    certificates: { reading, fault, activity },
    restart: { turn, lastTurn, deniedRestarts: vainTurns, fault: null, isUnderWay },
  };
}

function pick(record: object, keys: readonly string[]): object {
  return Object.fromEntries(Object.entries(record).filter(([key]) => keys.includes(key)));
}
