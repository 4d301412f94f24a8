import { idsOf, isIntact } from '../../../machines/backup/disputes.ts';
import { loadingMs } from '../../../machines/database-time.ts';
import {
  type BackupAnswer,
  compareDataHashes,
  type DataVerdict,
  isUndecided,
  matchesMajorityHash,
  withBackupAnswer,
} from '../../../machines/membership/compare-data-hashes.ts';
import type { OwnProbe } from '../../../machines/probe-facts.ts';
import { memberName } from '../../../machines/quorum.ts';
import type { SnapshotManager } from '../backup/host.ts';
import type { DiskHost } from '../disk/host.ts';
import { compareData, type DataComparison } from '../membership/compare-data.ts';
import type { MemberView } from '../membership/compare-members.ts';
import type { NodeResources } from '../shared/resources.ts';
import { compareInTurn } from './comparison-queue.ts';

/** Comparing reads all keys of all members. */
const recompareAfterMs = 60_000;
/**
 * After a start without a comparison, other members may be down. The delay doubles with each
 * attempt.
 */
const deferredCheckAfterMs = 3_000;
const maxDelayMs = 3_600_000;
const timeoutMs = 2_000;

type ComparisonResources = Pick<
  NodeResources,
  'own' | 'endpoints' | 'clock' | 'etcd' | 'hasYetToCompare' | 'onHashing' | 'belonging' | 'voters'
> & {
  readonly host: Pick<DiskHost, 'dispute'> & {
    readonly snapshots: Pick<SnapshotManager, 'examine'> | null;
  };
};

/**
 * Returns a function that adds to each probe which members' data differs. It compares while etcd's
 * `corrupt` alarm is raised. If the local etcd started without a comparison, it also compares until
 * the local data matches the majority. Comparisons run in the background, and do not delay probes.
 */
export function dataVerdicts(
  resources: ComparisonResources,
  signal: AbortSignal,
): (probe: OwnProbe) => Pick<OwnProbe, 'dataVerdict' | 'isComparing'> {
  const { own: localEtcd, clock, host } = resources;
  let verdict: DataVerdict | null = null;
  let dueMs: number | null = null;
  let deferredChecks = 0;
  let comparedVoters: ComparisonResources['voters'] = [];
  /** Removing a member may have ended the dispute. No voter is known while probes fail. */
  const hasLostVoter = ({ voters } = resources) =>
    voters.length > 0 && comparedVoters.some(({ id }) => !voters.some((one) => one.id === id));
  /** S36: hashing can fail a probe, and the next probe must not start a second comparison. */
  let isComparing = false;
  /**
   * Remembered by name, because a restarted etcd no longer reports that it received a database
   * copy.
   */
  const possibleCopies = new Set<string>();
  /** The members that a dispute waits for, because they could not be hashed. */
  let awaited: readonly MemberView[] = [];
  /** S2: a member that returns may copy the leader, and restart before the next comparison. */
  const noteIfCopy = async (member: MemberView) => {
    if (possibleCopies.has(member.name) || member.clientUrl === null) return;
    const endpoint = resources.endpoints.at(member.clientUrl);
    const isCopy = await endpoint.wasSentDatabase({ timeoutMs, signal });
    if (!isCopy || !awaited.includes(member)) return;
    possibleCopies.add(member.name);
    await host.dispute?.write([...possibleCopies]);
  };
  const compare = async (probe: OwnProbe) => {
    [isComparing, comparedVoters] = [true, resources.voters];
    // If no member responds now, the next comparison may succeed.
    const compared = await runComparison(resources, probe, signal).catch(() => null);
    const answer = await askBackup(resources, { compared, probe }, signal);
    isComparing = false;
    if (compared === 'confirmed') {
      [verdict, dueMs, awaited] = [null, null, []];
      return recordCompared(resources, signal);
    }
    for (const name of (await host.dispute?.read()) ?? []) possibleCopies.add(name);
    // The alarm may have been cleared in the meantime.
    if (dueMs === null) return;
    // S38: a later snapshot of the majority must not take the place of this evidence.
    if (answer === 'agrees')
      for (const { name } of sidesOf(compared?.members ?? []).majority) possibleCopies.add(name);
    const members = (compared?.members ?? []).map((one) =>
      possibleCopies.has(one.name) ? { ...one, mayBeCopy: true as const } : one,
    );
    const newVerdict = withBackupAnswer(compareDataHashes(members), answer);
    const isDisputed = isUndecided(newVerdict);
    if (compared) awaited = isDisputed ? members.filter(({ hash }) => hash === null) : [];
    if (isDisputed && newVerdict.kind === 'differing')
      for (const one of newVerdict.copies ?? []) possibleCopies.add(one);
    const name = members.find(({ clientUrl }) => clientUrl === localEtcd.url)?.name ?? '';
    const matchesMajority = matchesMajorityHash(name, members);
    if (matchesMajority) possibleCopies.clear();
    // If this write fails, the dispute is remembered only until e2d exits.
    if (isDisputed || matchesMajority)
      await host.dispute?.write(isDisputed ? [...possibleCopies] : null).catch(() => null);
    if (resources.hasYetToCompare && matchesMajority) await recordCompared(resources, signal);
    verdict = compared && newVerdict;
    const capMs = isDisputed ? recompareAfterMs : maxDelayMs;
    const deferredDelayMs = Math.min(deferredCheckAfterMs * 2 ** deferredChecks, capMs);
    dueMs = clock.nowMs() + (resources.hasYetToCompare ? deferredDelayMs : recompareAfterMs);
    deferredChecks += 1;
  };
  return (probe) => {
    const { alarms, linearizable, databaseBytes } = probe;
    const busy = isComparing && databaseBytes !== undefined ? { isComparing } : {};
    const isDeferred = resources.hasYetToCompare === true && linearizable === 'ok';
    const isOutdated = verdict !== null && isUndecided(verdict) && hasLostVoter();
    const isDue = dueMs === null || clock.nowMs() >= dueMs || isOutdated;
    if (!alarms.includes('corrupt') && !isDeferred) {
      // S36: any node's hashing fails probes. If that reset the delay, the nodes would never stop.
      const mayBeHashing = databaseBytes !== undefined && linearizable !== 'ok';
      if (!mayBeHashing) [dueMs, deferredChecks] = [null, 0];
      // S24: after a longer outage, the members may have other data.
      if (!mayBeHashing || isDue || isComparing) verdict = null;
      return busy;
    }
    // A member that is still down is asked again with the next probe.
    void Promise.allSettled(awaited.map(noteIfCopy));
    if (isDue) {
      dueMs = Number.POSITIVE_INFINITY;
      if (!isComparing) void compare(probe);
    }
    const differs = verdict?.kind === 'differing' || verdict?.kind === 'disputed';
    return verdict !== null && (differs || !isDeferred) ? { ...busy, dataVerdict: verdict } : busy;
  };
}

/** Only a routine check of a large database is worth the writes and the delay of sharing it. */
async function runComparison(
  { own, endpoints, clock, host, onHashing = () => undefined }: ComparisonResources,
  { databaseBytes, status, alarms }: OwnProbe,
  signal: AbortSignal,
): Promise<DataComparison | 'confirmed'> {
  if (databaseBytes === undefined) return compareData(own.url, { endpoints, onHashing });
  // S36: a long comparison must end with this etcd, because the next one starts its own.
  const compare = () => compareData(own.url, { endpoints, onHashing, signal });
  if (alarms.length > 0 || !('memberId' in status)) return compare();
  if (await host.dispute?.read()) return compare();
  const limitMs = 15_000 + 3 * loadingMs(databaseBytes);
  return compareInTurn({ own, memberId: status.memberId, clock, limitMs, signal }, compare);
}

/** Returns null without a backup store, or if this node neither acts nor advises on the result. */
async function askBackup(
  { own, host, belonging, voters }: ComparisonResources,
  {
    compared,
    probe,
  }: { readonly compared: DataComparison | 'confirmed' | null; readonly probe: OwnProbe },
  signal: AbortSignal,
): Promise<BackupAnswer | null> {
  if (host.snapshots === null || compared === null || compared === 'confirmed') return null;
  const { outvoted, majority } = sidesOf(compared.members);
  const isInMajority = majority.some(({ clientUrl }) => clientUrl === own.url);
  if (outvoted.length === 0 || (isInMajority && !probe.alarms.includes('corrupt'))) return null;
  const idsOfSide = (side: readonly MemberView[]) =>
    voters.filter((one) => side.some(({ name }) => name === memberName(one))).map(({ id }) => id);
  const ids = idsOfSide(outvoted);
  // S36: the other members are read only if these two sides show something new.
  const suspectIds = [...ids, ...idsOfSide(majority).slice(0, 1)];
  const request = { lineage: belonging.lineage, endpoint: own, suspectIds, signal };
  const found = await host.snapshots.examine(request).catch(() => null);
  if (found === null || ids.length < outvoted.length) return 'unknown';
  const { judgement, measurements, dispute } = found;
  if (dispute) return 'disputed';
  if (judgement.kind === 'damaged' && !judgement.isProvisional)
    return ids.every((id) => judgement.memberIds.includes(id)) ? 'contradicts' : 'unknown';
  const agrees = ids.some((id) => idsOf(measurements.filter(isIntact)).includes(id));
  return agrees && judgement.kind === 'contradicted' ? 'agrees' : 'unknown';
}

function sidesOf(members: readonly MemberView[]) {
  const verdict = compareDataHashes(members);
  const names = verdict.kind === 'differing' ? verdict.names : [];
  return {
    outvoted: members.filter(({ name }) => names.includes(name)),
    majority: members.filter(({ name, hash }) => hash !== null && !names.includes(name)),
  };
}

async function recordCompared(resources: ComparisonResources, signal: AbortSignal): Promise<void> {
  // The comparison says nothing about an etcd that was started since.
  if (signal.aborted) return;
  resources.hasYetToCompare = false;
  // If this write fails, the next e2d process compares again.
  await resources.etcd?.recordCompared?.().catch(() => null);
}
