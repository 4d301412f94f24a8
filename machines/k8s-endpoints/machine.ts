import type { Chart } from '../runtime/chart-setup.ts';
import { chartSetup, supervised } from '../runtime/chart-setup.ts';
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
 * One node does this for all. While there is no quorum, or a second cluster of our origin, what was
 * last said stands.
 */
const active = chart.createStateConfig({
  description: 'Where clients in Kubernetes find the cluster.',
  initial: 'left',
  states: {
    left: {
      description: 'Nobody wants to know it, or another node sees to it.',
      always: { guard: 'endpointsAreOurs', target: 'publishing', meta: { rule: 'S24' } },
    },
    publishing: {
      description: 'Keeps the service in Kubernetes as the members are.',
      entry: 'recordEndpoints',
      exit: 'forgetEndpoints',
      invoke: {
        id: 'publishEndpoints',
        src: 'publishEndpoints',
        input: ({ context }) => endpointsRequest(context),
        onDone: { target: 'publishing', reenter: true },
        onError: {
          target: 'pausing',
          actions: withError('send error.reported'),
        },
      },
      always: [
        { guard: 'endpointsAreNotOurs', target: 'left' },
        { guard: 'endpointsHaveChanged', target: 'publishing', reenter: true },
      ],
    },
    pausing: {
      description: 'Kubernetes could not be told; it is tried again.',
      after: { publishingRetry: { target: 'left' } },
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
