import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Clock } from '../../base/clock/clock.ts';
import { startPolling } from '../../base/clock/polling.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import type { Log } from '../../base/log/create-log.ts';
import { throttledLogger } from '../../base/log/throttled-logger.ts';
import type { NodeControl } from '../../node/control.ts';
import { type LastNotification, nextNotification, serviceStatusOf } from './next-notification.ts';

interface SystemdOptions {
  readonly env: NodeJS.ProcessEnv;
  readonly clock: Clock;
  readonly log: Log;
  /** Adds the flags that reach this node to the commands in a text. */
  readonly complete: (text: string) => string;
}

/** Poll often during start-up, to report readiness promptly. Later updates can wait. */
const pollIntervalMs = { starting: 250, ready: 5_000 };
const retryAfterMs = 10_000;
const timeoutMs = 10_000;
/** Without a watchdog, the status is still refreshed, because it contains ages. */
const refreshEveryMs = 60_000;

/**
 * Reports the node's state to systemd, for a `Type=notify` unit. Node.js cannot send datagrams to a
 * Unix socket, so each notification runs `systemd-notify`.
 */
export function sendToSystemd(
  node: Pick<NodeControl, 'status' | 'quietMs'>,
  { env, clock, log, complete }: SystemdOptions,
): { readonly stop: () => void } {
  const everyMs = Number(env['WATCHDOG_USEC'] ?? 0) / 2_000 || refreshEveryMs;
  const warn = throttledLogger((message) => log.warn(message), clock);
  let last: LastNotification = { isReady: false, words: '', atMs: Number.NEGATIVE_INFINITY };
  const poll = async (signal: AbortSignal): Promise<number> => {
    const serviceStatus = serviceStatusOf(node.status(), node.quietMs());
    const current = { ...serviceStatus, words: complete(serviceStatus.words) };
    const nowMs = clock.nowMs();
    const notification = nextNotification(last, current, { nowMs, everyMs });
    if (notification.length > 0) {
      try {
        await promisify(execFile)('systemd-notify', notification, {
          env,
          signal,
          timeout: timeoutMs,
        });
      } catch (problem) {
        if (!signal.aborted) warn(`Cannot report the node's status to systemd: ${textOf(problem)}`);
        return retryAfterMs;
      }
      // With `isStalled`, the notification did not reset the watchdog.
      const atMs = current.isStalled ? last.atMs : nowMs;
      last = { isReady: last.isReady || current.serves, words: current.words, atMs };
    }
    return last.isReady ? pollIntervalMs.ready : pollIntervalMs.starting;
  };
  return startPolling(poll, { clock, firstAfterMs: 0 });
}
