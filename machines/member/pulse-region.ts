import { faultOf } from '../runtime/params.ts';
import { hungRequest } from './health.ts';
import { memberSetup } from './setup.ts';

/**
 * The region that watches whether the running etcd lives. One that no longer answers is ended once
 * its process shows that it hangs. What comes next depends on how it ended, as after any exit.
 */
export const pulseRegion = memberSetup.createStateConfig({
  description: 'Whether the etcd process lives, or only exists: one that hangs is ended.',
  initial: 'silent',
  states: {
    silent: {
      description: 'It does not even say how it is: not yet, or not any more.',
      always: { guard: 'etcdAnswers', target: 'beating', actions: 'recordServed' },
      on: {
        // What we did not hear while we stood still ourselves proves nothing.
        'loop.delayed': {
          target: 'silent',
          reenter: true,
          actions: 'distrustObservations',
          meta: { rule: 'S17' },
        },
      },
      after: { hangTimeout: { target: 'ending', meta: { rule: 'S14' } } },
    },
    beating: {
      description: 'It answers when it is asked how it is.',
      always: { guard: 'etcdIsUnresponsive', target: 'silent' },
    },
    ending: {
      description: 'The process itself is looked at, and is ended if it hangs.',
      tags: ['danger'],
      invoke: {
        id: 'endHungEtcd',
        src: 'endHungEtcd',
        input: ({ context }) => hungRequest(context),
        onDone: {
          target: 'silent',
          actions: { type: 'recordHangCheck', params: ({ event }) => event.output.spared },
        },
        onError: {
          target: 'silent',
          actions: { type: 'recordHangCheck', params: ({ event }) => faultOf(event.error).message },
        },
      },
    },
  },
});
