import { finishDeadlineMs, finishRequest, lastChangesDeadlineMs } from '../backup/lifetime.ts';
import { lastSnapshotRequest } from '../backup/snapshot-inputs.ts';
import { handOverDeadlineMs } from '../local-member/launch.ts';
import { recordRequest, settledIdentityRequest } from '../local-member/member-role.ts';
import { etcdIsNotRunning } from '../local-member/status.ts';
import { undoLaunchRequest } from '../node/identities.ts';
import { type Chart, chartSetup, supervised } from '../runtime/chart-setup.ts';
import { because } from '../runtime/effect-input.ts';
import { withError, withField, withOutput } from '../runtime/params.ts';
import {
  backupIsUnfinished,
  changesNeedFlush,
  clusterIsDown,
  departureRequest,
  etcdIsKeptOnExit,
  keptEtcdNeedsFlush,
  lastChangesRequest,
  launchIsBeingPinned,
  launchNeverServed,
  memberLeavesOnExit,
  nothingIsWritten,
  probeShowsQuorum,
  recordQuorumProbe,
  recordStopReport,
  shutdownContext,
  shutdownRecordRequest,
  stopIsToBeReported,
  stopReportRequest,
  withQuorumProbe,
} from './decisions.ts';

/** All deadlines of this chart together must fit into the stop timeouts in `docs/deploy`. */
const uploadDeadlineMs = 45_000;

const chart = chartSetup({
  context: shutdownContext,
  invokes: [
    'surveyHost',
    'observeEtcd',
    'recordCluster',
    'writeIdentity',
    'takeSnapshot',
    'storeChanges',
    'handOverLeadership',
    'leaveCluster',
    'stopEtcd',
    'reportStop',
    'finishBackup',
    'recordShutdown',
    'leaveGossip',
  ],
  guards: {
    nothingIsWritten,
    launchIsBeingPinned,
    etcdIsKeptOnExit,
    etcdIsNotRunning,
    changesNeedFlush,
    memberLeavesOnExit,
    launchNeverServed,
    stopIsToBeReported,
    clusterIsDown,
    backupIsUnfinished,
    keptEtcdNeedsFlush,
    probeShowsQuorum,
  },
  actions: { recordQuorumProbe, recordStopReport },
  delays: {
    registrationDeadline: 10_000,
    registrationRetry: 500,
    lastSnapshotDeadline: uploadDeadlineMs,
    lastChangesDeadline: lastChangesDeadlineMs,
    finishBackupDeadline: finishDeadlineMs,
    handOverDeadline: handOverDeadlineMs,
    departureDeadline: 30_000,
    stopDeadline: ({ settings }) => settings.stopGraceMs + 5_000,
    stopReportDeadline: 10_000,
    shutdownRecordDeadline: uploadDeadlineMs,
    leaveDeadline: 3_000,
  },
});

/**
 * Undoes a first launch that wrote nothing. Otherwise the node would conclude at its next start
 * that it has lost its disk (S8).
 */
function undoLaunchState<Next extends '#shutdown.active.done' | '#shutdown.active.leavingGossip'>(
  next: Next,
) {
  return chart.createStateConfig({
    description: 'Undoes a first launch that never answered, if it left no data (S7).',
    initial: 'checkingForData',
    after: { leaveDeadline: { target: next } },
    states: {
      checkingForData: {
        description: 'Checks whether etcd wrote any data.',
        invoke: { id: 'surveyHost', src: 'surveyHost', input: null, onError: { target: next } },
        on: {
          'host.surveyed': [
            {
              guard: withField('nothingIsWritten', 'survey'),
              target: 'savingIdentity',
              meta: { rule: 'S7' },
            },
            { target: next, meta: { rule: 'S8' } },
          ],
        },
      },
      savingIdentity: {
        description: 'Records that the plan has not been launched yet.',
        invoke: {
          id: 'takeLaunchBack',
          src: 'writeIdentity',
          input: ({ context }) => undoLaunchRequest(context),
          onDone: { target: next },
          onError: {
            target: next,
            actions: withError('send error.reported'),
          },
        },
      },
    },
  });
}

const stopAnyway = {
  target: 'leavingGossip',
  actions: withError('send error.reported'),
  meta: { rule: 'S19' },
} as const;

const skipRegistration = { ...stopAnyway, target: '#shutdown.active.checkingIfEtcdStops' } as const;

/** Does what the member chart had no time for, because every backup needs the lineage. */
const registering = chart.createStateConfig({
  description: 'Registers this node in its new cluster, so that its writes can be backed up (S30).',
  initial: 'awaitingQuorum',
  after: { registrationDeadline: { target: skipRegistration.target, meta: { rule: 'S19' } } },
  states: {
    awaitingQuorum: {
      description: 'Waits until etcd reports that this member is a voter with quorum.',
      invoke: {
        id: 'observeEtcdAtStop',
        src: 'observeEtcd',
        input: null,
        onError: skipRegistration,
      },
      on: {
        'etcd.probed': {
          guard: withField('probeShowsQuorum', 'probe'),
          target: 'ensuringClusterRecord',
          actions: withField('recordQuorumProbe', 'probe'),
        },
      },
    },
    ensuringClusterRecord: {
      description: 'Creates the cluster record if it is missing, and reads it.',
      invoke: {
        id: 'ensureClusterRecordAtStop',
        src: 'recordCluster',
        input: ({ context }) => recordRequest(withQuorumProbe(context)),
        onDone: { target: 'clusterRecordRead', actions: withOutput('send record.read') },
        onError: { ...stopAnyway, target: 'retrying' },
      },
    },
    retrying: {
      description: 'Retries after a pause. Another member may have been writing the record.',
      after: { registrationRetry: { target: 'awaitingQuorum' } },
    },
    clusterRecordRead: {
      description: 'The supervisor copies the cluster record into the identity.',
      always: 'savingIdentity',
    },
    savingIdentity: {
      description: 'Writes the member ID, cluster ID and lineage to the identity file (S8).',
      invoke: {
        id: 'saveIdentityAtStop',
        src: 'writeIdentity',
        input: ({ context }) => settledIdentityRequest(withQuorumProbe(context)),
        onDone: {
          target: '#shutdown.active.backingUp',
          actions: withOutput('send identity.written'),
          meta: { rule: 'S30' },
        },
        onError: skipRegistration,
      },
    },
  },
});

/** Continues after the last changes of the running etcd, whether or not they were stored. */
function afterLastChanges<const Transition extends object>(transition: Transition) {
  return [
    { ...transition, guard: 'etcdIsKeptOnExit', target: 'leavingGossip' },
    { ...transition, target: 'transferringLeadership' },
  ] as const;
}

/**
 * A graceful stop transfers leadership, stops etcd and leaves gossip. Before that, it takes a last
 * snapshot if quorum will be lost, and uploads the last changes of a continuous backup. What etcd
 * accepts after that is uploaded from its database once it has stopped (S30).
 */
const active = chart.createStateConfig({
  description: 'Stops gracefully at an operator’s request. Every step has a deadline.',
  initial: 'checkingIfEtcdStops',
  on: { 'operator.hurry.requested': { target: '.forced' } },
  states: {
    registering,
    backingUp: {
      description: 'Takes a last snapshot, because the cluster is new or is about to lose quorum.',
      invoke: {
        id: 'takeLastSnapshot',
        src: 'takeSnapshot',
        input: ({ context }) => lastSnapshotRequest(context),
        onDone: {
          target: 'checkingIfEtcdStops',
          actions: withOutput('send snapshot.taken'),
        },
        onError: {
          target: 'checkingIfEtcdStops',
          actions: withError('send snapshot.failed'),
          meta: { rule: 'S19' },
        },
      },
      after: { lastSnapshotDeadline: { target: 'checkingIfEtcdStops', meta: { rule: 'S19' } } },
    },
    checkingIfEtcdStops: {
      description: 'Checks whether etcd should stop together with e2d.',
      always: [
        { guard: 'launchIsBeingPinned', target: 'stoppingEtcd', meta: { rule: 'S7' } },
        { guard: 'keptEtcdNeedsFlush', target: 'uploadingChanges', meta: { rule: 'S30' } },
        { guard: 'etcdIsKeptOnExit', target: 'leavingGossip', meta: { rule: 'S16' } },
        { guard: 'etcdIsNotRunning', target: 'stoppingEtcd' },
        { guard: 'changesNeedFlush', target: 'uploadingChanges', meta: { rule: 'S6' } },
        { target: 'transferringLeadership' },
      ],
    },
    uploadingChanges: {
      description: 'Uploads the remaining changes, in case no other node stays to do that.',
      invoke: {
        id: 'storeLastChanges',
        src: 'storeChanges',
        input: ({ context }) => lastChangesRequest(context),
        onDone: afterLastChanges({ actions: withOutput('send changes.stored') }),
        onError: afterLastChanges({
          actions: withError('send changes.failed'),
          meta: { rule: 'S19' },
        }),
      },
      after: { lastChangesDeadline: afterLastChanges({ meta: { rule: 'S19' } }) },
    },
    transferringLeadership: {
      description: 'Transfers leadership to another member, if this member is the leader.',
      invoke: {
        id: 'handOverLeadership',
        src: 'handOverLeadership',
        input: because('S16', 'transferring leadership before a graceful stop avoids an election'),
        onDone: { target: 'checkingIfMemberLeaves' },
        onError: {
          target: 'checkingIfMemberLeaves',
          actions: withError('send error.reported'),
        },
      },
      after: { handOverDeadline: { target: 'checkingIfMemberLeaves' } },
    },
    checkingIfMemberLeaves: {
      description: 'Checks whether the member should stay in the cluster.',
      always: [
        { guard: 'memberLeavesOnExit', target: 'leavingCluster', meta: { rule: 'S25' } },
        { target: 'stoppingEtcd' },
      ],
    },
    leavingCluster: {
      description: 'Waits for the others to remove this member, which is set to leave on exit.',
      invoke: {
        id: 'leaveCluster',
        src: 'leaveCluster',
        input: ({ context }) => departureRequest(context),
        onDone: { target: 'stoppingEtcd' },
        onError: {
          target: 'stoppingEtcd',
          actions: withError('send error.reported'),
        },
      },
      after: { departureDeadline: { target: 'stoppingEtcd' } },
    },
    stoppingEtcd: {
      description: 'Stops etcd with SIGTERM, and with SIGKILL if that takes too long.',
      entry: 'send etcd.stopping',
      invoke: {
        id: 'stopEtcd',
        src: 'stopEtcd',
        input: ({ context }) => ({
          graceMs: context.settings.stopGraceMs,
          ...because('S16', 'a graceful stop of e2d also stops etcd'),
        }),
        onDone: [
          { guard: 'launchNeverServed', target: 'undoingIncompleteStart' },
          {
            guard: 'stopIsToBeReported',
            target: 'recordingStopInBackupStore',
            meta: { rule: 'S29' },
          },
          { guard: 'backupIsUnfinished', target: 'finishingBackup', meta: { rule: 'S30' } },
          { target: 'leavingGossip' },
        ],
        onError: {
          target: 'leavingGossip',
          actions: withError('send error.reported'),
        },
      },
      after: { stopDeadline: { target: 'leavingGossip' } },
    },
    recordingStopInBackupStore: {
      description: 'Reports in the backup store that this member has stopped (S29).',
      // A claim that is still being retried would void the new report.
      entry: 'send shutdown.reporting',
      invoke: {
        id: 'reportStop',
        src: 'reportStop',
        input: ({ context }) => stopReportRequest(context),
        onDone: { target: 'finishingBackup', actions: withOutput('recordStopReport') },
        onError: { ...stopAnyway, target: 'finishingBackup' },
      },
      after: { stopReportDeadline: { target: 'finishingBackup', meta: { rule: 'S19' } } },
    },
    finishingBackup: {
      description: 'Uploads the last writes from the database of the stopped etcd (S30).',
      invoke: {
        id: 'finishBackup',
        src: 'finishBackup',
        input: ({ context }) => finishRequest(context, context),
        onDone: [
          { guard: 'clusterIsDown', target: 'recordingShutdown', meta: { rule: 'S29' } },
          { target: 'leavingGossip' },
        ],
        onError: stopAnyway,
      },
      after: { finishBackupDeadline: { target: 'leavingGossip', meta: { rule: 'S19' } } },
    },
    recordingShutdown: {
      description: 'No member serves. Writes the shutdown record, if the backup is complete (S29).',
      invoke: {
        id: 'recordShutdown',
        src: 'recordShutdown',
        input: ({ context }) => shutdownRecordRequest(context),
        onDone: { target: 'leavingGossip' },
        onError: stopAnyway,
      },
      after: { shutdownRecordDeadline: { target: 'leavingGossip', meta: { rule: 'S19' } } },
    },
    undoingIncompleteStart: undoLaunchState('#shutdown.active.leavingGossip'),
    leavingGossip: {
      description: 'Tells the other nodes that this node is leaving gossip on purpose.',
      invoke: {
        id: 'leaveGossip',
        src: 'leaveGossip',
        input: because('S17', 'other nodes must not mistake a graceful stop for a failure'),
        onDone: { target: '#shutdown.active.done' },
        onError: {
          target: '#shutdown.active.done',
          actions: withError('send error.reported'),
        },
      },
      after: { leaveDeadline: { target: '#shutdown.active.done' } },
    },
    done: { description: 'e2d can exit.', type: 'final', entry: 'send path.ended' },
    forced: {
      description: 'A second signal arrived. Kills etcd at once, unless it should keep running.',
      initial: 'checkingIfEtcdStops',
      states: {
        checkingIfEtcdStops: {
          description: 'Checks whether etcd should stop together with e2d.',
          always: [
            { guard: 'launchIsBeingPinned', target: 'killingEtcd', meta: { rule: 'S7' } },
            { guard: 'etcdIsKeptOnExit', target: '#shutdown.active.done' },
            { target: 'killingEtcd' },
          ],
        },
        killingEtcd: {
          description: 'Kills etcd with SIGKILL.',
          invoke: {
            id: 'killEtcd',
            src: 'stopEtcd',
            input: { graceMs: 0, ...because('S16', 'e2d received a second stop request') },
            onDone: [
              { guard: 'launchNeverServed', target: 'undoingIncompleteStart' },
              { target: '#shutdown.active.done' },
            ],
            onError: { target: '#shutdown.active.done' },
          },
          after: { leaveDeadline: { target: '#shutdown.active.done' } },
        },
        undoingIncompleteStart: undoLaunchState('#shutdown.active.done'),
      },
    },
  },
});

export const shutdown: Chart = {
  context: shutdownContext,
  machine: chart.createMachine({
    id: 'shutdown',
    description: 'Stops etcd and e2d gracefully.',
    ...supervised(active),
    on: {
      'registration.interrupted': { target: '.active.registering', meta: { rule: 'S30' } },
      'quorum.ending': { target: '.active.backingUp', meta: { rule: 'S6' } },
    },
  }),
};
