import type { ClusterFacts, UsageRequest } from '../../cluster/usage/analyze.ts';
import type { ClientFiles } from '../backup/external-etcd.ts';
import type { Invocation } from '../command.ts';
import type { ByteProgress } from '../output/byte-progress.ts';
import type { Session } from '../session.ts';

/** Where a database comes from, as the JSON shows it. */
export interface Source {
  readonly kind: 'file' | 'data-dir' | 'backup' | 'cluster';
  /** A path, a snapshot ID, `ID@REVISION` or a client URL. */
  readonly name: string;
  /** True if changes were replayed onto a snapshot. Only its live data is then the cluster's. */
  readonly isRebuilt: boolean;
  /** Only for the database of a stopped etcd. */
  readonly dataDir?: string;
  /** Only for a running cluster. */
  readonly clusterId?: string;
  /** True if it is the local node's cluster, which is the only one that `e2d defrag` reaches. */
  readonly isLocalNode?: boolean;
  /** A URL that reaches each voter from here, or null. The leader comes last. */
  readonly memberUrls?: readonly (string | null)[];
  /** The voters' names. Empty if they are unknown. */
  readonly memberNames?: readonly string[];
  readonly credentials?: Credentials;
}

/** What etcdctl needs besides the caller's environment. S20: it has no secret, only paths. */
export interface Credentials extends ClientFiles {
  readonly user?: string;
  readonly passwordFile?: string;
}

export interface SourceContext {
  readonly invocation: Invocation;
  readonly session: Session;
  readonly progress: ByteProgress;
}

export type ReadDatabase<T> = (
  source: Source,
  file: Pick<UsageRequest, 'path' | 'isVerified'> & ClusterFacts,
) => Promise<T>;
