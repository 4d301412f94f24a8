import { textOf } from '../../base/errors/e2d-error.ts';
import type { FeedLine } from './feed.ts';
import type { Playground } from './playground.ts';
import { type Step, type Story, StoryFailed } from './story.ts';

export interface RunStoryOptions {
  /** Starts the story's cluster. */
  readonly start: (onFeed: (line: FeedLine) => void) => Promise<Playground>;
  readonly print: (line: string) => void;
  /** Interrupts the story, which then throws the signal's reason. */
  readonly signal: AbortSignal;
}

/**
 * Runs a story on its own cluster, and prints each action, expectation, node decision and result.
 * Resolves to true if it ended as expected. Cleans up afterwards.
 */
export async function runStory(story: Story, options: RunStoryOptions): Promise<boolean> {
  const { print, signal, start } = options;
  const startedMs = performance.now();
  print(`Script ${story.name}: ${story.summary}`);
  const playground = await start(({ who, text }) => print(`      ${who} ${text}`));
  try {
    await raceWithAbort(signal, story.run(playground, createStepRunner(print, signal)));
    print(`Script ${story.name} ended as expected after ${formatElapsed(startedMs)}.\n`);
    return true;
  } catch (error) {
    signal.throwIfAborted();
    print(`   NOT as expected: ${textOf(error)}.`);
    if (!(error instanceof StoryFailed) && error instanceof Error) print(`   ${error.stack}`);
    for (const line of nodeDiagnostics(playground)) print(line);
    print(`Script ${story.name} failed after ${formatElapsed(startedMs)}.\n`);
    return false;
  } finally {
    await playground.destroy();
  }
}

function createStepRunner(print: (line: string) => void, signal: AbortSignal): Step {
  let number = 0;
  return async ({ does, expects, act, found }) => {
    // A step that is still running when the signal aborts must not print afterwards.
    signal.throwIfAborted();
    number += 1;
    print(`${String(number).padStart(2)} ${does}.`);
    print(`   Expected: ${expects}.`);
    const startedMs = performance.now();
    const value = await act();
    signal.throwIfAborted();
    print(`   Done after ${formatElapsed(startedMs)}: ${found(value)}.`);
    return value;
  };
}

/** Waits for `work`, but rejects as soon as the signal aborts, and then ignores its result. */
async function raceWithAbort(signal: AbortSignal, work: Promise<void>): Promise<void> {
  signal.throwIfAborted();
  let onAbort = (): void => undefined;
  const aborted = new Promise<never>((_, reject) => {
    onAbort = () => reject(signal.reason);
    signal.addEventListener('abort', onAbort);
  });
  try {
    await Promise.race([work, aborted]);
  } finally {
    signal.removeEventListener('abort', onAbort);
    work.catch(() => undefined);
  }
}

function nodeDiagnostics(playground: Playground): string[] {
  return playground.nodes.flatMap((node) => {
    const { state, path } = playground.reportOf(node)?.node ?? { state: 'no answer', path: null };
    return [
      `   ${node.name}: ${state}${path === null ? '' : `, by ${path}`}; last log lines:`,
      ...node.lastLines.slice(-10).map((line) => `     ${line.slice(0, 400)}`),
    ];
  });
}

function formatElapsed(sinceMs: number): string {
  return `${((performance.now() - sinceMs) / 1000).toFixed(1)} s`;
}
