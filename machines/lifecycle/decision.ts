import type { Advice } from '../remedy.ts';
import type { RuleId } from '../rules.ts';

/** The six ways a node's life can begin or begin again. */
export type LifecyclePath =
  | 'restart-existing'
  | 'register-address'
  | 'join'
  | 'bootstrap-new'
  | 'remove-dead-then-rejoin'
  | 'restore-from-snapshot';

/** The facts a decision rests on, small enough to print. */
export type CitedFacts = Readonly<Record<string, string | number | boolean | null>>;

interface Reasoned {
  readonly rule: RuleId;
  /** One sentence for a person, with the facts that matter. */
  readonly reason: string;
  readonly facts: CitedFacts;
}

/** A decision on what a node must do, made from the facts that it knows. */
export type Decision = Reasoned &
  (
    | {
        readonly kind: 'act';
        readonly path: LifecyclePath;
        /** The reason to move the data dir's content aside first (S3); absent when it may stay. */
        readonly moveAside?: 'removed' | 'unreadable' | 'superseded';
        /** To join: the cluster has added this node already, and its etcd has not started yet. */
        readonly isAdmitted?: true;
      }
    /** More facts or other nodes are needed. A remedy applies if they never arrive. */
    | ({ readonly kind: 'wait' } & Partial<Advice>)
    /** A rule forbids continuing without an operator. */
    | ({ readonly kind: 'ask' } & Advice)
    /** The configuration contradicts the cluster: waiting would not help. */
    | { readonly kind: 'refuse' }
  );
