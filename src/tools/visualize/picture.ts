import {
  type Chart,
  type ChartState,
  type ChartTransition,
  shortId,
  type TriggerKind,
  withDescendants,
} from '../../node/chart-model/chart.ts';

/** A diagram of a chart: nested boxes and the arrows between them. */
export interface Picture {
  readonly boxes: readonly Box[];
  readonly arrows: readonly Arrow[];
}

/**
 * - `state`: a state of the chart.
 * - `initial`: the dot that points to the initial state.
 * - `any`: stands for every state inside its parent box.
 * - `elsewhere`: a state outside the picture that an arrow connects to.
 */
type BoxKind = 'state' | 'initial' | 'any' | 'elsewhere';

export interface Box {
  readonly id: string;
  readonly kind: BoxKind;
  readonly label: string;
  /** Null for a placeholder box. */
  readonly state: ChartState | null;
  readonly active: boolean;
  readonly boxes: readonly Box[];
}

export interface Arrow {
  readonly from: string;
  readonly to: string;
  readonly kind: TriggerKind;
  /** The transitions that it represents, in chart order. Empty for an arrow from an initial dot. */
  readonly transitions: readonly ChartTransition[];
}

export interface View {
  /** The id of the state whose children are shown. If absent, the whole chart is shown. */
  readonly scope?: string;
  /** The ids of the other states to expand. If absent, all are expanded. */
  readonly opened?: ReadonlySet<string>;
  /** Leaves descriptions, guards and actions to the tooltips. */
  readonly isBrief?: boolean;
  /** Ids of the states that are active, parents included. */
  readonly active?: ReadonlySet<string>;
}

/** The id suffix of the dot that points to an initial state. */
const INITIAL = '.(initial)';

/** Lays out the boxes and arrows that one view of a chart shows. */
export function drawPicture(chart: Chart, view: View = {}): Picture {
  const all = withDescendants(chart.root);
  const scope = all.find(({ id }) => id === view.scope) ?? chart.root;
  const inside = new Set(withDescendants(scope).map(({ id }) => id));
  const opened = view.opened ?? inside;
  const arrows = drawArrows(chart, { scope, inside, opened });
  const used = new Set(arrows.flatMap(({ from, to }) => [from, to]));
  const elsewhere = [...used]
    .filter((id) => all.some((state) => state.id === id))
    .filter((id) => id === scope.id || !inside.has(id))
    .map((id) => placeholder(id, 'elsewhere', shortId(chart, id)));
  const drawn = drawInside(scope, { opened, used, active: view.active ?? new Set() });
  return { boxes: [...drawn, ...elsewhere], arrows: [...drawn.flatMap(initialArrows), ...arrows] };
}

/** The id of the box that stands for every state inside a state. */
function anyStateId(stateId: string): string {
  return `${stateId}.*`;
}

interface DrawContext {
  readonly opened: ReadonlySet<string>;
  /** The ids of the boxes that arrows connect to. */
  readonly used: ReadonlySet<string>;
  readonly active: ReadonlySet<string>;
}

function drawInside(parent: ChartState, context: DrawContext): readonly Box[] {
  const any = anyStateId(parent.id);
  return [
    ...(parent.initial === null ? [] : [placeholder(`${parent.initial}${INITIAL}`, 'initial', '')]),
    ...(context.used.has(any) ? [placeholder(any, 'any', 'any state')] : []),
    ...parent.states.map((state) => drawState(state, context)),
  ];
}

function drawState(state: ChartState, context: DrawContext): Box {
  return {
    id: state.id,
    kind: 'state',
    label: state.key,
    state,
    active: context.active.has(state.id),
    boxes: context.opened.has(state.id) ? drawInside(state, context) : [],
  };
}

function placeholder(id: string, kind: BoxKind, label: string): Box {
  return { id, kind, label, state: null, active: false, boxes: [] };
}

function initialArrows(box: Box): readonly Arrow[] {
  if (box.kind !== 'initial') {
    return box.boxes.flatMap(initialArrows);
  }
  const to = box.id.slice(0, -INITIAL.length);
  return [{ from: box.id, to, kind: 'always', transitions: [] }];
}

function drawArrows(chart: Chart, bounds: ViewBounds): readonly Arrow[] {
  const arrows = new Map<string, Arrow>();
  for (const transition of withDescendants(chart.root).flatMap(({ transitions }) => transitions)) {
    for (const target of transition.targets) {
      const ends = endsOf(transition, target, bounds);
      if (ends === null) {
        continue;
      }
      const key = `${ends.from} ${ends.to}`;
      const before = arrows.get(key);
      arrows.set(key, {
        ...ends,
        kind: before === undefined || before.kind === transition.kind ? transition.kind : 'event',
        transitions: [...(before?.transitions ?? []), transition],
      });
    }
  }
  return [...arrows.values()];
}

interface ViewBounds {
  readonly scope: ChartState;
  readonly inside: ReadonlySet<string>;
  readonly opened: ReadonlySet<string>;
}

/** Returns the boxes that a transition connects, or null if this picture does not show it. */
function endsOf(
  transition: ChartTransition,
  target: string,
  bounds: ViewBounds,
): { readonly from: string; readonly to: string } | null {
  const { source } = transition;
  const isScope = source === bounds.scope.id;
  const isVisible =
    bounds.inside.has(source) || (bounds.inside.has(target) && target !== bounds.scope.id);
  const isLifecycleStop = isScope && transition.trigger === 'chart.stopped';
  if (!isVisible || isLifecycleStop || (isScope && target === source)) {
    return null;
  }
  const from = boxOf(source, bounds);
  const to = boxOf(target, bounds);
  const isHidden = from === to && (from !== source || to !== target);
  if (isHidden) {
    return null;
  }
  const leadsInward = target.startsWith(`${source}.`);
  const end =
    isScope && transition.trigger === 'done' ? bounds.scope.states.find(isFinal) : undefined;
  if (end !== undefined) {
    return { from: end.id, to };
  }
  return { from: isScope || leadsInward ? anyStateId(source) : from, to };
}

function isFinal(state: ChartState): boolean {
  return state.kind === 'final';
}

/** Returns the box that shows a state: its own, or its outermost collapsed ancestor. */
function boxOf(id: string, { scope, opened }: ViewBounds): string {
  const prefix = `${scope.id}.`;
  if (!id.startsWith(prefix)) {
    return id;
  }
  const keys = id.slice(prefix.length).split('.');
  const ancestors = keys.map((_, index) => prefix + keys.slice(0, index + 1).join('.'));
  return ancestors.find((box) => !opened.has(box)) ?? id;
}

/** Returns the boxes from the outermost one down to `id`, or none if there is no such box. */
export function pathTo(id: string, boxes: readonly Box[]): readonly Box[] {
  for (const box of boxes) {
    const inner = box.id === id ? [] : pathTo(id, box.boxes);
    if (box.id === id || inner.length > 0) {
      return [box, ...inner];
    }
  }
  return [];
}
