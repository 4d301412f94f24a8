import { compareDataHashes } from '../../../machines/membership/compare-data-hashes.ts';
import type { EtcdEndpoint, KeyValue, Operation } from '../../adapters/etcd/client/endpoint.ts';
import { comparisonsPrefix } from '../../adapters/etcd/e2d-keys/keys.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import type { DataComparison } from '../membership/compare-data.ts';

/** The first pauses let the other nodes queue up, and let a restore write its records. */
const pollEveryMs = 2_000;
const timeoutMs = 5_000;
const [waiting, confirmed] = ['waiting', 'confirmed'];

interface QueueDeps {
  readonly own: EtcdEndpoint;
  readonly memberId: string;
  readonly clock: Clock;
  /** The longest wait for other nodes, which may have died. */
  readonly limitMs: number;
  readonly signal: AbortSignal;
}

/**
 * S36: lets nodes that start together share one comparison. Each writes a request, and the node
 * with the oldest one compares. Resolves to `confirmed` if another node found that all members have
 * the same data. In every other case this node compares, so that it acts only on its own evidence.
 */
export async function compareInTurn(
  deps: QueueDeps,
  compare: () => Promise<DataComparison>,
): Promise<DataComparison | 'confirmed'> {
  const { own, limitMs, signal } = deps;
  const bounds = { signal, timeoutMs };
  // A full database grants no lease, and must be compared all the same.
  const leaseId = await own.grantLease(Math.ceil(limitMs / 1_000), bounds).catch(() => null);
  signal.throwIfAborted();
  if (leaseId === null) return compare();
  try {
    const others = await awaitTurn(deps, leaseId);
    if (others === 'confirmed') return others;
    const compared = await compare();
    const areSame = compareDataHashes(compared.members).kind === 'same';
    // S2: a later request may be from an etcd that has restarted since it was hashed.
    if (areSame) await Promise.allSettled(others.map((request) => confirm(request, deps)));
    return compared;
  } finally {
    // Also after an abort, or the other nodes would wait until the request expires.
    await own.revokeLease(leaseId, { timeoutMs }).catch(() => undefined);
  }
}

/** Resolves to the requests that this node's comparison answers too. */
async function awaitTurn(
  { own, memberId, clock, limitMs, signal }: QueueDeps,
  leaseId: string,
): Promise<readonly KeyValue[] | 'confirmed'> {
  // Requests time out while a member hashes, so a failure is retried.
  const send = (operation: Operation) =>
    own.transact({ conditions: [], success: [operation] }, { signal, timeoutMs }).catch(() => null);
  const key = `${comparisonsPrefix}${memberId}`;
  const enqueue = () => send({ kind: 'put', key, value: waiting, leaseId });
  const untilMs = clock.nowMs() + limitMs;
  let lastCount = 0;
  await enqueue();
  while (clock.nowMs() < untilMs) {
    await pause(pollEveryMs, clock, signal);
    const requests = (await send({ kind: 'get', key: comparisonsPrefix, prefix: true }))?.found[0];
    if (requests === undefined) continue;
    const ownRequest = requests.find((request) => request.leaseId === leaseId);
    if (ownRequest?.value === confirmed) return 'confirmed';
    const [oldest, ...later] = requests
      .filter(({ value }) => value === waiting)
      .toSorted((left, right) => Number(left.modRevision) - Number(right.modRevision));
    const isGrowing = requests.length > lastCount;
    lastCount = requests.length;
    // A restore clears e2d's keys when the cluster first serves (S5).
    if (ownRequest === undefined) await enqueue();
    else if (oldest === ownRequest && !isGrowing) return later;
  }
  return [];
}

function confirm({ key, leaseId = '0' }: KeyValue, { own, signal }: QueueDeps) {
  const success = [{ kind: 'put', key, value: confirmed, leaseId }] as const;
  return own.transact({ conditions: [{ key, leaseId }], success }, { signal, timeoutMs });
}
