import type { LifecyclePath } from '../lifecycle/decision.ts';
import { because } from '../runtime/effect-input.ts';
import { onObserverError, withError, withField, withOutput } from '../runtime/params.ts';
import type { SupervisorContext } from './context.ts';
import { storeIsNeeded } from './disks.ts';
import { clusterQueryOf, ownLineages } from './identities.ts';
import { awaitUnreachableRequest, machinesMissed } from './missing-members.ts';
import { standByRequest, successorRequest } from './other-clusters.ts';
import { nodeSetup } from './setup.ts';

const stateOfPath = {
  'restart-existing': 'restartingExisting',
  'register-address': 'registeringAddress',
  join: 'joining',
  'remove-dead-then-rejoin': 'replacingOwnMember',
  'bootstrap-new': 'bootstrappingNew',
  'restore-from-snapshot': 'restoringFromSnapshot',
} as const satisfies Record<LifecyclePath, string>;

const ruleOfPath = {
  'restart-existing': 'S9',
  'register-address': 'S22',
  join: 'S13',
  'remove-dead-then-rejoin': 'S12',
  'bootstrap-new': 'S7',
  'restore-from-snapshot': 'S4',
} as const satisfies Record<LifecyclePath, string>;

function whenDecidedTo<Path extends LifecyclePath>(path: Path) {
  return {
    guard: { type: 'decidedTo', params: path },
    target: `#node.active.${stateOfPath[path]}`,
    actions: { type: 'recordPath', params: path },
    meta: { rule: ruleOfPath[path] },
  } as const;
}

const onMembersPresumedLost = {
  target: 'gatheringFacts',
  actions: ['presumeMembersLost', 'decideIfDataIsChecked'],
  meta: { rule: 'S2' },
} as const;

const presumeLost = { guard: 'presumptionIsAllowed', ...onMembersPresumedLost } as const;

const awaitMachinesGone = {
  id: 'awaitMachinesGone',
  src: 'awaitMachinesGone',
  input: ({ context }: { readonly context: SupervisorContext }) => ({
    machines: machinesMissed(context),
    ...because('S2', 'a machine that is permanently gone cannot return with newer data'),
  }),
  onDone: onMembersPresumedLost,
  onError: {
    actions: withError('recordError'),
  },
} as const;

/** Collects facts until the decision table can choose one of the six paths. */
export const deciding = nodeSetup.createStateConfig({
  description:
    'Gathers facts until a path can be chosen. Unknown facts never count as failures (S1).',
  tags: ['deciding'],
  initial: 'gatheringFacts',
  entry: ['decideIfDataIsChecked'],
  // Acting on a decision changes the disk, so the next decision must check it again.
  exit: ['forgetDiskCheck'],
  invoke: [
    {
      id: 'surveyHost',
      src: 'surveyHost',
      input: ({ context }) => (context.condemned === null ? null : { isRejected: true }),
      onError: onObserverError,
    },
    {
      id: 'surveyCluster',
      src: 'surveyCluster',
      input: ({ context }) => clusterQueryOf(context),
      onError: onObserverError,
    },
    {
      id: 'observeStore',
      src: 'observeStore',
      input: ({ context }) => ({
        isNeeded: storeIsNeeded(context),
        lineages: ownLineages(context),
      }),
      onError: onObserverError,
    },
  ],
  on: {
    'gossip.changed': {
      actions: [{ type: 'recordPeers', params: ({ event }) => event }, 'decideIfDataIsChecked'],
    },
    'host.surveyed': [
      {
        // A node with data never reads the backup store (S9), but a node that has lost its data
        // must.
        guard: withField('storeNeedChanges', 'survey'),
        target: '#node.active.deciding',
        reenter: true,
        actions: withField('recordDiskCheck', 'survey'),
      },
      {
        actions: [withField('recordDiskCheck', 'survey'), 'decideIfDataIsChecked'],
      },
    ],
    'store.read': [
      {
        guard: withField('restoreIsApproved', 'reading'),
        actions: [
          withField('acceptApproval', 'reading'),
          withField('recordBackupStore', 'reading'),
          'startRequestDeadline',
          'decideIfDataIsChecked',
        ],
        meta: { rule: 'S4' },
      },
      {
        actions: [withField('recordBackupStore', 'reading'), 'decideIfDataIsChecked'],
      },
    ],
    'operator.restore.requested': {
      guard: withField('requestIsAllowed', 'order'),
      actions: [
        withField('acceptRequest', 'order'),
        'startRequestDeadline',
        'decideIfDataIsChecked',
      ],
      meta: { rule: 'S4' },
    },
    'shutdown.checked': {
      actions: [withField('recordShutdownCheck', 'check'), 'decideIfDataIsChecked'],
      meta: { rule: 'S29' },
    },
    'cluster.surveyed': {
      actions: [withField('recordAnswer', 'answer'), 'decideIfDataIsChecked'],
    },
  },
  always: [
    whenDecidedTo('restart-existing'),
    whenDecidedTo('register-address'),
    {
      guard: 'isAdmitted',
      target: '#node.active.movingOldDataAside',
      actions: [{ type: 'recordPath', params: 'join' }, 'resumeAdmission'],
      meta: { rule: 'S18' },
    },
    whenDecidedTo('join'),
    whenDecidedTo('remove-dead-then-rejoin'),
    whenDecidedTo('bootstrap-new'),
    whenDecidedTo('restore-from-snapshot'),
  ],
  states: {
    gatheringFacts: {
      description: 'Waits for more facts. The decision lists which are missing.',
      always: [
        { guard: 'successorIsNew', target: 'recordingNewerCluster', meta: { rule: 'S15' } },
        { guard: 'shutdownIsRecorded', target: 'awaitingOldMembers', meta: { rule: 'S29' } },
        { guard: 'decisionAsks', target: 'awaitingOperator' },
        { guard: 'decisionRefuses', target: 'addressMissing' },
        { guard: 'removalIsUnconfirmed', target: 'confirmingRemoval' },
        { guard: 'storesAreCompared', target: 'snapshotListsDiffer' },
        { guard: 'isStandbyOfOtherCluster', target: 'becomingStandbyNode', meta: { rule: 'S2' } },
      ],
      after: {
        bootstrapTimeout: { guard: 'nodesAreMissing', target: 'peersOverdue' },
      },
    },
    becomingStandbyNode: {
      description:
        'Records that this node is a standby for a cluster that it does not belong to (S2).',
      invoke: {
        id: 'noteCluster',
        src: 'writeIdentity',
        input: ({ context }) => standByRequest(context),
        onDone: {
          target: 'gatheringFacts',
          actions: withOutput('recordIdentity'),
        },
        onError: { actions: withError('recordError') },
      },
      after: { settleRetry: { target: 'gatheringFacts' } },
    },
    recordingNewerCluster: {
      description: 'Records that another cluster has replaced this node’s cluster (S15).',
      invoke: {
        id: 'noteSuccessor',
        src: 'writeIdentity',
        input: ({ context }) => successorRequest(context),
        onDone: {
          target: 'gatheringFacts',
          actions: withOutput('recordIdentity'),
        },
        onError: { actions: withError('recordError') },
      },
      after: { settleRetry: { target: 'gatheringFacts' } },
    },
    confirmingRemoval: {
      description: 'etcd says that its member was removed. Waits for a peer to confirm that (S1).',
      always: [{ guard: 'removalIsNoLongerUnconfirmed', target: 'gatheringFacts' }],
      after: {
        removalDoubt: {
          target: 'gatheringFacts',
          actions: ['doubtRemoval', 'decideIfDataIsChecked'],
          meta: { rule: 'S1' },
        },
      },
    },
    snapshotListsDiffer: {
      description: 'The nodes see different snapshots. Waits in case an upload is in progress.',
      always: [{ guard: 'storesAreNoLongerCompared', target: 'gatheringFacts' }],
      after: {
        comparison: {
          target: 'gatheringFacts',
          actions: ['recordStoresDiffer', 'decideIfDataIsChecked'],
          meta: { rule: 'S4' },
        },
      },
    },
    peersOverdue: {
      description:
        'Still waiting for the other nodes, which are late. An operator should investigate.',
      tags: ['danger', 'waitsForOperator'],
      always: { guard: 'nodesAreNoLongerMissing', target: 'gatheringFacts' },
    },
    addressMissing: {
      description: 'The address that e2d was started with is gone. Waits for it to return (S22).',
      tags: ['danger'],
      always: { guard: 'decisionNoLongerRefuses', target: 'gatheringFacts' },
      after: { contradictionHeld: { target: '#node.failed', meta: { rule: 'S7' } } },
    },
    awaitingOperator: {
      description:
        'A safety rule requires an operator. The decision names the rule and the remedy.',
      tags: ['waitsForOperator'],
      always: [
        { guard: 'decisionNoLongerAsks', target: 'gatheringFacts' },
        { guard: 'missingMembersCanBePresumedLost', target: 'awaitingMissingMembers' },
      ],
      initial: 'blocked',
      states: {
        blocked: {
          description: 'Waits until an operator acts or the facts change.',
          always: { guard: 'rivalIsNew', target: 'otherClusterInUse' },
        },
        otherClusterInUse: {
          description:
            'Another cluster is in use. Waits to see whether it steps down for this one.',
          always: { guard: 'rivalIsNoLongerNew', target: 'blocked' },
          after: {
            rivalHeld: {
              target: '#node.active.deciding.recordingNewerCluster',
              meta: { rule: 'S15' },
            },
          },
        },
      },
    },
    awaitingMissingMembers: {
      description:
        'Missing members may have data. Waits for the configured time, or until the cloud ' +
        'provider reports their machines gone (S2).',
      tags: ['waitsForOperator'],
      entry: 'recordMissingMembers',
      invoke: awaitMachinesGone,
      always: [
        { guard: 'missingMembersChanged', target: 'gatheringFacts', meta: { rule: 'S2' } },
        { guard: 'shutdownIsRecorded', target: 'gatheringFacts', meta: { rule: 'S29' } },
      ],
      after: { presumeLost },
    },
    awaitingOldMembers: {
      description: 'After a clean shutdown, gives the old members time to return (S29).',
      entry: 'recordMissingMembers',
      invoke: [
        awaitMachinesGone,
        {
          id: 'awaitSilence',
          src: 'awaitSilence',
          input: ({ context }) => awaitUnreachableRequest(context),
          onDone: {
            target: 'gatheringFacts',
            actions: ['recordSilence', 'decideIfDataIsChecked'],
            meta: { rule: 'S29' },
          },
          onError: onObserverError,
        },
      ],
      always: [
        { guard: 'shutdownIsNoLongerRecorded', target: 'gatheringFacts', meta: { rule: 'S29' } },
        { guard: 'missingMembersChanged', target: 'gatheringFacts', meta: { rule: 'S2' } },
      ],
      after: { presumeLost },
    },
  },
});
