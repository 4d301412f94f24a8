import type { SourceReading } from '../../../machines/backup-only/facts.ts';
import type { ClusterId, Member, MemberStatus } from '../../../machines/facts.ts';
import { haveSameLeader, quorumOf } from '../../../machines/quorum.ts';
import { EtcdError, toEtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import type { PinnedEndpoint } from '../../adapters/etcd/client/pinned-endpoint.ts';
import type { Timers } from '../../base/clock/clock.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { connectionHints } from './connection-hints.ts';
import { isMachineLocal } from './member-urls.ts';

/** The timeout is short, because nothing is backed up while e2d waits for a follower. */
const followerTimeoutMs = 1_000;

/** A check that succeeded. */
export interface SourceCheck {
  readonly status: MemberStatus;
  readonly reading: SourceReading;
  /** Why etcd rejects the credentials, or null if it accepts them. */
  readonly denial: EtcdError | null;
}

export interface OpenSource extends SourceCheck {
  readonly endpoint: PinnedEndpoint;
}

export interface SourceAccess {
  readonly urls: readonly string[];
  readonly clock: Pick<Timers, 'nowMs'>;
  readonly dial: (url: string) => Promise<PinnedEndpoint>;
  readonly timers?: Timers;
  /** S38: throws for a member that must not be backed up. */
  readonly refuse?: (source: OpenSource) => void;
}

/** Reads a member's status through the quorum, so that a lagging member does not seem restored. */
export async function checkSource(
  endpoint: PinnedEndpoint,
  clock: SourceAccess['clock'],
  signal: AbortSignal,
): Promise<SourceCheck> {
  const denial = await endpoint.checkAccess({ signal });
  const { alarms: _, ...status } = await endpoint.status({ signal });
  const { members } = await endpoint.memberList({ signal, linearizable: false });
  const access = denial === null ? {} : ({ pauseIsHidden: true } as const);
  const probe = { status, linearizable: 'ok', serializable: 'ok', alarms: [], ...access } as const;
  const observation = { members, statuses: { [status.memberId]: status }, progress: null };
  return { status, denial, reading: { atMs: clock.nowMs(), probe, observation } };
}

/** The cluster that was backed up last. */
export interface KnownCluster {
  readonly clusterId: ClusterId;
  readonly members: readonly Pick<Member, 'peerUrls' | 'learner'>[];
}

/**
 * S40: tells whether a member list lacks most of a cluster's voters. The member that founded a
 * cluster starts it again after a wipe, alone and with the same cluster ID.
 */
export function isSplitOff(members: KnownCluster['members'], cluster: KnownCluster): boolean {
  const urls = members.flatMap(({ peerUrls }) => peerUrls);
  const voters = cluster.members.filter(({ learner }) => !learner);
  const missing = voters.filter(({ peerUrls }) => !peerUrls.some((url) => urls.includes(url)));
  return missing.length >= quorumOf(voters.length) && voters.length > 1;
}

interface KnownEndpoints {
  /** The endpoint that has just failed. It is tried last. */
  readonly failedUrl: string | undefined;
  /** The cluster ID of each endpoint that has answered for another cluster. */
  readonly foreign: ReadonlyMap<string, ClusterId>;
  readonly cluster: KnownCluster | null;
  /** The URLs of that cluster's other members, for when the given endpoints fail. */
  readonly memberUrls?: readonly string[];
}

/**
 * Connects to the first member that has quorum and accepts the credentials, in the known cluster or
 * else in its successor. S22: only the given endpoints can lead to a successor, because the address
 * of a former member may since have gone to any cluster.
 */
export async function openSource(
  access: SourceAccess,
  { failedUrl, foreign, cluster, memberUrls = [] }: KnownEndpoints,
  signal: AbortSignal,
): Promise<OpenSource> {
  const { urls, clock, dial } = access;
  const errors: EtcdError[] = [];
  const dialed: PinnedEndpoint[] = [];
  const others: OpenSource[] = [];
  const splitOff: OpenSource[] = [];
  let chosen: OpenSource | undefined;
  const findKnownCluster = async (candidates: readonly string[]) => {
    const next = candidates.indexOf(failedUrl ?? '') + 1;
    for (const url of [...candidates.slice(next), ...candidates.slice(0, next)]) {
      const endpoint = await dial(url);
      dialed.push(endpoint);
      try {
        const source = { endpoint, ...(await checkSource(endpoint, clock, signal)) };
        // Nothing could be compared or backed up, so a new lineage would only end the old one.
        if (source.denial !== null) throw source.denial;
        access.refuse?.(source);
        const { clusterId } = source.status;
        if (cluster === null) return source;
        if (clusterId === cluster.clusterId) {
          if (!isSplitOff(source.reading.observation?.members ?? [], cluster)) return source;
          splitOff.push(source);
          continue;
        }
        if (urls.includes(url) && foreign.get(url) !== clusterId) others.push(source);
        throw otherClusterError(url, clusterId, cluster);
      } catch (error) {
        signal.throwIfAborted();
        errors.push(toEtcdError(error));
      }
    }
    return undefined;
  };
  const findSuccessor = () => others.find((other) => replaces(other, cluster, { others, urls }));
  try {
    chosen = await findKnownCluster(urls);
    // At the start, a loopback endpoint may be that of another machine, with its own cluster.
    // Any other cluster in the place of a member is a stray one, unless the old one is gone.
    const isElsewhere = others.every(
      (other) => isMachineLocal(other.endpoint.url) && !hasEarlierPeerUrl(other, cluster),
    );
    if (failedUrl === undefined && isElsewhere && splitOff.length === 0) chosen ??= findSuccessor();
    chosen ??= (await findKnownCluster(memberUrls)) ?? largest(splitOff) ?? findSuccessor();
  } finally {
    for (const endpoint of dialed) if (endpoint !== chosen?.endpoint) endpoint.close();
  }
  if (chosen !== undefined) {
    const untried = urls.filter(
      (url) => url !== failedUrl && !dialed.some((endpoint) => endpoint.url === url),
    );
    return preferFollower(chosen, { ...access, urls: untried }, signal);
  }
  const ofAllMembers = errors.find(({ code }) => code === 'revision-too-high');
  if (ofAllMembers) throw ofAllMembers;
  const explained = [...errors.map((error) => error.message), ...connectionHints(errors)];
  throw new EtcdError(errors[0]?.code ?? 'unavailable', explained.join(' '));
}

/** If the old members have no quorum, the cluster may have been shrunk or moved. */
function largest(sources: readonly OpenSource[]): OpenSource | undefined {
  const sizeOf = ({ reading }: OpenSource) => reading.observation?.members.length ?? 0;
  return sources.toSorted((a, b) => sizeOf(b) - sizeOf(a))[0];
}

/** S36: snapshots load the member that sends them, and every write waits for the leader. */
async function preferFollower(
  source: OpenSource,
  { urls, clock, dial, timers, refuse }: SourceAccess,
  signal: AbortSignal,
): Promise<OpenSource> {
  const { memberId, leaderId } = source.status;
  if (memberId !== leaderId || urls.length === 0) return source;
  const limit = deadline(followerTimeoutMs, signal, timers);
  const dialed = await Promise.all(urls.map((url) => dial(url).catch(() => null)));
  const endpoints = dialed.filter((endpoint) => endpoint !== null);
  const followers = endpoints.map(async (endpoint) => {
    const check = await checkSource(endpoint, clock, limit);
    refuse?.({ endpoint, ...check });
    const { status, denial } = check;
    const follows = haveSameLeader(status, source.status);
    if (follows && status.memberId !== leaderId && denial === null) return { endpoint, ...check };
    throw new Error(`${endpoint.url} is no follower of ${source.endpoint.url}`);
  });
  const chosen = await Promise.any(followers).catch(() => source);
  for (const endpoint of [source.endpoint, ...endpoints])
    if (endpoint !== chosen.endpoint) endpoint.close();
  return chosen;
}

/**
 * S22: a restore can change the cluster ID, but so does one wrong endpoint while the right ones are
 * down. The successor has the address of an earlier member, or most of the endpoints.
 */
function replaces(
  source: OpenSource,
  cluster: KnownCluster | null,
  { others, urls }: { readonly others: readonly OpenSource[]; readonly urls: readonly string[] },
): boolean {
  const agreeing = others.filter((other) => other.status.clusterId === source.status.clusterId);
  const votes = countEndpoints(agreeing.map(({ endpoint }) => endpoint.url));
  return hasEarlierPeerUrl(source, cluster) || votes * 2 > countEndpoints(urls);
}

/** A port on loopback counts once, although it is listed for both IP families. */
function countEndpoints(urls: readonly string[]): number {
  return new Set(urls.map((url) => url.replace('//[::1]:', '//127.0.0.1:'))).size;
}

function hasEarlierPeerUrl({ reading }: OpenSource, cluster: KnownCluster | null): boolean {
  const earlier = cluster?.members.flatMap(({ peerUrls }) => peerUrls) ?? [];
  const current = reading.observation?.members.flatMap(({ peerUrls }) => peerUrls) ?? [];
  return current.some((url) => earlier.includes(url));
}

function otherClusterError(url: string, clusterId: ClusterId, known: KnownCluster): EtcdError {
  return new EtcdError(
    'unavailable',
    `${url} belongs to another cluster (${clusterId}) than the backup (${known.clusterId}). If ` +
      'it has replaced that cluster, list only its members in --etcd-endpoints.',
  );
}
