import type { ErrorInfo } from '../../facts.ts';
import { restartBoundsMs } from '../../local-member/exits.ts';
import { etcdIsNotRunning } from '../../local-member/status.ts';
import { message } from '../../messages.ts';
import { backoffMs } from '../../runtime/backoff.ts';
import { type ContextOf, defineContext, type UpdateOf } from '../../runtime/chart-context.ts';
import { type Chart, chartSetup, supervised } from '../../runtime/chart-setup.ts';
import { because, type EffectInput, reasonFromDecision } from '../../runtime/effect-input.ts';
import { withError } from '../../runtime/params.ts';

const clearDataContext = defineContext({
  publishes: {},
  privateFields: { failedMoves: 0 },
  reads: ['settings', 'identity', 'decision', 'pid', 'adoptedPid'],
});

type ClearDataContext = ContextOf<typeof clearDataContext>;
type ClearDataUpdate = UpdateOf<typeof clearDataContext>;

function dataMustMove({ decision }: ClearDataContext): boolean {
  return decision?.kind === 'act' && decision.moveAside !== undefined;
}

function runningDataMustMove(context: ClearDataContext): boolean {
  return dataMustMove(context) && !etcdIsNotRunning(context);
}

/** Returns the cause as one word, which becomes part of the moved directory's name (S3). */
function causeOfMove({ decision }: ClearDataContext): EffectInput<'moveDataAside'>['cause'] {
  return (decision?.kind === 'act' ? decision.moveAside : undefined) ?? 'unreadable';
}

function admittedIdentityRequest({ identity }: ClearDataContext): EffectInput<'writeIdentity'> {
  return {
    identity,
    ...because('S8', `this node has joined as member ${identity.memberId}`),
  };
}

function recordMoveError({ failedMoves }: ClearDataContext, error: ErrorInfo): ClearDataUpdate {
  return { failedMoves: failedMoves + 1, send: [message('error.reported', error)] };
}

function complete(): ClearDataUpdate {
  return { failedMoves: 0, send: [message('path.completed')] };
}

const chart = chartSetup({
  context: clearDataContext,
  invokes: ['stopEtcd', 'moveDataAside', 'writeIdentity'],
  guards: { runningDataMustMove, dataMustMove },
  actions: { recordMoveError, complete },
  delays: { restartBackoff: (context) => backoffMs(context.failedMoves, restartBoundsMs, context) },
});

/** Runs between admission and launch. Old data is moved aside, never deleted (S3). */
const active = chart.createStateConfig({
  description: 'Moves old data aside, now that the cluster has admitted this node (S3).',
  initial: 'checkingForData',
  states: {
    checkingForData: {
      description: 'Checks whether there is data to move.',
      always: [
        { guard: 'runningDataMustMove', target: 'stoppingOldEtcd', meta: { rule: 'S15' } },
        { guard: 'dataMustMove', target: 'movingAside', meta: { rule: 'S3' } },
        { target: 'savingMemberId', meta: { rule: 'S13' } },
      ],
    },
    stoppingOldEtcd: {
      description: 'Stops the etcd that is still running on the old data.',
      invoke: {
        id: 'stopOldEtcd',
        src: 'stopEtcd',
        input: ({ context }) => ({
          graceMs: context.settings.stopGraceMs,
          ...reasonFromDecision(context),
        }),
        onDone: { target: 'movingAside', actions: 'send etcd.stopped', meta: { rule: 'S3' } },
        onError: {
          target: 'retrying',
          actions: withError('recordMoveError'),
        },
      },
    },
    movingAside: {
      description: 'Renames the member directory. It is deleted later, when it expires.',
      invoke: {
        id: 'moveDataAside',
        src: 'moveDataAside',
        input: ({ context }) => ({
          cause: causeOfMove(context),
          ...reasonFromDecision(context),
        }),
        onDone: { target: 'savingMemberId', actions: 'send data.cleared' },
        onError: {
          target: 'retrying',
          actions: withError('recordMoveError'),
        },
      },
    },
    savingMemberId: {
      description: 'Records this node’s new member ID before etcd starts (S8).',
      invoke: {
        id: 'rememberAdmission',
        src: 'writeIdentity',
        input: ({ context }) => admittedIdentityRequest(context),
        onDone: { target: '#clear-data.inactive', actions: 'complete', meta: { rule: 'S8' } },
        onError: {
          target: 'retrying',
          actions: withError('recordMoveError'),
        },
      },
    },
    retrying: {
      description: 'Moving the data or writing the identity failed. Retries after a pause (S18).',
      tags: ['danger'],
      // The node is already admitted. A new decision would mistake the old data for another
      // member's.
      after: { restartBackoff: { target: 'checkingForData' } },
    },
  },
});

export const clearData: Chart = {
  context: clearDataContext,
  machine: chart.createMachine({
    id: 'clear-data',
    description:
      'The last step of a join or a rejoin: moves old data aside and records the new member.',
    ...supervised(active),
  }),
};
