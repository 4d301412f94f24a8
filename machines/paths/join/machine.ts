import { type Chart, supervised } from '../../runtime/chart-setup.ts';
import { admissionContext, learnerRequest } from '../admission/decisions.ts';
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
  description: 'Asks the cluster to add this node as a learner.',
  tags: ['seeksAdmission'],
  initial: 'waitingForBetterZone',
  states: {
    waitingForBetterZone: {
      description: 'Waits briefly, so that a spare in a zone without a member can join first.',
      always: {
        guard: 'noSpareIsBetterPlaced',
        target: 'checkingIfSnapshotNeeded',
        meta: { rule: 'S13' },
      },
      after: { deference: { target: 'checkingIfSnapshotNeeded', meta: { rule: 'S13' } } },
    },
    checkingIfSnapshotNeeded,
    takingSnapshot,
    changingMembership: {
      description: 'Takes the membership lock, checks the safety rules, and adds the learner.',
      invoke: {
        id: 'addLearner',
        src: 'addLearner',
        input: ({ context }) => learnerRequest(context),
        ...afterRequest('S13'),
      },
    },
    rateLimited,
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
