import { takenBackRequest } from '../node/identities.ts';
import { restartStopRequest } from '../rolling-restart/effect-inputs.ts';
import { because } from '../runtime/effect-input.ts';
import { faultOf, onObserverBroken, withError, withField, withOutput } from '../runtime/params.ts';
import { kindOfExit } from './exits.ts';
import { unresponsiveStopRequest } from './health.ts';
import { launchRequest } from './launch.ts';
import { memberSetup } from './setup.ts';

/** The transition to a new decision: disks and cluster may have changed since the old one. */
const anew = {
  target: '#member.inactive',
  actions: 'send member.ended',
  meta: { rule: 'S1' },
} as const;

const neverServed = 'etcd did not serve within five minutes of its start.';

const otherData = 'the data of this member differs from that of most others';

/**
 * The etcd process: started, watched, started again with back-off, or left alone when it is no use.
 */
export const etcdRegion = memberSetup.createStateConfig({
  description: 'The etcd process beside this node.',
  initial: 'choosing',
  states: {
    choosing: {
      description: 'Is etcd running already?',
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
      description: 'Starts etcd in a session of its own, so that it outlives e2d (S16).',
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
            guard: withError('launchRefusesSettings'),
            target: 'launching',
            reenter: true,
            actions: {
              type: 'refuseSettings',
              params: ({ event }) => faultOf(event.error).message,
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
    started: { description: 'The supervisor records the process id.', always: 'up' },
    up: {
      description: 'The process runs.',
      initial: 'starting',
      invoke: [
        {
          id: 'watchEtcd',
          src: 'watchEtcd',
          input: ({ context }) => ({ pid: context.pid ?? 0 }),
          onError: onObserverBroken,
        },
        { id: 'observeEtcd', src: 'observeEtcd', input: null, onError: onObserverBroken },
        {
          id: 'observeMembers',
          src: 'observeMembers',
          input: null,
          onError: onObserverBroken,
        },
      ],
      states: {
        starting: {
          description: 'Not answering yet: it may be reading its data, or waiting for quorum.',
          always: { guard: 'etcdServes', target: 'healthy' },
          after: {
            trialDeadline: {
              guard: 'changedEtcdNeverServes',
              target: '#member.active.etcd.rousing',
              actions: { type: 'refuseSettings', params: neverServed },
              meta: { rule: 'S27' },
            },
          },
          on: {
            'members.observed': {
              guard: withField('learnerIsStuck', 'atMs'),
              target: '#member.active.etcd.rousing',
              actions: 'recordLearnerRestart',
              meta: { rule: 'S13' },
            },
          },
        },
        healthy: {
          description: 'It answers.',
          tags: ['serving'],
          always: { guard: 'etcdFails', target: 'unhealthy' },
        },
        unhealthy: {
          description: 'It runs, but does not answer its probes.',
          tags: ['danger'],
          always: { guard: 'etcdServes', target: 'healthy' },
        },
      },
      always: [
        {
          guard: 'clusterIsForeign',
          target: 'obstructed',
          actions: {
            type: 'recordLaunchError',
            params: ({ context }) => faultOf(context.probe?.status),
          },
          meta: { rule: 'S22' },
        },
        { guard: 'restartIsAllowed', target: 'restarting', meta: { rule: 'S14' } },
        { guard: 'ownDataDiffers', target: 'condemning', meta: { rule: 'S12' } },
      ],
    },
    restarting: {
      description: 'Stopped in order, to be started with what its files say now.',
      initial: 'handingOver',
      states: {
        handingOver: {
          description: 'If our member leads, another one is asked to take over.',
          invoke: {
            id: 'handOverBeforeRestart',
            src: 'handOverLeadership',
            input: because('S14', 'a restart that was planned should cost the cluster no election'),
            onDone: { target: 'ending' },
            onError: {
              target: 'ending',
              actions: withError('send error.reported'),
            },
          },
          after: { handOverDeadline: { target: 'ending' } },
        },
        ending: {
          description: 'etcd ends by SIGTERM, unless the turn has run out by now.',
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
    rousing: {
      description:
        'It does not serve, and is started anew: once for a learner, or as it was before.',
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
    condemning: {
      description: 'Started before it could compare its data, which is not that of most members.',
      tags: ['danger'],
      invoke: {
        id: 'endDifferingEtcd',
        src: 'stopEtcd',
        input: { graceMs: 1_000, ...because('S12', otherData) },
        onDone: {
          target: '#member.inactive',
          actions: [
            'forgetEtcd',
            { type: 'send data.damaged', params: otherData },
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
      description: 'It ended, or did not start; after a growing pause the node looks anew (S1).',
      tags: ['danger'],
      after: { restartBackoff: anew },
    },
    takingBack: {
      description: 'etcd ended before it wrote anything: the launch is taken back, on disk (S7).',
      invoke: {
        id: 'takeLaunchBack',
        src: 'writeIdentity',
        input: ({ context }) => takenBackRequest(context),
        onDone: {
          target: 'obstructed',
          actions: [withOutput('send identity.written'), 'send data.cleared'],
        },
        onError: {
          target: 'obstructed',
          actions: withError('send error.reported'),
        },
      },
    },
    obstructed: {
      description: 'Something is in its way that a person may have to mend: it is tried again.',
      tags: ['danger', 'waitsForOperator'],
      after: { obstructionPause: anew },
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
        target: '.takingBack',
        actions: withField('recordExit', 'reason'),
        meta: { rule: 'S7' },
      },
      {
        guard: { type: 'exitRefusesSettings', params: ({ event }) => event.reason.kind },
        // At once, while this node still has its turn.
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
        guard: { type: 'exitIsObstructed', params: ({ event }) => event.reason.kind },
        target: '.obstructed',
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
