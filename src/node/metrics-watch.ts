import type { NodeContext } from '../../machines/context.ts';
import type { MemberId } from '../../machines/facts.ts';
import { ownStatus, quorumIsHeld } from '../../machines/local-member/status.ts';
import { memberName } from '../../machines/quorum.ts';
import type { MemberMetricsReport } from '../../machines/status-report.ts';
import type { EtcdEndpoint } from '../adapters/etcd/client/endpoint.ts';
import type { Clock } from '../base/clock/clock.ts';
import { startPolling } from '../base/clock/polling.ts';
import type { Log } from '../base/log/create-log.ts';
import type { LogEvent } from '../cluster/shared/log-events.ts';
import { MetricsHistory } from './metrics-history.ts';
import { electionWarning, slowDiskWarning } from './reports/causes.ts';

const pollEveryMs = { degraded: 5_000, healthy: 60_000 };
/** Some of etcd's gauges wait for a backend commit, which is slow when it matters most. */
const timeoutMs = 5_000;

interface MetricsWatchDeps {
  readonly endpoints: { at(url: string): Pick<EtcdEndpoint, 'metrics'> };
  readonly clock: Clock;
  readonly log: Pick<Log, 'warn'>;
}

interface Target {
  readonly id: MemberId;
  readonly name: string;
  readonly url: string;
}

/**
 * Polls the metrics of every member, so that any node can name the one with a slow disk. No
 * decision depends on them, which keeps them out of the statechart and its event log.
 */
export class MetricsWatch {
  readonly stop: () => void;
  readonly #deps: MetricsWatchDeps;
  #context: NodeContext | null = null;
  #histories = new Map<MemberId, MetricsHistory>();
  #reports: readonly MemberMetricsReport[] = [];
  #dueAtMs = 0;
  #logged = new Set<string>();

  constructor(deps: MetricsWatchDeps) {
    this.#deps = deps;
    const tick = async (signal: AbortSignal) => {
      if (deps.clock.nowMs() >= this.#dueAtMs) await this.#poll(signal);
      return pollEveryMs.degraded;
    };
    this.stop = startPolling(tick, { clock: deps.clock, firstAfterMs: pollEveryMs.degraded }).stop;
  }

  /** Receives each step of the statechart. Any sign of trouble brings the next poll forward. */
  note(context: NodeContext): void {
    const before = this.#context;
    this.#context = context;
    if (before === null || needsEarlyPoll(before, context)) this.#dueAtMs = 0;
  }

  /** Returns a report for each member that answered the latest poll (S24). */
  reports(): readonly MemberMetricsReport[] {
    return this.#reports;
  }

  async #poll(signal: AbortSignal): Promise<void> {
    const context = this.#context;
    if (context === null) return;
    const { endpoints, clock } = this.#deps;
    this.#dueAtMs = clock.nowMs() + pollEveryMs.healthy;
    const histories = new Map<MemberId, MetricsHistory>();
    const read = async ({ id, name, url }: Target) => {
      const history = this.#histories.get(id) ?? new MetricsHistory();
      histories.set(id, history);
      const metrics = await endpoints.at(url).metrics({ signal, timeoutMs });
      // S22: another etcd may answer at the address of a member.
      if (metrics.memberId !== id) return [];
      history.add(metrics, clock.nowMs());
      const report = history.report();
      if (report === null) this.#dueAtMs = 0;
      return report === null ? [] : [{ ...report, name }];
    };
    const reports = await Promise.all(targetsOf(context).map((one) => read(one).catch(() => [])));
    signal.throwIfAborted();
    this.#histories = histories;
    this.#reports = reports.flat();
    this.#logChanges(context);
  }

  /** Logs a problem of this node's own member once, when it begins. */
  #logChanges({ identity }: NodeContext): void {
    const localReport = this.#reports.find(({ memberId }) => memberId === identity.memberId);
    if (localReport === undefined) return;
    const warnings: readonly (readonly [LogEvent['news'], string | null])[] = [
      ['disk.slow', slowDiskWarning(localReport)],
      ['leader.unstable', electionWarning(localReport)],
    ];
    for (const [eventName, warning] of warnings) {
      if (warning === null) this.#logged.delete(eventName);
      else if (!this.#logged.has(eventName)) {
        this.#logged.add(eventName);
        this.#deps.log.warn({ news: eventName }, `${warning.replace(/^the/, 'The')}.`);
      }
    }
  }
}

function needsEarlyPoll(before: NodeContext, now: NodeContext): boolean {
  if (now.probe === null) return false;
  const hasNewTerm = ownStatus(before)?.raftTerm !== ownStatus(now)?.raftTerm;
  const unreachable = ({ silentSinceMs }: NodeContext) => Object.keys(silentSinceMs).join();
  return !quorumIsHeld(now) || hasNewTerm || unreachable(before) !== unreachable(now);
}

function targetsOf({ identity, settings, observation, pid }: NodeContext): readonly Target[] {
  const { memberId, name } = identity;
  const others = (observation?.members ?? []).flatMap((member) => {
    const [url] = member.clientUrls;
    if (url === undefined || member.id === memberId) return [];
    return [{ id: member.id, name: memberName(member), url }];
  });
  if (memberId === null || pid === null) return others;
  return [{ id: memberId, name, url: settings.clientUrl }, ...others];
}
