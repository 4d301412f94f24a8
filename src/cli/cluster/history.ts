import { readClusterRequests } from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import type { Invocation } from '../command.ts';
import { isOn } from '../own-flags.ts';
import { inCluster } from './cluster-session.ts';
import { describeRequest } from './describe-request.ts';

export async function run(invocation: Invocation): Promise<number> {
  return inCluster(invocation, async ({ etcd, bounds, known: { report } }) => {
    const failedOn = report?.cluster.restarts?.refusedBy;
    const { orders } = await readClusterRequests(etcd, bounds);
    const lines =
      orders.length === 0
        ? ['No changes have been requested.']
        : orders.toReversed().map((order) => describeRequest(order, failedOn));
    const text = isOn('json', invocation)
      ? JSON.stringify(orders, null, 2)
      : lines.map(sanitize).join('\n');
    invocation.terminal.out(`${text}\n`);
    return 0;
  });
}
