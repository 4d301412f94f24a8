import type { Guard } from './guard.ts';

const inDecisions = (test: string) => ({
  file: 'test/unit/machines/unmanaged-restore/decisions.test.ts',
  test,
});

/** Guards of "e2d restore --unmanaged". */
export const unmanagedRestoreGuards: readonly Guard[] = [
  {
    id: 'S2-unmanaged-unidentified-peer',
    rule: 'S2',
    guard: 'a restored member also waits for an etcd that does not name its cluster',
    prevents: 'The restored cluster starts while the old one, which has another CA, still serves.',
    file: 'machines/unmanaged-restore/answers.ts',
    find: "answer.kind !== 'none' &&",
    without: "answer.kind === 'etcd' &&",
    caughtBy: inDecisions('a member waits for every etcd'),
  },
  {
    id: 'S2-unmanaged-silent-quorum',
    rule: 'S2',
    guard: 'old members that do not answer need the lineage if they could form a quorum',
    prevents: '--yes restores a second cluster while the first is only cut off.',
    file: 'machines/unmanaged-restore/answers.ts',
    find: "if (answer.kind !== 'etcd') return true;",
    without: "if (answer.kind !== 'etcd') return false;",
    caughtBy: inDecisions('the old members that could form a quorum'),
  },
  {
    id: 'S2-unmanaged-own-lineage',
    rule: 'S2',
    guard: "only the restore point's own lineage gives up old members that could form a quorum",
    prevents: 'A script passes the lineage that status shows, and starts a second cluster.',
    file: 'machines/unmanaged-restore/answers.ts',
    find: 'flags.lineage === restore.lineage',
    without: 'flags.lineage !== null',
    caughtBy: inDecisions('--yes gives up a possible quorum'),
  },
  {
    id: 'S2-unmanaged-wiped-members',
    rule: 'S2',
    guard: "a running cluster decides the members only if it has the backup's keys",
    prevents: 'Each wiped kubeadm node is restored as a cluster of its own.',
    file: 'machines/unmanaged-restore/members.ts',
    find: 'local.hasBackupKeys === true && local.isRunning',
    without: 'local.isRunning',
    caughtBy: inDecisions('a wiped node with the old cluster ID'),
  },
];
