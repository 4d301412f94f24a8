import { text, toggle } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import { etcdEndpointsFlag } from '../backup/endpoints-flag.ts';
import type { Command } from '../command.ts';
import { decryptionKeyFlags, json, nodeSelectionFlags, ownEtcd, store } from '../common-flags.ts';
import { pointInTime, untilFlag } from '../snapshot/point-in-time-flags.ts';
import { objectSelectorFlags } from '../snapshot/selector-flags.ts';
import { revertFlags } from './revert-flags.ts';

export const undoCommand: Command = {
  words: ['undo'],
  summary: 'list recent actions, and take them back',
  printsData: true,
  flags: {
    since: option(pointInTime, {
      help: 'list actions after this point: a revision, a timestamp, or an age',
      default: '1h',
    }),
    ...untilFlag,
    all: option(toggle, {
      help: 'list every action in full, even if that does not fit the screen',
    }),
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
    { does: 'Take back two actions', line: 'e2d undo 1204-1219-3fa9c1 1240-1251-9b02e7' },
    {
      does: 'Take back the changes to a prefix between ten and five minutes ago',
      line: 'e2d undo 10m..5m --prefix /app/',
    },
  ],
  load: () => import('./undo.ts'),
};
