import { setTimeout as pause } from 'node:timers/promises';
import type { Playground } from './playground.ts';
import type { StoryName } from './story-names.ts';

/**
 * A scripted failure scenario (`--script`): actions and their expected results. The runner passes
 * in `Step`, which prints and times each step.
 */
export interface Story {
  readonly name: StoryName;
  /** One sentence: what happens, and what the result should be. */
  readonly summary: string;
  /** Set if the story partitions nodes, which not every machine supports. */
  readonly needsCuts?: true;
  /** Throws `StoryFailed` if a result is not as expected. */
  readonly run: (playground: Playground, step: Step) => Promise<void>;
}

/** Runs one step of a story; resolves to the result of `act`. */
export type Step = <T>(options: StepOptions<T>) => Promise<T>;

export interface StepOptions<T> {
  /** The action, as an imperative sentence without a full stop. */
  readonly does: string;
  /** The expected result and its deadline. */
  readonly expects: string;
  readonly act: () => Promise<T>;
  /** Describes the actual result as a clause. */
  readonly found: (value: T) => string;
}

export class StoryFailed extends Error {
  override readonly name = 'StoryFailed';
}

export interface PollOptions {
  /** Cancels the wait. */
  readonly signal: AbortSignal;
  readonly withinMs: number;
  /** The problem to report on timeout, as a clause. */
  readonly otherwise: string;
}

/** Polls until `probe` returns a value. Throws `StoryFailed` on timeout. */
export async function pollUntil<T>(
  probe: () => Promise<T | null>,
  { signal, withinMs, otherwise }: PollOptions,
): Promise<T> {
  const startedMs = performance.now();
  for (;;) {
    const found = await probe();
    if (found !== null) return found;
    if (performance.now() - startedMs > withinMs) {
      throw new StoryFailed(`${otherwise} within ${withinMs / 1000} s`);
    }
    await pause(100, null, { signal });
  }
}
