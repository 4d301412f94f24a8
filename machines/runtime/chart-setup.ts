import {
  type AnyActorLogic,
  type AnyStateMachine,
  enqueueActions,
  fromEventObservable,
  fromPromise,
  type ObservableActorLogic,
  type ParameterizedObject,
  type PromiseActorLogic,
  type SetupReturn,
  setup,
} from 'xstate';
import { type NodeEffects, type NodeObservers, observerDescriptions } from '../effects.ts';
import type { Message, Messages } from '../messages.ts';
import type { NodeEvent } from '../node/events.ts';
import type { RuleId } from '../rules.ts';
import type { AnyContextDefinition, ContextOf, UpdateOf } from './chart-context.ts';

/** A state machine, together with the declaration of its context. */
export interface Chart {
  readonly machine: AnyStateMachine;
  readonly context: AnyContextDefinition;
}

export type ChartTag =
  'deciding' | 'seeksAdmission' | 'serving' | 'waitsForOperator' | 'danger' | 'ended';

type Actors = {
  [Name in keyof NodeEffects]: PromiseActorLogic<
    NodeEffects[Name]['output'],
    NodeEffects[Name]['input']
  >;
} & {
  [Name in keyof NodeObservers]: ObservableActorLogic<NodeEvent, NodeObservers[Name]>;
};

/** The parameter that a transition passes to a guard or an action; `undefined` for none. */
type Params<Functions> = {
  [Name in keyof Functions]: Functions[Name] extends (context: never, given: infer Given) => unknown
    ? unknown extends Given
      ? undefined
      : Given & ParameterizedObject['params']
    : never;
};

/** Every chart has an action for each message, such as `send etcd.stopped`. */
type SendParams = {
  [Type in keyof Messages as `send ${Type}`]: Messages[Type] extends ParameterizedObject['params']
    ? Messages[Type]
    : Messages[Type] & ParameterizedObject['params'];
};

type Functions<Context, Result> = Readonly<
  Record<string, (context: Context, given: never) => Result>
>;

// A chart only names its effects and observers. The driver runs them, and never calls these.
const notProvided = new Error('the actor is not provided');
const effect = fromPromise(() => Promise.reject(notProvided));
const observer = fromEventObservable(() => {
  throw notProvided;
});

/** XState's `setup`, for guards, actions and delays that are plain functions of the context. */
export function chartSetup<
  Definition extends AnyContextDefinition,
  const Invoked extends keyof Actors,
  Guards extends Functions<ContextOf<Definition>, boolean>,
  Actions extends Functions<ContextOf<Definition>, UpdateOf<Definition>>,
  Delay extends string,
  Child extends string = never,
>(options: {
  readonly context: Definition;
  readonly invokes: readonly Invoked[];
  readonly children?: Readonly<Record<Child, Chart>>;
  readonly guards: Guards;
  readonly actions: Actions;
  readonly delays: Readonly<Record<Delay, number | ((context: ContextOf<Definition>) => number)>>;
}): SetupReturn<
  ContextOf<Definition>,
  NodeEvent | Message,
  Pick<Actors, Invoked> & Record<Child, AnyActorLogic>,
  Record<never, never>,
  Params<Actions> & SendParams,
  Params<Guards>,
  Delay,
  ChartTag,
  ContextOf<Definition>,
  undefined,
  Message,
  { readonly rule?: RuleId; readonly command?: string },
  { readonly rule?: RuleId }
> {
  type Args = { readonly context: ContextOf<Definition> };
  const invoked = options.invokes.map((name) => [
    name,
    name in observerDescriptions ? observer : effect,
  ]);
  return setup({
    actors: {
      ...Object.fromEntries(invoked),
      ...mapValues<Chart, AnyStateMachine>(options.children ?? {}, ({ machine }) => machine),
    },
    guards: mapValues(
      options.guards,
      (guard) =>
        ({ context }: Args, given: never) =>
          guard(context, given),
    ),
    actions: mapValues(options.actions, (update) => actionOf(update as unknown as Update)),
    delays: mapValues(options.delays, (delay) =>
      typeof delay === 'number' ? delay : ({ context }: Args) => delay(context),
    ),
  } as never) as never;
}

type Update = (context: object, given: unknown) => { readonly send?: readonly Message[] };

const updates = new WeakMap<object, Update>();

/** Returns the plain function behind an action of `chartSetup`, and undefined for any other. */
export function updateOf(action: object): Update | undefined {
  return updates.get(action);
}

function actionOf(update: Update): object {
  const action = enqueueActions(({ context, enqueue }, given) => {
    const { send = [], ...changes } = update(context, given);
    if (differs(context, changes)) enqueue.assign(() => changes);
    for (const event of send) enqueue.emit(event);
  });
  updates.set(action, update);
  return action;
}

/** Most inputs change nothing, and a new context would make every reader check it again. */
function differs(context: Fields, changes: Fields): boolean {
  for (const key in changes) if (context[key] !== changes[key]) return true;
  return false;
}

type Fields = Readonly<Record<string, unknown>>;

export function mapValues<From, To>(
  record: Readonly<Record<string, From>>,
  map: (value: From, name: string) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([name, one]) => [name, map(one, name)]));
}

/**
 * The frame of a chart that the supervisor starts and stops. While it is inactive, it keeps its
 * context, so that errors and retry counters survive until the next start.
 */
export function supervised<
  const Active extends { readonly description: string; readonly on?: object },
>(active: Active) {
  const stoppable: Active = { ...active, on: { ...active.on, 'chart.stopped': 'inactive' } };
  return {
    context: <Context>({ input }: { readonly input: Context }) => input,
    options: { maxIterations: 100 },
    initial: 'inactive',
    states: {
      inactive: {
        description: 'Waits until the supervisor starts it.',
        on: { 'chart.started': 'active' },
      },
      active: stoppable,
    },
  } as const;
}
