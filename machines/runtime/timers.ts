const prefix = 'timer.';

/** The event of a timer. It names no state, so recorded events survive the renaming of states. */
export function timerEvent(name: string): { readonly type: string } {
  return { type: `${prefix}${name}` };
}

/** Returns the name of the timer that an event type belongs to, or null for any other event. */
export function timerNameOf(eventType: string): string | null {
  return eventType.startsWith(prefix) ? eventType.slice(prefix.length) : null;
}

/** Returns the name of the delay in XState's id `xstate.after.<delay>.<state id>`, if it is one. */
export function delayNameOf(id: string): string | null {
  return /^xstate\.after\.([^.]+)\./.exec(id)?.[1] ?? null;
}
