import type { Guard } from './guard.ts';

const inComparison = (test: string) => ({
  file: 'test/unit/cluster/membership/compare-members.test.ts',
  test,
});

const inTrust = (test: string) => ({
  file: 'test/unit/cluster/local-member/trusted-data.test.ts',
  test,
});

export const hashingGuards: readonly Guard[] = [
  {
    id: 'S38-trusts-only-closed-data',
    rule: 'S38',
    guard: 'the initial corruption check is skipped only if etcd finished its shutdown',
    prevents: 'A member that was killed serves its data without a comparison.',
    file: 'src/adapters/etcd/process/running-etcd.ts',
    find: ' && closedItsData(tail)',
    without: '',
    caughtBy: inTrust('data is not trusted if'),
  },
  {
    id: 'S38-trusts-only-undisputed-data',
    rule: 'S38',
    guard: 'the initial corruption check is skipped only if the data was not in doubt',
    prevents: 'An orderly restart ends the comparison of a member whose data differs.',
    file: 'src/cluster/local-member/effects.ts',
    find: 'isTrusted: isDataTrusted(resources)',
    without: 'isTrusted: true',
    caughtBy: inTrust('data is not trusted if'),
  },
  {
    id: 'S38-trusts-only-unchanged-files',
    rule: 'S38',
    guard: 'the initial corruption check is skipped only if the files are unchanged',
    prevents: 'A database that was replaced or edited is served without a comparison.',
    file: 'src/adapters/etcd/data-dir/trusted-data.ts',
    find: 'record.fingerprint === (await dataFingerprint(dataDir))',
    without: 'true',
    caughtBy: inTrust('after a change of its files'),
  },
  {
    id: 'S2-copy-between-comparisons',
    rule: 'S2',
    guard: 'during a dispute, each probe asks the missing members whether they copied the leader',
    prevents: 'A damaged leader and its restarted copy outvote the intact member.',
    file: 'src/cluster/local-member/data-verdict.ts',
    find: 'awaited.map(noteIfCopy)',
    without: '[]',
    caughtBy: {
      file: 'test/unit/cluster/local-member/data-verdict.test.ts',
      test: 'restarts between two comparisons',
    },
  },
  {
    id: 'S36-one-member-at-a-time',
    rule: 'S36',
    guard: 'a check for corruption hashes one member at a time',
    prevents: 'All members pause their writes at once.',
    file: 'src/cluster/membership/compare-data.ts',
    find: 'for (const member of due) await ask(member);',
    without: 'await Promise.all(due.map(ask));',
    caughtBy: inComparison('hashes one member at a time'),
  },
  {
    id: 'S36-says-so',
    rule: 'S36',
    guard: 'a check for corruption says that it may pause writes',
    prevents: 'An operator cannot tell why writes were slow.',
    file: 'src/cluster/membership/compare-data.ts',
    find: 'deps.onHashing(notice);',
    without: '',
    caughtBy: inComparison('hashes one member at a time'),
  },
  {
    id: 'S2-shared-comparison-agrees',
    rule: 'S2',
    guard: 'a node confirms the data of others only if all members have the same',
    prevents: 'A member with different data keeps serving.',
    file: 'src/cluster/local-member/comparison-queue.ts',
    find: 'if (areSame) await',
    without: 'await',
    caughtBy: {
      file: 'test/unit/cluster/local-member/comparison-queue.test.ts',
      test: 'every node compares for itself',
    },
  },
  {
    id: 'S2-shared-comparison-is-fresh',
    rule: 'S2',
    guard: 'a comparison confirms only the requests that were made before it',
    prevents: 'A member that was damaged in a restart is never compared.',
    file: 'src/cluster/local-member/comparison-queue.ts',
    find: 'conditions: [{ key, leaseId }]',
    without: 'conditions: []',
    caughtBy: {
      file: 'test/unit/cluster/local-member/comparison-queue.test.ts',
      test: 'a request made during a comparison',
    },
  },
  {
    id: 'S36-hashing-keeps-its-delay',
    rule: 'S36',
    guard: 'a failed probe of a large database does not bring the next comparison forward',
    prevents: 'The nodes keep restarting each other’s comparisons, which pause writes.',
    file: 'src/cluster/local-member/data-verdict.ts',
    find: 'if (!mayBeHashing) [dueMs',
    without: '[dueMs',
    caughtBy: {
      file: 'test/unit/cluster/local-member/data-verdict.test.ts',
      test: 'the hashing of another node',
    },
  },
  {
    id: 'S36-read-only-endpoint',
    rule: 'S36',
    guard: 'a read-only endpoint refuses to hash',
    prevents: 'An observing e2d or e2d backup stalls the writes of the cluster that it watches.',
    file: 'src/adapters/etcd/client/read-only-endpoint.ts',
    find: 'hashKv: false',
    without: 'hashKv: true',
    caughtBy: {
      file: 'test/unit/adapters/etcd/client/read-only-endpoint.test.ts',
      test: 'reaches etcd only if it is read-only',
    },
  },
];
