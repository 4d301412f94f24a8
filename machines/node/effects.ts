import type { Identity } from '../facts.ts';
import type { ClusterQuery } from '../lifecycle/choose-cluster.ts';
import type { Decision } from '../lifecycle/decision.ts';
import { effect, observer } from '../runtime/declare.ts';
import type { Prepared } from './prepared.ts';

export const nodeActors = {
  prepare: effect<unknown, Prepared>(
    'Reads the identity and the data directory, and looks for etcd binaries and a running etcd.',
  ),
  writeIdentity: effect<{ readonly identity: Identity }, Identity>(
    'Writes the identity file durably, before anything relies on it.',
  ),
  moveDataAside: effect<
    { readonly cause: NonNullable<Extract<Decision, { kind: 'act' }>['moveAside']> },
    { readonly movedTo: string | null }
  >('Renames old data, so that the node can start empty without deleting anything.'),
  expireMovedAside: effect(
    'Deletes old data a week after it was moved aside, or sooner if the disk is full.',
  ),
  meetPeers: effect<{ readonly identity: Identity }>(
    'Starts gossip when a single-member cluster, which runs without it, is about to grow.',
  ),
  useGossipKeys: effect<{
    /** Gossip accepts all of these keys and sends with the first. The effect cannot fail. */
    readonly ids: readonly string[];
  }>('Switches gossip to the keys that are now in the key file.'),
  leaveGossip: effect('Tells the other nodes that this node is leaving gossip on purpose.'),

  observePeers: observer('Listens to the other nodes in gossip, and watches the gossip key file.'),
  observeLoop: observer('Detects stalls of the e2d process itself.'),
  /** Data that etcd has rejected is also read in full, once, and so is an older copy. */
  surveyHost: observer<{ readonly isRejected: true } | null>(
    'Checks this node’s disks repeatedly until a path is chosen.',
  ),
  surveyCluster: observer<ClusterQuery>(
    'Probes the endpoints of other nodes for a running cluster.',
  ),
};
