import { map, merge, type Observable, Subject } from 'rxjs';
import { latestHistoryOf } from '../../../../machines/backup/graph/graph.ts';
import { isOfUndoneHistory } from '../../../../machines/backup/graph/rollbacks.ts';
import type { FollowedChanges, TakenSnapshot } from '../../../../machines/backup/snapshot-facts.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import type { LogSource } from '../change-log/log-source.ts';
import type { SnapshotRequest } from '../host.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { Arbiter } from './arbiter.ts';
import { seatOf } from './other-members.ts';

/** S30, S38: a writer whose own member is damaged keeps the backup going from another one. */
export class MemberChoice {
  /** The member that the chart last asked to back up. Null before that. */
  own: EtcdEndpoint | null = null;
  /** True if the latest automatic snapshot was read from another member. */
  hasStandIn = false;
  readonly #arbiter: Arbiter;
  readonly #restarts = new Subject<void>();
  #standIn: EtcdEndpoint | null = null;
  #lastRequest: SnapshotRequest | null = null;

  constructor(arbiter: Arbiter) {
    this.#arbiter = arbiter;
  }

  take(
    request: SnapshotRequest,
    signal: AbortSignal,
    take: (request: SnapshotRequest) => Promise<TakenSnapshot>,
  ): Promise<TakenSnapshot> {
    if (request.trigger !== 'before-change')
      [this.own, this.#lastRequest] = [request.endpoint, request];
    // S26: `e2d backup` reconnects instead, because its lineage depends on the connection.
    if (request.external && request.trigger !== 'request') return take(request);
    return this.#arbiter.withIntactMember(request.endpoint, signal, async (endpoint) => {
      const taken = await take({ ...request, endpoint });
      const standIn = endpoint === request.endpoint ? null : endpoint;
      if (request.startsLog) this.#standIn = standIn;
      if (request.trigger !== 'request') this.hasStandIn = standIn !== null;
      return taken;
    });
  }

  /** Returns the request for a snapshot of the history that the arbiter has found, if one is needed. */
  async requestForOtherHistory(signal: AbortSignal): Promise<SnapshotRequest | null> {
    if (this.#lastRequest === null) return null;
    const { mayContinue, mayUseLog, startsLog, replaces, ...request } = this.#lastRequest;
    // `e2d backup` connects to a member with that history, and then stores it by itself.
    if (request.external && this.#arbiter.isDamaged(await seatOf(request.endpoint, signal)))
      return null;
    return { ...request, trigger: 'request' };
  }

  /** Returns the member from which the change log is read. */
  sourceFor(own: LogSource): LogSource {
    return own.isStopped ? own : (this.#standIn ?? own);
  }

  /** When a log counts as superseded, the chart looks it up again, which also chooses a member. */
  follow(snapshotId: string, changes$: Observable<FollowedChanges>): Observable<FollowedChanges> {
    const restart = { snapshotId, revision: 0, waits: false, isSuperseded: true } as const;
    return merge(
      changes$.pipe(map((changes) => (this.#standIn && changes.isBriefOutage ? restart : changes))),
      this.#restarts.pipe(map(() => restart)),
    );
  }

  restartLog(): void {
    this.#restarts.next();
  }
}

/** S38: tells whether a snapshot that starts no change log has ended the history of this one. */
export function isLeftBehind(followedId: string | null, { entries }: Listing): boolean {
  const followed = entries.find(({ id }) => id === followedId);
  if (followed?.kind !== 'e2d' || !isOfUndoneHistory(followed, entries)) return false;
  return latestHistoryOf(entries, followed.record.lineage).at(-1)?.record.trigger !== 'interval';
}
