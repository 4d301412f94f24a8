import { machine } from '../../../machines/advice/wording.ts';
import type { RuleId } from '../../../machines/rules.ts';
import { say } from '../../base/errors/say.ts';

/** The meaning of each value that `news` has in the log, for programs that watch it. */
export const logEventMeanings = {
  'etcd.serves': "This node's etcd has started and is serving clients.",
  'etcd.busy': "This node's etcd does not answer while it loads or hashes a large database.",
  'leader.changed': 'The cluster has a new leader.',
  'leader.unstable': 'The leader has changed unusually often in the last 10 minutes.',
  'disk.slow': "This node's disk is too slow for etcd, according to etcd's sync times.",
  'member.joined': 'A member was added to the cluster, or promoted to voter.',
  'quorum.lost': 'This node has lost quorum and cannot accept writes.',
  'quorum.back': 'This node has quorum again.',
  'etcd.silent': "This node's etcd is not serving, but the rest of the cluster has quorum.",
  'etcd.back': "This node's etcd is serving again.",
  'member.half': 'On another node, only etcd or only e2d is reachable.',
  'member.whole': 'Both etcd and e2d are reachable on that node again.',
  'node.dead': say`A node is unreachable: its ${machine}, its e2d or its network is down.`,
  'node.stopped': 'A node was shut down gracefully.',
  'node.back': 'An unreachable node is back.',
  'member.degraded': 'A member answers, but is stalled, lacks its files or has a wrong peer URL.',
  'member.kept':
    'A member is down, but stays in the member list until a replacement node is available.',
  'member.removed': 'A member was removed from the cluster.',
  'database.corrupt': "One member's data differs from the others'. etcd rejects all writes.",
  'database.filling': 'The database is close to its quota, at which etcd rejects all writes.',
  'database.full': 'The database has reached its quota. etcd rejects all writes.',
  'database.freed': 'e2d freed space in a full database, compacting old revisions if necessary.',
  'database.fragmented':
    'A database is fragmented. e2d is about to defragment it, or an operator must do so.',
  'database.defragmented': 'Defragmentation has finished, or was postponed.',
  'database.back': 'The database is no longer full, and etcd accepts writes again.',
  'cluster.lost': "No node has the cluster's data any more.",
  'cluster.restored': 'The cluster was restored from a snapshot. Any later writes are lost.',
  'cluster.paused': 'An operator started a maintenance pause. e2d makes no changes to the cluster.',
  'cluster.resumed': 'The maintenance pause has ended. e2d manages the cluster again.',
  'cluster.shutdown': 'A shutdown record was written, or could not be written or claimed.',
  'cluster.rival': 'Split brain: another cluster with the same origin is also accepting writes.',
  'cluster.split': 'Two clusters have the same gossip label and share the address of a member.',
  'control.order':
    'Another tool left a request in the backup store, and e2d accepted or rejected it.',
  'control.held': "A request in the backup store's control files is waiting for an operator.",
  'store.other': 'The nodes that should restore the cluster use different backup stores.',
  'store.away': 'The backup store cannot be read, and this node needs it to continue.',
  'store.slow': 'A request to the backup store has been waiting for 10 seconds or more.',
  'store.back': 'Snapshots succeed again, or the backup store is readable again.',
  'changes.ended':
    'Continuous backup cannot continue from the last snapshot. It restarts from a new one.',
  'backup.testFailed': 'A restore test failed.',
  'backup.behind': 'Writes older than the limit cannot be restored from the backup store.',
  'backup.contradicted': "A member's data is damaged, or the backup is disputed.",
  'backup.dataLost': 'The etcd that e2d backup reads is empty or newly installed.',
  'backup.caughtUp': 'The backup is within its limit again.',
  'snapshot.progress': 'A snapshot that takes long is still being uploaded or verified.',
  'snapshot.stored': "A lineage's first snapshot, or one that took long, is in the backup store.",
  'snapshot.last':
    'Stopping this node breaks quorum. A final snapshot is starting, was taken, or was not taken.',
  'tls.obstacle': 'The migration to or from TLS is blocked and needs an operator.',
  'tls.progress': 'A member completed a step of the migration to or from TLS.',
} as const;

/** An event that an operator is paged for, or reads first after an incident. */
export interface LogEvent {
  /** The log level. A recovery is a warning too, so that a reader of warnings sees both events. */
  readonly level: 'info' | 'warn' | 'error';
  /** The event type, which programs match on. */
  readonly news: keyof typeof logEventMeanings;
  readonly rule?: RuleId;
  /** A remedy for the operator, if the message does not include one. */
  readonly whatHelps?: string;
  /** The message for the operator. */
  readonly sentence: string;
}
