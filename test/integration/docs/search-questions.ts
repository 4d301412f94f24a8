export interface Question {
  readonly text: string;
  readonly source: string;
  /** The pages under docs/ that answer the question. Any one of them counts. */
  readonly pages: readonly string[];
}

/**
 * Each text is quoted from the title or thread of a public report, with its typing errors. The
 * texts were chosen without reading the manual, so do not reword them to suit the search. The
 * pages are model-labelled.
 */
export const questions: readonly Question[] = [
  {
    text: 'Is snapshot the only way to recover when lost quorum ?',
    source: 'https://github.com/etcd-io/etcd/issues/13765',
    pages: ['runbooks/quorum-is-lost-permanently.md', 'runbooks/quorum-is-lost.md'],
  },
  {
    text: 'How i can increase limit for etcd or how to compress DB?',
    source: 'https://github.com/autobase-tech/autobase/issues/528',
    pages: ['runbooks/the-database-is-full.md', 'operations/defragmentation.md'],
  },
  {
    text: 'Etcd size sometimes starts growing and grows until "mvcc: database space exceeded"',
    source: 'https://github.com/etcd-io/etcd/issues/8009',
    pages: ['runbooks/the-database-is-full.md', 'operations/usage.md'],
  },
  {
    text: 'certificates expiired how do i update ?',
    source: 'https://github.com/kubernetes-retired/etcdadm/issues/379',
    pages: ['security/certificates.md', 'runbooks/expired-ca.md'],
  },
  {
    text: 'etcd / k8s-aggregator CA rotation',
    source: 'https://github.com/siderolabs/talos/issues/8808',
    pages: ['security/ca-rotation.md'],
  },
  {
    text: 'etcd fails to start after power failure',
    source: 'https://github.com/etcd-io/etcd/issues/16596',
    pages: ['runbooks/data-is-damaged.md', 'runbooks/etcd-keeps-crashing.md'],
  },
  {
    text: 'data corruption detected, unable to start etcd member',
    source: 'https://github.com/etcd-io/etcd/issues/18881',
    pages: ['runbooks/data-is-damaged.md', 'runbooks/members-have-different-data.md'],
  },
  {
    text: 'etcd cluster change leader frequently',
    source: 'https://github.com/etcd-io/etcd/issues/6980',
    pages: ['runbooks/elections-are-frequent.md'],
  },
  {
    text: 'Support encryption of backup',
    source: 'https://github.com/coreos/etcd-operator/issues/1308',
    pages: ['backup/encryption.md'],
  },
  {
    text: 'Instead of AWS S3, can I use MinIO ?',
    source: 'https://github.com/giantswarm/etcd-backup/issues/42',
    pages: ['backup/stores.md'],
  },
  {
    text: 'adding and removing nodes from an etcd cluster',
    source: 'https://github.com/openshift/openshift-ansible/issues/1772',
    pages: ['operations/resize.md'],
  },
  {
    text: 'Is it possible to restart the etcd instances one by one',
    source: 'https://github.com/kubernetes-sigs/kubespray/issues/11645',
    pages: ['operations/maintenance.md'],
  },
  {
    text: 'Monitor etcd on prometheus',
    source: 'https://github.com/arch-anes/self-hosted-services/issues/490',
    pages: ['operations/monitoring.md'],
  },
  {
    text: 'Is there a way to restore an entire key range to an earlier version',
    source: 'https://github.com/etcd-io/etcd/issues/13328',
    pages: ['restore/undo.md', 'runbooks/a-key-was-deleted.md'],
  },
  {
    text: 'how to rollback data to earlier time?',
    source: 'https://github.com/etcd-io/etcd/issues/6489',
    pages: ['restore/README.md', 'runbooks/bad-data-was-written.md'],
  },
  {
    text: '"has already been bootstrapped" when re-provisioning one of the machines',
    source: 'https://github.com/etcd-io/etcd/issues/5422',
    pages: ['runbooks/a-disk-is-lost.md'],
  },
  {
    text: 'request cluster ID mismatch (got 81a36b1dcb21d06f want 1e104cfab6443ed5)',
    source: 'https://github.com/etcd-io/etcd/issues/13462',
    pages: [
      'runbooks/old-members-return-after-a-recovery.md',
      'runbooks/old-machines-return-after-a-restore.md',
      'runbooks/two-clusters-share-a-service.md',
    ],
  },
  {
    text: 'Is there any process to restore a backup previously made with etcdctl snpashot save file.db ?',
    source: 'https://github.com/bitnami/charts/issues/1047',
    pages: ['restore/offline.md', 'restore/README.md'],
  },
  {
    text: 'Cleanup old etcd Backups',
    source: 'https://github.com/kubermatic/kubeone/issues/25',
    pages: ['backup/snapshots.md'],
  },
  {
    text: 'move our etcd cluster wholesale to a new set of servers',
    source: 'https://github.com/openshift/openshift-ansible/issues/1772',
    pages: ['operations/resize.md', 'operations/shutdown.md'],
  },
];
