import type { Clock } from '../../clock/clock.ts';
import { keepLooking } from '../../clock/keep-looking.ts';
import type { EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import { ChainEnd } from './chain-end.ts';

const lookEveryMs = 5_000;

interface Looking {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Called with the revision that etcd has at each look. */
  readonly onRevision?: (revision: number) => void;
}

/**
 * Throws `ChainEnd` once etcd's users or roles are not those of the full snapshot any more: no
 * watch tells of them. To ask for them costs an entry of raft's log, so that is done only when the
 * log has grown by more than changes of keys.
 */
export async function watchUsers(
  endpoint: Pick<EtcdEndpoint, 'status' | 'usersMark'>,
  known: string | undefined,
  { clock, signal, onRevision }: Looking,
): Promise<never> {
  let mark = known;
  let others: number | null = null;
  const look = async () => {
    const before = await endpoint.status({ signal }).catch(() => null);
    if (before !== null) onRevision?.(before.revision);
    if (before === null || before.raftAppliedIndex - before.revision === others) return lookEveryMs;
    const now = await endpoint.usersMark({ signal }).catch(() => undefined);
    if (now === undefined) return lookEveryMs;
    if (now !== null && now !== (mark ?? now)) throw new ChainEnd('users or roles have changed');
    mark ??= now ?? undefined;
    // The question itself was such an entry.
    others = before.raftAppliedIndex - before.revision + 1;
    return lookEveryMs;
  };
  return keepLooking(look, clock, signal);
}
