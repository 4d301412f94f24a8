import type { ClusterId, Member } from '../facts.ts';
import { isListedAt } from '../quorum.ts';

export type NamedPeer = Pick<Member, 'name' | 'peerUrls'>;

/** The cluster whose data this machine has now. */
export interface LocalCluster {
  readonly clusterId: ClusterId;
  readonly voters: readonly NamedPeer[];
  readonly isRunning: boolean;
  /** Null if its database cannot be read. */
  readonly revision: number | null;
  /** Whether it has the keys of the restore point. Null if its database cannot be read. */
  readonly hasBackupKeys: boolean | null;
}

/** The cluster as it was at the restore point. */
export interface PointCluster {
  /** Null if the backup does not record it. */
  readonly clusterId: ClusterId | null;
  readonly voters: readonly NamedPeer[];
  readonly revision: number;
}

export type MemberChoice =
  | { readonly kind: 'point' | 'running'; readonly members: readonly NamedPeer[] }
  | { readonly kind: 'ambiguous' };

/**
 * Chooses the members of the restored cluster. A wiped kubeadm node can run as a cluster of one
 * with the old cluster ID, so only its keys show that a running cluster continues the backup.
 */
export function chooseMembers(point: PointCluster, local: LocalCluster | null): MemberChoice {
  const fromPoint = { kind: 'point', members: point.voters } as const;
  if (local === null || local.voters.length === 0) return fromPoint;
  if (initialClusterOf(local.voters) === initialClusterOf(point.voters)) return fromPoint;
  if (local.hasBackupKeys === true && local.isRunning)
    return { kind: 'running', members: local.voters };
  // The accident may have deleted the keys of the right cluster.
  const mayContinue =
    local.clusterId === point.clusterId && (local.revision ?? 0) >= point.revision;
  return local.hasBackupKeys === false && !mayContinue ? fromPoint : { kind: 'ambiguous' };
}

/** Returns the value of etcd's `--initial-cluster`, which is the same for any order. */
export function initialClusterOf(members: readonly NamedPeer[]): string {
  const pairs = members.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`));
  return pairs.sort().join();
}

/** Reads `--initial-cluster`. As in etcd, a name is repeated for each of its URLs. */
export function parseInitialCluster(text: string): readonly NamedPeer[] {
  const urls = new Map<string, string[]>();
  for (const pair of text.split(',')) {
    const at = pair.indexOf('=');
    const name = pair.slice(0, at);
    urls.set(name, [...(urls.get(name) ?? []), pair.slice(at + 1).replace(/\/$/, '')]);
  }
  return [...urls].map(([name, peerUrls]) => ({ name, peerUrls }));
}

export function sharesAddress(a: Pick<Member, 'peerUrls'>, b: Pick<Member, 'peerUrls'>): boolean {
  return a.peerUrls.some((url) => isListedAt(b, url));
}

/** Tells whether etcd could tell these members apart. */
export function areDistinct(members: readonly NamedPeer[]): boolean {
  return members.every((one, index) =>
    members.slice(0, index).every((other) => one.name !== other.name && !sharesAddress(one, other)),
  );
}
