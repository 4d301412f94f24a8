import type { Advice } from '../remedy.ts';
import type { RuleId } from '../rules.ts';

/** The six ways in which a node can start or restart. */
export type LifecyclePath =
  | 'restart-existing'
  | 'register-address'
  | 'join'
  | 'bootstrap-new'
  | 'remove-dead-then-rejoin'
  | 'restore-from-snapshot';

/** The facts that a decision is based on, small enough to print. */
export type CitedFacts = Readonly<Record<string, string | number | boolean | null>>;

interface Justification {
  readonly rule: RuleId;
  /** One sentence for the operator, with the relevant facts. */
  readonly reason: string;
  readonly facts: CitedFacts;
}

/** What a node must do next, decided from the facts that it knows. */
export type Decision = Justification &
  (
    | {
        readonly kind: 'act';
        readonly path: LifecyclePath;
        /**
         * Why the content of the data dir must first be moved aside (S3). Absent if it can stay.
         */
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
