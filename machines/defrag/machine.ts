import { gossipDelayMs } from '../node/settings.ts';
import { backoffMs } from '../runtime/backoff.ts';
import type { Chart } from '../runtime/chart-setup.ts';
import { chartSetup, supervised } from '../runtime/chart-setup.ts';
import { withError, withOutput } from '../runtime/params.ts';
import { defragContext } from './context.ts';
import {
  databaseIsFull,
  defragmentationIsDue,
  defragmentationPauseMs,
  defragmentationRequest,
  estimateRequest,
  readmissionRequest,
  recordDefragmentation,
  recordDefragmentationError,
  recordFragmented,
  recordFreedSpace,
  shutOutIsAbandoned,
  spaceIsOursToFree,
  spaceRequest,
  stallsAreShort,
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
    defragHearsay: gossipDelayMs,
  },
});

const whenShutOut = {
  guard: 'shutOutIsAbandoned',
  target: 'shutOut',
  meta: { rule: 'S18' },
} as const;

/**
 * etcd refuses every write once its database has reached the quota, and goes on refusing when there
 * is room again. Making room waits for no write: not for the lock, nor for the node to be settled.
 * Long before that, space that is free in the databases is given back to the disks.
 */
const active = chart.createStateConfig({
  description: 'Makes a full database take writes again, and shrinks one that is mostly free.',
  initial: 'enough',
  states: {
    enough: {
      description: 'etcd takes writes, or another node sees to it.',
      always: [
        { guard: 'spaceIsOursToFree', target: 'freeing', meta: { rule: 'S14' } },
        whenShutOut,
        { guard: 'defragmentationIsDue', target: 'weighing' },
      ],
    },
    weighing: {
      description: 'Much of a database is free: for how long would its member serve nobody?',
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
            target: 'resting',
            actions: withOutput('recordFragmented'),
          },
        ],
        onError: {
          target: 'resting',
          actions: withError('recordDefragmentationError'),
        },
      },
    },
    defragmenting: {
      description: 'Has one member after the other give free space back, the leader last.',
      invoke: {
        id: 'defragment',
        src: 'defragment',
        input: ({ context }) => defragmentationRequest(context),
        onDone: {
          target: 'resting',
          actions: withOutput('recordDefragmentation'),
        },
        onError: {
          target: 'resting',
          actions: withError('recordDefragmentationError'),
        },
      },
    },
    resting: {
      description: 'It is done, or has to wait: for another node, an hour, or a person.',
      always: [
        { guard: 'spaceIsOursToFree', target: 'freeing', meta: { rule: 'S14' } },
        whenShutOut,
      ],
      after: { defragmentationPause: { target: 'enough' } },
    },
    freeing: {
      description: 'Forgets history, and has one member after the other give space back.',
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
            target: 'pausing',
            actions: withOutput('recordFreedSpace'),
          },
        ],
        onError: {
          target: 'pausing',
          actions: withError('send error.reported'),
        },
      },
    },
    full: {
      description: 'What is alive fills the quota: keys must go, or the quota be raised.',
      tags: ['danger', 'waitsForOperator'],
      after: { spaceRetry: { target: 'enough' } },
    },
    pausing: {
      description: 'It is done, and etcd is about to say so; or it is tried again.',
      after: { spaceRetry: { target: 'enough' } },
    },
    shutOut: {
      description: 'A restore shut clients out, and nobody works on it: gossip may only be late.',
      after: {
        defragHearsay: [
          { guard: 'shutOutIsAbandoned', target: 'readmitting', meta: { rule: 'S18' } },
          { target: 'enough' },
        ],
      },
    },
    readmitting: {
      description: 'Clients may write again, to the data that the restore has left as it was.',
      invoke: {
        id: 'readmitClients',
        src: 'readmitClients',
        input: readmissionRequest,
        onDone: 'pausing',
        onError: {
          target: 'pausing',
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
