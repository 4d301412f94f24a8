import { listingRequest, relistRequest } from '../node/requests.ts';
import { faultOf, nodeSetup } from '../runtime/chart-setup.ts';

/**
 * This node's part of the way from plain HTTP to TLS: the steps themselves are an operator's, who
 * restarts one node after the other with another `--tls-migration`.
 */
export const tlsMigration = nodeSetup.createStateConfig({
  description: 'Has the others look for this member by the schemes that it is configured for.',
  initial: 'watching',
  states: {
    watching: {
      description: 'The member list says nothing new of it.',
      always: [
        { guard: 'listingIsNew', target: 'remembering' },
        { guard: 'schemesAreOutdated', target: 'relisting', meta: { rule: 'S10' } },
      ],
    },
    remembering: {
      description: 'Writes down what the next start must know, before anything is changed.',
      invoke: {
        id: 'rememberListing',
        src: 'rememberListing',
        input: ({ context }) => listingRequest(context),
        onDone: {
          target: 'watching',
          actions: { type: 'takeListing', params: ({ event }) => event.output },
        },
        onError: {
          target: 'pausing',
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
        },
      },
    },
    relisting: {
      description: 'Lists this member by other schemes, under the lock on membership.',
      invoke: {
        id: 'relist',
        src: 'changeMembership',
        input: ({ context }) => relistRequest(context),
        onDone: {
          target: 'relisted',
          actions: { type: 'takeChange', params: ({ event }) => event.output },
          meta: { rule: 'S10' },
        },
        onError: {
          target: 'pausing',
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
        },
      },
    },
    relisted: {
      description: 'The member list is about to say whether it is done; if not, it is tried again.',
      // A node that is restarted at once for the next step must know that the last one is done.
      always: { guard: 'listingIsNew', target: 'remembering' },
      after: { relistRetry: { target: 'watching' } },
    },
    pausing: {
      description: 'It did not come through; it is tried again.',
      after: { relistRetry: { target: 'watching' } },
    },
  },
});
