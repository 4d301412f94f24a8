import { type Chart, supervised } from '../../runtime/chart-setup.ts';
import { withError, withOutput } from '../../runtime/params.ts';
import {
  addressIdentityRequest,
  addressRequest,
  admissionContext,
} from '../admission/decisions.ts';
import { admissionSetup, ended, refused, retrying } from '../admission/steps.ts';

/** Before etcd starts, the other members must know this member by its new address only. */
const active = admissionSetup.createStateConfig({
  description: 'Asks the cluster to list this member at its new address, before etcd starts.',
  tags: ['seeksAdmission'],
  initial: 'updatingPeerUrl',
  states: {
    updatingPeerUrl: {
      description:
        'Asks the leader whether the member runs elsewhere, which would make this a copy.',
      invoke: {
        id: 'registerAddress',
        src: 'changeMembership',
        input: ({ context }) => addressRequest(context),
        onDone: [
          {
            guard: withOutput('addressIsDecided'),
            target: 'savingAddress',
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
    savingAddress: {
      description: 'Records the cluster’s answer, which determines whether etcd may start.',
      invoke: {
        id: 'rememberAddress',
        src: 'writeIdentity',
        input: ({ context }) => addressIdentityRequest(context),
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
