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

function stepPlan(context: BootstrapContext) {
  return nextPlanStep(context, null);
}

const chart = chartSetup({
  context: bootstrapContext,
  invokes: ['writeIdentity'],
  guards: { planIsOver, planStepIs, planIsLaunched },
  actions: { launchFromPlan, stepPlan },
  delays: { planRetry: planRetryMs },
});

/** A two-phase commit over gossip. Each step is written to disk before it is announced. */
const active = chart.createStateConfig({
  description: 'Agrees with all required nodes on one plan for a new cluster (S7).',
  initial: 'agreeingOnPlan',
  on: { 'restoreRequest.accepted': { target: '.agreeingOnPlan', meta: { rule: 'S7' } } },
  states: {
    agreeingOnPlan: {
      description: 'Reads the other nodes’ view of the plan, and chooses the next step.',
      entry: ['send decision.outdated', 'stepPlan'],
      on: {
        'gossip.changed': {
          actions: ['send decision.outdated', 'stepPlan'],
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
          target: 'savingPlan',
          meta: { rule: 'S7' },
        },
        {
          guard: { type: 'planStepIs', params: 'commit' },
          target: 'savingPlan',
          meta: { rule: 'S7' },
        },
        {
          guard: { type: 'planStepIs', params: 'launch' },
          target: 'savingPlan',
          meta: { rule: 'S7' },
        },
        {
          guard: { type: 'planStepIs', params: 'release' },
          target: 'savingPlan',
          meta: { rule: 'S7' },
        },
      ],
      after: { planRetry: { target: 'agreeingOnPlan', reenter: true } },
    },
    savingPlan: {
      description: 'Writes the step to disk, so that a crash cannot undo this node’s promise.',
      invoke: {
        id: 'writeIdentity',
        src: 'writeIdentity',
        input: ({ context }) => savePlanStepRequest(context),
        onDone: {
          target: 'planSaved',
          actions: withOutput('send identity.written'),
        },
        onError: {
          target: 'agreeingOnPlan',
          actions: withError('send error.reported'),
        },
      },
    },
    planSaved: {
      description: 'The step is saved. Starts etcd, or continues with the next step.',
      always: [
        {
          guard: 'planIsLaunched',
          target: '#bootstrap-new.inactive',
          actions: 'launchFromPlan',
          meta: { rule: 'S7' },
        },
        { target: 'agreeingOnPlan' },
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
