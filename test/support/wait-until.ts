import { setTimeout as pause } from 'node:timers/promises';
import { underLoad } from './deadline-under-load.ts';

export interface WaitOptions {
  /** What is awaited, as the end of the sentence "gave up waiting until ...". */
  readonly what: string;
  /** Stops a hang. It applies to an idle machine, and grows with the load. */
  readonly withinMs: number;
  readonly everyMs?: number;
  /** Returns diagnostics. Called once if the wait fails. */
  readonly explain?: () => string | Promise<string>;
}

/**
 * Calls `probe` until it returns something other than false, null or undefined, and returns that. A
 * probe that throws is retried, and its last error is included in the timeout message.
 */
export async function waitUntil<T>(
  probe: () => Promise<T | false | null | undefined> | T | false | null | undefined,
  options: WaitOptions,
): Promise<T> {
  const startedAt = performance.now();
  let lastError = '';
  let withinMs = 0;
  for (;;) {
    try {
      const found = await probe();
      if (found !== false && found !== null && found !== undefined) return found;
    } catch (error) {
      lastError = error instanceof Error ? error.message : String(error);
    }
    withinMs = Math.max(withinMs, underLoad(options.withinMs));
    const waitedMs = performance.now() - startedAt;
    if (waitedMs > withinMs) break;
    await pause(options.everyMs ?? pollIntervalMs(waitedMs));
  }
  const reason = lastError === '' ? '' : `\nlast error: ${lastError}`;
  const diagnostics = options.explain === undefined ? '' : `\n${await options.explain()}`;
  throw new Error(
    `gave up after ${withinMs} ms waiting until ${options.what}${reason}${diagnostics}`,
  );
}

/** Ten probes a second cost as much CPU as an idle cluster, so a long wait probes less often. */
function pollIntervalMs(waitedMs: number): number {
  return Math.min(100 + waitedMs / 10, 400);
}

/** Runs `check` repeatedly for `forMs`, and rejects on the first failure. */
export async function staysTrue(
  check: () => Promise<void> | void,
  options: { readonly forMs: number; readonly everyMs?: number },
): Promise<void> {
  const startedAt = performance.now();
  while (performance.now() - startedAt < options.forMs) {
    await check();
    await pause(options.everyMs ?? 200);
  }
}
