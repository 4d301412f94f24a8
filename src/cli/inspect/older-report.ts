import type { ActiveState, InspectReport } from '../../../machines/inspect-report.ts';
import { currentId } from '../../../machines/renamed-states.ts';
import { statesImpliedBy, statesNamed } from '../../../machines/state-names.ts';

/** Maps the released state ids in a report to the current ones. Unknown ids are kept. */
export function withCurrentIds(report: InspectReport): InspectReport {
  if (report.charts === undefined) return fromSingleChart(report);
  return {
    ...report,
    active: report.active.map((state) => ({ ...state, id: currentId(state.id) })),
    timers: report.timers.map((timer) => ({ ...timer, state: currentId(timer.state) })),
  };
}

/** An older daemon has one chart, and reports its states under their public names. */
function fromSingleChart(report: InspectReport): InspectReport {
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
