import { endRequest, rousingRequest } from '../node/certificate-requests.ts';
import { because, takenBackRequest } from '../node/requests.ts';
import { faultOf, nodeSetup, onObserverBroken } from '../runtime/chart-setup.ts';
import { launchRequest } from './launch.ts';
import { kindOfExit } from './status.ts';

/** The transition to a new decision: disks and cluster may have changed since the old one. */
const anew = {
  target: '#node.active.deciding',
  actions: ['keepEtcd', 'forgetOthers'],
  meta: { rule: 'S1' },
} as const;

const neverServed = 'etcd did not serve within five minutes of its start.';

const otherData = 'the data of this member differs from that of most others';

/**
 * The etcd process: started, watched, started again with back-off, or left alone when it is no use.
 */
export const etcd = nodeSetup.createStateConfig({
  description: 'The etcd process beside this node.',
  initial: 'choosing',
  states: {
    choosing: {
      description: 'Is etcd running already?',
      always: [
        { guard: 'etcdIsAdopted', target: 'up', actions: 'takeAdopted', meta: { rule: 'S16' } },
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
          target: 'up',
          actions: { type: 'takeLaunched', params: ({ event }) => event.output.pid },
        },
        onError: [
          {
            guard: { type: 'launchRefusesSettings', params: ({ event }) => faultOf(event.error) },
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
            actions: { type: 'takeLaunchFault', params: ({ event }) => faultOf(event.error) },
          },
        ],
      },
    },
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
              target: '#node.active.running.etcd.rousing',
              actions: { type: 'refuseSettings', params: neverServed },
              meta: { rule: 'S27' },
            },
          },
          on: {
            'members.observed': {
              guard: { type: 'etcdIsMute', params: ({ event }) => event.atMs },
              target: '#node.active.running.etcd.rousing',
              actions: 'noteRestarted',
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
            type: 'takeLaunchFault',
            params: ({ context }) => faultOf(context.probe?.status),
          },
          meta: { rule: 'S22' },
        },
        { guard: 'turnIsHeld', target: 'restarting', meta: { rule: 'S14' } },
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
              actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
            },
          },
          after: { handOverDeadline: { target: 'ending' } },
        },
        ending: {
          description: 'etcd ends by SIGTERM, unless the turn has run out by now.',
          invoke: {
            id: 'endBeforeRestart',
            src: 'stopEtcd',
            input: ({ context }) => endRequest(context),
            onDone: { target: '#node.active.running.etcd.launching', actions: 'useTurn' },
            onError: {
              target: '#node.active.running.etcd.up',
              actions: {
                type: 'takeCertificateFault',
                params: ({ event }) => faultOf(event.error),
              },
            },
          },
        },
      },
    },
    rousing: {
      description:
        'It does not serve, and is started anew: once for a learner, or as it was before.',
      invoke: {
        id: 'rouseEtcd',
        src: 'stopEtcd',
        input: ({ context }) => rousingRequest(context),
        onDone: { target: 'launching' },
        onError: {
          target: 'backingOff',
          actions: { type: 'takeLaunchFault', params: ({ event }) => faultOf(event.error) },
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
          target: '#node.active.deciding',
          actions: ['forgetEtcd', { type: 'noteUnreadable', params: otherData }, 'forgetOthers'],
          meta: { rule: 'S12' },
        },
        onError: {
          target: 'backingOff',
          actions: { type: 'takeLaunchFault', params: ({ event }) => faultOf(event.error) },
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
          actions: [{ type: 'takeIdentity', params: ({ event }) => event.output }, 'forgetData'],
        },
        onError: {
          target: 'obstructed',
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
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
        actions: [{ type: 'takeExit', params: ({ event }) => event.reason }, 'noteRemoved'],
        meta: { rule: 'S18' },
      },
      {
        guard: { type: 'launchIsUnused', params: ({ event }) => event.reason.kind },
        target: '.takingBack',
        actions: { type: 'takeExit', params: ({ event }) => event.reason },
        meta: { rule: 'S7' },
      },
      {
        guard: { type: 'exitRefusesSettings', params: ({ event }) => event.reason.kind },
        // At once, while this node still has its turn.
        target: '.launching',
        actions: [
          { type: 'takeExit', params: ({ event }) => event.reason },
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
        target: '#node.active.deciding',
        actions: [
          { type: 'takeExit', params: ({ event }) => event.reason },
          { type: 'noteUnreadable', params: ({ event }) => event.reason.sentence },
          'forgetOthers',
        ],
        meta: { rule: 'S2' },
      },
      {
        guard: { type: 'exitIsObstructed', params: ({ event }) => event.reason.kind },
        target: '.obstructed',
        actions: { type: 'takeExit', params: ({ event }) => event.reason },
      },
      {
        target: '.backingOff',
        actions: [
          { type: 'takeExit', params: ({ event }) => event.reason },
          { type: 'countCrash', params: ({ event }) => event },
        ],
      },
    ],
  },
});
