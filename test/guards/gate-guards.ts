import type { Guard } from './guard.ts';

/** What strangers, old packets and old facts cannot do. */
export const gateGuards: readonly Guard[] = [
  {
    id: 'S11-hearsay',
    rule: 'S11',
    guard: 'nobody is new or back in gossip before it has answered a question of today',
    prevents: 'A dead member that is never replaced, because its old packets are sent again.',
    file: 'src/gossip/membership.ts',
    find: '!hasAnswered && !isKnownThere',
    without: 'false',
    caughtBy: {
      file: 'test/unit/gossip/trust.test.ts',
      test: 'bring back no node that is gone, however often',
    },
  },
  {
    id: 'S22-proven-users',
    rule: 'S22',
    guard: 'whom e2d asks as is believed of the member’s own server alone',
    prevents: 'A user who makes himself root by naming himself as the e2d of a member.',
    file: 'src/etcd/users/claim.ts',
    find: 'proof !== undefined && isSigned(textOf(claim), proof, serverKey)',
    without: 'true',
    caughtBy: {
      file: 'test/unit/etcd/users/e2d-users.test.ts',
      test: 'nobody is believed to be the e2d of a member but by the word of its server',
    },
  },
  {
    id: 'S24-silent-members',
    rule: 'S24',
    guard: 'who answers is looked at also while etcd gives no list of its members',
    prevents: 'Dead members that are shown as healthy for as long as quorum is lost.',
    file: 'machines/member/observations.ts',
    find: 'members: known, statuses, progress: null',
    without: 'members: known, statuses: observation?.statuses ?? {}, progress: null',
    caughtBy: {
      file: 'test/unit/node/reports/status-age.test.ts',
      test: 'S24: members that died with the quorum are not shown as healthy any more',
    },
  },
  {
    id: 'S24-out-of-sight',
    rule: 'S24',
    guard: 'what was seen of the cluster is forgotten where nobody watches it',
    prevents: 'Decisions and answers on a look that is hours old.',
    file: 'machines/member/machine.ts',
    find: "exit: 'clearObservations',",
    without: '',
    caughtBy: {
      file: 'test/unit/node/reports/status-age.test.ts',
      test: 'S24: nothing is known of members once nobody watches them',
    },
  },
];
