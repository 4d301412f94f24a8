import { describePauseAuthor } from '../../../machines/membership/refuse-paused.ts';
import { endPause } from '../../adapters/etcd/e2d-keys/pause.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import type { Invocation } from '../command.ts';
import { inCluster } from './cluster-session.ts';

export async function run(invocation: Invocation): Promise<number> {
  return inCluster(invocation, async ({ etcd, bounds }) => {
    const ended = await endPause(etcd, bounds);
    const message =
      ended === null
        ? 'The cluster is not paused.'
        : `The pause ${describePauseAuthor(ended)} has ended. e2d manages the cluster again.`;
    invocation.terminal.out(`${sanitize(message)}\n`);
    return 0;
  });
}
