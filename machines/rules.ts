import type { Advice } from './remedy.ts';
/**
 * The safety rules by id, each with the one sentence that logs, refusals, docs and `explain` show.
 */
export const rules = {
  S1: 'Unknown is not failed: if an observation is missing, e2d only waits and retries.',
  S2:
    'Local data first: no cluster is created or restored while a node has, or may still have, ' +
    'its data.',
  S3: 'Data is moved aside first, and is deleted no sooner than an hour later.',
  S4: 'All nodes restore from the same snapshot, which is verified first.',
  S5: 'A restore starts a new lineage, in a way that watchers can detect.',
  S6: 'The backup store is append-only, and a cluster writes only to its own lineage.',
  S7: 'A new cluster is created only if exactly the required nodes all agree on one plan.',
  S8: 'A lost disk never leads to a new cluster.',
  S9: 'Nodes that have data restart from it, without a bootstrap or a restore.',
  S10:
    'Membership changes wait for quorum: a fresh linearizable read must succeed, and gossip must ' +
    'reach a majority.',
  S11:
    'A member is removed only on sustained, independent evidence that it is gone, and only if ' +
    'that helps quorum.',
  S12: 'A node that lost its disk may replace its own dead member immediately.',
  S13: 'A member joins as a learner, and becomes a voter only after it has caught up.',
  S14:
    'Only one membership change or maintenance operation runs at a time, and automatic ' +
    'removals per hour are limited.',
  S15: 'Recovery from permanent quorum loss requires confirmation by an operator.',
  S16: 'etcd keeps running if e2d crashes or is killed, and the next e2d adopts it.',
  S17: 'While e2d itself is slow or stalled, it does not suspect other members.',
  S18:
    'e2d may crash at any time. It then finishes or undoes interrupted work, based on what it ' +
    'observes.',
  S19: 'A backup failure never affects the running cluster.',
  S20: 'Secrets never appear in logs, reports, process arguments or world-readable files.',
  S21: 'No decision depends on the clocks of two machines agreeing.',
  S22: 'A node trusts only the etcd that it launched, and only peers of its own cluster.',
  S23:
    'etcd is never started with a version that is incompatible with its data or with the other ' +
    'members.',
  S24: 'Outdated information is never shown or used as if it were current.',
  S25: 'A healthy member is removed only at an operator’s request.',
  S26: 'A restore is exact, or it is refused.',
  S27:
    'An operation runs its checks before it stops etcd or uses disk space, and falls back if ' +
    'it fails.',
  S28: 'When e2d waits for an operator, it names a command or action that works in that state.',
  S29:
    'After a clean shutdown, new machines may take over. Whichever side claims the shutdown ' +
    'record first may start.',
  S30:
    'The backup runs for as long as etcd accepts writes, and restore points last for their ' +
    'whole retention window.',
  S31: 'A replaced key is kept, because backups or other nodes may still need it.',
  S32: 'Adoption is invisible to clients.',
  S33:
    'A copy never displaces its original. Two clusters that claim one backup store, or one ' +
    "gossip label and a member's address, both ask for an operator.",
  S34: 'Encryption is never dropped by omission.',
  S35: 'A restore is checked against what etcd held.',
  S36: 'Watching etcd does not stop it.',
  S37: 'Following the advice of e2d never deletes an application’s keys without a preview.',
  S38: 'The backup is the witness, and members do not vote.',
  S39: 'An undo changes only what the mistake changed.',
  S40: 'A cluster that has lost its data does not displace its backup.',
} as const;

export type RuleId = keyof typeof rules;

/** A refusal, with the rule that forbids the action, a message, and any remedy. */
export interface Refusal extends Partial<Advice> {
  readonly rule: RuleId;
  /** The message for the operator. */
  readonly sentence: string;
}
