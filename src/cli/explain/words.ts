import type { LifecyclePath } from '../../../machines/lifecycle/decision.ts';
import type { NodeEvent } from '../../../machines/node/events.ts';

/** Describes each lifecycle path. Like the other terms here, paths have no text in the charts. */

export const pathSentences: Readonly<Record<LifecyclePath, string>> = {
  'restart-existing': 'The node has its data: etcd restarts from it, or is adopted while it runs.',
  'register-address':
    'The node has its data and another address: the cluster lists it there, and then etcd restarts.',
  join: 'The node has no data and the cluster answers: it is added as a learner, and catches up.',
  'bootstrap-new':
    'Nobody has data and all required nodes are there: they agree on one plan for a new cluster.',
  'remove-dead-then-rejoin':
    'The node lost its disk: its own dead member is removed, and it joins in its place.',
  'restore-from-snapshot':
    'The cluster starts a new lineage from a backup or, after "e2d recover", from a member’s data.',
};

export const eventSentences: Readonly<Record<NodeEvent['type'], string>> = {
  'gossip.changed':
    'Gossip shows other nodes, or the same ones otherwise; or --peer-discovery fails, or no more.',
  'cluster.surveyed': 'The endpoints of other nodes were asked for a linearizable member list.',
  'host.surveyed': "This node's own disks were looked at, and something is otherwise.",
  'store.read': 'The snapshot store was listed, or could not be.',
  'changes.followed':
    'Changes since the latest snapshot lie ready for the store, or cannot be followed on.',
  'shutdown.checked': 'This member tried to claim the shutdown record of its cluster.',
  'etcd.probed': "This node's own etcd was probed.",
  'members.observed': 'All members were asked, starting from a linearizable member list.',
  'members.unlisted': 'All members of the last list were asked, for etcd gives no list now.',
  'certificates.read': "This node's certificates were read, and something has changed.",
  'control.read': 'The control files of the store were read, and something has changed.',
  'gossipKeys.read': 'The gossip key file was read, and something has changed.',
  'etcd.exited': 'The etcd process ended; its exit and its log tell why.',
  'loop.delayed': 'This process stood still for a time, so its recent doubts prove nothing.',
  'operator.restore.requested': 'An operator asked for a restore, and may have it.',
  'operator.restore.lapsed': 'The latest order for a restore is an hour old, and counts no more.',
  'operator.stop.requested': 'SIGTERM or SIGINT: the node is to end in order.',
  'operator.hurry.requested': 'A second signal: the node is to end at once.',
};

/** Describes each state tag. */
export const tagSentences: Readonly<Record<string, string>> = {
  deciding: 'the node has not chosen a path yet',
  seeksAdmission: 'the node asks the cluster to be made a member',
  serving: 'etcd answers',
  waitsForOperator: 'only a person can let it go on',
  danger: 'something is wrong',
  ended: 'the end of this life of the node',
};

/** Describes the terms shown by "e2d status", "e2d snapshot list" and the web page. */
export const statusSentences: Readonly<Record<string, string>> = {
  degraded: 'The cluster serves, but lacks a voter, or one of them is not well.',
  'without quorum': 'No majority of the voters reach one another: the cluster takes no writes.',
  full: 'The database has reached its quota: etcd refuses every write until there is room again.',
  nospace: 'The alarm that etcd raises when its database has reached the quota.',
  corrupt: 'The alarm that etcd raises when the data of its members differ.',
  quorum: 'More than half of the voters. With fewer of them etcd takes no writes.',
  voter: 'A member with a vote: it counts for quorum.',
  learner:
    'A member that receives all writes and has no vote yet. It gets one once it has caught up.',
  leader: 'The member that all writes go through. The voters elect another one when it is gone.',
  follower: 'A voter that does not lead.',
  leaderless: 'The member answers, and knows no leader.',
  unhealthy: 'The member does not answer.',
  lag: 'The number of log entries that a member is behind the leader.',
  revision: 'The number of the latest write. Each write makes it one higher.',
  lineage: 'One unbroken history of a cluster. A new one begins with each bootstrap and restore.',
  alive: 'The node answers in gossip.',
  suspect:
    'The node has just fallen silent in gossip: in seconds it is "alive" again, or "failed".',
  failed: 'The node is silent in gossip: its machine, its e2d or the network to it is down.',
  left: 'The node was stopped in order.',
  readable: 'The node has data, and may start its etcd from it.',
  lost: 'The node was a member, and has no data any more: its disk was lost or replaced.',
  proven: 'The snapshot was restored into an etcd of its own, and had all keys of the cluster.',
};
