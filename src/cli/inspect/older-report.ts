import type { ActiveState, InspectReport } from '../../../machines/inspect-report.ts';
import { statesImpliedBy, statesNamed } from '../../../machines/state-names.ts';

/**
 * An older daemon has one chart, and reports its states under their public names. This maps them to
 * the ids in the current charts. An unknown state keeps its id.
 */
export function withCurrentIds(report: InspectReport): InspectReport {
  if (report.charts !== undefined) return report;
  const publicName = (id: string) => id.replace(/^node\./, '');
  const active = new Map<string, ActiveState>();
  for (const state of report.active) {
    const implied = statesImpliedBy(publicName(state.id));
    for (const id of implied.length === 0 ? [state.id] : implied) {
      if (!active.has(id)) active.set(id, { ...state, id });
    }
  }
  const timers = report.timers.map((timer) => ({
    ...timer,
    state: statesNamed(publicName(timer.state)).at(-1) ?? timer.state,
  }));
  return { ...report, active: [...active.values()], timers };
}
