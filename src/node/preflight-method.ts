import type { Finding } from '../../machines/preflight/finding.ts';
import { deadline } from '../base/clock/deadline.ts';
import { rejectOnAbort } from '../base/clock/reject-on-abort.ts';
import type { EtcdHost } from '../cluster/local-member/host.ts';
import type { ControlMethod } from './admin-api/requests.ts';

/** The admin API closes a connection that is idle for 10 s. */
const responseTimeoutMs = 5_000;
/** Long enough to download etcd. */
const checkTimeoutMs = 10 * 60_000;

/**
 * Returns the admin API method that runs the preflight on this node. If the checks take longer than
 * one request, it answers `{ findings: null }`, and the caller repeats the request to keep waiting.
 */
export function preflightMethod(
  host: Required<Pick<EtcdHost, 'preflight'>>,
  stopped: AbortSignal,
): ControlMethod {
  const running = new Map<string, Promise<readonly Finding[]>>();
  return async ({ launches = { steps: [] } }) => {
    const key = JSON.stringify(launches);
    const job =
      running.get(key) ??
      host
        .preflight(launches, deadline(checkTimeoutMs, stopped))
        .finally(() => running.delete(key));
    running.set(key, job);
    const timedOut = rejectOnAbort(deadline(responseTimeoutMs)).catch(() => null);
    return { findings: await Promise.race([job, timedOut]) };
  };
}
