import type { PlanStep } from '../../lifecycle/plan.ts';
import { decidedTo } from '../../node/current-decision.ts';
import { type ContextOf, defineContext } from '../../runtime/chart-context.ts';
import { type Chart, chartSetup, supervised } from '../../runtime/chart-setup.ts';
import { withError, withOutput } from '../../runtime/params.ts';
import {
  launchFromPlan,
  nextPlanStep,
  planIsLaunched,
  planRetryMs,
  planStepIs,
  planView,
  savePlanStepRequest,
} from '../plan-steps.ts';

const bootstrapContext = defineContext({
  publishes: {},
  privateFields: { planStep: null as PlanStep | null },
  reads: [...planView, 'vouchedPlan'],
});

type BootstrapContext = ContextOf<typeof bootstrapContext>;

function planIsOver(context: BootstrapContext): boolean {
  return context.identity.plan === null && !decidedTo(context, 'bootstrap-new');
}

function chooseNextStep(context: BootstrapContext) {
  return nextPlanStep(context, null);
}

const chart = chartSetup({
  context: bootstrapContext,
  invokes: ['writeIdentity'],
  guards: { planIsOver, planStepIs, planIsLaunched },
  actions: { launchFromPlan, chooseNextStep },
  delays: { planRetry: planRetryMs },
});

/** A two-phase commit over gossip. Each step is written to disk before it is announced. */
const active = chart.createStateConfig({
  description: 'Agrees with all required nodes on one plan for a new cluster (S7).',
  initial: 'agreeingOnInitialMembers',
  on: { 'restoreRequest.accepted': { target: '.agreeingOnInitialMembers', meta: { rule: 'S7' } } },
  states: {
    agreeingOnInitialMembers: {
      description: 'Reads the other nodes’ view of the plan, and chooses the next step.',
      entry: ['send decision.outdated', 'chooseNextStep'],
      on: {
        'gossip.changed': {
          actions: ['send decision.outdated', 'chooseNextStep'],
        },
      },
      always: [
        {
          guard: 'planIsOver',
          target: '#bootstrap-new.inactive',
          actions: 'send path.ended',
          meta: { rule: 'S2' },
        },
        {
          guard: { type: 'planStepIs', params: 'acknowledge' },
          target: 'savingAgreement',
          meta: { rule: 'S7' },
        },
        {
          guard: { type: 'planStepIs', params: 'commit' },
          target: 'savingAgreement',
          meta: { rule: 'S7' },
        },
        {
          guard: { type: 'planStepIs', params: 'launch' },
          target: 'savingAgreement',
          meta: { rule: 'S7' },
        },
        {
          guard: { type: 'planStepIs', params: 'release' },
          target: 'savingAgreement',
          meta: { rule: 'S7' },
        },
      ],
      after: { planRetry: { target: 'agreeingOnInitialMembers', reenter: true } },
    },
    savingAgreement: {
      description: 'Writes the step to disk, so that a crash cannot undo this node’s promise.',
      invoke: {
        id: 'writeIdentity',
        src: 'writeIdentity',
        input: ({ context }) => savePlanStepRequest(context),
        onDone: {
          target: 'agreementSaved',
          actions: withOutput('send identity.written'),
        },
        onError: {
          target: 'agreeingOnInitialMembers',
          actions: withError('send error.reported'),
        },
      },
    },
    agreementSaved: {
      description: 'The step is saved. Starts etcd, or continues with the next step.',
      always: [
        {
          guard: 'planIsLaunched',
          target: '#bootstrap-new.inactive',
          actions: 'launchFromPlan',
          meta: { rule: 'S7' },
        },
        { target: 'agreeingOnInitialMembers' },
      ],
    },
  },
});

export const bootstrapNew: Chart = {
  context: bootstrapContext,
  machine: chart.createMachine({
    id: 'bootstrap-new',
    description: 'Creates a new, empty cluster.',
    ...supervised(active),
  }),
};
