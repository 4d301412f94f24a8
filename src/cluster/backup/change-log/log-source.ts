import type { MemberStatus } from '../../../../machines/facts.ts';
import type {
  EtcdEndpoint,
  LeaseId,
  StatusResponse,
} from '../../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { WatchedEvent, WatchResponse } from '../../../adapters/etcd/client/watch-messages.ts';

/** What a change log is read from: a running etcd, or the database of one that has stopped. */
export interface LogSource
  extends Pick<EtcdEndpoint, 'watch' | 'grantedTime' | 'snapshot' | 'usersMark'>,
    Partial<Pick<EtcdEndpoint, 'quotaUsage' | 'isDefragmenting'>> {
  readonly isStopped?: true;
  status(
    options?: Parameters<EtcdEndpoint['status']>[0],
  ): Promise<
    Pick<MemberStatus, 'revision' | 'raftAppliedIndex' | 'version'> &
      Partial<Pick<StatusResponse, 'alarms'>>
  >;
  linearizableRead(...options: Parameters<EtcdEndpoint['linearizableRead']>): Promise<unknown>;
  serializableRead(...options: Parameters<EtcdEndpoint['serializableRead']>): Promise<unknown>;
}

/** The history in the database of a stopped etcd. */
export interface StoppedHistory extends Pick<EtcdEndpoint, 'snapshot'> {
  /** Yields the events from a revision on, in order. Throws `CompactedError` if any are gone. */
  eventsFrom(revision: number): AsyncIterable<WatchedEvent>;
  /** Returns the TTL in seconds that each lease was granted with. */
  leases(): Promise<ReadonlyMap<LeaseId, number>>;
}

/** Answers like the etcd that has stopped, so that the same code checks and stores its changes. */
export function stoppedLogSource(
  { revision, appliedIndex }: { readonly revision: number; readonly appliedIndex: number },
  history: StoppedHistory,
): LogSource {
  const unavailable = () => Promise.reject(new EtcdError('unavailable', 'etcd has stopped.'));
  let leases: ReturnType<StoppedHistory['leases']> | undefined;
  async function* responses(from: number, signal: AbortSignal): AsyncGenerator<WatchResponse> {
    yield { revision, events: [], isPartial: false };
    let events: WatchedEvent[] = [];
    for await (const event of history.eventsFrom(from)) {
      signal.throwIfAborted();
      if (event.revision !== (events[0] ?? event).revision) {
        yield { revision, events, isPartial: false };
        events = [];
      }
      events.push(event);
    }
    yield { revision, events, isPartial: false };
  }
  return {
    isStopped: true,
    // No version's watch bugs apply, because `eventsFrom` checks the compaction itself.
    status: async () => ({ revision, raftAppliedIndex: appliedIndex, version: '' }),
    watch: async ({ from, signal }) => responses(from, signal),
    async grantedTime(id) {
      leases ??= history.leases();
      return (await leases).get(id) ?? null;
    },
    linearizableRead: unavailable,
    serializableRead: unavailable,
    snapshot: (options) => history.snapshot(options),
    usersMark: unavailable,
  };
}
