import type { SourceReading } from '../../../machines/backup-only/facts.ts';
import type { ClusterId, MemberStatus } from '../../../machines/facts.ts';
import { EtcdError, toEtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import type { PinnedEndpoint } from '../../adapters/etcd/client/pinned-endpoint.ts';
import type { Timers } from '../../base/clock/clock.ts';
import { connectionHints } from './connection-hints.ts';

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

interface KnownEndpoints {
  /** It is tried last. */
  readonly failedUrl: string | undefined;
  /** The cluster ID of each endpoint that has answered for another cluster. */
  readonly foreign: ReadonlyMap<string, ClusterId>;
}

/** Connects to the first member that has quorum and accepts the credentials. */
export async function openSource(
  { urls, clock, dial }: SourceAccess,
  { failedUrl, foreign }: KnownEndpoints,
  signal: AbortSignal,
): Promise<OpenSource> {
  const next = urls.indexOf(failedUrl ?? '') + 1;
  const errors: EtcdError[] = [];
  for (const url of [...urls.slice(next), ...urls.slice(0, next)]) {
    const endpoint = await dial(url);
    try {
      const check = await checkSource(endpoint, clock, signal);
      // Nothing could be compared or backed up, so a new lineage would only end the old one.
      if (check.denial !== null) throw check.denial;
      const { clusterId } = check.status;
      if (foreign.get(url) !== clusterId) return { endpoint, ...check };
      throw new EtcdError('unavailable', `${url} belongs to another cluster (${clusterId}).`);
    } catch (error) {
      endpoint.close();
      signal.throwIfAborted();
      errors.push(toEtcdError(error));
    }
  }
  const message = errors.map((error) => error.message).join(' ');
  const explained = [message, ...connectionHints(message)].join(' ');
  throw new EtcdError(errors[0]?.code ?? 'unavailable', explained);
}
