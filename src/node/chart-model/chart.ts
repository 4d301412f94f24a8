/** A statechart as plain data. Every picture, table and hash is derived from it. */
export interface Chart {
  /** The machine's name in the registry, such as `node`. */
  readonly name: string;
  readonly root: ChartState;
}

type ChartStateKind = 'atomic' | 'compound' | 'parallel' | 'final' | 'history';

export interface ChartState {
  /** Unique within the chart: `node.running.etcd`. */
  readonly id: string;
  /** The last part of the id. For the root, it is the machine's id. */
  readonly key: string;
  readonly kind: ChartStateKind;
  readonly description: string | null;
  readonly tags: readonly string[];
  /** The id of the initial child state. Null unless `kind` is compound. */
  readonly initial: string | null;
  readonly entry: readonly string[];
  readonly exit: readonly string[];
  readonly invokes: readonly ChartInvoke[];
  readonly transitions: readonly ChartTransition[];
  readonly states: readonly ChartState[];
  readonly meta: unknown;
}

interface ChartInvoke {
  readonly id: string;
  readonly src: string;
}

/** The kind of event that triggers a transition. */
export type TriggerKind = 'event' | 'always' | 'delay' | 'done' | 'error' | 'snapshot';

export interface ChartTransition {
  /** Id of the state that declares it. */
  readonly source: string;
  readonly kind: TriggerKind;
  /** A readable label: `peer.failed`, `after suspicionGrace`, `done: readIdentity`, `always`. */
  readonly trigger: string;
  readonly guard: string | null;
  /** State ids. Empty for a transition that does not change the state. */
  readonly targets: readonly string[];
  readonly actions: readonly string[];
  readonly reenter: boolean;
  /** The ids of the safety rules that it enforces, from `meta.rule` (a string or a list). */
  readonly rules: readonly string[];
  readonly description: string | null;
}

/** Returns the state and all its descendants in chart order, parents first. */
export function withDescendants(state: ChartState): readonly ChartState[] {
  return [state, ...state.states.flatMap(withDescendants)];
}

/** Strips the machine's id, giving for example `running.etcd`. The root's id is unchanged. */
export function shortId(chart: Chart, id: string): string {
  const prefix = `${chart.root.id}.`;
  return id.startsWith(prefix) ? id.slice(prefix.length) : id;
}
