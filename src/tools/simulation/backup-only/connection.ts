import { CompactedError, EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { PinnedEndpoint } from '../../../adapters/etcd/client/pinned-endpoint.ts';
import { readOnlyEndpoint } from '../../../adapters/etcd/client/read-only-endpoint.ts';
import { type Calls, createSimulatedEndpoint } from '../etcd/endpoint.ts';
import type { RaftMember } from '../etcd/member.ts';
import { local } from '../etcd/requests.ts';
import type { StoreProcess } from '../machine.ts';
import type { Cluster } from './cluster.ts';

/** The default of the real connection. */
const timeoutMs = 5_000;

/** Connects to the etcd process that serves a URL now. The connection ends with that process. */
export function connect(cluster: Cluster, url: string, client: StoreProcess): PinnedEndpoint {
  const listener = cluster.model.listenerAt(url);
  const caller = cluster.callerOf(listener, client.machine.address, url);
  const lost = new AbortController();
  const close = (reason: string) => {
    lost.abort(new EtcdError('unavailable', `${url}: ${reason}.`));
    caller.close();
  };
  const onExit = (reason: string) => () => void client.time.setTimeout(() => close(reason), 1);
  if (listener === null) onExit('the connection was refused')();
  else listener.process.addExitListener(onExit('etcd closed the connection'));
  const call: Calls['call'] = (handler, options) =>
    client
      .reach(() => caller.call(handler, { timeoutMs, ...options }), false)
      .catch((error: unknown) => {
        lost.signal.throwIfAborted();
        const isCompacted = error instanceof EtcdError && error.code === 'compacted';
        throw isCompacted && listener?.member
          ? new CompactedError(listener.member.machine.history.compactedAt)
          : error;
      });
  const endpoint = readOnlyEndpoint(createSimulatedEndpoint({ ...caller, url, call }));
  return {
    ...endpoint,
    lost: lost.signal,
    checkAccess: (options) => endpoint.linearizableRead(options).then(() => null),
    usersMark: async () => 'no users',
    serializableRead: (options) =>
      call(
        local((member) => refusalAt(options?.revision, member) ?? undefined),
        options,
      ),
    close: () => close('the connection was closed'),
  };
}

function refusalAt(revision: number | undefined, { machine }: RaftMember) {
  if (!revision) return null;
  const { compactedAt } = machine.history;
  if (revision < compactedAt) return new CompactedError(compactedAt);
  if (revision <= machine.revision) return null;
  return new EtcdError('unknown', 'etcdserver: mvcc: required revision is a future revision');
}
