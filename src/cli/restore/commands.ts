import { duration, matching, text, toggle } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import { remoteFlags } from '../client/remote-node.ts';
import type { Command } from '../command.ts';
import {
  decryptionKeyFlags,
  login,
  nodeSelectionFlags,
  store,
  timeout,
  tls,
} from '../common-flags.ts';
import { pointInTimeFlags } from '../snapshot/point-in-time-flags.ts';
import { unmanagedFlags } from './unmanaged/flags.ts';

const requestFlags = {
  yes: option(toggle, { help: 'skip the confirmation; requires --lineage' }),
  lineage: option(text, { help: 'current lineage ID, as shown by --dry-run; required with --yes' }),
  'dry-run': option(toggle, { help: 'run all checks, show the plan and change nothing' }),
  timeout,
  wait: option(duration(1000), {
    help: 'how long to wait for the result; a timeout does not cancel the request',
    default: '15m',
  }),
};

/** The commands that ask a running node to restore or recover, in help order. */
export const restoreCommands: readonly Command[] = [
  {
    words: ['restore'],
    needsCurrentStore: true,
    summary: 'roll the whole cluster back, or restore it after losing all disks',
    flags: {
      'call-off': option(toggle, {
        help:
          'cancel a pending restore, even if the node that started it is permanently lost. ' +
          'With --unmanaged, return to the old data',
      }),
      ...pointInTimeFlags,
      ...requestFlags,
      lineage: option(text, {
        help:
          'current lineage ID, as shown by --dry-run; required with --yes. With --unmanaged, the ' +
          "restore point's lineage; required with --yes only if old members could form a quorum",
      }),
      unmanaged: option(toggle, {
        help: "restore this machine's member of an etcd that e2d does not run",
      }),
      ...unmanagedFlags,
      ...nodeSelectionFlags,
      ...store,
      ...decryptionKeyFlags,
      ...remoteFlags,
    },
    argument: { name: 'ID', optional: true },
    examples: [
      {
        does: 'Show what rolling back ten minutes would discard',
        line: 'e2d restore --dry-run --to-time 10m',
      },
      {
        does: 'Preview the restore of a snapshot',
        line: 'e2d restore --dry-run 2026-11-21T10:00:00Z',
      },
      {
        does: 'Restore without confirmation, in a script',
        line: 'e2d restore latest --yes --lineage 8a176e87b228bca3.0-f50f59580f95f6e9',
      },
      {
        does: 'Restore an etcd that e2d only backs up, such as that of kubeadm',
        line: 'e2d restore latest --unmanaged',
      },
    ],
    load: () => import('./restore.ts'),
  },
  {
    words: ['recover'],
    needsCurrentStore: true,
    summary: 'rebuild a cluster that has permanently lost quorum',
    flags: {
      source: option(matching(/^\S+$/, 'this-node or a snapshot ID', 'this-node|ID'), {
        help: "source to rebuild from: this node's data or a snapshot",
        defaultNote: 'the most complete source',
      }),
      'ignore-recovery-on': option(text, {
        help: 'name of a node whose unfinished recovery has died, and must not block this one',
      }),
      ...requestFlags,
      ...nodeSelectionFlags,
      ...store,
      ...decryptionKeyFlags,
      ...tls,
      ...login,
    },
    examples: [
      { does: 'List the sources and what each would lose', line: 'e2d recover --dry-run' },
      { does: "Rebuild from this node's data", line: 'e2d recover --source this-node' },
    ],
    load: () => import('./recover.ts'),
  },
];
