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
  initial: 'choosing',
  states: {
    choosing: {
      description: 'Checks whether a rollback step has just failed.',
      always: [{ guard: 'restoreHasFailed', target: 'pausing' }, { target: 'heeding' }],
    },
    heeding: {
      description: 'No confirmed rollback needs this node.',
      always: [
        {
          guard: 'isCalledBack',
          target: '#restore-requests.inactive',
          actions: 'send restore.joined',
          meta: { rule: 'S2' },
        },
        { guard: 'claimIsUnchecked', target: 'asking', meta: { rule: 'S2' } },
        { guard: 'rollbackIsCancelled', target: 'clearing', actions: 'send restore.cancelled' },
      ],
    },
    clearing: {
      description: 'Deletes the data staged for a cancelled rollback, to free disk space.',
      invoke: {
        id: 'discardStaged',
        src: 'discardStaged',
        input: ({ context }) => discardRequest(context),
        onDone: { target: 'heeding' },
        onError: {
          target: 'heeding',
          actions: withError('send error.reported'),
        },
      },
    },
    asking: {
      description: 'A peer announces a rollback. Asks the cluster to confirm it.',
      invoke: {
        id: 'askForOrder',
        src: 'vouchForOrder',
        input: ({ context }) => claimRequest(context),
        onDone: {
          target: 'heeding',
          actions: { type: 'send restore.confirmed', params: ({ event }) => event.output.planId },
          meta: { rule: 'S2' },
        },
        onError: {
          target: 'pausing',
          actions: withError('refuseClaim'),
          meta: { rule: 'S2' },
        },
      },
    },
    pausing: {
      description: 'The rollback was not confirmed, or a step failed. Retries with back-off.',
      always: { guard: 'claimsAreOver', target: 'heeding', actions: 'forgetClaims' },
      after: { claimRetry: { target: 'heeding' } },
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
