import type { Chart } from '../runtime/chart-setup.ts';
import { chartSetup, supervised } from '../runtime/chart-setup.ts';
import { onObserverBroken, withError, withField } from '../runtime/params.ts';
import {
  controlContext,
  controlHasWork,
  controlIsNotOurs,
  controlIsOurs,
  controlRequest,
  forgetControl,
  passOnRestore,
  recordControlError,
  recordControlFiles,
  restoreIsCommanded,
} from './decisions.ts';

const chart = chartSetup({
  context: controlContext,
  invokes: ['observeControl', 'followControl'],
  guards: { controlIsOurs, controlIsNotOurs, controlHasWork, restoreIsCommanded },
  actions: { recordControlFiles, recordControlError, forgetControl, passOnRestore },
  delays: { controlRetry: 60_000 },
});

/**
 * The region for the files in the store by which etcd-manager's tools order a cluster about, where
 * that was asked for. What they want becomes the same orders that e2d's own commands give.
 */
const active = chart.createStateConfig({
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
          actions: withField('recordControlFiles', 'reading'),
        },
      },
      always: [
        { guard: 'controlIsNotOurs', target: 'left', actions: 'forgetControl' },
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
            target: '#control-store.inactive',
            actions: 'passOnRestore',
            meta: { rule: 'S2' },
          },
          { target: 'watching', actions: 'forgetControl' },
        ],
        onError: {
          target: 'pausing',
          actions: withError('recordControlError'),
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

export const controlStore: Chart = {
  context: controlContext,
  machine: chart.createMachine({
    id: 'control-store',
    description: 'Follows the control files that etcd-manager’s tools write to the backup store.',
    ...supervised(active),
  }),
};
