import { systemClock } from '../../base/clock/clock.ts';
import { compareData } from '../../cluster/membership/compare-data.ts';
import { newestOf } from '../../cluster/rolling-restart/plan-version.ts';
import { inCluster } from '../cluster/cluster-session.ts';
import type { Invocation } from '../command.ts';
import { isOn } from '../own-flags.ts';
import { checkReport, renderCheck } from './check-report.ts';

/** Exits with 0 if the cluster's etcd has no known problem, and with 1 otherwise. */
export async function run(invocation: Invocation): Promise<number> {
  return inCluster(invocation, async ({ etcd, bounds, known: { endpoints, report: status } }) => {
    const onHashing = (notice: string) => invocation.terminal.err(`${notice}\n`);
    const [{ alarms }, comparison] = await Promise.all([
      etcd.status(bounds),
      compareData(etcd.url, { endpoints, onHashing, signal: bounds.signal }),
    ]);
    const report = checkReport({ alarms, comparison, status, newestOf });
    const asJson = isOn('json', invocation);
    const text = asJson
      ? `${JSON.stringify(report, null, 2)}\n`
      : renderCheck(report, systemClock.wallTime());
    invocation.terminal.out(text);
    return report.isSound ? 0 : 1;
  });
}
