import { option } from '../../machines/advice/wording.ts';
import type { StatusReport } from '../../machines/status-report.ts';
import { ping } from '../adapters/monitoring/ping.ts';
import type { Clock } from '../base/clock/clock.ts';
import { startPolling } from '../base/clock/polling.ts';
import { say } from '../base/errors/say.ts';
import type { Log } from '../base/log/create-log.ts';
import { isBackupHealthy } from '../cluster/backup/reports/backup-verdict.ts';
import { dataLossWarning } from '../cluster/backup/reports/data-loss.ts';

/** Uptime Kuma expects a call a minute by default, and Healthchecks.io accepts five. */
const intervalMs = 30_000;
const checkIntervalMs = 5_000;

interface HeartbeatDeps {
  readonly status: () => Pick<StatusReport, 'verdicts' | 'snapshots'>;
  readonly clock: Pick<Clock, 'setTimeout' | 'clearTimeout'>;
  readonly log: Pick<Log, 'info' | 'warn'>;
}

/** Calls `--heartbeat-url` while the backup is healthy. The receiver raises an alarm on silence. */
export class BackupHeartbeat {
  readonly #url: string;
  readonly #deps: HeartbeatDeps;
  readonly #poller: { readonly stop: () => void };
  /** Undefined before the first call. */
  #warning: string | null | undefined;
  #hasReportedLoss = false;

  constructor(url: string, deps: HeartbeatDeps) {
    this.#url = url;
    this.#deps = deps;
    const options = { clock: deps.clock, firstAfterMs: checkIntervalMs };
    this.#poller = startPolling((signal) => this.#beat(signal), options);
  }

  warnings(): readonly string[] {
    return this.#warning ? [this.#warning] : [];
  }

  stop(): void {
    this.#poller.stop();
  }

  async #beat(signal: AbortSignal): Promise<number> {
    const { status, log } = this.#deps;
    const { verdicts, snapshots } = status();
    // The other nodes know less and learn it later, so their calls would hide a failure.
    const isWriter = snapshots !== null && snapshots.state !== 'idle';
    if (!isWriter || !isBackupHealthy(verdicts?.backup)) {
      const loss = snapshots?.health?.dataLoss;
      if (loss && !this.#hasReportedLoss)
        log.warn(say`Not calling ${option('heartbeat-url')}, because ${dataLossWarning(loss)}.`);
      this.#hasReportedLoss = loss !== undefined;
      this.#warning = undefined;
      return checkIntervalMs;
    }
    const failure = await ping(this.#url, signal);
    signal.throwIfAborted();
    const warning =
      failure &&
      say`cannot call ${option('heartbeat-url')}: ${failure}. The backup is not affected`;
    if (warning === this.#warning) return intervalMs;
    this.#warning = warning;
    if (failure === null)
      log.info(say`Calling ${option('heartbeat-url')} every 30s, because the backup is healthy.`);
    else
      log.warn(
        say`Cannot call ${option('heartbeat-url')}: ${failure}. The backup is not affected.`,
      );
    return intervalMs;
  }
}
