import { nameForRequester } from '../../../machines/backup/planner/plan-restore.ts';
import type { RestorePlan, RestorePoint } from '../../../machines/backup/planner/types.ts';
import type { PointInTime } from '../../../machines/backup/point-in-time.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { RawKeys } from '../../adapters/etcd/client/raw-keys.ts';
import type { Query } from '../backup/change-log/follow-plan.ts';
import type { SearchContext } from './changes-after.ts';
import type { Selector } from './selector.ts';

export interface RestoreRequest {
  readonly selector: Selector;
  /** Null means just before the most recent deletion. */
  readonly at: PointInTime | null;
  /** How long to wait for recent changes to reach the backup store. */
  readonly waitMs: number;
}

/** One cluster's backup, and where to report problems and progress while reading it. */
export interface KeyContext extends SearchContext {
  readonly warn: (message: string) => void;
  readonly inform: (message: string) => void;
}

/** The backup, and the running cluster to put keys back into. */
export interface RestoreContext extends KeyContext {
  readonly etcd: EtcdEndpoint;
  /** The cluster is the one at `--etcd-endpoints`, so no e2d node vouches for it. */
  readonly isExternalEtcd?: boolean;
  /** No operator has named the lineage for that cluster, even if the seeker is certain of it. */
  readonly isLineageImplied?: boolean;
  readonly keys: Pick<RawKeys, 'read' | 'scan' | 'hasLease' | 'putAll'>;
}

/** Returns what to pass as `--at` for a restore point. */
export function pointName(point: RestorePoint, { lived, backup, seeker }: SearchContext): string {
  return nameForRequester(point, lived, backup.contents, seeker);
}

/** Returns what to pass as `--at` for a revision of the history that a plan is in. */
export function nameOfValues(
  {
    plan: { entry, branch, rivals },
    revision,
  }: { readonly plan: RestorePlan; readonly revision: number },
  context: SearchContext,
): string {
  const fork = rivals && { isForked: true as const, ...(branch && { branch }) };
  return entry.kind === 'e2d' ? pointName({ entry, revision, ...fork }, context) : String(revision);
}

/** S26: the restore planner decides whether a point in time can be read. */
export function readOnlyQuery(request: Query['request'], context: SearchContext): Query {
  const optionFor = (point: RestorePoint) => `--at ${pointName(point, context)}`;
  return { request, seeker: context.seeker, isReadOnly: true, optionFor };
}
