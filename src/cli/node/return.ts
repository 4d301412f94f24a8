import { systemClock } from '../../base/clock/clock.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { cancelDeparture } from '../../cluster/membership/departure.ts';
import { callerOf } from '../cluster/caller.ts';
import { inCluster } from '../cluster/cluster-session.ts';
import type { Invocation } from '../command.ts';

export async function run(invocation: Invocation): Promise<number> {
  return inCluster(invocation, async ({ etcd, bounds, known: { report }, session }) => {
    const requester = { by: callerOf(session.environment), at: systemClock.wallTime() };
    const given = invocation.args[0] ?? report?.node.name;
    const { name } = await cancelDeparture(given, requester, { etcd, bounds });
    invocation.terminal.out(
      `${sanitize(`${name} stays, or rejoins as soon as the cluster needs a member.`)}\n`,
    );
    return 0;
  });
}
