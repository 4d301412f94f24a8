import { claimRequest, discardRequest } from '../paths/restore-from-snapshot/effect-inputs.ts';
import { faultOf, nodeSetup } from '../runtime/chart-setup.ts';

/**
 * The region that watches for an order to take this cluster back to a snapshot. Gossip can only
 * claim that there is one: the cluster itself is asked for the order before this node stops tending
 * its etcd. A node that is bound by such a plan runs and tends its etcd until the plan asks
 * something of it.
 */
export const orders = nodeSetup.createStateConfig({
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
          target: '#node.active.restoringFromSnapshot',
          actions: ['decideAnew', { type: 'takePath', params: 'restore-from-snapshot' }],
          meta: { rule: 'S2' },
        },
        { guard: 'claimIsUnproven', target: 'asking', meta: { rule: 'S2' } },
        { guard: 'goingBackIsOver', target: 'clearing', actions: 'forgetGoingBack' },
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
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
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
          actions: { type: 'takeConfirmed', params: ({ event }) => event.output.planId },
          meta: { rule: 'S2' },
        },
        onError: {
          target: 'pausing',
          actions: { type: 'refuseClaim', params: ({ event }) => faultOf(event.error) },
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
