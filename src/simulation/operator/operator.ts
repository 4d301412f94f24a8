import { E2dError, textWithRemedy } from '../../errors/e2d-error.ts';
import { statusOf } from '../status-of.ts';
import type { World } from '../world.ts';
import { RestoreFailed } from './commands.ts';
import { stepsFor } from './remedy-steps.ts';
import type { Node, Step } from './step.ts';

const checkEveryMs = 2_000;
/** The operator waits this long before following a remedy, in case the node recovers first. */
const patienceMs = 10_000;
/** A harmless step may be needed again after another step. A risky one is taken only once. */
const mostRepeats = 3;

/**
 * An operator who reads `e2d status` on every node, and follows the remedies in it. It decides only
 * from status reports, the snapshot list, the output of commands, and which machines it can log in
 * to.
 */
export class Operator {
  /** What the operator did, and what e2d refused, in order. */
  readonly log: string[] = [];
  readonly #world: World;
  readonly #note: (line: string) => void;
  readonly #timesTaken = new Map<string, number>();
  /** When each step was first offered since the operator last acted. */
  readonly #offeredAtMs = new Map<string, number>();
  #hasLeft = false;

  constructor(world: World, note: (line: string) => void) {
    this.#world = world;
    this.#note = note;
  }

  /** Works until `leave` is called. */
  async work(): Promise<void> {
    while (!this.#hasLeft) {
      if (await this.#takeOne(await this.#dueSteps())) this.#offeredAtMs.clear();
      await this.#world.passed(checkEveryMs);
    }
  }

  leave(): void {
    this.#hasLeft = true;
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
    const isDue = ({ text }: Step) => nowMs - (this.#offeredAtMs.get(text) ?? 0) >= patienceMs;
    // A safer step that has only just appeared is worth the wait.
    const newest = offered.filter((step) => !isDue(step) && this.#isLeft(step));
    return offered.filter((step) => isDue(step) && newest.every(({ risk }) => risk >= step.risk));
  }

  /** Tries the steps, the least risky first, until e2d accepts one. */
  async #takeOne(steps: readonly Step[]): Promise<boolean> {
    const queue = [...steps];
    const refused = new Set<string>();
    for (;;) {
      const step = queue.sort((a, b) => a.risk - b.risk).shift();
      if (step === undefined) return false;
      if (!this.#isLeft(step) || refused.has(step.text)) continue;
      const refusal = await this.#take(step);
      if (refusal === null) return true;
      refused.add(step.text);
      queue.push(...((await step.instead?.(refusal)) ?? []));
    }
  }

  #isLeft({ text, risk }: Step): boolean {
    return (this.#timesTaken.get(text) ?? 0) < (risk === 0 ? mostRepeats : 1);
  }

  /** Returns e2d's error, or null if the step succeeded. A refused step may be tried again. */
  async #take({ text, take }: Step): Promise<E2dError | null> {
    const error = await take().then(
      () => null,
      (problem: unknown) => {
        if (problem instanceof E2dError) return problem;
        throw problem;
      },
    );
    const isTaken = error === null || error instanceof RestoreFailed;
    if (isTaken) this.#timesTaken.set(text, (this.#timesTaken.get(text) ?? 0) + 1);
    const line =
      error === null
        ? text
        : `${text}: ${isTaken ? 'failed' : 'refused'}: ${textWithRemedy(error)}`;
    if (isTaken || !this.log.includes(line)) this.#record(line);
    return error;
  }

  #record(line: string): void {
    this.log.push(line);
    this.#note(`operator: ${line}`);
  }
}
