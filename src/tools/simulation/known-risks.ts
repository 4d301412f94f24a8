/**
 * The bad outcomes that a run may have and still pass. Each is a row of
 * docs/reference/known-risks.md, or a known defect in docs/limits.md. A cell has these words.
 */
export const knownRiskRows = {
  'confirmed-loss': 'You confirm a restore or recovery',
  'all-rolled-back': 'All machines are reverted to an older image',
  'mount-hid-data': 'A node first starts before its data disk is mounted',
  'disk-rolled-back': 'One disk is reverted',
  'damaged-segment': 'A change log segment is deleted or damaged',
  'uncontradicted-damage': "A member's value is damaged, and the backup has nothing",
  'followed-damage': 'The member that the backup follows is damaged',
  'damage-like-rollback': "A write since etcd's last compaction is damaged",
  'rollback-like-damage': 'No other member can be asked after a revert',
  'wrong-clocks': 'Several clocks are wrong',
  'old-majority-returned': 'The old majority returns',
  'old-majority-isolated': 'The old majority has quorum',
  'recovered-twice': 'You run `e2d recover` on two nodes',
  'looks-like-first-start': 'There is no backup store and no `--cluster-exists`',
  'unnoticed-copy': 'A cluster is lost before it has noticed a copy',
  'joined-unrelated-cluster': 'An unrelated cluster reaches the gossip',
  'majority-lost': 'A majority of disks is lost',
  'restore-waits': 'All disks are lost, and an identity file is lost',
  'standby-with-old-data': 'A spare still has the data of a removed member',
  'partly-switched-to-tls': 'All disks are lost when only some nodes have switched to TLS',
  'node-gone': 'A machine or its e2d is permanently gone',
  'missed-ca-rotation': 'A node was not a member during a CA rotation',
  'voter-failed-during-removal': 'Another voter fails just after e2d has checked quorum',
  'removal-limit': 'The hourly removal limit is reached',
  'repeated-disk-loss': 'One machine loses its disk repeatedly',
  'forgotten-removal': 'The database was full during a removal, and every e2d',
  'unseen-rollback': 'Writes are made and reverted while e2d is disconnected',
  'shared-store': 'Two clusters write to one backup store at the same time',
  'unnoticed-clone': 'A clone, such as a copy of a virtual machine',
} as const;

export type KnownRisk = keyof typeof knownRiskRows;
