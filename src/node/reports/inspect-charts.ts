import type { AnyStateNode } from 'xstate';
import type { ErrorInfo } from '../../../machines/facts.ts';
import { type ChartName, chartNames } from '../../../machines/index.ts';
import type { ActiveState, InspectedChart } from '../../../machines/inspect-report.ts';
import { releasedId, releasedValue } from '../../../machines/renamed-states.ts';
import { isActive, type NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import type { DriverEntry } from '../../cluster/shared/effects.ts';

interface Times {
  /** XState keeps the same list until the chart changes its state. */
  readonly states: readonly AnyStateNode[];
  readonly enteredAtMs: ReadonlyMap<AnyStateNode, number>;
}

/** Tracks when each chart entered its active states, and when it last failed. */
export class InspectCharts {
  readonly #times = new Map<ChartName, Times>();
  readonly #errors = new Map<ChartName, { readonly error: ErrorInfo; readonly atMs: number }>();

  note({ snapshot, atMs }: DriverEntry): void {
    for (const name of chartNames) {
      const { _nodes: states, context } = snapshot.charts[name];
      const error: ErrorInfo | null = context.error;
      if (error !== null && error !== this.#errors.get(name)?.error) {
        this.#errors.set(name, { error, atMs });
      }
      const before = this.#times.get(name);
      if (before?.states === states) continue;
      const running = isRunning(snapshot, name) ? states : [];
      const times = running.map((one) => [one, before?.enteredAtMs.get(one) ?? atMs] as const);
      this.#times.set(name, { states, enteredAtMs: new Map(times) });
    }
  }

  charts(snapshot: NodeSnapshot, nowMs: number): readonly InspectedChart[] {
    const all = chartNames.map((name): InspectedChart => {
      const { error, atMs = nowMs } = this.#errors.get(name) ?? {};
      return {
        name,
        parent: name === 'node' ? null : 'node',
        running: isRunning(snapshot, name),
        state: releasedValue(name, snapshot.charts[name].value),
        error: error ? { code: error.code, message: error.message, ageMs: age(atMs, nowMs) } : null,
      };
    });
    return all.filter(({ running, error }) => running || error !== null);
  }

  activeStates(nowMs: number): readonly ActiveState[] {
    return [...this.#times.values()].flatMap(({ enteredAtMs }) =>
      [...enteredAtMs]
        .sort(([one], [other]) => one.order - other.order)
        .map(([{ id, description = '' }, atMs]) => ({
          id: releasedId(id),
          description,
          sinceMs: age(atMs, nowMs),
        })),
    );
  }
}

/** The supervisor is also shown in its final state. */
function isRunning(snapshot: NodeSnapshot, name: ChartName): boolean {
  return name === 'node' || isActive(snapshot.charts[name]);
}

function age(atMs: number, nowMs: number): number {
  return Math.max(0, Math.round(nowMs - atMs));
}
