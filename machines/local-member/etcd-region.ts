import { undoLaunchRequest } from '../node/identities.ts';
import { restartStopRequest } from '../rolling-restart/effect-inputs.ts';
import { because } from '../runtime/effect-input.ts';
import {
  onObserverError,
  toErrorInfo,
  withError,
  withField,
  withOutput,
} from '../runtime/params.ts';
import { kindOfExit } from './exits.ts';
import { unresponsiveStopRequest } from './health.ts';
import { launchRequest } from './launch.ts';
import { memberSetup } from './setup.ts';

/**
 * Asks for a new decision, because the disks and the cluster may have changed since the last one.
 */
const decideAgain = {
  target: '#member.inactive',
  actions: 'send member.ended',
  meta: { rule: 'S1' },
} as const;

const neverServedMessage = 'etcd did not serve within five minutes of its start.';

const dataDiffersMessage = 'this member’s data differs from that of the intact members';

export const etcdRegion = memberSetup.createStateConfig({
  description: 'Starts the etcd process, watches it, and restarts it with back-off.',
  initial: 'checkingIfRunning',
  states: {
    checkingIfRunning: {
      description: 'Checks whether etcd is already running.',
      always: [
        {
          guard: 'etcdIsAdopted',
          target: 'started',
          actions: 'send etcd.adopted',
          meta: { rule: 'S16' },
        },
        { target: 'launching' },
      ],
    },
    launching: {
      description: 'Starts etcd in its own session, so that it keeps running if e2d exits (S16).',
      entry: 'beginLaunch',
      invoke: {
        id: 'launchEtcd',
        src: 'launchEtcd',
        input: ({ context }) => launchRequest(context),
        onDone: {
          target: 'started',
          actions: { type: 'send etcd.launched', params: ({ event }) => event.output.pid },
        },
        onError: [
          {
            guard: withError('rebuildIsNeedless'),
            target: '#member.inactive',
            actions: [withError('send error.reported'), 'send restore.incomplete'],
            meta: { rule: 'S15' },
          },
          // The undo has failed, so only an operator can bring this node back to its cluster.
          {
            guard: withError('rebuildIsRefused'),
            target: 'blocked',
            actions: 'recordRefusedRebuild',
            meta: { rule: 'S28' },
          },
          {
            guard: withError('launchRefusesSettings'),
            target: 'launching',
            reenter: true,
            actions: {
              type: 'refuseSettings',
              params: ({ event }) => toErrorInfo(event.error).message,
            },
            meta: { rule: 'S27' },
          },
          {
            target: 'backingOff',
            actions: withError('recordLaunchError'),
          },
        ],
      },
    },
    started: { description: 'The supervisor records the process ID.', always: 'up' },
    up: {
      description: 'The etcd process is running.',
      initial: 'starting',
      invoke: [
        {
          id: 'watchEtcd',
          src: 'watchEtcd',
          input: ({ context }) => ({ pid: context.pid ?? 0 }),
          onError: onObserverError,
        },
        { id: 'observeEtcd', src: 'observeEtcd', input: null, onError: onObserverError },
        {
          id: 'observeMembers',
          src: 'observeMembers',
          input: null,
          onError: onObserverError,
        },
      ],
      states: {
        starting: {
          description:
            'etcd does not answer yet. It may be reading its data or waiting for quorum.',
          always: { guard: 'etcdServes', target: 'healthy' },
          after: {
            trialDeadline: {
              guard: 'changedEtcdNeverServes',
              target: '#member.active.etcd.abortingStuckStart',
              actions: { type: 'refuseSettings', params: neverServedMessage },
              meta: { rule: 'S27' },
            },
          },
          on: {
            'members.observed': {
              guard: withField('learnerIsStuck', 'atMs'),
              target: '#member.active.etcd.abortingStuckStart',
              actions: 'recordLearnerRestart',
              meta: { rule: 'S13' },
            },
          },
        },
        healthy: {
          description: 'etcd answers its probes.',
          tags: ['serving'],
          always: { guard: 'etcdFails', target: 'unhealthy' },
        },
        unhealthy: {
          description: 'etcd is running, but does not answer its probes.',
          tags: ['danger'],
          always: { guard: 'etcdServes', target: 'healthy' },
        },
      },
      on: {
        'members.unlisted': {
          guard: { type: 'learnerIsStranded', params: ({ event }) => event },
          target: 'stoppingStrandedLearner',
          meta: { rule: 'S24' },
        },
      },
      always: [
        {
          guard: 'clusterIsForeign',
          target: 'blocked',
          actions: {
            type: 'recordLaunchError',
            params: ({ context }) => toErrorInfo(context.probe?.status),
          },
          meta: { rule: 'S22' },
        },
        { guard: 'restartIsAllowed', target: 'restarting', meta: { rule: 'S14' } },
        { guard: 'ownDataDiffers', target: 'stoppingCorrupt', meta: { rule: 'S12' } },
      ],
    },
    restarting: {
      description: 'Stops etcd gracefully, to restart it with its current files and settings.',
      initial: 'transferringLeadership',
      states: {
        transferringLeadership: {
          description: 'Transfers leadership to another member, if this member is the leader.',
          invoke: {
            id: 'handOverBeforeRestart',
            src: 'handOverLeadership',
            input: because(
              'S14',
              'transferring leadership before a planned restart avoids an election',
            ),
            onDone: { target: 'terminating' },
            onError: {
              target: 'terminating',
              actions: withError('send error.reported'),
            },
          },
          after: { handOverDeadline: { target: 'terminating' } },
        },
        terminating: {
          description: 'Stops etcd with SIGTERM, unless the restart lock has expired.',
          invoke: {
            id: 'endBeforeRestart',
            src: 'stopEtcd',
            input: ({ context }) => restartStopRequest(context),
            onDone: { target: 'stopped', actions: 'recordStopForRestart' },
            onError: {
              target: '#member.active.etcd.up',
              actions: withError('send restart.failed'),
            },
          },
        },
        stopped: {
          description: 'The rolling restart records that etcd has stopped.',
          always: '#member.active.etcd.launching',
        },
      },
    },
    abortingStuckStart: {
      description: 'Stops an etcd that does not serve, to retry a learner or fall back.',
      invoke: {
        id: 'rouseEtcd',
        src: 'stopEtcd',
        input: ({ context }) => unresponsiveStopRequest(context),
        onDone: { target: 'launching' },
        onError: {
          target: 'backingOff',
          actions: withError('recordLaunchError'),
        },
      },
    },
    stoppingStrandedLearner: {
      description: 'Stops a learner whose leader is lost, and reads its data for a recovery.',
      invoke: {
        id: 'stopStrandedLearner',
        src: 'stopEtcd',
        input: {
          graceMs: 1_000,
          ...because('S24', 'no reachable voter has a leader, so this learner is restarted'),
        },
        onDone: { ...decideAgain, actions: ['forgetEtcd', 'send member.ended'] },
        onError: {
          target: 'backingOff',
          actions: withError('recordLaunchError'),
        },
      },
    },
    stoppingCorrupt: {
      description: 'Stops etcd, because its data differs from that of the intact members.',
      tags: ['danger'],
      invoke: {
        id: 'endDifferingEtcd',
        src: 'stopEtcd',
        input: { graceMs: 1_000, ...because('S12', dataDiffersMessage) },
        onDone: {
          target: '#member.inactive',
          actions: [
            'forgetEtcd',
            { type: 'send data.damaged', params: dataDiffersMessage },
            'send member.ended',
          ],
          meta: { rule: 'S12' },
        },
        onError: {
          target: 'backingOff',
          actions: withError('recordLaunchError'),
        },
      },
    },
    backingOff: {
      description: 'etcd exited or failed to start. Decides again after a back-off (S1).',
      tags: ['danger'],
      after: { restartBackoff: decideAgain },
    },
    undoingIncompleteStart: {
      description: 'etcd exited before it wrote anything. Undoes the launch on disk (S7).',
      invoke: {
        id: 'takeLaunchBack',
        src: 'writeIdentity',
        input: ({ context }) => undoLaunchRequest(context),
        onDone: {
          target: 'blocked',
          actions: [withOutput('send identity.written'), 'send data.cleared'],
        },
        onError: {
          target: 'blocked',
          actions: withError('send error.reported'),
        },
      },
    },
    blocked: {
      description: 'etcd is blocked by a problem that may need an operator. Retries.',
      tags: ['danger', 'waitsForOperator'],
      after: { obstructionPause: decideAgain },
    },
  },
  on: {
    'etcd.exited': [
      {
        guard: {
          type: 'exitIs',
          params: ({ event }) => ({ kind: event.reason.kind, is: 'removed-from-cluster' }),
        },
        target: '.backingOff',
        actions: [withField('recordExit', 'reason'), 'send member.removed'],
        meta: { rule: 'S18' },
      },
      {
        guard: { type: 'launchIsUnused', params: ({ event }) => event.reason.kind },
        target: '.undoingIncompleteStart',
        actions: withField('recordExit', 'reason'),
        meta: { rule: 'S7' },
      },
      {
        guard: { type: 'exitRefusesSettings', params: ({ event }) => event.reason.kind },
        // Restarts at once, while this node still holds the restart lock.
        target: '.launching',
        actions: [
          withField('recordExit', 'reason'),
          { type: 'refuseSettings', params: ({ event }) => event.reason.sentence },
        ],
        meta: { rule: 'S27' },
      },
      {
        guard: {
          type: 'exitIs',
          params: ({ context, event }) => ({
            kind: kindOfExit(context, event.reason),
            is: 'corrupt-data',
          }),
        },
        target: '#member.inactive',
        actions: [
          withField('recordExit', 'reason'),
          { type: 'send data.damaged', params: ({ event }) => event.reason.sentence },
          'send member.ended',
        ],
        meta: { rule: 'S2' },
      },
      {
        guard: { type: 'exitHasExternalCause', params: ({ event }) => event.reason.kind },
        target: '.blocked',
        actions: withField('recordExit', 'reason'),
      },
      {
        target: '.backingOff',
        actions: [
          withField('recordExit', 'reason'),
          { type: 'countCrash', params: ({ event }) => event },
        ],
      },
    ],
  },
});
