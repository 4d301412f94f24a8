import { type Chart, supervised } from '../../runtime/chart-setup.ts';
import { admissionContext, replacementRequest } from '../admission/decisions.ts';
import {
  admissionSetup,
  admitted,
  afterRequest,
  checkingIfSnapshotNeeded,
  ended,
  rateLimited,
  refused,
  retrying,
  takingSnapshot,
} from '../admission/steps.ts';

const active = admissionSetup.createStateConfig({
  description: 'Removes this node’s dead member, and adds the node again as a learner.',
  tags: ['seeksAdmission'],
  initial: 'checkingIfSnapshotNeeded',
  states: {
    checkingIfSnapshotNeeded,
    takingSnapshot,
    changingMembership: {
      description: 'Makes both changes under one lock, and checks each against S11 to S14.',
      invoke: {
        id: 'replaceMember',
        src: 'replaceMember',
        input: ({ context }) => replacementRequest(context),
        ...afterRequest('S12'),
      },
    },
    rateLimited,
    refused,
    retrying,
    admitted,
    ended,
  },
});

export const removeDeadThenRejoin: Chart = {
  context: admissionContext,
  machine: admissionSetup.createMachine({
    id: 'remove-dead-then-rejoin',
    description: 'Replaces this node’s own member after it has lost its data.',
    ...supervised(active),
    on: { 'member.admitted': { actions: 'forgetFailures' } },
  }),
};
