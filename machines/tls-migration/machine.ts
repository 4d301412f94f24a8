import { recordChange, refusalRetryMs } from '../membership/change-results.ts';
import { type Chart, chartSetup, supervised } from '../runtime/chart-setup.ts';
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
 * This node's part of the migration from HTTP to TLS. An operator drives the steps, by restarting
 * one node at a time with a different `--tls-migration`.
 */
const active = chart.createStateConfig({
  description: 'Keeps this member’s listed URL schemes in sync with its configuration.',
  initial: 'idle',
  states: {
    idle: {
      description: 'The member list needs no update.',
      always: [
        { guard: 'listingIsNew', target: 'savingProgress' },
        { guard: 'schemesAreOutdated', target: 'updatingPeerUrls', meta: { rule: 'S10' } },
      ],
    },
    savingProgress: {
      description: 'Saves the migration state for the next start, before anything changes.',
      invoke: {
        id: 'rememberListing',
        src: 'rememberListing',
        input: ({ context }) => listingRequest(context),
        onDone: {
          target: 'idle',
          actions: withOutput('recordListing'),
        },
        onError: {
          target: 'retrying',
          actions: withError('send error.reported'),
        },
      },
    },
    updatingPeerUrls: {
      description: 'Updates this member’s peer URLs, under the membership lock.',
      invoke: {
        id: 'relist',
        src: 'changeMembership',
        input: ({ context }) => relistRequest(context),
        onDone: {
          target: 'peerUrlsUpdated',
          actions: withOutput('recordChange'),
          meta: { rule: 'S10' },
        },
        onError: {
          target: 'retrying',
          actions: withError('send error.reported'),
        },
      },
    },
    peerUrlsUpdated: {
      description: 'Waits for the member list to show the new URLs, and retries if it does not.',
      // A node that restarts at once for the next step must know that this step is complete.
      always: { guard: 'listingIsNew', target: 'savingProgress' },
      after: { relistRetry: { target: 'idle' } },
    },
    retrying: {
      description: 'The step failed. Retries after a pause.',
      after: { relistRetry: { target: 'idle' } },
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
