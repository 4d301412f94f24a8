import { snapshotBeforeChange } from '../node/backup-requests.ts';
import {
  fetchRequest,
  renewalRequest,
  rotationRequest,
  storageRequest,
  turnRequest,
  yieldRequest,
} from '../node/certificate-requests.ts';
import { faultOf, nodeSetup, onObserverBroken } from '../runtime/chart-setup.ts';

/**
 * The region for certificates: those that run out are renewed in time. etcd reads its own
 * certificates anew at every handshake, but the authorities that it trusts, its settings and its
 * version are those of its start. So a change of them costs a restart: one member of the cluster
 * after the other (S14).
 */
export const certificates = nodeSetup.createStateConfig({
  description:
    'Renews this node’s certificates, and restarts etcd for other authorities or settings.',
  initial: 'resuming',
  invoke: {
    id: 'observeCertificates',
    src: 'observeCertificates',
    input: null,
    onError: onObserverBroken,
  },
  on: {
    'certificates.read': {
      actions: { type: 'takeCertificates', params: ({ event }) => event.reading },
    },
  },
  states: {
    resuming: {
      description:
        'Did etcd end in the middle of its turn? The next member waits for the end of that.',
      always: [
        { guard: 'turnIsUsed', target: 'restarting', meta: { rule: 'S14' } },
        { target: 'watching' },
      ],
    },
    watching: {
      description: 'Nothing is due, or there are no certificates.',
      entry: 'forgetTurn',
      always: [
        { guard: 'rotationHasWork', target: 'rotating', meta: { rule: 'S14' } },
        { guard: 'renewalIsDue', target: 'renewing', meta: { rule: 'S18' } },
        { guard: 'etcdIsToBeFetched', target: 'fetching', meta: { rule: 'S23' } },
        { guard: 'upgradeIsUnsecured', target: 'securing', meta: { rule: 'S6' } },
        { guard: 'storageIsToBeLowered', target: 'lowering', meta: { rule: 'S23' } },
        { guard: 'restartIsDue', target: 'asking', meta: { rule: 'S14' } },
        { guard: 'etcdMayBeCutOff', target: 'cutOff', meta: { rule: 'S14' } },
      ],
    },
    cutOff: {
      description:
        'etcd has no quorum, and trusts others than its files name: nobody can grant it a turn.',
      tags: ['danger'],
      always: { guard: 'etcdIsNotCutOff', target: 'watching' },
      after: {
        cutOffPause: { target: 'restarting', actions: 'takeOwnTurn', meta: { rule: 'S14' } },
      },
    },
    renewing: {
      description: 'Has the authority sign the same keys anew; etcd takes them up by itself.',
      invoke: {
        id: 'renewCertificates',
        src: 'renewCertificates',
        input: ({ context }) => renewalRequest(context),
        onDone: { target: 'watching', actions: 'noteRenewed' },
        onError: {
          target: 'obstructed',
          actions: { type: 'takeCertificateFault', params: ({ event }) => faultOf(event.error) },
        },
      },
    },
    rotating: {
      description: 'The authority of the cluster is changed: this node’s files follow.',
      invoke: {
        id: 'followRotation',
        src: 'followRotation',
        input: ({ context }) => rotationRequest(context),
        onDone: { target: 'watching', actions: 'noteRotated' },
        onError: {
          target: 'obstructed',
          actions: {
            type: 'takeCertificateFault',
            params: ({ event }) => ({ ...faultOf(event.error), work: 'rotation' as const }),
          },
        },
      },
    },
    obstructed: {
      description: 'A file or the authority is in the way; somebody may be putting it right.',
      tags: ['danger'],
      on: {
        'certificates.read': {
          target: 'watching',
          actions: { type: 'takeCertificates', params: ({ event }) => event.reading },
        },
      },
      always: [
        { guard: 'storageIsToBeLowered', target: 'lowering', meta: { rule: 'S23' } },
        { guard: 'restartIsDue', target: 'asking', meta: { rule: 'S14' } },
        { guard: 'etcdMayBeCutOff', target: 'cutOff', meta: { rule: 'S14' } },
      ],
      after: { obstructionRetry: { target: 'watching' } },
    },
    fetching: {
      description: 'Another version of etcd is ordered: every member gets it before one restarts.',
      invoke: {
        id: 'fetchEtcd',
        src: 'fetchEtcd',
        input: ({ context }) => fetchRequest(context),
        onDone: {
          target: 'watching',
          actions: { type: 'noteEtcdFetched', params: ({ event }) => event.output },
        },
        onError: {
          target: 'pausing',
          actions: {
            type: 'takeCertificateFault',
            params: ({ event }) => ({ ...faultOf(event.error), work: 'order' as const }),
          },
        },
      },
    },
    securing: {
      description: 'A snapshot before the first member gets another version of etcd.',
      invoke: {
        id: 'secureBeforeUpgrade',
        src: 'takeSnapshot',
        input: ({ context }) => snapshotBeforeChange(context),
        onDone: {
          target: 'watching',
          actions: [
            { type: 'takeSnapshotTaken', params: ({ event }) => event.output },
            'noteUpgradeSecured',
          ],
        },
        onError: {
          target: 'pausing',
          actions: { type: 'takeSnapshotFault', params: ({ event }) => faultOf(event.error) },
          meta: { rule: 'S19' },
        },
      },
    },
    lowering: {
      description: 'etcd takes its data to an earlier version, whose programs can then go on.',
      // Otherwise it would begin that way again after it was called off.
      always: { guard: 'noEarlierVersionIsOrdered', target: 'watching' },
      invoke: {
        id: 'lowerStorage',
        src: 'lowerStorage',
        input: ({ context }) => storageRequest(context),
        onDone: { target: 'asking', actions: 'noteStorageLowered' },
        onError: {
          target: 'pausing',
          actions: {
            type: 'takeCertificateFault',
            params: ({ event }) => ({ ...faultOf(event.error), work: 'order' as const }),
          },
        },
      },
    },
    asking: {
      description: 'Asks the cluster for its turn to restart etcd, under the lock on membership.',
      invoke: {
        id: 'takeTurn',
        src: 'takeTurn',
        input: ({ context }) => turnRequest(context),
        onDone: [
          {
            guard: { type: 'turnIsGranted', params: ({ event }) => event.output },
            target: 'restarting',
            actions: { type: 'takeTurn', params: ({ event }) => event.output },
            meta: { rule: 'S14' },
          },
          {
            target: 'pausing',
            actions: { type: 'takeTurn', params: ({ event }) => event.output },
            meta: { rule: 'S14' },
          },
        ],
        onError: {
          target: 'pausing',
          actions: { type: 'takeCertificateFault', params: ({ event }) => faultOf(event.error) },
        },
      },
    },
    restarting: {
      description: 'It is this node’s turn: etcd hands over, ends and starts, and serves again.',
      always: [
        { guard: 'turnIsDropped', target: 'pausing' },
        { guard: 'ownTurnIsUsed', target: 'watching' },
        { guard: 'newVersionHasServed', target: 'proving', meta: { rule: 'S23' } },
        { guard: 'turnHasServed', target: 'yielding', meta: { rule: 'S14' } },
      ],
      after: { turnDeadline: { target: 'pausing' } },
    },
    proving: {
      description: 'Another version of etcd serves: the next member waits to see that it goes on.',
      always: [
        { guard: 'turnHasNotServed', target: 'restarting' },
        { guard: 'nobodyIsNext', target: 'yielding' },
      ],
      after: { trial: { target: 'yielding' } },
    },
    yielding: {
      description: 'The next node may have its turn.',
      invoke: {
        id: 'yieldTurn',
        src: 'yieldTurn',
        input: ({ context }) => yieldRequest(context),
        onDone: { target: 'watching' },
        onError: {
          target: 'pausing',
          actions: { type: 'takeCertificateFault', params: ({ event }) => faultOf(event.error) },
        },
      },
    },
    pausing: {
      description: 'Another node has its turn, a rule forbids it for now, or it failed.',
      after: { certificateRetry: { target: 'watching' } },
    },
  },
});
