// Keeps the steps of one or more nodes in time order.

import type { PageReport } from '../protocol.ts';
import type { Step } from './step.ts';

/** Enough for more than an hour of a busy node. The oldest steps are dropped first. */
const maxLiveSteps = 5000;

const finalStates = ['stopped', 'failed'];

export class Timeline {
  /** Ordered by wall time; each node's own steps keep their order. */
  readonly steps: Step[] = [];
  readonly #byKey = new Map<string, Step>();

  /** Adds the steps of a live report and returns the new ones. */
  addReport(report: PageReport): readonly Step[] {
    const offset = Date.parse(report.askedAt) - report.atMs;
    const run = String(report.node.pid);
    const added: Step[] = [];
    for (const step of report.recent) {
      const fullStep = { ...step, node: report.node.name, run, wallMs: offset + step.atMs };
      const known = this.#byKey.get(keyOf(fullStep));
      if (known === undefined) added.push(fullStep);
      else known.times = step.times;
    }
    for (const step of added) this.#add(step);
    const last = this.steps.at(-1);
    if (last !== undefined) last.report = report;
    for (const step of this.steps.splice(0, Math.max(0, this.steps.length - maxLiveSteps))) {
      this.#byKey.delete(keyOf(step));
    }
    return added;
  }

  /** Adds the steps of a recorded log. */
  addLog({ steps }: { readonly steps: readonly Step[] }): void {
    for (const step of steps) if (!this.#byKey.has(keyOf(step))) this.#add(step);
    this.steps.sort((a, b) => a.wallMs - b.wallMs || a.seq - b.seq);
    this.#markKills();
  }

  /** Checks every step again, because a segment that is added later can continue a run. */
  #markKills(): void {
    const laterRuns = new Set<string>();
    const laterNodes = new Set<string>();
    for (const step of this.steps.toReversed()) {
      const isLast = !laterRuns.has(step.run);
      step.isKilledAfter = isLast && laterNodes.has(step.node) && !finalStates.includes(step.to);
      laterRuns.add(step.run);
      laterNodes.add(step.node);
    }
  }

  get nodes(): readonly string[] {
    return [...new Set(this.steps.map(({ node }) => node))].sort();
  }

  /** Returns a node's newest step at or before an index. */
  stepOf(node: string, index: number): Step | null {
    return this.findBack(node, index, (step) => step);
  }

  /** Returns the first value that `read` finds in a node's steps, going back from an index. */
  findBack<Value>(
    node: string,
    index: number,
    read: (step: Step) => Value | null | undefined,
  ): Value | null {
    for (let at = index; at >= 0; at -= 1) {
      const step = this.steps[at];
      const value = step?.node === node ? read(step) : null;
      if (value !== null && value !== undefined) return value;
    }
    return null;
  }

  #add(step: Step): void {
    this.#byKey.set(keyOf(step), step);
    this.steps.push(step);
  }
}

function keyOf({ node, run, seq }: Step): string {
  return `${node} ${run} ${seq}`;
}

/** Tells whether a step changed the state, started an effect, decided, or preceded a kill. */
export function isSignificant({ from, to, effects, decision, isKilledAfter }: Step): boolean {
  return from !== to || effects.length > 0 || decision !== null || isKilledAfter === true;
}
