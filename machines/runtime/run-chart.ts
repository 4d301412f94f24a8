import {
  type AnyActorScope,
  type AnyEventObject,
  type AnyMachineSnapshot,
  createActor,
  createMachine,
  type ExecutableActionObject,
  getMicrosteps,
} from 'xstate';
import { delayNameOf, timerEvent } from './timers.ts';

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

export type Action = ExecutableActionObject;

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
 * Runs one chart on one event, up to and including the first transition that sends a message. The
 * chart pauses there, so that its next guard sees what the other charts made of the message.
 */
export function runChart(
  snapshot: AnyMachineSnapshot,
  event: AnyEventObject,
  sendsMessage: (action: Action) => boolean,
): readonly [AnyMachineSnapshot, readonly Action[]] {
  // XState's pure functions create an actor for each call, which costs more than most events do.
  const actions: Action[] = [];
  const actionExecutor = (action: Action) => void actions.push(action);
  const next = snapshot.machine.transition(snapshot, event, { ...scope, actionExecutor });
  if (!actions.some(sendsMessage)) return [next, actions];
  const all: [AnyMachineSnapshot, Action[]][] = getMicrosteps(snapshot.machine, snapshot, event);
  const taken = all.slice(0, all.findIndex(([, some]) => some.some(sendsMessage)) + 1);
  return [taken.at(-1)?.[0] ?? next, taken.flatMap(([, some]) => some)];
}

/** Runs one chart on a message, but leaves its eventless transitions for later. */
export function receive(
  snapshot: AnyMachineSnapshot,
  message: AnyEventObject,
): readonly [AnyMachineSnapshot, readonly Action[]] {
  return getMicrosteps(snapshot.machine, snapshot, message)[0] ?? [snapshot, []];
}

/** Returns the message that an action sends to all charts, or null. */
export function messageOf({ type, params }: Action): AnyEventObject | null {
  if (type.startsWith('send ')) return { type: type.slice('send '.length), data: params };
  return type === 'xstate.emit' ? (params as { readonly event: AnyEventObject }).event : null;
}

/** Returns an action of XState as plain data, or null if it is no effect. */
export function effectOf(action: Action): StepEffect | null {
  const params = (action.params ?? {}) as Readonly<Record<string, unknown>>;
  const id = String(params['id']);
  switch (action.type as string) {
    case 'xstate.spawnChild':
      return { kind: 'start', id, src: String(params['src']), input: params['input'] };
    case 'xstate.stopChild':
      return action.params === undefined ? null : { kind: 'stop', id };
    case 'xstate.raise': {
      const name = delayNameOf(id);
      const event = name === null ? (params['event'] as AnyEventObject) : timerEvent(name);
      return { kind: 'schedule', id: name ?? id, delayMs: Number(params['delay'] ?? 0), event };
    }
    case 'xstate.cancel': {
      const sendId = String(params['sendId']);
      return { kind: 'cancel', id: delayNameOf(sendId) ?? sendId };
    }
    default:
      return null;
  }
}
