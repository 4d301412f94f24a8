import { clusterQueryOf } from '../node/identities.ts';
import { onObserverError, withField } from '../runtime/params.ts';
import type { MemberContext } from './context.ts';
import { memberSetup } from './setup.ts';

/** Asks the other nodes whether another cluster has replaced this one, until this one serves. */
const askForSuccessor = {
  id: 'surveySuccessor',
  src: 'surveySuccessor',
  input: ({ context }: { readonly context: MemberContext }) => clusterQueryOf(context),
  onError: onObserverError,
} as const;

/** etcd must stop, because the new cluster would lack any write that it acknowledges. */
const whenReplaced = {
  guard: withField('clusterWasReplaced', 'answer'),
  target: '#member.inactive',
  actions: withField('send cluster.replaced', 'answer'),
  meta: { rule: 'S15' },
} as const;

/** An operator may have requested different settings because etcd fails to start here. */
const whenSettingsRequested = {
  actions: withField('send cluster.answered', 'answer'),
  meta: { rule: 'S25' },
} as const;

/** An interrupted restore has split the cluster, so this node returns to the others. */
const whenNeededBack = {
  guard: 'oldClusterNeedsUs',
  target: '#member.inactive',
  actions: 'send restore.incomplete',
  meta: { rule: 'S18' },
} as const;

/** If a member has two disks, the older one must not become part of a quorum. */
const whenSecondDisk = {
  guard: 'memberHasSecondDisk',
  target: '#member.inactive',
  actions: 'send disk.duplicated',
  meta: { rule: 'S22' },
} as const;

export const quorumRegion = memberSetup.createStateConfig({
  description: 'Tracks quorum with linearizable reads through this node’s etcd.',
  initial: 'unknown',
  states: {
    unknown: {
      description: 'Quorum is not known yet. Asks whether the cluster was replaced (S15).',
      invoke: askForSuccessor,
      on: { 'cluster.surveyed': [whenReplaced, whenSettingsRequested] },
      always: [
        { guard: 'quorumIsHeld', target: 'held' },
        { guard: 'quorumIsLost', target: 'lost' },
        whenNeededBack,
        whenSecondDisk,
      ],
    },
    held: {
      description: 'A linearizable read succeeded.',
      always: [
        { guard: 'etcdIsNotProbed', target: 'unknown' },
        { guard: 'quorumIsLost', target: 'lost' },
      ],
    },
    lost: {
      description: 'Linearizable reads fail. e2d changes nothing until they succeed again (S10).',
      tags: ['danger'],
      invoke: askForSuccessor,
      on: {
        'cluster.surveyed': [
          whenReplaced,
          {
            guard: withField('answerIsRebuilt', 'answer'),
            target: '#member.inactive',
            actions: withField('send cluster.rebuilt', 'answer'),
            meta: { rule: 'S15' },
          },
          {
            guard: withField('clusterHasOldAddress', 'answer'),
            target: '#member.inactive',
            actions: withField('send address.outdated', 'answer'),
            meta: { rule: 'S22' },
          },
          whenSettingsRequested,
        ],
      },
      always: [
        { guard: 'etcdIsNotProbed', target: 'unknown' },
        { guard: 'quorumIsHeld', target: 'held' },
        whenNeededBack,
        whenSecondDisk,
      ],
    },
  },
});
