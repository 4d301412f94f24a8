import { gossipDelayMs } from '../node/settings.ts';
import { backoffMs } from '../runtime/backoff.ts';
import { type Chart, chartSetup, supervised } from '../runtime/chart-setup.ts';
import { withError, withOutput } from '../runtime/params.ts';
import { defragContext } from './context.ts';
import {
  databaseIsFull,
  defragmentationIsDue,
  defragmentationPauseMs,
  defragmentationRequest,
  estimateRequest,
  recordDefragmentation,
  recordDefragmentationError,
  recordFragmented,
  recordFreedSpace,
  shutOutIsAbandoned,
  spaceIsOursToFree,
  spaceRequest,
  stallsAreShort,
  unblockWritesRequest,
} from './decisions.ts';

const chart = chartSetup({
  context: defragContext,
  invokes: ['weighDefragmentation', 'defragment', 'freeSpace', 'readmitClients'],
  guards: {
    shutOutIsAbandoned,
    spaceIsOursToFree,
    defragmentationIsDue,
    stallsAreShort,
    databaseIsFull,
  },
  actions: {
    recordFragmented,
    recordDefragmentationError,
    recordDefragmentation,
    recordFreedSpace,
  },
  delays: {
    defragmentationPause: defragmentationPauseMs,
    // The pause grows, because each attempt compacts more history.
    spaceRetry: (context) => backoffMs(context.failedSpaceAttempts, [3_000, 600_000], context),
    /** Waits for late gossip before a restore that blocked writes counts as abandoned. */
    defragHearsay: gossipDelayMs,
  },
});

const whenWritesBlocked = {
  guard: 'shutOutIsAbandoned',
  target: 'writesBlocked',
  meta: { rule: 'S18' },
} as const;

/**
 * etcd rejects all writes once its database reaches the quota, and keeps rejecting them after space
 * is freed. Freeing space therefore cannot depend on a write, such as taking the lock or recording
 * this node's identity. Defragmentation returns free space to the disks long before that point.
 */
const active = chart.createStateConfig({
  description:
    'Recovers from a full database, and defragments databases that are mostly free space.',
  initial: 'idle',
  states: {
    idle: {
      description: 'etcd accepts writes, or another node is responsible for disk space.',
      always: [
        { guard: 'spaceIsOursToFree', target: 'freeingSpace', meta: { rule: 'S14' } },
        whenWritesBlocked,
        { guard: 'defragmentationIsDue', target: 'estimatingDowntime' },
      ],
    },
    estimatingDowntime: {
      description: 'Estimates how long each fragmented member would be unavailable.',
      invoke: {
        id: 'weighDefragmentation',
        src: 'weighDefragmentation',
        input: ({ context }) => estimateRequest(context),
        onDone: [
          {
            guard: withOutput('stallsAreShort'),
            target: 'defragmenting',
            actions: withOutput('recordFragmented'),
            meta: { rule: 'S14' },
          },
          {
            target: 'cooldown',
            actions: withOutput('recordFragmented'),
          },
        ],
        onError: {
          target: 'cooldown',
          actions: withError('recordDefragmentationError'),
        },
      },
    },
    defragmenting: {
      description: 'Defragments one member at a time, the leader last.',
      invoke: {
        id: 'defragment',
        src: 'defragment',
        input: ({ context }) => defragmentationRequest(context),
        onDone: {
          target: 'cooldown',
          actions: withOutput('recordDefragmentation'),
        },
        onError: {
          target: 'cooldown',
          actions: withError('recordDefragmentationError'),
        },
      },
    },
    cooldown: {
      description: 'Defragmentation is finished or postponed. Checks again after a pause.',
      always: [
        { guard: 'spaceIsOursToFree', target: 'freeingSpace', meta: { rule: 'S14' } },
        whenWritesBlocked,
      ],
      after: { defragmentationPause: { target: 'idle' } },
    },
    freeingSpace: {
      description: 'Compacts the history, and defragments one member at a time.',
      tags: ['danger'],
      invoke: {
        id: 'freeSpace',
        src: 'freeSpace',
        input: ({ context }) => spaceRequest(context),
        onDone: [
          {
            guard: withOutput('databaseIsFull'),
            target: 'full',
            actions: withOutput('recordFreedSpace'),
          },
          {
            target: 'awaitingWritable',
            actions: withOutput('recordFreedSpace'),
          },
        ],
        onError: {
          target: 'awaitingWritable',
          actions: withError('send error.reported'),
        },
      },
    },
    full: {
      description: 'Live data fills the quota. An operator must delete keys or raise the quota.',
      // The state outlasts the alarm, so `liveDataFillsQuota` tells if an operator is needed.
      tags: ['danger'],
      after: { spaceRetry: { target: 'idle' } },
    },
    awaitingWritable: {
      description: 'Waits for etcd to confirm that it accepts writes, or for the next attempt.',
      after: { spaceRetry: { target: 'idle' } },
    },
    writesBlocked: {
      description: 'A restore blocked writes and seems abandoned. Waits in case gossip is late.',
      after: {
        defragHearsay: [
          { guard: 'shutOutIsAbandoned', target: 'unblockingWrites', meta: { rule: 'S18' } },
          { target: 'idle' },
        ],
      },
    },
    unblockingWrites: {
      description: 'Allows writes again. The abandoned restore did not change the data.',
      invoke: {
        id: 'readmitClients',
        src: 'readmitClients',
        input: unblockWritesRequest,
        onDone: 'awaitingWritable',
        onError: {
          target: 'awaitingWritable',
          actions: withError('send error.reported'),
        },
      },
    },
  },
});

export const defrag: Chart = {
  context: defragContext,
  machine: chart.createMachine({
    id: 'defrag',
    description: 'Defragments databases, and frees space when etcd has reached its quota.',
    ...supervised(active),
  }),
};
