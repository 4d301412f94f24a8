import type { Guard } from './guard.ts';

const continuity = 'src/cluster/backup-only/prove-continuity.ts';
const inChoice = (test: string) => ({
  file: 'test/unit/cluster/backup-only/choose-lineage.test.ts',
  test,
});
const inChart = (test: string) => ({
  file: 'test/unit/machines/backup-only/machine.test.ts',
  test,
});
const inLineages = (test: string) => ({
  file: 'test/unit/machines/backup/external-lineages.test.ts',
  test,
});

export const backupOnlyGuards: readonly Guard[] = [
  {
    id: 'S26-source-hash',
    rule: 'S26',
    guard: 'a new connection must have the hash of the last checkpoint',
    prevents: 'The changes of a replaced cluster are appended to the backup of the old one.',
    file: continuity,
    find: 'live.hash !== known.hash',
    without: 'false',
    caughtBy: inChoice('another hash'),
  },
  {
    id: 'S26-source-changes',
    rule: 'S26',
    guard: 'a new connection must have the stored changes after the last checkpoint',
    prevents: 'A restore mixes writes that were rolled back with those that replaced them.',
    file: continuity,
    find: ' && hash.point.mark === end.mark',
    without: '',
    caughtBy: inChoice('another last change'),
  },
  {
    id: 'S26-one-claim',
    rule: 'S26',
    guard: 'only the process that claims a handover continues its lineage',
    prevents: 'Two copies of e2d backup write the same lineage.',
    file: 'src/cluster/backup-only/handover.ts',
    find: 'if (isAlreadyExistsError(error)) return false;',
    without: 'if (isAlreadyExistsError(error)) return true;',
    caughtBy: inChoice('is the only one to continue a lineage'),
  },
  {
    id: 'S26-new-lineage-forgets',
    rule: 'S26',
    guard: 'a new lineage of e2d backup begins with its own snapshot',
    prevents: 'The changes of a restored cluster follow a snapshot from before the restore.',
    file: 'machines/backup-only/decisions.ts',
    find: "isNew ? [message('lineage.started')] : []",
    without: '[]',
    caughtBy: inChart('a new lineage does not continue the last snapshot'),
  },
  {
    id: 'S26-revision-in-one-lineage',
    rule: 'S26',
    guard: 'a revision never refers to an earlier lineage of e2d backup',
    prevents: 'A revision is answered with the data of the cluster that was replaced.',
    file: 'machines/backup/histories.ts',
    find: "point.kind !== 'revision' || external === undefined",
    without: 'true',
    caughtBy: inLineages('never answers a revision from an earlier lineage'),
  },
  {
    id: 'S2-external-store',
    rule: 'S2',
    guard: 'a node asks before it restores what e2d backup stored',
    prevents: 'A copy of a cluster starts while the original still runs.',
    file: 'machines/lifecycle/decide-restore.ts',
    find: '!facts.origin?.isExternal',
    without: 'true',
    caughtBy: inChart('a managed node does not restore what e2d backup stored'),
  },
  {
    id: 'S6-external-other-cluster',
    rule: 'S6',
    guard: 'e2d backup prunes only lineages with its own cluster ID or endpoints',
    prevents: 'The backups of another cluster in the same backup store are deleted.',
    file: 'machines/backup/retention.ts',
    find: 'one.clusterId === own.clusterId ||',
    without: 'true ||',
    caughtBy: inLineages('spares the lineage of another cluster'),
  },
  {
    id: 'S22-external-failover',
    rule: 'S22',
    guard: 'e2d backup does not fail over to an endpoint of another cluster',
    prevents: 'The real cluster loses its backup unnoticed.',
    file: 'src/cluster/backup-only/source-connection.ts',
    find: 'foreign.get(url) !== clusterId',
    without: 'true',
    caughtBy: {
      file: 'test/unit/cluster/backup-only/other-clusters.test.ts',
      test: 'S22: e2d backup reports an endpoint of another cluster, and never fails over to it',
    },
  },
  {
    id: 'S26-external-keys',
    rule: 'S26',
    guard: 'keys that e2d backup stored are written only to the cluster that had them',
    prevents: 'Values of another cluster, or of a discarded history, are written.',
    file: 'src/cluster/restore-keys/await-backup.ts',
    find: '!context.seeker.isLineageCertain',
    without: 'false',
    caughtBy: {
      file: 'test/unit/cluster/restore-keys/await-backup.test.ts',
      test: 'is refused for another cluster, or one that was replaced',
    },
  },
];
