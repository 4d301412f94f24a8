import type { RuleId } from '../../machines/rules.ts';

/** The meaning of each value that `news` has in the log, for programs that watch it. */
export const newsMeanings = {
  'etcd.serves': 'The etcd of this node was started, and serves its clients.',
  'leader.changed': 'Another member leads the cluster.',
  'leader.unstable': 'The leader has changed unusually often in the last 10 minutes.',
  'disk.slow': 'The disk of this node is too slow for etcd, according to etcd’s sync times.',
  'member.joined': 'A member was added to the cluster, or has its vote now.',
  'quorum.lost': 'This node has lost quorum: its cluster takes no writes here.',
  'quorum.back': 'This node has quorum again.',
  'etcd.silent': 'The etcd of this node does not serve, while the cluster has quorum without it.',
  'etcd.back': 'The etcd of this node serves again.',
  'member.half': 'Of another member only the etcd is here, or only the e2d beside it.',
  'member.whole': 'The missing half of that member is here again.',
  'node.dead': 'A node is dead to the others: its machine, its e2d or the network to it is down.',
  'node.stopped': 'A node was stopped in order.',
  'node.back': 'A node that was dead is back.',
  'member.kept': 'A member is gone, and stays in the list until there is a node to take its place.',
  'member.removed': 'A member was removed from the cluster.',
  'database.corrupt':
    'The data of one member differs from that of the others: etcd refuses every write.',
  'database.filling':
    'The database is about to reach its quota, at which etcd refuses every write.',
  'database.full': 'The database has reached its quota: etcd refuses every write.',
  'database.freed':
    'e2d made room in a full database, where need be at the cost of old versions of keys.',
  'database.fragmented':
    'Much of a database is free: e2d is about to give it back to the disk, or a person has to.',
  'database.defragmented': 'What was free in the databases was given back, or has to wait.',
  'database.back': 'etcd takes writes again, after the database was full.',
  'cluster.lost': 'No node has data of the cluster any more.',
  'cluster.restored': 'The cluster was restored from a snapshot: what was written later is gone.',
  'cluster.paused': 'A person has the cluster paused: e2d changes nothing in it meanwhile.',
  'cluster.resumed': 'The pause of the cluster is over: e2d tends it again.',
  'cluster.shutdown': 'A shutdown record was written, or could not be written or claimed.',
  'cluster.rival': 'Another cluster of the same origin is alive, and takes writes beside this one.',
  'control.order': 'Another tool has left an order in the store: it was taken, or refused.',
  'control.held': 'Something in the control files of the store is not done until a person acts.',
  'store.other': 'Nodes that are to restore a cluster look for snapshots at different places.',
  'store.away': 'The snapshot store cannot be read, and this node needs it to go on.',
  'store.back': 'Snapshots are taken again, or their store can be read again.',
  'changes.ended':
    'Changes cannot be stored behind the last snapshot: another one is taken, and followed.',
  'backup.testFailed': 'A restore test failed.',
  'backup.behind': 'Writes older than the limit cannot be restored from the backup store.',
  'backup.caughtUp': 'The backup is within its limit again.',
  'snapshot.last':
    'The stop of this node ends quorum: a last snapshot is taken first, was taken, or was not.',
  'tls.obstacle': 'The way from plain HTTP to TLS, or back, does not go on by itself.',
  'tls.progress': 'A member took a step on the way from plain HTTP to TLS, or back.',
} as const;

/** An event that an operator is paged for, or reads first after an incident. */
export interface News {
  /** The log level. A recovery is a warning too, so that a reader of warnings sees both events. */
  readonly level: 'info' | 'warn' | 'error';
  readonly news: keyof typeof newsMeanings;
  readonly rule?: RuleId;
  /** A remedy for the operator, if the message does not include one. */
  readonly whatHelps?: string;
  readonly sentence: string;
}
