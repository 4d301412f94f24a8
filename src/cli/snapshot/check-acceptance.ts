import { idsOf, isIntact } from '../../../machines/backup/disputes.ts';
import type { Dispute } from '../../../machines/backup/graph/open-dispute.ts';
import type { Member } from '../../../machines/facts.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { memberName } from '../../../machines/quorum.ts';
import { resolvePaths } from '../../base/config/paths.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { askLocalStatus } from '../client/ask-reports.ts';
import { type ClusterCall, throughQuorum } from '../cluster/cluster-session.ts';
import type { Invocation } from '../command.ts';
import { type Examined, examineMembers, statusOf } from '../etcd/examine-members.ts';
import { hasFlag } from '../etcd/own-cluster.ts';
import { printWarnings, type StoreSession } from './session.ts';

const addressFlags = ['etcd-endpoints', 'host', 'client-addr'];

/**
 * S38: throws `E2D_MEMBERS_DIFFER` unless the members that answer have the history to accept. S28:
 * if none does, the operator can still choose, because a restore may be waiting for that.
 */
export async function requireAgreement(
  { since }: Dispute,
  session: StoreSession,
  given: Invocation,
): Promise<void> {
  const invocation: Invocation = {
    ...given,
    command: { ...given.command, onlyReads: 'own-cluster' },
  };
  const { snapshots, signal } = session;
  const examine = async (call: ClusterCall) => {
    const { clusterId } = await call.etcd.status(call.bounds);
    if (clusterId !== (since.record.clusterId ?? clusterId))
      throw new Error(`the etcd at ${call.etcd.url} belongs to another cluster.`);
    const examined = await examineMembers(call, { snapshots, status: await statusOf(call) });
    if (examined === null) throw new Error('the backup has no digest.');
    return examined;
  };
  const examined = await requireKnownEtcd(session, invocation)
    .then(() => throughQuorum(invocation, session, examine))
    .catch((error: unknown) => {
      signal.throwIfAborted();
      const isBadFlag = error instanceof E2dError && error.exit === 2;
      if (isBadFlag && hasFlag(given.flags, ...addressFlags)) throw error;
      printWarnings([`The members were not compared with that history: ${textOf(error)}`], given);
    });
  if (examined === undefined) return;
  const { measurements, seat, arbiter } = examined;
  refuseDifferingMembers(examined);
  const missed = seat.voters.filter(({ id }) => !idsOf(measurements).includes(id));
  if (missed.length > 0) printWarnings([`${namesOf(missed)} could not be compared.`], given);
  // These verdicts are about the other history, and status would show them once the dispute ends.
  await arbiter.verdicts.record(idsOf(measurements), 'cleared', { ...seat, signal });
}

export function refuseDifferingMembers({
  measurements,
  lowerIds,
  seat,
}: Pick<Examined, 'measurements' | 'lowerIds' | 'seat'>) {
  const differing = idsOf(measurements.filter((one) => !isIntact(one)));
  // A member may have that history, and also later writes that the others have skipped.
  const higher = idsOf(measurements).filter((id) => lowerIds.length > 0 && !lowerIds.includes(id));
  const ids = differing.length > 0 ? differing : higher;
  if (ids.length === 0) return;
  const names = namesOf(seat.voters.filter(({ id }) => ids.includes(id)));
  throw new E2dError(
    `Cannot accept the latest history, because the data of ${names} differs from it (rule S38).`,
    {
      code: 'E2D_MEMBERS_DIFFER',
      remedy: 'Run "e2d etcd check", and follow the steps for the data that is correct.',
    },
  );
}

function namesOf(members: readonly Member[]): string {
  return joinWithAnd(members.map(memberName));
}

/** S22: without a node on this machine, an etcd at the default address may be any cluster's. */
async function requireKnownEtcd({ values, environment }: StoreSession, { flags }: Invocation) {
  if (hasFlag(flags, ...addressFlags)) return;
  if ((await askLocalStatus(resolvePaths(values, environment).stateDir)) === null)
    throw new Error('no e2d runs on this machine, and --etcd-endpoints is not set.');
}
