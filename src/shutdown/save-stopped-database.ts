import type { E2dEntry } from '../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../machines/backup/snapshot-record.ts';
import type { Member } from '../../machines/facts.ts';
import type { OpenSnapshots } from '../backup/snapshots/open-snapshots.ts';
import { type SaveEnvironment, saveSnapshot } from '../backup/taking/save-snapshot.ts';
import type { SnapshotSource } from '../backup/taking/snapshot-source.ts';
import type { Clock } from '../clock/clock.ts';
import { e2dVersion } from '../config/e2d-version.ts';

/** The database of an etcd that has stopped. */
export interface StoppedDatabase extends Pick<SnapshotSource, 'stream'> {
  /** The last applied raft index. */
  readonly index: number;
  readonly revision: number;
  readonly members: readonly Omit<Member, 'learner'>[];
  /** Null if it is not known. */
  readonly etcdVersion: string | null;
}

interface SaveDeps {
  readonly snapshots: OpenSnapshots;
  readonly clock: Clock;
  readonly environment?: SaveEnvironment;
  readonly signal: AbortSignal;
}

/** Uploads the database as the snapshot that follows `entry`. */
export async function saveStoppedDatabase(
  database: StoppedDatabase,
  entry: E2dEntry,
  { snapshots, clock, environment, signal }: SaveDeps,
): Promise<void> {
  const { config, catalogue, encryptionKey } = snapshots;
  const { lineage, parent, requiredSize, settings } = entry.record;
  await saveSnapshot({
    source: sourceOf(database, entry.record),
    store: catalogue.store,
    describe: {
      lineage,
      parent,
      requiredSize,
      ...(settings && { settings }),
      e2dVersion: e2dVersion(),
      retention: config.retention,
      trigger: 'interval',
      // Each member keeps the machine id that the newest snapshot has for it.
      machines: {},
    },
    // Compare only with this snapshot. A later one from another member does not mean a rollback.
    past: { newest: entry, isInDoubt: false },
    compression: config.compression ? 'gzip' : 'none',
    key: encryptionKey,
    withHashKv: false,
    signal,
    wallTime: () => clock.wallTime(),
    ...environment,
  });
}

function sourceOf(database: StoppedDatabase, newest: SnapshotRecord): SnapshotSource {
  const { index, revision, members, stream } = database;
  const version = database.etcdVersion ?? newest.etcdVersion;
  // Members that stop together may end in different terms. All reuse the newest snapshot's term,
  // so that their snapshots are ordered by revision.
  const { raftTerm } = newest;
  const raftAppliedIndex = Math.max(index, newest.raftIndex);
  return {
    status: async () => ({ revision, raftTerm, raftAppliedIndex, version }),
    members: async () => members.map((one) => asVoter(one, newest)),
    hashKv: () => Promise.reject(new Error('A stopped etcd cannot hash its keys.')),
    stream,
    isSilent: async () => false,
  };
}

/**
 * Some versions of etcd do not write promotions to the database, so every member counts as a voter.
 * Names and client URLs may be missing there too.
 */
function asVoter(member: Omit<Member, 'learner'>, { members }: SnapshotRecord): Member {
  const recorded = members.find(({ id }) => id === member.id);
  return {
    ...member,
    name: member.name || (recorded?.name ?? ''),
    clientUrls: member.clientUrls.length > 0 ? member.clientUrls : (recorded?.clientUrls ?? []),
    learner: false,
  };
}
