import type { Chart } from '../../runtime/chart-setup.ts';
import { supervised } from '../../runtime/chart-setup.ts';
import { withError, withOutput } from '../../runtime/params.ts';
import { addressPinRequest, addressRequest, admissionContext } from '../admission/decisions.ts';
import { admissionSetup, ended, refused, retrying } from '../admission/steps.ts';

/** register-address: the others must find our member here, and nowhere else, before it starts. */
const active = admissionSetup.createStateConfig({
  description: 'Has the cluster list this node’s member at its new address, before etcd starts.',
  tags: ['seeksAdmission'],
  initial: 'asking',
  states: {
    asking: {
      description: 'The leader is asked whether the member lives elsewhere: then this is a copy.',
      invoke: {
        id: 'registerAddress',
        src: 'changeMembership',
        input: ({ context }) => addressRequest(context),
        onDone: [
          {
            guard: withOutput('addressIsDecided'),
            target: 'remembering',
            actions: withOutput('recordOutcome'),
            meta: { rule: 'S22' },
          },
          {
            guard: withOutput('changeIsRefused'),
            target: 'refused',
            actions: withOutput('recordOutcome'),
          },
          {
            target: 'retrying',
            actions: withOutput('recordOutcome'),
          },
        ],
        onError: {
          target: 'retrying',
          actions: withError('send error.reported'),
        },
      },
    },
    remembering: {
      description: 'What the cluster said is written down, and decided on: start, or never.',
      invoke: {
        id: 'rememberAddress',
        src: 'writeIdentity',
        input: ({ context }) => addressPinRequest(context),
        onDone: {
          target: 'ended',
          actions: withOutput('send identity.written'),
        },
        onError: {
          target: 'retrying',
          actions: withError('send error.reported'),
        },
      },
    },
    refused,
    retrying,
    ended,
  },
});

export const registerAddress: Chart = {
  context: admissionContext,
  machine: admissionSetup.createMachine({
    id: 'register-address',
    description: 'Updates this member’s peer URL after the node has moved to a new address.',
    ...supervised(active),
  }),
};
