import type { Fault } from '../../facts.ts';
import { restartBoundsMs } from '../../member/exits.ts';
import { etcdIsNotRunning } from '../../member/status.ts';
import { message } from '../../messages.ts';
import { backoffMs } from '../../runtime/backoff.ts';
import type { ContextOf, UpdateOf } from '../../runtime/chart-context.ts';
import { defineContext } from '../../runtime/chart-context.ts';
import type { Chart } from '../../runtime/chart-setup.ts';
import { chartSetup, supervised } from '../../runtime/chart-setup.ts';
import type { EffectInput } from '../../runtime/effect-input.ts';
import { because, ofDecision } from '../../runtime/effect-input.ts';
import { withError } from '../../runtime/params.ts';

const clearDataContext = defineContext({
  publishes: {},
  keeps: { failedMoves: 0 },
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

/** Returns the reason why data is moved aside, as one word: its folder is then named by it (S3). */
function causeOfMove({ decision }: ClearDataContext): EffectInput<'moveDataAside'>['cause'] {
  return (decision?.kind === 'act' ? decision.moveAside : undefined) ?? 'unreadable';
}

function admittedPinRequest({ identity }: ClearDataContext): EffectInput<'writeIdentity'> {
  return {
    identity,
    ...because('S8', `this node is member ${identity.memberId} from now on`),
  };
}

function recordMoveError({ failedMoves }: ClearDataContext, fault: Fault): ClearDataUpdate {
  return { failedMoves: failedMoves + 1, send: [message('error.reported', fault)] };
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

/** Between admission and launch: what lies in the data dir is moved aside, never deleted (S3). */
const active = chart.createStateConfig({
  description: 'Old data is moved aside, now that the cluster has admitted this node (S3).',
  initial: 'checking',
  states: {
    checking: {
      description: 'Is there anything to move?',
      always: [
        { guard: 'runningDataMustMove', target: 'stoppingOld', meta: { rule: 'S15' } },
        { guard: 'dataMustMove', target: 'movingAside', meta: { rule: 'S3' } },
        { target: 'remembering', meta: { rule: 'S13' } },
      ],
    },
    stoppingOld: {
      description: 'etcd still runs on the data that makes way: it is stopped first.',
      invoke: {
        id: 'stopOldEtcd',
        src: 'stopEtcd',
        input: ({ context }) => ({
          graceMs: context.settings.stopGraceMs,
          ...ofDecision(context),
        }),
        onDone: { target: 'movingAside', actions: 'send etcd.stopped', meta: { rule: 'S3' } },
        onError: {
          target: 'faltering',
          actions: withError('recordMoveError'),
        },
      },
    },
    movingAside: {
      description: 'Renames the member folder; it expires later by a rule of its own.',
      invoke: {
        id: 'moveDataAside',
        src: 'moveDataAside',
        input: ({ context }) => ({
          cause: causeOfMove(context),
          ...ofDecision(context),
        }),
        onDone: { target: 'remembering', actions: 'send data.cleared' },
        onError: {
          target: 'faltering',
          actions: withError('recordMoveError'),
        },
      },
    },
    remembering: {
      description: 'Writes down which member this node is now, before etcd starts as it (S8).',
      invoke: {
        id: 'rememberAdmission',
        src: 'writeIdentity',
        input: ({ context }) => admittedPinRequest(context),
        onDone: { target: '#clear-data.inactive', actions: 'complete', meta: { rule: 'S8' } },
        onError: {
          target: 'faltering',
          actions: withError('recordMoveError'),
        },
      },
    },
    faltering: {
      description: 'Old data does not make way, or is not written of: it is tried again (S18).',
      tags: ['danger'],
      // The node is admitted: whoever decided anew would take the old data for somebody else's.
      after: { restartBackoff: { target: 'checking' } },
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
