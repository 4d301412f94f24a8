import { duration, text, toggle } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import { etcdEndpointsFlag } from '../backup/endpoints-flag.ts';
import type { Command } from '../command.ts';
import { decryptionKeyFlags, json, nodeSelectionFlags, ownEtcd, store } from '../common-flags.ts';
import { pointInTime, untilFlag } from '../snapshot/point-in-time-flags.ts';
import { objectSelectorFlags } from '../snapshot/selector-flags.ts';

/** The flags that need an ID or a period. */
export const revertFlags = {
  diff: option(toggle, { help: 'show how each value will change' }),
  'show-secrets': option(toggle, { help: 'show the data of Secrets in the output of --diff' }),
  overwrite: option(toggle, { help: 'also revert keys that were changed again since' }),
  'delete-created': option(toggle, {
    help: 'delete the keys that the action created, unless they have changed or belong to Kubernetes',
  }),
  'include-expired': option(toggle, {
    help: 'also restore keys whose lease has expired, without a lease',
  }),
  force: option(toggle, {
    help: 'restore Kubernetes objects despite a failed check, such as an unknown encryption key',
  }),
  wait: option(duration(1), {
    help: 'time to wait for recent changes to reach the backup store',
    default: '30s',
  }),
  'dry-run': option(toggle, { help: 'show the preview, and change nothing' }),
  yes: option(toggle, { help: 'skip the confirmation' }),
};

export const undoCommand: Command = {
  words: ['undo'],
  summary: 'list recent actions, and take one of them back',
  printsData: true,
  flags: {
    since: option(pointInTime, {
      help: 'list actions after this point: a revision, a timestamp, or an age',
      default: '1h',
    }),
    ...untilFlag,
    ...objectSelectorFlags,
    ...revertFlags,
    lineage: option(text, { help: 'lineage to use', defaultNote: 'that of the running cluster' }),
    ...store,
    ...decryptionKeyFlags,
    ...etcdEndpointsFlag,
    ...ownEtcd,
    ...nodeSelectionFlags,
    json,
  },
  argument: { name: 'ID|FROM..TO|TYPE/NAME', many: true, optional: true },
  examples: [
    { does: 'List what happened in the last hour', line: 'e2d undo' },
    { does: 'Take back one action of that list', line: 'e2d undo 1204-1219-3fa9c1 --diff' },
    {
      does: 'Take back the changes to a prefix between ten and five minutes ago',
      line: 'e2d undo 10m..5m --prefix /app/',
    },
  ],
  load: () => import('./undo.ts'),
};
