import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { plainName } from '../../../machines/plain-names.ts';
import type { Chart, ChartState, ChartTransition, TriggerKind } from './chart.ts';
import { nameOfAction, nameOfGuard } from './names.ts';

/** Converts an XState machine to plain data, without starting it. */
export function readChart(name: string, machine: AnyStateMachine): Chart {
  return { name, root: readState(machine.root) };
}

function readState(node: AnyStateNode): ChartState {
  return {
    id: idOf(node),
    key: node.key,
    kind: node.type,
    description: node.description?.replace(/\s+/g, ' ').trim() ?? null,
    tags: [...node.tags].sort(),
    initial: node.type === 'compound' ? firstTarget(node) : null,
    entry: node.entry.filter(isAuthoredAction).map(nameOfAction),
    exit: node.exit.filter(isAuthoredAction).map(nameOfAction),
    invokes: node.invoke.map(readInvoke),
    transitions: readTransitions(node),
    states: Object.values(node.states).map((child) => readState(child)),
    meta: node.meta ?? null,
  };
}

/**
 * Event logs name an actor by its id, so every view does. An id that XState generated, such as
 * `0.door.open`, means nothing to a reader, and the actor's source replaces it.
 */
function readInvoke({ id, src }: { readonly id: string; readonly src: unknown }) {
  const source = typeof src === 'string' ? plainName(src) : '(anonymous)';
  return { id: /^\d+\./.test(id) ? source : plainName(id), src: source };
}

/**
 * Checks whether the chart's author wrote an action. XState also adds entry and exit actions for
 * `after` timers.
 */
function isAuthoredAction(action: unknown): boolean {
  if (typeof action !== 'function' || !('type' in action)) {
    return true;
  }
  const id = 'id' in action ? action.id : 'sendId' in action ? action.sendId : null;
  return typeof id !== 'string' || !id.startsWith('xstate.after.');
}

/** Returns a state's path, such as `node.running.etcd`, ignoring any custom id. */
function idOf(node: AnyStateNode): string {
  return [node.machine.root.key, ...node.path].join('.');
}

function firstTarget(node: AnyStateNode): string | null {
  const [target] = node.initial.target;
  return target === undefined ? null : idOf(target);
}

/** A transition as XState resolves it. `meta` is untyped. */
interface ResolvedTransition {
  readonly eventType: string;
  readonly guard?: unknown;
  readonly target?: readonly AnyStateNode[] | undefined;
  readonly actions: readonly unknown[];
  readonly reenter: boolean;
  readonly description?: string | undefined;
  readonly meta?: unknown;
}

/** Returns XState's own objects for a state's transitions, the eventless ones first. */
export function resolvedTransitions(node: AnyStateNode): readonly ResolvedTransition[] {
  return [...(node.always ?? []), ...[...node.transitions.values()].flat()];
}

/** Describes each of the `resolvedTransitions`, in the same order. */
export function readTransitions(node: AnyStateNode): readonly ChartTransition[] {
  const actors = new Map(node.invoke.map((invoke) => [invoke.id, readInvoke(invoke).id]));
  const read = (transition: ResolvedTransition, trigger: Trigger): ChartTransition => ({
    source: idOf(node),
    ...trigger,
    guard: transition.guard === undefined ? null : nameOfGuard(transition.guard),
    targets: (transition.target ?? []).map(idOf),
    actions: transition.actions.map(nameOfAction),
    reenter: transition.reenter,
    rules: rulesOf(transition.meta),
    description: transition.description?.replace(/\s+/g, ' ').trim() ?? null,
  });
  const always: Trigger = { kind: 'always', trigger: 'always' };
  return resolvedTransitions(node).map((one) =>
    read(one, one.eventType === '' ? always : triggerOf(one.eventType, node.id, actors)),
  );
}

interface Trigger {
  readonly kind: TriggerKind;
  readonly trigger: string;
}

/** Turns XState's internal event names into labels. Other events keep their name. */
function triggerOf(
  eventType: string,
  stateId: string,
  actors: ReadonlyMap<string, string>,
): Trigger {
  const internal = /^xstate\.(after|done\.state|done\.actor|error\.actor|snapshot)\.(.+)$/;
  const [, family, subject = ''] = internal.exec(eventType) ?? [];
  const actorName = actors.get(subject) ?? plainName(subject);
  switch (family) {
    case 'after':
      return { kind: 'delay', trigger: `after ${delayName(subject, stateId)}` };
    case 'done.state':
      return { kind: 'done', trigger: 'done' };
    case 'done.actor':
      return { kind: 'done', trigger: `done: ${actorName}` };
    case 'error.actor':
      return { kind: 'error', trigger: `error: ${actorName}` };
    case 'snapshot':
      return { kind: 'snapshot', trigger: `update: ${actorName}` };
    default:
      return { kind: 'event', trigger: eventType };
  }
}

/** Parses `<delay>.<state id>`, where the delay is a name or a number of milliseconds. */
function delayName(subject: string, stateId: string): string {
  const delay = subject.endsWith(`.${stateId}`) ? subject.slice(0, -stateId.length - 1) : subject;
  return /^\d+$/.test(delay) ? `${delay} ms` : plainName(delay);
}

function rulesOf(meta: unknown): readonly string[] {
  if (typeof meta !== 'object' || meta === null || !('rule' in meta)) {
    return [];
  }
  const rules = Array.isArray(meta.rule) ? meta.rule : [meta.rule];
  return rules.filter((rule) => typeof rule === 'string');
}
