import { systemClock } from '../../clock/clock.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { sanitize } from '../../errors/sanitize.ts';
import {
  readClusterRequests,
  storeDepartureRequest,
} from '../../etcd/membership/cluster-requests.ts';
import { callerOf } from '../cluster/caller.ts';
import { inCluster } from '../cluster/cluster-session.ts';
import type { Invocation } from '../command.ts';

export async function run(invocation: Invocation): Promise<number> {
  return inCluster(invocation, async ({ etcd, bounds, known: { report }, session }) => {
    const { record } = await readClusterRequests(etcd, bounds);
    const name = invocation.args[0] ?? report?.node.name;
    const { leaving = [] } = record;
    const member = leaving.findLast((one) => one.name === name);
    if (member === undefined) {
      const names = leaving.map((one) => one.name).join(', ') || 'none';
      throw new E2dError(
        `${name ?? 'This node'} was not asked to leave. Members asked to leave: ${names}.`,
        {
          code: 'E2D_UNKNOWN_MEMBER',
          remedy: 'Pass the name of the member that should stay or rejoin.',
        },
      );
    }
    const request = { by: callerOf(session.environment), at: systemClock.wallTime(), member };
    await storeDepartureRequest(etcd, { ...request, isOff: true }, bounds);
    invocation.terminal.out(
      `${sanitize(`${member.name} stays, or rejoins as soon as the cluster needs a member.`)}\n`,
    );
    return 0;
  });
}
