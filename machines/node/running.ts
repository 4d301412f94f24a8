import { supervise, withData, withError, withField } from '../runtime/params.ts';
import { whileRunning } from './children.ts';
import { stepDownRequest } from './other-clusters.ts';
import { nodeSetup } from './setup.ts';

const beginRestore = [
  'makeDecision',
  { type: 'recordPath', params: 'restore-from-snapshot' },
] as const;

export const running = nodeSetup.createStateConfig({
  description: 'Runs etcd as a member, and performs the background duties.',
  invoke: (Object.keys(whileRunning) as (keyof typeof whileRunning)[]).map((name) =>
    supervise(name),
  ),
  exit: 'forgetAnswer',
  always: { guard: 'clusterWasTakenOver', target: 'stoppingStaleEtcd', meta: { rule: 'S29' } },
  on: {
    'etcd.probed': {
      guard: { type: 'placeIsKnown', params: ({ event }) => event.probe.place },
      actions: { type: 'recordPlace', params: ({ event }) => event.probe.place },
    },
    'member.ended': {
      target: 'deciding',
      actions: ['keepEtcd', 'forgetClusterAndStore'],
      meta: { rule: 'S1' },
    },
    'cluster.rebuilt': {
      target: 'deciding',
      actions: [withData('recordAnswer'), 'keepEtcd'],
      meta: { rule: 'S15' },
    },
    'cluster.replaced': {
      target: 'stoppingStaleEtcd',
      actions: [withData('recordAnswer'), withData('recordSuccessor')],
      meta: { rule: 'S15' },
    },
    'disk.duplicated': { target: 'stoppingStaleEtcd', meta: { rule: 'S22' } },
    'address.outdated': {
      target: 'registeringAddress',
      actions: [withData('recordAnswer'), 'keepEtcd'],
      meta: { rule: 'S22' },
    },
    'restore.incomplete': { target: 'undoingRestore', meta: { rule: 'S18' } },
    'restore.joined': {
      target: 'restoringFromSnapshot',
      actions: beginRestore,
      meta: { rule: 'S2' },
    },
    'restore.commanded': {
      target: 'restoringFromSnapshot',
      actions: [withData('acceptRequest'), 'startRequestDeadline', ...beginRestore],
      meta: { rule: 'S2' },
    },
    'operator.restore.requested': {
      guard: withField('requestIsAllowed', 'order'),
      target: 'restoringFromSnapshot',
      actions: [withField('acceptRequest', 'order'), 'startRequestDeadline', ...beginRestore],
      meta: { rule: 'S2' },
    },
    // Only here does the node know which data its etcd runs on, and which other members serve.
    'operator.stop.requested': [
      {
        guard: 'stopMustRegister',
        target: '#node.stopping',
        actions: 'send registration.interrupted',
        meta: { rule: 'S30' },
      },
      {
        guard: 'stopEndsQuorum',
        target: '#node.stopping',
        actions: 'send quorum.ending',
        meta: { rule: 'S6' },
      },
    ],
  },
});

/**
 * Stops the etcd of a replaced cluster, so that it accepts no writes that the new cluster would
 * lack. If a member has two disks, etcd is killed at once, before the two can elect each other. The
 * data is kept for now (S3).
 */
export const stoppingStaleEtcd = nodeSetup.createStateConfig({
  description: 'Stops etcd: the cluster was replaced (S15), or a member has two disks (S22).',
  invoke: {
    id: 'endReplacedEtcd',
    src: 'stopEtcd',
    input: ({ context }) => stepDownRequest(context),
    onDone: { target: '#node.active.deciding', actions: 'forgetEtcd', meta: { rule: 'S15' } },
    onError: {
      target: '#node.active.deciding',
      actions: [withError('recordError'), 'keepEtcd'],
      meta: { rule: 'S15' },
    },
  },
});
