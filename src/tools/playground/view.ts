import type { MemberReport } from '../../../machines/status-report.ts';
import type { FeedLine } from './feed.ts';
import type { Processes } from './playground-node.ts';
import type { WriteStats } from './writer.ts';

/** A snapshot of everything that the playground shows. */
export interface PlaygroundView {
  readonly elapsedMs: number;
  readonly nodes: readonly NodeView[];
  /** Index of the selected node. */
  readonly selected: number;
  readonly quorum: 'held' | 'lost' | 'unknown';
  readonly leader: string | null;
  /** The address for the user's own client. */
  readonly clientAddress: string;
  readonly writes: WriteStats;
  /** Recent writes per second, oldest first. */
  readonly rates: readonly number[];
  /** Oldest first. */
  readonly feed: readonly FeedLine[];
  readonly showsHelp: boolean;
}

export interface NodeView {
  readonly name: string;
  readonly processes: Processes;
  readonly isDisconnected: boolean;
  /** Its role, as the members of the cluster see it. */
  readonly role: 'leader' | 'follower' | 'learner' | 'no member' | 'unknown';
  readonly health: MemberReport['health'];
  /** The node's own report, or null while it does not answer. */
  readonly own: SelfReport | null;
}

export interface SelfReport {
  /** The chart's state in full, e.g. `active.running.(etcd.up.healthy ...)`. */
  readonly state: string;
  /** How the node joined or formed the cluster, as `e2d status` shows it. */
  readonly path: string | null;
  readonly sinceMs: number;
  /** The next thing that it waits for or would do, with the rule. */
  readonly nextStep: string;
}
