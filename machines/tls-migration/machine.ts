import { recordChange, refusalRetryMs } from '../membership/change-results.ts';
import type { Chart } from '../runtime/chart-setup.ts';
import { chartSetup, supervised } from '../runtime/chart-setup.ts';
import { withData, withError, withOutput } from '../runtime/params.ts';
import {
  listingIsNew,
  listingRequest,
  migrationContext,
  recordListing,
  relistRequest,
  schemesAreOutdated,
} from './decisions.ts';

const chart = chartSetup({
  context: migrationContext,
  invokes: ['rememberListing', 'changeMembership'],
  guards: { listingIsNew, schemesAreOutdated },
  actions: { recordListing, recordChange },
  delays: { relistRetry: refusalRetryMs },
});

/**
 * This node's part of the way from plain HTTP to TLS: the steps themselves are an operator's, who
 * restarts one node after the other with another `--tls-migration`.
 */
const active = chart.createStateConfig({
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
          actions: withOutput('recordListing'),
        },
        onError: {
          target: 'pausing',
          actions: withError('send error.reported'),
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
          actions: withOutput('recordChange'),
          meta: { rule: 'S10' },
        },
        onError: {
          target: 'pausing',
          actions: withError('send error.reported'),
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

export const tlsMigration: Chart = {
  context: migrationContext,
  machine: chart.createMachine({
    id: 'tls-migration',
    description: 'Updates this member’s peer URLs while the cluster moves from HTTP to TLS.',
    ...supervised(active),
    on: { 'node.prepared': { actions: withData('recordListing') } },
  }),
};
