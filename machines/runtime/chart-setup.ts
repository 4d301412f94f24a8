import {
  type ActionFunction,
  assign,
  fromEventObservable,
  fromPromise,
  type ObservableActorLogic,
  type ParameterizedObject,
  type PromiseActorLogic,
  raise,
  setup,
} from 'xstate';
import * as backupGuards from '../backup/taking-snapshots.ts';
import * as controlGuards from '../control-store/decisions.ts';
import * as spaceGuards from '../defrag/decisions.ts';
import type { Fault } from '../facts.ts';
import * as fallbackGuards from '../member/fallback.ts';
import * as sightUpdates from '../member/observations.ts';
import * as membershipGuards from '../membership/decisions.ts';
import { effectSentences, observerSentences } from '../node/actor-sentences.ts';
import * as backupUpdates from '../node/backup-updates.ts';
import * as certificateUpdates from '../node/certificate-updates.ts';
import * as changeGuards from '../node/change-guards.ts';
import * as changeUpdates from '../node/change-updates.ts';
import type { NodeContext, NodeSettings, Update } from '../node/context.ts';
import * as controlUpdates from '../node/control-updates.ts';
import * as dataUpdates from '../node/data-updates.ts';
import { delays } from '../node/delays.ts';
import type { NodeEffects } from '../node/effects.ts';
import type { NodeEvent } from '../node/events.ts';
import { refuseSettings } from '../node/fallback-updates.ts';
import * as guards from '../node/guards.ts';
import type { NodeObservers } from '../node/observers.ts';
import * as shutdownGuards from '../node/shutdown-guards.ts';
import * as spaceUpdates from '../node/space-updates.ts';
import * as updates from '../node/updates.ts';
import * as restoreGuards from '../paths/restore-from-snapshot/next-step.ts';
import * as restoreUpdates from '../paths/restore-from-snapshot/results.ts';
import * as certificateGuards from '../rolling-restart/decisions.ts';
import type { RuleId } from '../rules.ts';

const notProvided = new Error('the actor is not provided');

type Actors = {
  [Name in keyof NodeEffects]: PromiseActorLogic<
    NodeEffects[Name]['output'],
    NodeEffects[Name]['input']
  >;
} & {
  [Name in keyof NodeObservers]: ObservableActorLogic<NodeEvent, NodeObservers[Name]>;
};

/** The actors of the chart, which only names them: `src/node` provides what they do. */
const actors = {
  /** An effect comes back once. */
  ...mapped(effectSentences, () => fromPromise(() => Promise.reject(notProvided))),
  /** An observer is a stream of facts while a state lasts. It never ends by itself. */
  ...mapped(observerSentences, () =>
    fromEventObservable(() => {
      throw notProvided;
    }),
  ),
} as unknown as Actors;

/** The parameter that a transition passes to a function of the context; `undefined` for none. */
type Given<Of> = Of extends (context: NodeContext, given: infer Params) => unknown
  ? unknown extends Params
    ? undefined
    : Params & ParameterizedObject['params']
  : never;

/** Guards of the chart from functions of the context, by the same names. */
function guardsFrom<
  Functions extends Record<string, (context: NodeContext, given: never) => boolean>,
>(functions: Functions) {
  const guard =
    (holds: (context: NodeContext, given: never) => boolean) =>
    ({ context }: { readonly context: NodeContext }, given: never) =>
      holds(context, given);
  return mapped(functions, guard) as {
    [Name in keyof Functions]: (
      args: { readonly context: NodeContext },
      given: Given<Functions[Name]>,
    ) => boolean;
  };
}

/** Actions of the chart, each of which changes the context as the function of its name says. */
function actionsFrom<
  Functions extends Record<string, (context: NodeContext, given: never) => Update>,
>(functions: Functions) {
  const action = (update: (context: NodeContext, given: never) => Update) =>
    assign(({ context }: { readonly context: NodeContext }, given: never) =>
      update(context, given),
    );
  return mapped(functions, action) as unknown as {
    [Name in keyof Functions]: ActionFunction<
      NodeContext,
      NodeEvent,
      NodeEvent,
      Given<Functions[Name]>,
      never,
      never,
      never,
      never,
      never
    >;
  };
}

function mapped<From, To>(record: Readonly<Record<string, From>>, map: (value: From) => To) {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, map(value)]));
}

/**
 * Types, actors, guards, actions and delays of the node's chart; its states are in the files
 * beside. A function that is exported by one of these modules is a guard or an action by its name.
 */
export const nodeSetup = setup({
  types: {
    context: {} as NodeContext,
    events: {} as NodeEvent,
    input: {} as NodeSettings,
    tags: {} as 'deciding' | 'seeksAdmission' | 'serving' | 'waitsForOperator' | 'danger' | 'ended',
    meta: {} as { readonly rule?: RuleId; readonly command?: string },
    transitionMeta: {} as { readonly rule?: RuleId },
  },
  actors,
  guards: guardsFrom({
    ...guards,
    ...restoreGuards,
    ...backupGuards,
    ...changeGuards,
    ...certificateGuards,
    ...fallbackGuards,
    ...membershipGuards,
    ...spaceGuards,
    ...controlGuards,
    ...shutdownGuards,
  }),
  actions: {
    ...actionsFrom({
      ...updates,
      ...dataUpdates,
      ...sightUpdates,
      ...restoreUpdates,
      ...backupUpdates,
      ...changeUpdates,
      ...certificateUpdates,
      ...spaceUpdates,
      ...controlUpdates,
      refuseSettings,
    }),
    /** Counts from the order, whatever the node does meanwhile; a later order begins it anew. */
    limitOrder: raise(
      { type: 'operator.restore.lapsed' },
      { delay: 'orderDeadline', id: 'orderDeadline' },
    ),
  },
  delays,
});

/**
 * The transition after an observer broke off: this e2d itself is broken, and ends. The next one
 * adopts etcd (S16).
 */
export const onObserverBroken = {
  target: '#node.failed',
  actions: {
    type: 'takeFault',
    params: ({ event }: { readonly event: { readonly error: unknown } }) => faultOf(event.error),
  },
  meta: { rule: 'S16' },
} as const;

/** A fault as an effect's failure event carries it; the driver never lets anything else in. */
export function faultOf(error: unknown): Fault {
  return isFault(error) ? error : { code: 'unknown', message: String(error) };
}

function isFault(value: unknown): value is Fault {
  return typeof value === 'object' && value !== null && 'code' in value && 'message' in value;
}
