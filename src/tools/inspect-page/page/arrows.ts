// Finds the transition arrows that a step followed in a statechart diagram ("picture").

export interface Arrow {
  readonly from: string;
  readonly to: string;
  readonly events: readonly string[];
}

/**
 * @param arrows all arrows of one picture
 * @param before ids of the states that were active before the step
 * @param after ids of the states that are active after it
 * @param event the event's type
 */
export function arrowsTaken<A extends Arrow>(
  arrows: readonly A[],
  before: readonly string[],
  after: readonly string[],
  event: string,
): readonly A[] {
  const entered = new Set(after.filter((id) => !before.includes(id)));
  const direct = arrows.filter(({ from, to }) => before.includes(from) && entered.has(to));
  const named = direct.filter(({ events }) => events.some((name) => matchesEvent(name, event)));
  if (named.length > 0) return named;
  const eventless = direct.filter(({ events }) => events.includes('always'));
  if (eventless.length > 0) return eventless;
  return direct.length > 0 ? direct : passingThrough(arrows, before, after, entered);
}

/** A step may pass through a state without staying in it. */
function passingThrough<A extends Arrow>(
  arrows: readonly A[],
  before: readonly string[],
  after: readonly string[],
  entered: ReadonlySet<string>,
): readonly A[] {
  for (const first of arrows.filter(({ from }) => before.includes(from))) {
    if (before.includes(first.to) || after.includes(first.to)) continue;
    const second = arrows.find(({ from, to }) => from === first.to && entered.has(to));
    if (second !== undefined) return [first, second];
  }
  return [];
}

/** Pictures use labels such as `done: prepare` and `after retry` for XState's internal events. */
function matchesEvent(name: string, event: string): boolean {
  if (event.startsWith('timer.')) return name === event.replace('timer.', 'after ');
  const [, family, subject = ''] =
    /^xstate\.(done|error)\.(?:actor\.|state\.)?(.+)$/.exec(event) ?? [];
  switch (family) {
    case 'done':
    case 'error':
      return name === `${family}: ${subject}` || (name === family && subject !== '');
    default:
      return name === event;
  }
}
