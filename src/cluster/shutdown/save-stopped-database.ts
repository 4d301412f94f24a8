import { historyOf } from '../../../machines/backup/graph/histories.ts';
import type { SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import { damagedMembers } from '../../../machines/backup/verdict-records.ts';
import type { Member } from '../../../machines/facts.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { e2dVersion } from '../../base/config/e2d-version.ts';
import { listLatestChangeLogs } from '../backup/change-log/segments/list-change-logs.ts';
import { readHistoryEnd } from '../backup/digests/stored-end.ts';
import { DamagedMemberError } from '../backup/disputes/damaged-member-error.ts';
import type { OpenSnapshots } from '../backup/open-snapshots.ts';
import type { SaveEnvironment } from '../backup/snapshots/save-snapshot.ts';
import type { SnapshotSource } from '../backup/snapshots/snapshot-source.ts';
import { storeSnapshot } from '../backup/snapshots/store-snapshot.ts';
import { BackupAheadError, type SnapshotBase } from './host.ts';

/** The database of an etcd that has stopped. */
export interface StoppedDatabase extends Pick<SnapshotSource, 'stream'> {
  /** The last applied raft index. */
  readonly index: number;
  /** The term of that entry; 0 if it is not known. */
  readonly term: number;
  readonly revision: number;
  readonly members: readonly Omit<Member, 'learner'>[];
  /** Null if it is not known. */
  readonly etcdVersion: string | null;
}

type Previous = Pick<SnapshotRecord, 'etcdVersion' | 'raftTerm' | 'raftIndex' | 'members'>;

/** Has the lowest term of a real snapshot. Term 0 marks a copy for another etcd version. */
const startOfLineage: Previous = { etcdVersion: '', raftTerm: 1, raftIndex: 0, members: [] };

interface SaveDeps {
  readonly snapshots: OpenSnapshots;
  readonly clock: Clock;
  readonly environment?: SaveEnvironment;
  readonly signal: AbortSignal;
}

/** Uploads the database as the next snapshot of its lineage. */
export async function saveStoppedDatabase(
  database: StoppedDatabase,
  base: SnapshotBase,
  { snapshots, clock, environment, signal }: SaveDeps,
): Promise<void> {
  const newest = 'record' in base ? base : null;
  const { lineage, parent, requiredSize, settings } = 'record' in base ? base.record : base;
  const differ = newest?.isUndone === true;
  // The position of an undone history says nothing about this one.
  const previous = {
    ...(newest?.record ?? startOfLineage),
    ...(differ && { raftTerm: 1, raftIndex: 0 }),
  };
  const stored = await storedPast(base, snapshots, signal);
  // S38: the judge would take this member's lower revision for a revert, and dispute the backup.
  const isBehind = database.revision < (stored.storedEnd?.point.revision ?? 0);
  if (isBehind && !differ && !base.isRetry) throw new BackupAheadError();
  await storeSnapshot(snapshots, {
    source: sourceOf(database, previous),
    describe: {
      lineage,
      parent,
      requiredSize,
      ...(settings && { settings }),
      e2dVersion: e2dVersion(),
      retention: snapshots.config.retention,
      trigger: newest === null && parent !== null ? 'after-restore' : 'interval',
      // Each member keeps the machine id that the newest snapshot has for it.
      machines: 'record' in base ? {} : (base.machines ?? {}),
    },
    // Compare only with this snapshot. A later one from another member does not mean a rollback.
    past: { newest, isInDoubt: false, changes: { upTo: 0, differ } },
    run: base.run,
    ...stored,
    signal,
    wallTime: () => clock.wallTime(),
    ...environment,
  });
}

/** S38: a stopped member is judged like any other, but no other member can be asked. */
async function storedPast(
  base: SnapshotBase,
  { catalogue, keys }: OpenSnapshots,
  signal: AbortSignal,
) {
  if (!('record' in base)) return {};
  const listing = await catalogue.list({ signal });
  const { entries, verdicts = [] } = listing;
  const damaged = damagedMembers(verdicts, base.record.clusterId, base.record.members);
  const own = damaged.find(({ id }) => id === base.memberId);
  if (own !== undefined) throw new DamagedMemberError(own.clientUrls.join());
  const source = { objects: catalogue.store.objects, keys, signal };
  const history = historyOf(base, entries).snapshots.map(({ record }) => record);
  const logs = await listLatestChangeLogs(source.objects, history, { signal });
  // One unreadable object must not prevent the last snapshot.
  const storedEnd = await readHistoryEnd(history, logs, source).catch(() => null);
  const { isUndone, areAllBehind } = base;
  const judgedBy = { ...source, entries, history, isRevertRuledOut: !isUndone, areAllBehind };
  return { listing, storedEnd, judgedBy };
}

function sourceOf(database: StoppedDatabase, newest: Previous): SnapshotSource {
  const { index, term, revision, members, stream } = database;
  const version = database.etcdVersion ?? newest.etcdVersion;
  if (version === '') throw new Error('The version of the etcd that wrote the data is unknown.');
  // Snapshots are ordered by term first. Members that stop together may end in different terms, but
  // the term of the last applied entry grows with the revision. A term below that of the newest
  // snapshot would look like a rollback.
  const raftTerm = Math.max(term, newest.raftTerm);
  const raftAppliedIndex = Math.max(index, newest.raftIndex);
  return {
    status: async () => ({ revision, raftTerm, raftAppliedIndex, version }),
    members: async () => members.map((one) => asVoter(one, newest)),
    stream,
    isSilent: async () => false,
  };
}

/**
 * Some versions of etcd do not write promotions to the database, so every member counts as a voter.
 * Names and client URLs may be missing there too.
 */
function asVoter(member: Omit<Member, 'learner'>, { members }: Previous): Member {
  const recorded = members.find(({ id }) => id === member.id);
  return {
    ...member,
    name: member.name || (recorded?.name ?? ''),
    clientUrls: member.clientUrls.length > 0 ? member.clientUrls : (recorded?.clientUrls ?? []),
    learner: false,
  };
}
