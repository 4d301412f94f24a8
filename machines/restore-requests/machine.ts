import { isCalledBack } from '../lifecycle/rollback.ts';
import { type Chart, chartSetup, supervised } from '../runtime/chart-setup.ts';
import { withError } from '../runtime/params.ts';
import {
  claimIsUnchecked,
  claimRequest,
  claimRetryMs,
  claimsAreOver,
  discardRequest,
  forgetClaims,
  refuseClaim,
  requestsContext,
  restoreHasFailed,
  rollbackIsCancelled,
} from './decisions.ts';

const chart = chartSetup({
  context: requestsContext,
  invokes: ['discardStaged', 'vouchForOrder'],
  guards: { restoreHasFailed, isCalledBack, claimIsUnchecked, rollbackIsCancelled, claimsAreOver },
  actions: { refuseClaim, forgetClaims },
  delays: { claimRetry: claimRetryMs },
});

/**
 * Gossip can only claim that a rollback was requested, so this node confirms that with the cluster
 * before it stops managing its etcd. A node that is bound by a rollback plan keeps managing etcd
 * until the plan needs it to act.
 */
const active = chart.createStateConfig({
  description: 'Watches for rollbacks. Trusts only the cluster, never gossip alone (S2).',
  initial: 'checkingLastAttempt',
  states: {
    checkingLastAttempt: {
      description: 'Checks whether a rollback step has just failed.',
      always: [{ guard: 'restoreHasFailed', target: 'retrying' }, { target: 'idle' }],
    },
    idle: {
      description: 'No confirmed rollback needs this node.',
      always: [
        {
          guard: 'isCalledBack',
          target: '#restore-requests.inactive',
          actions: 'send restore.joined',
          meta: { rule: 'S2' },
        },
        { guard: 'claimIsUnchecked', target: 'confirmingRollback', meta: { rule: 'S2' } },
        {
          guard: 'rollbackIsCancelled',
          target: 'deletingStagedData',
          actions: 'send restore.cancelled',
        },
      ],
    },
    deletingStagedData: {
      description: 'Deletes the data staged for a cancelled rollback, to free disk space.',
      invoke: {
        id: 'discardStaged',
        src: 'discardStaged',
        input: ({ context }) => discardRequest(context),
        onDone: { target: 'idle' },
        onError: {
          target: 'idle',
          actions: withError('send error.reported'),
        },
      },
    },
    confirmingRollback: {
      description: 'A peer announces a rollback. Asks the cluster to confirm it.',
      invoke: {
        id: 'askForOrder',
        src: 'vouchForOrder',
        input: ({ context }) => claimRequest(context),
        onDone: {
          target: 'idle',
          actions: { type: 'send restore.confirmed', params: ({ event }) => event.output.planId },
          meta: { rule: 'S2' },
        },
        onError: {
          target: 'retrying',
          actions: withError('refuseClaim'),
          meta: { rule: 'S2' },
        },
      },
    },
    retrying: {
      description: 'The rollback was not confirmed, or a step failed. Retries with back-off.',
      always: { guard: 'claimsAreOver', target: 'idle', actions: 'forgetClaims' },
      after: { claimRetry: { target: 'idle' } },
    },
  },
});

export const restoreRequests: Chart = {
  context: requestsContext,
  machine: chart.createMachine({
    id: 'restore-requests',
    description: 'Checks with etcd whether a restore that a peer announces was really requested.',
    ...supervised(active),
  }),
};
