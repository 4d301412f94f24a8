import type { Guard } from './guard.ts';

/** Guards against untrusted senders, replayed packets and stale observations. */
export const gateGuards: readonly Guard[] = [
  {
    id: 'S11-hearsay',
    rule: 'S11',
    guard: 'a node joins or returns to gossip only after it answers a fresh probe',
    prevents: 'A dead member is never replaced, because its old packets are replayed.',
    file: 'src/adapters/gossip/membership.ts',
    find: '!hasAnswered && !isKnownThere',
    without: 'false',
    caughtBy: {
      file: 'test/unit/adapters/gossip/trust.heavy.test.ts',
      test: 'bring back no node that is gone, however often',
    },
  },
  {
    id: 'S22-command-cluster',
    rule: 'S22',
    guard: 'a command checks the cluster ID before it sends a request to etcd',
    prevents: 'A command writes to another cluster that answers at the node’s address.',
    file: 'src/adapters/etcd/client/connection.ts',
    find: 'if (found !== expected) throw',
    without: 'if (found === undefined) throw',
    caughtBy: {
      file: 'test/unit/adapters/etcd/client/cluster-check.test.ts',
      test: 'S22: a write is sent only to the expected cluster',
    },
  },
  {
    id: 'S31-replaced-key',
    rule: 'S31',
    guard: 'a replaced CA key is kept under a dated name',
    prevents: 'Backups that were encrypted with the CA key can never be read again.',
    file: 'src/adapters/x509/replaced-keys.ts',
    find: 'if (keys.length === 0) return [];',
    without: 'if (keys.length >= 0) return [];',
    caughtBy: {
      file: 'test/unit/cli/pki/pki.heavy.test.ts',
      test: 'every replaced CA key is kept under a dated name',
    },
  },
  {
    id: 'S22-proven-users',
    rule: 'S22',
    guard: 'a claim to be a member’s e2d must be signed with that member’s server key',
    prevents: 'A user gains the root role by claiming to be the e2d of a member.',
    file: 'src/adapters/etcd/users/e2d-users.ts',
    find: 'proof !== undefined && isSigned(textOf(claim), proof, serverKey)',
    without: 'true',
    caughtBy: {
      file: 'test/unit/adapters/etcd/users/e2d-users.test.ts',
      test: 'a user counts as the e2d of a member only if its server confirms it',
    },
  },
  {
    id: 'S24-silent-members',
    rule: 'S24',
    guard: 'members are probed even while etcd returns no member list',
    prevents: 'Dead members are shown as healthy for as long as quorum is lost.',
    file: 'machines/local-member/observations.ts',
    find: 'members: known, statuses, progress: null',
    without: 'members: known, statuses: observation?.statuses ?? {}, progress: null',
    caughtBy: {
      file: 'test/unit/node/reports/status-age.test.ts',
      test: 'S24: members that died with the quorum are not shown as healthy any more',
    },
  },
  {
    id: 'S24-timeout-is-no-loss',
    rule: 'S24',
    guard: 'a failed check is reported as unknown',
    prevents: 'Status reports lost quorum about a cluster that serves.',
    file: 'src/node/reports/verdicts.ts',
    find: "awaitsAbsentMajority(context) ? 'lost' : failed;",
    without: "awaitsAbsentMajority(context) ? 'lost' : 'lost';",
    caughtBy: {
      file: 'test/unit/node/reports/verdicts.test.ts',
      test: 'S24: a cluster is not recovered because the TLS handshake with it fails',
    },
  },
  {
    id: 'S24-out-of-sight',
    rule: 'S24',
    guard: 'observations of the cluster are cleared when monitoring stops',
    prevents: 'Decisions and status reports rely on observations that are hours old.',
    file: 'machines/local-member/machine.ts',
    find: "exit: 'clearObservations',",
    without: '',
    caughtBy: {
      file: 'test/unit/node/reports/status-age.test.ts',
      test: 'S24: members are reported as unknown once they are no longer probed',
    },
  },
];
