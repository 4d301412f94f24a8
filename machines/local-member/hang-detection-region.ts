import { toErrorInfo } from '../runtime/params.ts';
import { hungRequest } from './health.ts';
import { memberSetup } from './setup.ts';

/**
 * An unresponsive etcd is killed once its process shows that it is hung. The exit is then handled
 * like any other.
 */
export const hangDetectionRegion = memberSetup.createStateConfig({
  description: 'Detects a hung etcd process, and kills it.',
  initial: 'unresponsive',
  states: {
    unresponsive: {
      description: 'etcd does not answer status requests.',
      always: { guard: 'etcdAnswers', target: 'responsive', actions: 'recordServed' },
      on: {
        // Missing answers during a stall of e2d itself are no evidence of a hang.
        'loop.delayed': {
          target: 'unresponsive',
          reenter: true,
          actions: 'distrustObservations',
          meta: { rule: 'S17' },
        },
      },
      after: { hangTimeout: { target: 'killingIfHung', meta: { rule: 'S14' } } },
    },
    responsive: {
      description: 'etcd answers status requests.',
      always: { guard: 'etcdIsUnresponsive', target: 'unresponsive' },
    },
    killingIfHung: {
      description: 'Inspects the etcd process, and kills it if it is hung.',
      tags: ['danger'],
      invoke: {
        id: 'endHungEtcd',
        src: 'endHungEtcd',
        input: ({ context }) => hungRequest(context),
        onDone: {
          target: 'unresponsive',
          actions: { type: 'recordHangCheck', params: ({ event }) => event.output.spared },
        },
        onError: {
          target: 'unresponsive',
          actions: {
            type: 'recordHangCheck',
            params: ({ event }) => toErrorInfo(event.error).message,
          },
        },
      },
    },
  },
});
