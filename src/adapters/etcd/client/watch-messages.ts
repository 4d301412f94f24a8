import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import { CompactedError, EtcdError } from './etcd-error.ts';
import { decodeMessage, encodeMessage, type Responses } from './messages.ts';

export interface WatchedEvent {
  readonly revision: number;
  /** Its bytes are valid only until the next answer is read. */
  readonly event: StoredEvent;
}

/** One watch response. */
export interface WatchResponse {
  /**
   * The member's current revision. In the first answer, it is the revision when the watch began.
   */
  readonly revision: number;
  /** In etcd's order. */
  readonly events: readonly WatchedEvent[];
  /** True if the last revision continues in the next answer. */
  readonly isPartial: boolean;
  /**
   * Of the answers that arrived together, the first with events lists the leases of all, once each
   * and in order. A reader can then ask about them without a round trip for each answer.
   */
  readonly leasesAhead?: readonly string[];
}

const deletion = 1;
const emptyPair = () => decodeMessage('KeyValue', Buffer.alloc(0));

/** Encodes a request for the events from a revision on. `prefix` must end in a slash. */
export function encodeWatch(
  from: number,
  { inFragments, prefix }: { readonly inFragments: boolean; readonly prefix?: string | undefined },
): Buffer {
  const allKeys = Buffer.of(0);
  const range =
    prefix === undefined
      ? { key: allKeys, rangeEnd: allKeys }
      : { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix.slice(0, -1)}0`) };
  const progressNotify = prefix === undefined;
  const create = { ...range, startRevision: from, progressNotify, fragment: inFragments };
  return encodeMessage('WatchRequest', { create });
}

/**
 * @throws EtcdError `compacted` if the requested revision was compacted, or etcd's own error if it
 * cancels the watch for another reason.
 */
export function decodeWatchAnswer(message: Buffer): WatchResponse {
  const response = decodeMessage('WatchResponse', message);
  const compacted = response.compactRevision.toNumber();
  if (compacted > 0) throw new CompactedError(compacted);
  if (response.canceled) {
    const reason = response.cancelReason.toString();
    const code = reason.includes('permission') ? 'permission' : 'unavailable';
    throw new EtcdError(code, `etcd cancelled the watch (${reason || 'no reason was given'}).`);
  }
  return {
    revision: response.header?.revision.toNumber() ?? 0,
    events: response.events.map(({ type, pair }) =>
      eventOf(type === deletion, pair ?? emptyPair()),
    ),
    isPartial: response.fragment,
  };
}

export function eventOf(isDeletion: boolean, pair: Responses['KeyValue']): WatchedEvent {
  const { key, value } = pair;
  const revision = pair.modRevision.toNumber();
  if (isDeletion) return { revision, event: { kind: 'delete', key } };
  const [createRevision, version] = [pair.createRevision.toNumber(), pair.version.toNumber()];
  const leaseId = pair.lease.toString();
  const lease = leaseId === '0' ? {} : { leaseId };
  return { revision, event: { kind: 'put', key, value, createRevision, version, ...lease } };
}
