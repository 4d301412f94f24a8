import {
  defragmentationRequest,
  readmissionRequest,
  spaceRequest,
  weighingRequest,
} from '../node/space-requests.ts';
import { faultOf, nodeSetup } from '../runtime/chart-setup.ts';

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
export const space = nodeSetup.createStateConfig({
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
        input: ({ context }) => weighingRequest(context),
        onDone: [
          {
            guard: { type: 'stallsAreShort', params: ({ event }) => event.output },
            target: 'defragmenting',
            actions: { type: 'takeFragmented', params: ({ event }) => event.output },
            meta: { rule: 'S14' },
          },
          {
            target: 'resting',
            actions: { type: 'takeFragmented', params: ({ event }) => event.output },
          },
        ],
        onError: {
          target: 'resting',
          actions: { type: 'takeVainDefragmentation', params: ({ event }) => faultOf(event.error) },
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
          actions: { type: 'takeDefragmentation', params: ({ event }) => event.output },
        },
        onError: {
          target: 'resting',
          actions: { type: 'takeVainDefragmentation', params: ({ event }) => faultOf(event.error) },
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
            guard: { type: 'databaseIsFull', params: ({ event }) => event.output },
            target: 'full',
            actions: { type: 'takeSpace', params: ({ event }) => event.output },
          },
          {
            target: 'pausing',
            actions: { type: 'takeSpace', params: ({ event }) => event.output },
          },
        ],
        onError: {
          target: 'pausing',
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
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
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
        },
      },
    },
  },
});
