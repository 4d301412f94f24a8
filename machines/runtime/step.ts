import {
  type AnyActorScope,
  type AnyEventObject,
  createActor,
  createMachine,
  type EventFromLogic,
  type ExecutableActionObject,
  initialTransition,
  type SnapshotFrom,
  type StateValue,
} from 'xstate';
import type { NodeContext, NodeSettings } from '../node/context.ts';
import { type NodeMachine, nodeMachine } from '../node/machine.ts';
import { delayNameOf, timerEvent, timerNameOf } from './timers.ts';

export type NodeSnapshot = SnapshotFrom<NodeMachine>;

/** An effect of a step, as data: an actor to start or stop, a timer to set or cancel. */
export type StepEffect =
  | { readonly kind: 'start'; readonly id: string; readonly src: string; readonly input: unknown }
  | { readonly kind: 'stop'; readonly id: string }
  | {
      readonly kind: 'schedule';
      readonly id: string;
      readonly delayMs: number;
      readonly event: AnyEventObject;
    }
  | { readonly kind: 'cancel'; readonly id: string };

/** The result of one event: the chart's next state, and the effects to carry out. */
export interface Step {
  readonly snapshot: NodeSnapshot;
  readonly effects: readonly StepEffect[];
}

/** The event under which a chart's first step is recorded. */
export const firstEvent = { type: 'xstate.init' } as const;

/** The step with which a node's life begins. */
export function firstStep(settings: NodeSettings): Step {
  return stepOf(initialTransition(nodeMachine, settings));
}

/** Folds one event in. Pure: the same snapshot and event give the same step, live and replayed. */
export function nextStep(snapshot: NodeSnapshot, event: AnyEventObject): Step {
  return stepOf(transition(nodeMachine, snapshot, event));
}

const idle = createActor(createMachine({}));
const nothing = () => {};
const scope: AnyActorScope = {
  self: idle,
  system: idle.system,
  id: '',
  sessionId: '',
  logger: nothing,
  defer: nothing,
  stopChild: nothing,
  emit: nothing,
  actionExecutor: nothing,
};

/**
 * Does what XState's function of this name does. That one makes a whole actor for every event, with
 * the chart's first state, which takes longer than most events do.
 */
export function transition(
  machine: NodeMachine,
  snapshot: NodeSnapshot,
  event: AnyEventObject,
): [NodeSnapshot, Action[]] {
  const actions: Action[] = [];
  const timer = timerNameOf(event.type);
  const state = timer === null ? null : timerState(snapshot, timer);
  const chartEvent = state === null ? event : { type: `xstate.after.${timer}.${state}` };
  const next = machine.transition(snapshot, chartEvent as EventFromLogic<NodeMachine>, {
    ...scope,
    actionExecutor: (action) => void actions.push(action),
  });
  return [next, actions];
}

/**
 * Returns the id of the active state that has this delay, or null. States that can be active
 * together never share the name of a delay.
 */
export function timerState(snapshot: NodeSnapshot, name: string): string | null {
  return snapshot._nodes.find(({ config }) => config.after?.[name] !== undefined)?.id ?? null;
}

/** A chart at rest, as plain data: enough to go on folding events from there. */
export interface Checkpoint {
  readonly value: StateValue;
  readonly context: NodeContext;
  /** Ids of the actors that run. */
  readonly children: readonly string[];
}

export function checkpointOf({ value, context, children }: NodeSnapshot): Checkpoint {
  return { value, context, children: Object.keys(children) };
}

/**
 * The snapshot that a checkpoint was taken of. Its actors are mere names: they can be stopped, and
 * do nothing else. @throws Error when the chart has no such state.
 */
export function snapshotOf(
  { value, context, children }: Checkpoint,
  machine: NodeMachine = nodeMachine,
): NodeSnapshot {
  const snapshot = machine.resolveState({ value, context });
  const named = Object.fromEntries(children.map((id) => [id, { id }]));
  return Object.assign(snapshot, { children: named });
}

type Action = ExecutableActionObject;

/** Converts the result of XState's pure functions into a step. */
export function stepOf([snapshot, actions]: [NodeSnapshot, Action[]]): Step {
  return { snapshot, effects: actions.flatMap(effectOf) };
}

/** An action of XState's as our own data; context updates are no effects, and are left out. */
function effectOf(action: Action): readonly StepEffect[] {
  const params = (action.params ?? {}) as Readonly<Record<string, unknown>>;
  const id = String(params['id']);
  switch (action.type as string) {
    case 'xstate.spawnChild':
      return [{ kind: 'start', id, src: String(params['src']), input: params['input'] }];
    case 'xstate.stopChild':
      return action.params === undefined ? [] : [{ kind: 'stop', id }];
    case 'xstate.raise': {
      const name = delayNameOf(id);
      const event = name === null ? (params['event'] as AnyEventObject) : timerEvent(name);
      return [{ kind: 'schedule', id: name ?? id, delayMs: Number(params['delay'] ?? 0), event }];
    }
    case 'xstate.cancel': {
      const sendId = String(params['sendId']);
      return [{ kind: 'cancel', id: delayNameOf(sendId) ?? sendId }];
    }
    default:
      return [];
  }
}
