import type { Guard } from './guard.ts';

const file = 'machines/membership/size.ts';
const caughtBy = (test: string) => ({
  file: 'test/unit/machines/membership/size.test.ts',
  test,
});

/** Guards for resizing a cluster. */
export const sizeGuards: readonly Guard[] = [
  {
    id: 'S25-ordered-only',
    rule: 'S25',
    guard: 'members leave only while the cluster exceeds its desired size',
    prevents: 'A healthy member is removed without a request.',
    file,
    find: 'if (wantedSize !== undefined && members.length > wantedSize) {',
    without: 'if (wantedSize !== undefined) {',
    caughtBy: caughtBy('is none while the cluster does not exceed its desired size'),
  },
  {
    id: 'S25-progress-is-seen',
    rule: 'S25',
    guard: 'a healthy member leaves only if the progress of all other voters is known',
    prevents: 'A healthy member is removed just after another one has failed.',
    file,
    find: 'raft !== null && followsLeader(id, raft)',
    without: 'raft === null || followsLeader(id, raft)',
    caughtBy: {
      file: 'test/unit/cluster/membership/change-membership.test.ts',
      test: 'S25: a healthy member stays while the progress of another one is unknown',
    },
  },
  {
    id: 'S22-size-of-the-cluster',
    rule: 'S22',
    guard: 'a new node joins only a cluster that has had its configured size',
    prevents: 'A node joins the wrong cluster.',
    file: 'machines/lifecycle/decide.ts',
    find: 'askForOtherSize(facts, answer) ??',
    without: '',
    caughtBy: {
      file: 'test/unit/machines/lifecycle/decide.test.ts',
      test: 'the reachable cluster never had the size that this new node expects',
    },
  },
  {
    id: 'S2-copy-of-a-smaller-cluster',
    rule: 'S2',
    guard: 'an older copy counts the voters that its machine remembers',
    prevents: 'A copy from before the cluster grew serves alone.',
    file: 'machines/lifecycle/older-copy.ts',
    find: 'Math.max(identity.requiredSize, votersThen)',
    without: 'identity.requiredSize',
    caughtBy: {
      file: 'test/unit/machines/lifecycle/decide.test.ts',
      test: 'a lone copy from before the cluster grew, with its old state directory',
    },
  },
  {
    id: 'S25-ill-first',
    rule: 'S25',
    guard: 'a healthy member leaves only while all others are healthy',
    prevents: 'The cluster keeps its dead members and removes healthy ones.',
    file,
    find: 'if (next.id !== member.id) {',
    without: 'if (false) {',
    caughtBy: caughtBy('stays while another member must leave first'),
  },
  {
    id: 'S25-kept-members',
    rule: 'S25',
    guard: 'a resize never removes a member that the operator keeps',
    prevents: 'Kubernetes deletes the pods of members, and the cluster loses quorum.',
    file,
    find: '!isKept(member, facts)',
    without: 'member',
    caughtBy: caughtBy('is not one that the operator keeps, even if it is unhealthy'),
  },
  {
    id: 'S25-not-the-leader',
    rule: 'S25',
    guard: 'the leader is never chosen to leave',
    prevents: 'A removal interrupts all writes.',
    file,
    find: 'leaderId !== undefined && id !== leaderId',
    without: 'leaderId !== undefined',
    caughtBy: caughtBy('is never the leader'),
  },
  {
    id: 'S27-join-before-removal',
    rule: 'S27',
    guard: 'a healthy member is removed for a replacement only if a node can then join',
    prevents: 'A healthy cluster loses a member, and no node can take its place.',
    file: 'src/cluster/membership/change-membership.ts',
    find: 'if (member === undefined) return checked;',
    without: 'if (member === undefined || member.id !== "") return checked;',
    caughtBy: {
      file: 'test/unit/cluster/membership/change-membership.test.ts',
      test: 'S27: is refused if a join is known to fail',
    },
  },
  {
    id: 'S25-health-after-join-check',
    rule: 'S25',
    guard: 'the members are observed again after the check that a node can join',
    prevents: 'A healthy member is removed although another one has failed meanwhile.',
    file: 'src/cluster/membership/change-membership.ts',
    find: 'refusal === null ? checkChange(change, work)',
    without: 'refusal === null ? checked',
    caughtBy: {
      file: 'test/unit/cluster/membership/change-membership.test.ts',
      test: 'S25: is refused if another member fails during the check of the join',
    },
  },
];
