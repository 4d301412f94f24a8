import { duration, matching, text, toggle } from '../../config/kinds.ts';
import { option } from '../../config/option.ts';
import { remoteFlags } from '../client/remote-node.ts';
import type { Command } from '../command.ts';
import { nodeSelectionFlags, readingKeys, store, tls } from '../common-flags.ts';
import { momentFlags } from '../snapshot/moment-flags.ts';

const word = {
  yes: option(toggle, { group: 'Output', help: 'do not ask; needs --lineage' }),
  lineage: option(text, {
    group: 'Cluster',
    help: 'the lineage whose later writes you give up, as --dry-run shows it',
  }),
  'dry-run': option(toggle, {
    group: 'Output',
    help: 'run all checks and show the plan, but change nothing',
  }),
  timeout: option(duration(1), {
    group: 'Output',
    help: 'how long to wait for an answer',
    default: '3s',
  }),
  wait: option(duration(1000), {
    group: 'Output',
    help: 'how long to watch; the restore itself goes on',
    default: '15m',
  }),
};

/** The commands that ask a running node to restore or recover, in help order. */
export const restoreCommands: readonly Command[] = [
  {
    words: ['restore'],
    summary: 'go back to a snapshot, or approve the restore of a lost cluster',
    flags: {
      'call-off': option(toggle, {
        group: 'Cluster',
        help: 'withdraw an order to go back, or let go of a plan whose coordinator is gone',
      }),
      ...momentFlags,
      ...word,
      ...nodeSelectionFlags,
      ...store,
      ...readingKeys,
      ...remoteFlags,
    },
    argument: { name: 'ID', optional: true },
    examples: [
      {
        does: 'What a cluster would lose that goes back to the moment of ten minutes ago',
        line: 'e2d restore --dry-run --to-time 10m',
      },
      { does: 'What would change', line: 'e2d restore --dry-run 2026-11-21T10:00:00Z' },
      {
        does: 'Without a question, for a script',
        line: 'e2d restore latest --yes --lineage 1f2e3d4c5b6a7988',
      },
    ],
    load: () => import('./restore.ts'),
  },
  {
    words: ['recover'],
    summary: 'rebuild a cluster without quorum from the best of what is left',
    flags: {
      source: option(matching(/^\S+$/, 'this-node or the id of a snapshot', 'this-node|ID'), {
        group: 'Cluster',
        help: 'what to rebuild from',
        defaultNote: 'the most complete source',
      }),
      ...word,
      ...nodeSelectionFlags,
      ...store,
      ...readingKeys,
      ...tls,
    },
    examples: [
      { does: 'What is left, and what each choice would lose', line: 'e2d recover --dry-run' },
      { does: 'From the data of this node', line: 'e2d recover --source this-node' },
    ],
    load: () => import('./recover.ts'),
  },
];
