import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { findSentCopies } from '../../adapters/etcd/probes/known-copies.ts';
import { type MemberComparison, type QueriedMember, queryViews } from './compare-members.ts';

/** S36: whoever hashes a live member says so first. */
export interface HashingDeps {
  readonly endpoints: EndpointPool;
  readonly onHashing: (notice: string) => void;
  readonly signal?: AbortSignal | undefined;
}

export type DataComparison = Pick<MemberComparison, 'revision' | 'members'>;

const notice =
  "Comparing the members' data, one member at a time. Each may pause its writes while it hashes " +
  'its keys, for several seconds per GB.';
const timeoutMs = 10_000;
/** A member keeps hashing after a timeout, so the limit is generous: a minute for each GB. */
const hashMsPerByte = 60_000 / 1e9;
const hashAttempts = 3;

/**
 * Checks for corruption: hashes each member's keys at the newest revision that all of them have.
 * S36: nothing else sends `HashKV` to a live member, because it blocks that member's writes.
 */
export async function compareData(clientUrl: string, deps: HashingDeps): Promise<DataComparison> {
  const { revision, queried } = await queryViews(deps.endpoints, [clientUrl]);
  deps.onHashing(notice);
  const hashes = await hashInTurn(queried, revision ?? 0, deps.signal);
  const differ = new Set(hashes.values()).size > 1;
  const senders = differ ? queried.flatMap(({ reached }) => reached?.endpoint ?? []) : [];
  const copyIds = await findSentCopies(senders, { timeoutMs });
  const members = queried.map(async (member) => {
    // Ask after hashing, because the leader can send its database at any time. Without a
    // response, assume that it did.
    const mayBeCopy =
      copyIds.some((id) => id === member.reached?.status.memberId) ||
      (differ && (await member.reached?.endpoint.wasSentDatabase({ timeoutMs }).catch(() => true)));
    return { ...member.view, hash: hashes.get(member) ?? null, ...(mayBeCopy && { mayBeCopy }) };
  });
  return { revision, members: await Promise.all(members) };
}

/**
 * A hash depends on the compaction revision, and members compact at slightly different times. This
 * asks the lagging members again, and finally omits them.
 */
async function hashInTurn(
  members: readonly QueriedMember[],
  revision: number,
  signal: AbortSignal | undefined,
): Promise<ReadonlyMap<QueriedMember, number>> {
  const answers = new Map<QueriedMember, { hash: number; compactRevision: number }>();
  let due = members;
  for (let attempt = 0; attempt < hashAttempts; attempt += 1) {
    const ask = async (member: QueriedMember) => {
      const answer = await hashOf(member, revision, signal);
      if (answer !== null) answers.set(member, answer);
    };
    for (const member of due) await ask(member);
    const latest = Math.max(...[...answers.values()].map((one) => one.compactRevision));
    due = members.filter((one) => (answers.get(one)?.compactRevision ?? latest) < latest);
  }
  for (const member of due) answers.delete(member);
  return new Map([...answers].map(([member, { hash }]) => [member, hash]));
}

async function hashOf({ reached }: QueriedMember, revision: number, signal?: AbortSignal) {
  if (reached === null) return null;
  const limitMs = timeoutMs + Math.round(reached.status.dbSizeBytes * hashMsPerByte);
  const bounds = { timeoutMs: limitMs, ...(signal && { signal }) };
  const answer = await reached.endpoint.hashKv(revision, bounds).catch(() => null);
  signal?.throwIfAborted();
  return answer;
}
