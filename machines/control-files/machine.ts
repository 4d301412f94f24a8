import { type Chart, chartSetup, supervised } from '../runtime/chart-setup.ts';
import { onObserverError, withError, withField } from '../runtime/params.ts';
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
 * etcd-manager's tools control a cluster through files in the backup store. If that is enabled,
 * this chart turns the files into the same requests that e2d's own commands make.
 */
const active = chart.createStateConfig({
  description: 'Keeps the control files in sync with the cluster, and carries out their requests.',
  initial: 'idle',
  states: {
    idle: {
      description: '--control-store is off, or another node handles the control files.',
      always: { guard: 'controlIsOurs', target: 'watching', meta: { rule: 'S25' } },
    },
    watching: {
      description: 'Polls the control files, and treats a change by another tool as a request.',
      invoke: {
        id: 'observeControl',
        src: 'observeControl',
        input: ({ context }) => ({ lineage: context.identity.lineage ?? '' }),
        onError: onObserverError,
      },
      on: {
        'control.read': {
          actions: withField('recordControlFiles', 'reading'),
        },
      },
      always: [
        { guard: 'controlIsNotOurs', target: 'idle', actions: 'forgetControl' },
        { guard: 'controlHasWork', target: 'syncing', meta: { rule: 'S25' } },
      ],
    },
    syncing: {
      description: 'Writes a control file, or submits the request that one contains.',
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
          target: 'retrying',
          actions: withError('recordControlError'),
          meta: { rule: 'S19' },
        },
      },
    },
    retrying: {
      description: 'The backup store or the cluster rejected the step. Retries after a pause.',
      after: { controlRetry: { target: 'idle' } },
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
