import type { Timers } from '../../base/clock/clock.ts';
import { startPolling } from '../../base/clock/polling.ts';
import type { Log } from '../../base/log/create-log.ts';

const checkEveryMs = 5_000;
/**
 * How long the new files get to appear. If one is missing when the container starts, containerd
 * creates a directory in its place on the node. So good credentials cause no restart.
 */
const graceMs = { rejected: 60_000, expiring: 3_600_000, good: Infinity } as const;

interface WatchDeps {
  readonly clock: Timers;
  readonly log: Pick<Log, 'warn'>;
  /** Changes when a file that is mounted by itself is moved or deleted on the node. */
  readonly mountSources: () => string;
  readonly credentials: () => keyof typeof graceMs;
  readonly hasQueuedChanges: () => boolean;
  readonly exit: () => void;
}

/**
 * The mount of a single file keeps the old content if a renewal replaces the file, and only a new
 * container gets the new one. That container sees no replacement, so an outage causes no loop.
 */
export function watchReplacedCredentials({ clock, log, ...deps }: WatchDeps) {
  const atStart = deps.mountSources();
  let replacedMs: number | null = null;
  const check = async () => {
    const nowMs = clock.nowMs();
    replacedMs = deps.mountSources() === atStart ? null : (replacedMs ?? nowMs);
    const isDue = replacedMs !== null && nowMs - replacedMs >= graceMs[deps.credentials()];
    // S30: the queue does not outlive this process.
    if (isDue && !deps.hasQueuedChanges()) {
      log.warn("etcd's certificates were replaced on the node. Restarting to mount the new ones.");
      poller.stop();
      deps.exit();
    }
    return checkEveryMs;
  };
  const poller = startPolling(check, { clock, firstAfterMs: checkEveryMs });
  return poller;
}
