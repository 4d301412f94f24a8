import { lastRevisionOfRange } from '../../../../machines/backup/digests.ts';
import type { Measurement } from '../../../../machines/backup/disputes.ts';
import type { MemberId } from '../../../../machines/facts.ts';
import { hasLowerRevision, lowerRevisionProbes } from '../../../../machines/member-health.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import { InvalidDatabase } from '../../../adapters/etcd/data-dir/bolt-tree.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { pause } from '../../../base/clock/pause.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { compareWithEnd } from '../digests/compare-history.ts';
import { DigestReader, type DigestReaderDeps } from '../digests/digest-reader.ts';
import type { KeyDigests } from '../digests/key-digests.ts';
import type { StoredEnd } from '../digests/stored-end.ts';
import { answerTimeoutMs, type ReachedMember } from './other-members.ts';

const probePauseMs = 200;

export interface MeasureDeps extends Omit<DigestReaderDeps, 'runOf'> {
  readonly onProblem: (message: string) => void;
}

export interface MeasuredMember extends ReachedMember {
  /** Resolves once it has applied all that is committed. By default, that is a linearizable read. */
  readonly catchUp?: (signal: AbortSignal) => Promise<unknown>;
}

/** Returns a member's digest at the revision where the members are compared with each other. */
export function digestAtEnd(keys: KeyDigests, { point, ahead }: StoredEnd): string | null {
  return keys.at(Math.max(point.revision, ahead ? lastRevisionOfRange(ahead) : 0));
}

/** Leaves out the unverified changes, which the member in question may have supplied. */
export function verifiedPartOf(end: StoredEnd): StoredEnd {
  const { revision, hash } = end.verified;
  return { ...end, hash, point: { ...end.point, revision } };
}

/** Returns the end that the backup would have with a snapshot of these keys. */
export function endOfKeys(keys: KeyDigests): StoredEnd {
  const { revision } = keys;
  const verified = { revision, hash: '', digest: keys.at(revision) };
  return { point: { revision, mark: '' }, hash: '', verified, run: undefined };
}

/**
 * S38: compares one member with the end of the backup, and returns null if that shows nothing.
 * S36: it reads the snapshot stream, which blocks no write.
 */
export async function measure(
  { memberId, endpoint, catchUp }: MeasuredMember,
  end: StoredEnd,
  deps: MeasureDeps & Bounds & { readonly laterRevision?: number | undefined },
): Promise<Measurement | null> {
  const { clock, signal, laterRevision } = deps;
  const bounds = { signal, timeoutMs: answerTimeoutMs };
  try {
    // Without quorum, a member may be lagging, or still have the history from before a revert.
    await (catchUp?.(signal) ?? endpoint.linearizableRead(bounds));
    if ((await endpoint.status({ signal, isPatient: true })).revision < end.point.revision)
      return { memberId, finding: 'behind', digest: null };
    if (await hasCompacted(endpoint, end.verified.revision, bounds)) return null;
    // Digests that were kept from an earlier read do not show later damage.
    const reader = new DigestReader({ ...deps, runOf: undefined });
    const { verdict, keys } = await compareWithEnd(end, { endpoint, reader, clock, signal });
    if (verdict !== 'same' && verdict !== 'different') return null;
    const finding = verdict === 'same' ? 'intact' : 'differs';
    return {
      memberId,
      finding,
      digest: digestAtEnd(keys, end),
      ...(laterRevision && { laterDigest: keys.at(Math.max(laterRevision, end.point.revision)) }),
      ...(await copyOf(endpoint, signal)),
    };
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof InvalidDatabase) return { memberId, finding: 'malformed', digest: null };
    deps.onProblem(`Cannot compare ${endpoint.url} with the backup (S38): ${textOf(error)}`);
    return null;
  }
}

/** S36: this saves a read that could show nothing. */
function hasCompacted(endpoint: EtcdEndpoint, revision: number, bounds: Bounds): Promise<boolean> {
  const isCompacted = (error: unknown) => error instanceof EtcdError && error.code === 'compacted';
  return endpoint.serializableRead({ ...bounds, revision }).then(() => false, isCompacted);
}

export async function copyOf(endpoint: EtcdEndpoint, signal: AbortSignal) {
  const asking = endpoint.wasSentDatabase({ signal, timeoutMs: answerTimeoutMs });
  return (await asking.catch(() => false)) ? ({ mayBeCopy: true } as const) : {};
}

/** Returns those that keep having a lower revision than another at the same applied index. */
export async function findLowerMembers(
  members: readonly ReachedMember[],
  { clock, signal }: Pick<MeasureDeps, 'clock'> & Bounds,
): Promise<readonly MemberId[]> {
  const bounds = { signal, timeoutMs: answerTimeoutMs };
  let lowerIds = members.length > 1 ? members.map(({ memberId }) => memberId) : [];
  for (let probes = 0; probes < lowerRevisionProbes && lowerIds.length > 0; probes += 1) {
    if (probes > 0) await pause(probePauseMs, clock, signal);
    const answers = members.map(({ endpoint }) => endpoint.status(bounds).catch(() => []));
    const statuses = (await Promise.all(answers)).flat();
    lowerIds = statuses
      .filter((status) => lowerIds.includes(status.memberId) && hasLowerRevision(status, statuses))
      .map(({ memberId }) => memberId);
  }
  return lowerIds;
}
