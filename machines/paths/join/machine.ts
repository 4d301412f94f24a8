import { type Chart, supervised } from '../../runtime/chart-setup.ts';
import { admissionContext, learnerRequest } from '../admission/decisions.ts';
import {
  admissionSetup,
  admitted,
  afterRequest,
  beginning,
  capped,
  ended,
  refused,
  retrying,
  securing,
} from '../admission/steps.ts';

const active = admissionSetup.createStateConfig({
  description: 'Asks the cluster to add this node as a learner.',
  tags: ['seeksAdmission'],
  initial: 'deferring',
  states: {
    deferring: {
      description: 'Waits briefly, so that a spare in a zone without a member can join first.',
      always: { guard: 'noSpareIsBetterPlaced', target: 'beginning', meta: { rule: 'S13' } },
      after: { deference: { target: 'beginning', meta: { rule: 'S13' } } },
    },
    beginning,
    securing,
    requesting: {
      description: 'Takes the membership lock, checks the safety rules, and adds the learner.',
      invoke: {
        id: 'addLearner',
        src: 'addLearner',
        input: ({ context }) => learnerRequest(context),
        ...afterRequest('S13'),
      },
    },
    capped,
    refused,
    retrying,
    admitted,
    ended,
  },
});

export const join: Chart = {
  context: admissionContext,
  machine: admissionSetup.createMachine({
    id: 'join',
    description: 'Joins a running cluster as a learner.',
    ...supervised(active),
    on: { 'member.admitted': { actions: 'forgetFailures' } },
  }),
};
