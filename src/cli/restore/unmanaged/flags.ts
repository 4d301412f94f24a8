import { file, integer, matching, toggle } from '../../../base/config/kinds.ts';
import { option } from '../../../base/config/option.ts';
import { unitName } from '../../adopt/commands.ts';
import { etcdBinaries, reword } from '../../common-flags.ts';
import { clusterToken, memberPairs } from '../../snapshot/member-flags.ts';

const group = 'With --unmanaged';
const defaultNote = 'detected';
const owner = matching(/^\w[\w.-]*(:\w[\w.-]*)?$/, 'a user, or USER:GROUP', 'USER[:GROUP]');

/** The flags of `e2d restore` that need `--unmanaged`. */
export const unmanagedFlags = {
  ...reword(
    {
      name: { help: "name of this machine's member", defaultNote },
      'wal-dir': { help: "the member's WAL directory", defaultNote },
    },
    group,
  ),
  owner: option(owner, { group, help: "owner of the member's files", defaultNote }),
  unit: option(unitName, { group, help: 'systemd unit of etcd', defaultNote }),
  manifest: option(file, { group, help: 'static pod manifest of etcd', defaultNote }),
  'initial-cluster': option(memberPairs, {
    group,
    help: 'all members after the restore, for new machines or a smaller cluster',
    defaultNote: 'those of the restore point, or of the running cluster if it has that data',
  }),
  'initial-cluster-token': option(clusterToken, {
    group,
    help: 'token of the restore, as in the command that the first member prints',
    defaultNote: 'random',
  }),
  'final-revision': option(integer(2, 2 ** 52), {
    group,
    help: 'revision at which the restored cluster starts, as in that command',
    defaultNote: 'a billion above the highest known revision',
  }),
  again: option(toggle, { group, help: 'start a new restore, although the same one has finished' }),
  ...etcdBinaries,
};
