import { option } from '../../../machines/advice/wording.ts';
import type { LifecyclePath } from '../../../machines/lifecycle/decision.ts';
import type { NodeEvent } from '../../../machines/node/events.ts';
import { say } from '../../base/errors/say.ts';

/** Describes each lifecycle path. Like the other terms here, paths have no text in the charts. */
export const pathDescriptions: Readonly<Record<LifecyclePath, string>> = {
  'restart-existing':
    'The node has its data. e2d restarts etcd from it, or adopts the etcd that is running.',
  'register-address':
    'The node has its data but a new address. e2d updates the member list, then restarts etcd.',
  join: 'The node has no data and the cluster is reachable. It joins as a learner and catches up.',
  'bootstrap-new':
    'All required nodes are present and none has data. They agree on a plan for a new cluster.',
  'remove-dead-then-rejoin':
    'The node lost its disk. Its old member is removed, and it joins as a new member.',
  'restore-from-snapshot':
    'The cluster starts a new lineage from a backup or, after "e2d recover", from a member\'s ' +
    'data.',
};

export const eventDescriptions: Readonly<Record<NodeEvent['type'], string>> = {
  'gossip.changed': say`The peers in gossip changed, or ${option('peer-discovery')} failed or recovered.`,
  'cluster.surveyed': "The peers' endpoints were queried for a linearizable member list.",
  'host.surveyed': "A check of this node's disks found a change.",
  'store.read': 'An attempt to list the backup store succeeded or failed.',
  'changes.followed':
    'Changes since the latest snapshot are ready to upload, or can no longer be streamed.',
  'shutdown.checked': 'This member tried to claim the shutdown record of its cluster.',
  'etcd.probed': 'The local etcd was probed.',
  'members.observed': 'All members in a linearizable member list were probed.',
  'members.unlisted':
    'All members in the last known list were probed, because etcd returns no member list.',
  'certificates.read': "This node's certificates changed.",
  'control.read': 'The control files in the backup store changed.',
  'installed.read': 'The installed etcd versions, or the versions that the members run, changed.',
  'gossipKeys.read': 'The gossip key file changed.',
  'instance.read': 'The lifecycle state of this instance in its Auto Scaling group was read.',
  'source.probed': 'e2d backup checked the member that it reads from.',
  'source.lost': 'e2d backup lost its connection to the member that it reads from.',
  'etcd.exited': 'The etcd process exited. Its exit status and log give the reason.',
  'loop.delayed': 'The e2d process stalled, so its recent failed probes are not reliable.',
  'operator.restore.requested': 'An operator requested a restore, and the request was accepted.',
  'operator.restore.lapsed': 'The latest restore request expired after one hour.',
  'operator.stop.requested': 'SIGTERM or SIGINT was received. The node shuts down gracefully.',
  'operator.hurry.requested': 'A second signal was received. The node stops immediately.',
};

/** Describes each state tag. */
export const tagDescriptions: Readonly<Record<string, string>> = {
  deciding: 'the node has not chosen a lifecycle path yet',
  seeksAdmission: 'the node is asking to join the cluster',
  serving: 'etcd is responding',
  waitsForOperator: 'the node needs an operator to continue',
  danger: 'the node has a problem',
  ended: 'the node has stopped',
};

/** Describes the terms shown by "e2d status", "e2d snapshot list" and the web page. */
export const statusDescriptions: Readonly<Record<string, string>> = {
  degraded:
    'The cluster is serving, but a voter is missing or unhealthy. A degraded member responds, but has a problem that a warning names.',
  'without quorum':
    'No majority of the voters can reach each other, so the cluster rejects writes.',
  full: 'The database has reached its quota. etcd rejects writes until space is freed.',
  nospace: 'The alarm that etcd raises when its database reaches the quota.',
  corrupt: "The alarm that etcd raises when the members' data is inconsistent.",
  quorum: 'More than half of the voters. etcd needs quorum to accept writes.',
  voter: 'A voting member. It counts toward quorum.',
  learner: 'A non-voting member that receives all writes. It is promoted once it has caught up.',
  leader: 'The member that handles all writes. If it fails, the voters elect a new leader.',
  follower: 'A voter that is not the leader.',
  leaderless: 'The member responds but has no leader.',
  unhealthy: 'The member does not respond.',
  lag: 'The number of log entries by which a member is behind the leader.',
  revision: 'The number of the latest write. Each write increments it.',
  lineage:
    'One unbroken history of a cluster, like a PostgreSQL timeline. Each bootstrap or restore ' +
    'starts a new one.',
  alive: 'The node responds to gossip.',
  suspect:
    'The node just stopped responding to gossip. Within seconds it becomes "alive" or "failed".',
  failed: say`The node does not respond to gossip. Its ${{ action: 'node-parts' }} is down.`,
  left: 'The node shut down gracefully.',
  readable: 'The node has data from which it can start etcd.',
  lost: 'The node was a member but has no data, because its disk was lost or replaced.',
  proven: 'The snapshot passed a restore test: a temporary etcd restored from it had all the keys.',
};
