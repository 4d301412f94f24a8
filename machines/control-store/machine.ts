import { controlRequest } from '../node/requests.ts';
import { faultOf, nodeSetup, onObserverBroken } from '../runtime/chart-setup.ts';

/**
 * The region for the files in the store by which etcd-manager's tools order a cluster about, where
 * that was asked for. What they want becomes the same orders that e2d's own commands give.
 */
export const controlStore = nodeSetup.createStateConfig({
  description: 'Keeps the control files of the store in step with the cluster, and heeds them.',
  initial: 'left',
  states: {
    left: {
      description: 'Nobody asked for it (--control-store), or another node sees to it.',
      always: { guard: 'controlIsOurs', target: 'watching', meta: { rule: 'S25' } },
    },
    watching: {
      description: 'Reads the files now and then: what others have changed there is an order.',
      invoke: {
        id: 'observeControl',
        src: 'observeControl',
        input: ({ context }) => ({ lineage: context.identity.lineage ?? '' }),
        onError: onObserverBroken,
      },
      on: {
        'control.read': {
          actions: { type: 'takeControl', params: ({ event }) => event.reading },
        },
      },
      always: [
        { guard: 'controlIsOthers', target: 'left', actions: 'forgetControl' },
        { guard: 'controlHasWork', target: 'following', meta: { rule: 'S25' } },
      ],
    },
    following: {
      description: 'One step: a file is written, or an order is taken from one.',
      invoke: {
        id: 'followControl',
        src: 'followControl',
        input: ({ context }) => controlRequest(context),
        onDone: [
          {
            guard: 'restoreIsCommanded',
            target: '#node.active.restoringFromSnapshot',
            actions: [
              'takeCommandedOrder',
              'limitOrder',
              'decideAnew',
              { type: 'takePath', params: 'restore-from-snapshot' },
            ],
            meta: { rule: 'S2' },
          },
          { target: 'watching', actions: 'forgetControl' },
        ],
        onError: {
          target: 'pausing',
          actions: { type: 'takeControlFault', params: ({ event }) => faultOf(event.error) },
          meta: { rule: 'S19' },
        },
      },
    },
    pausing: {
      description: 'The store did not take it, or the cluster cannot do it: it is tried again.',
      after: { controlRetry: { target: 'left' } },
    },
  },
});
