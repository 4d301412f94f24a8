import { idsOf, isIntact } from '../../../machines/backup/disputes.ts';
import { snapshotsOf } from '../../../machines/backup/graph/graph.ts';
import { type Dispute, openDispute } from '../../../machines/backup/graph/open-dispute.ts';
import type { Member, MemberId } from '../../../machines/facts.ts';
import { isUndecided } from '../../../machines/membership/compare-data-hashes.ts';
import { memberName, votersOf } from '../../../machines/quorum.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { differingKeys } from '../../cluster/backup/key-history/differing-keys.ts';
import { printableKey } from '../../cluster/backup/key-history/key-names.ts';
import type { OpenSnapshots } from '../../cluster/backup/open-snapshots.ts';
import type { QueriedMember } from '../../cluster/membership/compare-members.ts';
import type { ClusterCall } from '../cluster/cluster-session.ts';
import { byteProgress } from '../output/byte-progress.ts';
import { isOn, isVerbose, namesExternalEtcd } from '../own-flags.ts';
import { printWarnings } from '../snapshot/session.ts';
import { historySource, type KeyListing, memberSource } from './check-keys.ts';
import type { CheckReport } from './check-report.ts';
import { type Choice, choicesFor, type Situation, stepsToKeep } from './check-steps.ts';
import type { Examined } from './examine-members.ts';

/** What the check has found about members that differ from each other, or from the backup. */
export interface Difference {
  readonly report: CheckReport;
  readonly queried: readonly QueriedMember[];
  /** The members that have a lower revision than another at the same applied index. */
  readonly lowerIds: readonly MemberId[];
  /** Null if the verdict rests on the members' hashes. */
  readonly backup: { readonly examined: Examined; readonly snapshots: OpenSnapshots } | null;
}

export interface Repair {
  /** Null if they could not be read. */
  readonly keys: KeyListing | null;
  readonly choices: readonly Choice[];
}

/** A longer command is too hard to review. */
const maxKeysToWrite = 20;

/** Finds the keys that differ, and the steps after which all members have the correct data. */
export async function planRepair(difference: Difference, call: ClusterCall): Promise<Repair> {
  const { etcd, bounds, invocation } = call;
  const { report, backup } = difference;
  const voters = votersOf((await etcd.memberList({ ...bounds, linearizable: false })).members);
  const situation: Situation = {
    voters,
    leaderId: (await etcd.status(bounds)).leaderId,
    ...sidesOf(voters, difference),
    isManaged: !namesExternalEtcd(invocation),
    hasAlarm: report.alarms.includes('corrupt'),
  };
  const entries = backup?.snapshots.catalogue.lastListing?.entries ?? [];
  const dispute = backup ? openDispute(entries, backup.examined.lineage) : undefined;
  const keys = await listKeys({ ...difference, ...situation, dispute }, call).catch((error) => {
    bounds.signal.throwIfAborted();
    printWarnings([`Cannot list the keys that differ: ${textOf(error)}`], invocation);
    return null;
  });
  return { keys, choices: choicesOf(difference, situation, { dispute, keys }) };
}

function sidesOf(voters: readonly Member[], { queried, lowerIds, backup }: Difference) {
  const groups = new Map<string, Member[]>();
  const malformed: Member[] = [];
  for (const member of voters.toSorted((a, b) => a.name.localeCompare(b.name))) {
    const view = queried.find(({ reached }) => reached?.status.memberId === member.id)?.view;
    const measured = backup?.examined.measurements.find(({ memberId }) => memberId === member.id);
    // A member that is behind the backup has no digest, so it is a side of its own.
    const data = backup ? measured && (measured.digest ?? member.id) : view?.hash;
    const mark = `${data} ${lowerIds.includes(member.id)}`;
    if (measured?.finding === 'malformed') malformed.push(member);
    else if (data !== undefined && data !== null)
      groups.set(mark, [...(groups.get(mark) ?? []), member]);
  }
  return { sides: [...groups.values()], malformed };
}

/** One member is read for each side. The backup is read only if no member is known to match it. */
async function listKeys(
  { sides, queried, backup, dispute }: Difference & Situation & { dispute: Dispute | undefined },
  { invocation, bounds: { signal } }: ClusterCall,
): Promise<KeyListing | null> {
  const progress = byteProgress(invocation.terminal);
  const intactIds = idsOf(backup?.examined.measurements.filter(isIntact) ?? []);
  const latest = dispute ? 'later backup' : 'backup';
  const columns = sides.map((side) => [
    ...side.map(memberName),
    ...(side.some(({ id }) => intactIds.includes(id)) ? [latest] : []),
  ]);
  const sources = await Promise.all(
    sides.map(([member]) => {
      const { view, reached } =
        queried.find((one) => one.reached?.status.memberId === member?.id) ?? {};
      if (!view || !reached) throw new Error(`${member?.name} is unreachable.`);
      return memberSource(reached.endpoint, { name: view.name, progress, signal });
    }),
  );
  if (backup !== null) {
    const { snapshots, examined } = backup;
    const [newest] = snapshotsOf(snapshots.catalogue.lastListing?.entries ?? [], examined.lineage);
    const histories = [
      [latest, intactIds.length === 0 ? newest : undefined],
      ['earlier backup', dispute?.before],
    ] as const;
    for (const [name, entry] of histories) {
      if (entry === undefined) continue;
      sources.push(await historySource(entry, snapshots, { name, progress, signal }));
      columns.push([name]);
    }
  }
  if (sources.length < 2) return null;
  const limit = isVerbose(invocation) || isOn('json', invocation) ? 1_000 : maxKeysToWrite;
  const query = { limit, withValues: isOn('values', invocation), signal };
  return { ...(await differingKeys(sources, query).finally(progress.end)), columns };
}

function choicesOf(
  { report: { data }, lowerIds, backup }: Difference,
  situation: Situation,
  { dispute, keys }: { readonly dispute: Dispute | undefined; readonly keys: KeyListing | null },
): readonly Choice[] {
  if (situation.sides.length + situation.malformed.length === 0) return [];
  // S38: no member may leave before the backup has both histories.
  if (backup?.examined.judgement.kind === 'contradicted') return [];
  if (dispute !== undefined) {
    const compared = dispute.before && keys;
    const stored = compared?.keys.filter(({ held }) => held.at(-1) && held.at(-1) !== 'later');
    const isWritable = compared && stored?.length && compared.count <= maxKeysToWrite;
    return choicesFor(situation, {
      sinceId: dispute.since.id,
      beforeId: dispute.snapshotId,
      earlierSides: situation.sides.filter((_, index) => compared?.isLikeLast[index]),
      keysToWrite: isWritable ? stored.map(({ key }) => printableKey(key)) : null,
    });
  }
  if (isUndecided(data)) return backup || data.isBackupDisputed ? [] : choicesFor(situation, null);
  const isWrong = (one: Member) =>
    lowerIds.includes(one.id) ||
    (data.kind === 'differing' && data.names.includes(memberName(one)));
  const kept = situation.sides.find((side) => !side.some(isWrong));
  return kept ? [{ condition: 'To repair it', steps: stepsToKeep(kept, situation) }] : [];
}
