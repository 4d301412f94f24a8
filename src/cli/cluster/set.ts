import type { EtcdSettings } from '../../../machines/cluster-orders.ts';
import { badConfig } from '../../config/bad-config.ts';
import type { Invocation } from '../command.ts';
import { helpOf, ownFlag, refuseBadFlags } from '../own-flags.ts';
import { inSession } from '../session.ts';
import { requestSettingsChange } from './order-settings.ts';
import { flagChange } from './set-settings.ts';
import { refuseBlockedSize, setSize } from './set-size.ts';
import { setVersion } from './set-version.ts';
import { throughQuorum } from './through-quorum.ts';

export async function run(invocation: Invocation): Promise<number> {
  refuseBadFlags(invocation);
  const size = ownFlag('size', invocation) as number | undefined;
  const flags = ownFlag('etcd', invocation) as EtcdSettings['flags'] | undefined;
  const version = ownFlag('etcd-version', invocation) as string | undefined;
  if (size === undefined && flags === undefined && version === undefined) {
    const problems = [
      'Specify what to change: the number of members (--size 5), an etcd flag on all members ' +
        '(--etcd heartbeat-interval=200), or the version (--etcd-version 3.6.14).',
    ];
    throw badConfig({ problems, warnings: [] }, helpOf(invocation.command));
  }
  return inSession(invocation, (session) =>
    throughQuorum(invocation, session, async (etcd, bounds, known) => {
      const reached = { etcd, bounds, known };
      const change = flags && (await flagChange(flags, invocation, reached));
      if (size !== undefined && (change ?? version) !== undefined) {
        await refuseBlockedSize(size, reached);
      }
      if (version !== undefined) {
        await setVersion({ asked: version, flags: change }, invocation, session, reached);
      } else if (change !== undefined)
        await requestSettingsChange(change, invocation, session, reached);
      if (size !== undefined) await setSize(size, invocation, session, reached);
      return 0;
    }),
  );
}
