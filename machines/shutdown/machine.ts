import { stopChild } from 'xstate';
import { lastSnapshotRequest } from '../node/backup-requests.ts';
import { lastChangesRequest } from '../node/change-requests.ts';
import { because, takenBackRequest } from '../node/requests.ts';
import { departureRequest } from '../node/size-requests.ts';
import { faultOf, nodeSetup } from '../runtime/chart-setup.ts';
import { shutdownRecordRequest, stopReportRequest } from './decisions.ts';

/**
 * The states that take back a first launch that wrote nothing. Without them, the node would take
 * itself at its next start for one that lost its disk (S8).
 */
function takingBack<Next extends '#node.stopped' | '#node.stopping.leavingGossip'>(next: Next) {
  return nodeSetup.createStateConfig({
    description: 'Nobody heard from a first launch: if it left no data, it is taken back (S7).',
    initial: 'looking',
    after: { leaveDeadline: { target: next } },
    states: {
      looking: {
        description: 'Did etcd write anything?',
        invoke: { id: 'surveyHost', src: 'surveyHost', input: null, onError: { target: next } },
        on: {
          'host.surveyed': [
            {
              guard: { type: 'nothingIsWritten', params: ({ event }) => event.survey },
              target: 'writing',
              meta: { rule: 'S7' },
            },
            { target: next, meta: { rule: 'S8' } },
          ],
        },
      },
      writing: {
        description: 'The plan is still to be launched: that is written down.',
        invoke: {
          id: 'takeLaunchBack',
          src: 'writeIdentity',
          input: ({ context }) => takenBackRequest(context),
          onDone: { target: next },
          onError: {
            target: next,
            actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
          },
        },
      },
    },
  });
}

const stopAnyway = {
  target: 'leavingGossip',
  actions: {
    type: 'takeFault',
    params: ({ event }: { readonly event: { readonly error: unknown } }) => faultOf(event.error),
  },
  meta: { rule: 'S19' },
} as const;

/**
 * An orderly end: leadership is handed over, etcd stopped, gossip left; each step is bounded. Where
 * quorum ends with it, a last snapshot comes first; where changes were followed, their last do.
 */
export const stopping = nodeSetup.createStateConfig({
  description: 'An operator asked for an orderly end; every step is bounded in time.',
  initial: 'choosing',
  on: { 'operator.hurry.requested': { target: '.hurrying' } },
  states: {
    backingUp: {
      description: 'Quorum ends with this node: a last snapshot first, while etcd still serves.',
      invoke: {
        id: 'takeLastSnapshot',
        src: 'takeSnapshot',
        input: ({ context }) => lastSnapshotRequest(context),
        onDone: {
          target: 'choosing',
          actions: { type: 'takeSnapshotTaken', params: ({ event }) => event.output },
        },
        onError: {
          target: 'choosing',
          actions: { type: 'takeSnapshotFault', params: ({ event }) => faultOf(event.error) },
          meta: { rule: 'S19' },
        },
      },
      after: { lastSnapshotDeadline: { target: 'choosing', meta: { rule: 'S19' } } },
    },
    choosing: {
      description: 'Is etcd to be stopped with e2d?',
      always: [
        { guard: 'launchIsBeingPinned', target: 'stoppingEtcd', meta: { rule: 'S7' } },
        { guard: 'etcdIsKeptOnExit', target: 'leavingGossip', meta: { rule: 'S16' } },
        { guard: 'etcdIsNotRunning', target: 'stoppingEtcd' },
        { guard: 'changesAreLeft', target: 'storingChanges', meta: { rule: 'S6' } },
        { target: 'handingOver' },
      ],
    },
    storingChanges: {
      description: 'The changes up to now go into the store: maybe no other node stays to do it.',
      invoke: {
        id: 'storeLastChanges',
        src: 'storeChanges',
        input: ({ context }) => lastChangesRequest(context),
        onDone: {
          target: 'handingOver',
          actions: { type: 'takeStoredChanges', params: ({ event }) => event.output },
        },
        onError: {
          target: 'handingOver',
          actions: { type: 'takeChangesFault', params: ({ event }) => faultOf(event.error) },
          meta: { rule: 'S19' },
        },
      },
      after: { lastChangesDeadline: { target: 'handingOver', meta: { rule: 'S19' } } },
    },
    handingOver: {
      description: 'If our member leads, another one is asked to take over.',
      invoke: {
        id: 'handOverLeadership',
        src: 'handOverLeadership',
        input: because('S16', 'an orderly stop should cost the cluster no election'),
        onDone: { target: 'staying' },
        onError: {
          target: 'staying',
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
        },
      },
      after: { handOverDeadline: { target: 'staying' } },
    },
    staying: {
      description: 'Does its member stay in the cluster?',
      always: [
        { guard: 'memberLeavesOnExit', target: 'departing', meta: { rule: 'S25' } },
        { target: 'stoppingEtcd' },
      ],
    },
    departing: {
      description:
        'This node was started to leave the cluster whenever it stops: the others see to it.',
      invoke: {
        id: 'leaveCluster',
        src: 'leaveCluster',
        input: ({ context }) => departureRequest(context),
        onDone: { target: 'stoppingEtcd' },
        onError: {
          target: 'stoppingEtcd',
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
        },
      },
      after: { departureDeadline: { target: 'stoppingEtcd' } },
    },
    stoppingEtcd: {
      description: 'etcd ends by SIGTERM, and by SIGKILL when it takes too long.',
      invoke: {
        id: 'stopEtcd',
        src: 'stopEtcd',
        input: ({ context }) => ({
          graceMs: context.settings.stopGraceMs,
          ...because('S16', 'an orderly stop of the service ends etcd too'),
        }),
        onDone: [
          { guard: 'launchIsMute', target: 'takingBack' },
          { guard: 'stopIsToBeReported', target: 'reportingStop', meta: { rule: 'S29' } },
          { target: 'leavingGossip' },
        ],
        onError: {
          target: 'leavingGossip',
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
        },
      },
      after: { stopDeadline: { target: 'leavingGossip' } },
    },
    reportingStop: {
      description: 'Reports in the backup store that this member has stopped (S29).',
      // A claim that is still being retried would void the new report.
      entry: stopChild('claimShutdown'),
      invoke: {
        id: 'reportStop',
        src: 'reportStop',
        input: ({ context }) => stopReportRequest(context),
        onDone: [
          {
            guard: { type: 'clusterIsDown', params: ({ event }) => event.output },
            target: 'recordingShutdown',
            meta: { rule: 'S29' },
          },
          { target: 'leavingGossip' },
        ],
        onError: stopAnyway,
      },
      after: { stopReportDeadline: { target: 'leavingGossip', meta: { rule: 'S19' } } },
    },
    recordingShutdown: {
      description: 'No member serves: stores the last writes, and then the shutdown record (S29).',
      invoke: {
        id: 'recordShutdown',
        src: 'recordShutdown',
        input: ({ context }) => shutdownRecordRequest(context),
        onDone: { target: 'leavingGossip' },
        onError: stopAnyway,
      },
      after: { shutdownRecordDeadline: { target: 'leavingGossip', meta: { rule: 'S19' } } },
    },
    takingBack: takingBack('#node.stopping.leavingGossip'),
    leavingGossip: {
      description: 'Tells the other nodes that this one leaves of its own will.',
      invoke: {
        id: 'leaveGossip',
        src: 'leaveGossip',
        input: because('S17', 'nobody should have to suspect a node that stops on purpose'),
        onDone: { target: '#node.stopped' },
        onError: {
          target: '#node.stopped',
          actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
        },
      },
      after: { leaveDeadline: { target: '#node.stopped' } },
    },
    hurrying: {
      description: 'A second signal: etcd ends at once, unless it is to be kept.',
      initial: 'choosing',
      states: {
        choosing: {
          description: 'Is etcd to be stopped with e2d?',
          always: [
            { guard: 'launchIsBeingPinned', target: 'killingEtcd', meta: { rule: 'S7' } },
            { guard: 'etcdIsKeptOnExit', target: '#node.stopped' },
            { target: 'killingEtcd' },
          ],
        },
        killingEtcd: {
          description: 'etcd ends by SIGKILL.',
          invoke: {
            id: 'killEtcd',
            src: 'stopEtcd',
            input: { graceMs: 0, ...because('S16', 'the operator asked twice') },
            onDone: [{ guard: 'launchIsMute', target: 'takingBack' }, { target: '#node.stopped' }],
            onError: { target: '#node.stopped' },
          },
          after: { leaveDeadline: { target: '#node.stopped' } },
        },
        takingBack: takingBack('#node.stopped'),
      },
    },
  },
});
