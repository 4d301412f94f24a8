import { systemClock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { controlAddressOf } from './ask-reports.ts';
import { askNode, isTransientControlError } from './control-client.ts';
import type { NodeAddress } from './remote-node.ts';

/** A busy node takes many steps a second, and each check costs it a status report. */
const minPauseMs = 100;
const timeoutMs = 10_000;

/**
 * Returns the pause for a loop that follows an operation. It ends as soon as the node has made
 * progress, or has made none for `longestMs`. If the node is down or too old to tell, the loop
 * polls at that interval. The pause rejects only if `signal` is aborted.
 */
export function pauseUntilProgress(
  node: NodeAddress,
  { longestMs, signal }: { readonly longestMs: number; readonly signal: AbortSignal },
): () => Promise<void> {
  let since = 0;
  let isSupported = true;
  const ask = async () => {
    const request = { method: 'progress', since, waitMs: longestMs - minPauseMs };
    try {
      return await askNode(controlAddressOf(node), request, { timeoutMs, signal });
    } catch (problem) {
      // An earlier e2d logs a warning for each request that it does not know.
      isSupported = isTransientControlError(problem);
      return null;
    }
  };
  return async () => {
    const untilMs = systemClock.nowMs() + longestMs;
    await pause(minPauseMs, systemClock, signal);
    const seq = isSupported ? await ask() : null;
    if (typeof seq === 'number') since = seq;
    else await pause(Math.max(0, untilMs - systemClock.nowMs()), systemClock, signal);
  };
}
