import type { EtcdLaunch } from '../../facts.ts';
import { message } from '../../messages.ts';
import { type ContextOf, defineContext } from '../../runtime/chart-context.ts';
import { type Chart, chartSetup, supervised } from '../../runtime/chart-setup.ts';

const restartExistingContext = defineContext({
  publishes: {},
  privateFields: {},
  reads: ['identity'],
});

/** etcd reads the members from its data, so the flags only have to name this member. */
function launchFromData({ identity }: ContextOf<typeof restartExistingContext>) {
  const launch: EtcdLaunch = {
    clusterState: 'existing',
    initialCluster: `${identity.name}=${identity.peerUrl}`,
    clusterToken: identity.lineage ?? 'e2d',
  };
  return { send: [message('path.completed', launch)] };
}

const chart = chartSetup({
  context: restartExistingContext,
  invokes: [],
  guards: {},
  actions: { launchFromData },
  delays: {},
});

const active = chart.createStateConfig({
  description: 'Nothing needs to be prepared except etcd’s flags.',
  always: { target: 'inactive', actions: 'launchFromData', meta: { rule: 'S9' } },
});

export const restartExisting: Chart = {
  context: restartExistingContext,
  machine: chart.createMachine({
    id: 'restart-existing',
    description: 'Starts etcd from this node’s own data, or adopts the etcd that already runs.',
    ...supervised(active),
  }),
};
