import { isCalledBack } from '../lifecycle/going-back.ts';
import type { Chart } from '../runtime/chart-setup.ts';
import { chartSetup, supervised } from '../runtime/chart-setup.ts';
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
 * The region that watches for an order to take this cluster back to a snapshot. Gossip can only
 * claim that there is one: the cluster itself is asked for the order before this node stops tending
 * its etcd. A node that is bound by such a plan runs and tends its etcd until the plan asks
 * something of it.
 */
const active = chart.createStateConfig({
  description: 'Whether the cluster is to go back: on its own word, never on that of gossip (S2).',
  initial: 'choosing',
  states: {
    choosing: {
      description: 'Did a step of going back fail just now?',
      always: [{ guard: 'restoreHasFailed', target: 'pausing' }, { target: 'heeding' }],
    },
    heeding: {
      description: 'Nobody asks anything of this node, as far as the cluster knows.',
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
      description: 'What was fetched and restored for it would only fill the disk of the database.',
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
      description: 'A node says that the cluster is to go back: does the cluster say so too?',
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
      description: 'It does not, or a step failed: all is looked at again, after growing pauses.',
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
