import { E2dError, textWithRemedy } from '../../../base/errors/e2d-error.ts';
import { statusOf } from '../status-of.ts';
import type { World } from '../world.ts';
import { RestoreFailed } from './commands.ts';
import { stepsFor } from './remedy-steps.ts';
import type { Node, Step } from './step.ts';

const checkIntervalMs = 2_000;
/** The operator waits this long before following a remedy, in case the node recovers first. */
const remedyDelayMs = 10_000;
/** A harmless step may be needed again after another step. A risky one is taken only once. */
const maxRepeats = 3;

/**
 * An operator who reads `e2d status` on every node, and follows the remedies in it. It decides only
 * from status reports, the snapshot list, the output of commands, and which machines it can log in
 * to.
 */
export class Operator {
  /** What the operator did, and what e2d refused, in order. */
  readonly log: string[] = [];
  readonly #world: World;
  readonly #onLogLine: (line: string) => void;
  readonly #runCounts = new Map<string, number>();
  /** When each step was first offered since the operator last acted. */
  readonly #offeredAtMs = new Map<string, number>();
  /** What each failed step suggested instead. The operator returns to these if they are refused. */
  readonly #followUps = new Map<string, readonly Step[]>();
  #isStopped = false;

  constructor(world: World, onLogLine: (line: string) => void) {
    this.#world = world;
    this.#onLogLine = onLogLine;
  }

  /** Works until `leave` is called. */
  async work(): Promise<void> {
    while (!this.#isStopped) {
      if (await this.#runSafestStep(await this.#dueSteps())) this.#offeredAtMs.clear();
      await this.#world.passed(checkIntervalMs);
    }
  }

  leave(): void {
    this.#isStopped = true;
  }

  async #dueSteps(): Promise<readonly Step[]> {
    const world = this.#world;
    const nodes = world.machines.flatMap((machine): Node[] => {
      const report = statusOf(machine);
      return report === null ? [] : [{ machine, report }];
    });
    const remedies = await Promise.all(nodes.map((node) => stepsFor(node, nodes, world)));
    const offered = remedies.flat();
    const nowMs = world.time.nowMs();
    for (const { text } of offered) {
      if (!this.#offeredAtMs.has(text)) this.#offeredAtMs.set(text, nowMs);
    }
    const isDue = ({ text }: Step) => nowMs - (this.#offeredAtMs.get(text) ?? 0) >= remedyDelayMs;
    // A safer step that has only just appeared is worth the wait.
    const notYetDue = offered.filter((step) => !isDue(step) && this.#hasAttemptsLeft(step));
    return offered.filter(
      (step) => isDue(step) && notYetDue.every(({ risk }) => risk >= step.risk),
    );
  }

  /** Tries the steps, the least risky first, until e2d accepts one. */
  async #runSafestStep(steps: readonly Step[]): Promise<boolean> {
    const queue = [...steps];
    const seen = new Set<string>();
    for (;;) {
      const step = queue.sort((a, b) => a.risk - b.risk).shift();
      if (step === undefined) return false;
      // A point that the operator has declined is worth a second try once the better one has failed.
      const key = `${step.risk} ${step.text}`;
      if (seen.has(key)) continue;
      seen.add(key);
      if (this.#hasAttemptsLeft(step)) {
        const refusal = await this.#runStep(step);
        if (refusal === null) return true;
        const instead = (await step.instead?.(refusal)) ?? [];
        if (refusal instanceof RestoreFailed) this.#followUps.set(step.text, instead);
        else queue.push(...instead);
      }
      queue.push(...(this.#followUps.get(step.text) ?? []));
    }
  }

  #hasAttemptsLeft({ text, risk }: Step): boolean {
    return (this.#runCounts.get(text) ?? 0) < (risk === 0 ? maxRepeats : 1);
  }

  /** Returns e2d's error, or null if the step succeeded. A refused step may be tried again. */
  async #runStep({ text, take }: Step): Promise<E2dError | null> {
    const error = await take().then(
      () => null,
      (thrown: unknown) => {
        if (thrown instanceof E2dError) return thrown;
        throw thrown;
      },
    );
    const wasRun = error === null || error instanceof RestoreFailed;
    if (wasRun) this.#runCounts.set(text, (this.#runCounts.get(text) ?? 0) + 1);
    const line =
      error === null ? text : `${text}: ${wasRun ? 'failed' : 'refused'}: ${textWithRemedy(error)}`;
    if (wasRun || !this.log.includes(line)) this.#record(line);
    return error;
  }

  #record(line: string): void {
    this.log.push(line);
    this.#onLogLine(`operator: ${line}`);
  }
}
