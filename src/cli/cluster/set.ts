import type { EtcdSettings } from '../../../machines/desired-state.ts';
import { givenChecksum } from '../../adapters/etcd/binaries/expected-checksum.ts';
import { platformOf } from '../../base/errors/say.ts';
import type { Invocation } from '../command.ts';
import { countOf } from '../output/amounts.ts';
import { commandFlag, refuseBadFlags, usageError } from '../own-flags.ts';
import { inCluster } from './cluster-session.ts';
import { requestSettingsChange } from './request-settings-change.ts';
import { flagChange } from './set-settings.ts';
import { refuseBlockedSize, setSize } from './set-size.ts';
import { setVersion } from './set-version.ts';

export async function run(invocation: Invocation): Promise<number> {
  refuseBadFlags(invocation);
  const size = commandFlag('size', invocation) as number | undefined;
  const flags = commandFlag('etcd', invocation) as EtcdSettings['flags'] | undefined;
  const version = commandFlag('etcd-version', invocation) as string | undefined;
  const sha256 = commandFlag('etcd-sha256', invocation) as readonly string[] | undefined;
  const given = sha256 && givenChecksum(version, sha256);
  if (size === undefined && flags === undefined && version === undefined) {
    throw usageError(
      'Specify what to change: the number of members (--size 5), an etcd flag on all members ' +
        '(--etcd heartbeat-interval=200), or the version (--etcd-version 3.6.14).',
      invocation,
    );
  }
  const keep = commandFlag('keep', invocation) as readonly string[] | undefined;
  if (keep !== undefined && keep.length !== size) {
    throw usageError(
      `--keep has ${countOf(keep.length, 'name')}. It must name as many members as --size asks for.`,
      invocation,
    );
  }
  if (size !== undefined && platformOf(process.env).kind === 'helm') {
    invocation.terminal.err(
      'Warning: this adds or deletes no pods, and the next "helm upgrade" reverses it. To resize ' +
        'permanently, upgrade the release with another replicaCount.\n',
    );
  }
  return inCluster(invocation, async (call) => {
    const change = flags && (await flagChange(flags, call));
    if (size !== undefined && (change ?? version) !== undefined) {
      await refuseBlockedSize(size, call, keep);
    }
    if (version !== undefined) {
      await setVersion({ asked: version, given, flags: change }, call);
    } else if (change !== undefined) await requestSettingsChange(change, call);
    if (size !== undefined) await setSize(size, call, keep);
    return 0;
  });
}
