import { type Chart, chartSetup, supervised } from '../runtime/chart-setup.ts';
import { withError } from '../runtime/params.ts';
import {
  endpointsAreNotOurs,
  endpointsAreOurs,
  endpointsContext,
  endpointsHaveChanged,
  endpointsRequest,
  forgetEndpoints,
  recordEndpoints,
} from './decisions.ts';

const chart = chartSetup({
  context: endpointsContext,
  invokes: ['publishEndpoints'],
  guards: { endpointsAreOurs, endpointsAreNotOurs, endpointsHaveChanged },
  actions: { recordEndpoints, forgetEndpoints },
  delays: { publishingRetry: 10_000 },
});

/**
 * One node publishes for the whole cluster. Without quorum, or while a second cluster of the same
 * origin exists, the service is left unchanged.
 */
const active = chart.createStateConfig({
  description: 'Tells Kubernetes clients where to find the cluster.',
  initial: 'idle',
  states: {
    idle: {
      description: 'No service is configured, or another node maintains it.',
      always: { guard: 'endpointsAreOurs', target: 'publishing', meta: { rule: 'S24' } },
    },
    publishing: {
      description: 'Keeps the Kubernetes service in sync with the members.',
      entry: 'recordEndpoints',
      exit: 'forgetEndpoints',
      invoke: {
        id: 'publishEndpoints',
        src: 'publishEndpoints',
        input: ({ context }) => endpointsRequest(context),
        onDone: { target: 'publishing', reenter: true },
        onError: {
          target: 'retrying',
          actions: withError('send error.reported'),
        },
      },
      always: [
        { guard: 'endpointsAreNotOurs', target: 'idle' },
        { guard: 'endpointsHaveChanged', target: 'publishing', reenter: true },
      ],
    },
    retrying: {
      description: 'The Kubernetes service could not be updated. Retries after a pause.',
      after: { publishingRetry: { target: 'idle' } },
    },
  },
});

export const k8sEndpoints: Chart = {
  context: endpointsContext,
  machine: chart.createMachine({
    id: 'k8s-endpoints',
    description: 'Publishes the addresses of the members as a Kubernetes service.',
    ...supervised(active),
  }),
};
