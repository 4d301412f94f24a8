import { endpointsRequest } from '../node/requests.ts';
import { faultOf, nodeSetup } from '../runtime/chart-setup.ts';

/**
 * One node does this for all. While there is no quorum, or a second cluster of our origin, what was
 * last said stands.
 */
export const endpoints = nodeSetup.createStateConfig({
  description: 'Where clients in Kubernetes find the cluster.',
  initial: 'left',
  states: {
    left: {
      description: 'Nobody wants to know it, or another node sees to it.',
      always: { guard: 'endpointsAreOurs', target: 'publishing', meta: { rule: 'S24' } },
    },
    publishing: {
      description: 'Keeps the service in Kubernetes as the members are.',
      entry: 'noteEndpoints',
      exit: 'forgetEndpoints',
      invoke: {
        id: 'publishEndpoints',
        src: 'publishEndpoints',
        input: ({ context }) => endpointsRequest(context),
        onDone: { target: 'publishing', reenter: true },
        onError: {
          target: 'pausing',
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
        },
      },
      always: [
        { guard: 'endpointsAreOthers', target: 'left' },
        { guard: 'endpointsHaveChanged', target: 'publishing', reenter: true },
      ],
    },
    pausing: {
      description: 'Kubernetes could not be told; it is tried again.',
      after: { publishingRetry: { target: 'left' } },
    },
  },
});
