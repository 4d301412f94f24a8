import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Clock } from '../../clock/clock.ts';
import { startLooking } from '../../clock/keep-looking.ts';
import { textOf } from '../../errors/e2d-error.ts';
import type { Log } from '../../log/create-log.ts';
import type { NodeControl } from '../../node/control.ts';
import { tellOnce } from '../../runtime/tell-once.ts';
import { nextNotice, standingOf, type Told } from './next-notice.ts';

interface SystemdOptions {
  readonly env: NodeJS.ProcessEnv;
  readonly clock: Clock;
  readonly log: Log;
  /** Adds to the commands in a text what leads to this node. */
  readonly complete: (text: string) => string;
}

/** A start is over as soon as etcd serves; later on, news may take a moment. */
const lookEveryMs = { starting: 250, ready: 5_000 };
const retryAfterMs = 10_000;
const timeoutMs = 10_000;
/** Where the unit has no watchdog: what is told has ages in it. */
const refreshEveryMs = 60_000;

/**
 * Tells systemd how a node is, for a unit of `Type=notify`. That takes a datagram to a Unix socket,
 * which Node.js cannot send: `systemd-notify` does, a short process for each notice.
 */
export function tellSystemd(
  node: Pick<NodeControl, 'status' | 'quietMs'>,
  { env, clock, log, complete }: SystemdOptions,
): { readonly stop: () => void } {
  const everyMs = Number(env['WATCHDOG_USEC'] ?? 0) / 2_000 || refreshEveryMs;
  const warn = tellOnce((sentence) => log.warn(sentence), clock);
  let told: Told = { isReady: false, words: '', atMs: Number.NEGATIVE_INFINITY };
  const look = async (signal: AbortSignal): Promise<number> => {
    const standing = standingOf(node.status(), node.quietMs());
    const now = { ...standing, words: complete(standing.words) };
    const nowMs = clock.nowMs();
    const notice = nextNotice(told, now, { nowMs, everyMs });
    if (notice.length > 0) {
      try {
        await promisify(execFile)('systemd-notify', notice, { env, signal, timeout: timeoutMs });
      } catch (problem) {
        if (!signal.aborted) warn(`systemd is not told how this node is: ${textOf(problem)}`);
        return retryAfterMs;
      }
      // A notice of a deaf node has kept no watchdog quiet.
      const atMs = now.isDeaf ? told.atMs : nowMs;
      told = { isReady: told.isReady || now.serves, words: now.words, atMs };
    }
    return told.isReady ? lookEveryMs.ready : lookEveryMs.starting;
  };
  return startLooking(look, { clock, firstAfterMs: 0 });
}
