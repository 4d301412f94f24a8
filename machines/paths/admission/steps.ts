import {
  preChangeSnapshotTimeoutMs,
  snapshotBeforeMemberChange,
} from '../../backup/snapshot-inputs.ts';
import {
  capRetryMs,
  changeIsCapped,
  changeIsDone,
  changeIsRefused,
} from '../../membership/change-results.ts';
import type { RuleId } from '../../rules.ts';
import { chartSetup } from '../../runtime/chart-setup.ts';
import { withError, withOutput } from '../../runtime/params.ts';
import {
  addressIsDecided,
  admissionContext,
  admissionRetryMs,
  changeNeedsSnapshot,
  changeRetryMs,
  forgetFailures,
  noSpareIsBetterPlaced,
  recordAdmission,
  recordOutcome,
} from './decisions.ts';

export const admissionSetup = chartSetup({
  context: admissionContext,
  invokes: ['takeSnapshot', 'addLearner', 'replaceMember', 'changeMembership', 'writeIdentity'],
  guards: {
    changeNeedsSnapshot,
    changeIsDone,
    changeIsCapped,
    changeIsRefused,
    noSpareIsBetterPlaced,
    addressIsDecided,
  },
  actions: { recordOutcome, recordAdmission, forgetFailures },
  delays: {
    /** How long a node lets a spare in a better zone join first. */
    deference: 10_000,
    securingDeadline: preChangeSnapshotTimeoutMs,
    changeRetry: changeRetryMs,
    refusalRetry: admissionRetryMs,
    capRetry: capRetryMs,
  },
});

export const admitted = admissionSetup.createStateConfig({
  description: 'The cluster has added this node as a learner.',
  type: 'final',
});

export const ended = admissionSetup.createStateConfig({
  description: 'The supervisor gathers the facts again, and makes a new decision.',
  type: 'final',
  entry: 'send path.ended',
});

export const retrying = admissionSetup.createStateConfig({
  description: 'The change failed, or another was in progress. Decides again after a pause (S18).',
  after: { changeRetry: 'ended' },
});

export const refused = admissionSetup.createStateConfig({
  description: 'A safety rule forbids the change for now. Decides again after a pause.',
  after: { refusalRetry: 'ended' },
});

export const rateLimited = admissionSetup.createStateConfig({
  description: 'The hourly cap on these changes is reached. An operator should investigate (S14).',
  tags: ['danger', 'waitsForOperator'],
  after: { capRetry: 'ended' },
});

export const checkingIfSnapshotNeeded = admissionSetup.createStateConfig({
  description: 'Checks whether a snapshot is needed before the change.',
  always: [
    { guard: 'changeNeedsSnapshot', target: 'takingSnapshot' },
    { target: 'changingMembership' },
  ],
});

export const takingSnapshot = admissionSetup.createStateConfig({
  description: 'Takes a snapshot before the change, which continues even if that fails (S19).',
  invoke: {
    id: 'secureBeforeAdmission',
    src: 'takeSnapshot',
    input: ({ context }) => snapshotBeforeMemberChange(context),
    onDone: {
      target: 'changingMembership',
      actions: withOutput('send snapshot.taken'),
    },
    onError: {
      target: 'changingMembership',
      actions: withError('send snapshot.failed'),
      meta: { rule: 'S19' },
    },
  },
  after: { securingDeadline: { target: 'changingMembership', meta: { rule: 'S19' } } },
});

/** The outcomes of a request to add a learner. `rule` is the rule that allows the addition. */
export function afterRequest<const Rule extends RuleId>(rule: Rule) {
  const actions = withOutput('recordOutcome');
  return {
    onDone: [
      {
        guard: withOutput('changeIsDone'),
        target: 'admitted',
        actions: withOutput('recordAdmission'),
        meta: { rule },
      },
      {
        guard: withOutput('changeIsCapped'),
        target: 'rateLimited',
        actions,
        meta: { rule: 'S14' },
      },
      { guard: withOutput('changeIsRefused'), target: 'refused', actions },
      { target: 'retrying', actions },
    ],
    onError: { target: 'retrying', actions: withError('send error.reported') },
  } as const;
}
