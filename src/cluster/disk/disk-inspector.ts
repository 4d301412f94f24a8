import { join } from 'node:path';
import { machine, option, setOptions } from '../../../machines/advice/wording.ts';
import type {
  DataOwner,
  HostCheck,
  LogHighWaterMark,
  OwnData,
} from '../../../machines/disk-facts.ts';
import type { LogEnd, MemberId } from '../../../machines/facts.ts';
import { withAbsentVoters } from '../../../machines/lifecycle/absent-voters.ts';
import { descendsFrom, descentOf } from '../../../machines/lifecycle/ancestry.ts';
import {
  type ReadableData,
  withHighWaterMark,
  withLastMember,
} from '../../../machines/lifecycle/older-copy.ts';
import { isLoopbackPeerUrl } from '../../../machines/quorum.ts';
import { quotedCommand } from '../../../machines/suggested-command.ts';
import { checkWal, walProblem } from '../../adapters/etcd/data-dir/check-wal.ts';
import { findOlderWal, readDataEnd } from '../../adapters/etcd/data-dir/data-end.ts';
import { dataFingerprintOf } from '../../adapters/etcd/data-dir/data-fingerprint.ts';
import { readDatabaseEnd } from '../../adapters/etcd/data-dir/database-end.ts';
import {
  readDatabaseMembers,
  readRemovedMembers,
} from '../../adapters/etcd/data-dir/database-members.ts';
import { readIdentity } from '../../adapters/etcd/data-dir/identity-file.ts';
import { inspectDataDir } from '../../adapters/etcd/data-dir/inspect-data-dir.ts';
import { readLoggedAddresses } from '../../adapters/etcd/data-dir/logged-addresses.ts';
import { findHoleIndex } from '../../adapters/etcd/data-dir/wal-hole.ts';
import { isEtcdOn } from '../../adapters/etcd/process/adopt.ts';
import { occupiedAddress } from '../../adapters/etcd/process/occupied-address.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import { lostAddressFinder } from './lost-address.ts';
import {
  findPreviousDataDir,
  furthestLogPosition,
  type MarkerLocation,
  readMachineMarker,
  readOwnMarker,
} from './machine-marker.ts';
import { findMissingDisk } from './missing-disk.ts';
import type { WalPlacement } from './wal-placement.ts';

/** What was read from the data files. `stamp` is their fingerprint at that time. */
interface DataContent {
  readonly stamp: string | null;
  readonly logEnd: LogEnd | null;
  /** The furthest raft log position of this member in any of this machine's markers. */
  readonly reach: LogHighWaterMark | null;
  /** The members in the database, and the peer URL that it lists for this member. */
  readonly listed: Pick<ReadableData, 'members' | 'listedAt'>;
  readonly removed: readonly MemberId[];
  /** The damage that makes the WAL look shorter than it was; null if there is none. */
  readonly walDamage: string | null;
}

/**
 * Returns a function that inspects a node's data dir, compares it with the machine's markers, and
 * checks etcd's ports.
 */
export function diskInspector(
  { dataDir, stateDir, urls }: Pick<NodeConfig, 'dataDir' | 'stateDir' | 'urls'>,
  location: MarkerLocation,
  wal: Pick<WalPlacement, 'attach'>,
): () => Promise<HostCheck> {
  let cached: DataContent | null = null;
  const findLostAddress = lostAddressFinder(urls);

  /**
   * Adds where the raft log ends, and whether the member had advanced further (S2). For an empty
   * data dir, adds the member that has lost its data (S12).
   */
  async function compareWithMarker(hostCheck: HostCheck): Promise<HostCheck> {
    const { data, stamp: fingerprint } = hostCheck;
    if (data.kind === 'none') {
      const { mark, path: rememberedIn = '' } = (await readOwnMarker(location)) ?? {};
      const { reach: highWaterMark = null, store = null } = mark ?? {};
      const backup = store?.newest && { storeUrl: store.url, rememberedIn };
      const annotated = { ...data, ...(backup ? { backup } : {}) };
      if (highWaterMark === null)
        return checkPreviousDataDir({ ...hostCheck, data: annotated }, location, urls);
      const { without: _, lineage: __, ...member } = highWaterMark;
      return { ...hostCheck, data: { ...annotated, lost: { ...member, rememberedIn } } };
    }
    if (data.kind === 'unreadable') return { ...hostCheck, data: { ...data, check: 'pending' } };
    if (data.kind !== 'readable') return hostCheck;
    if (cached?.stamp !== fingerprint) {
      cached = { stamp: fingerprint, ...(await readContent(dataDir, data.member, location)) };
    }
    const { logEnd, reach: highWaterMark, listed, removed, walDamage } = cached;
    if (walDamage !== null) {
      return { ...hostCheck, data: { kind: 'unreadable', problem: walDamage, check: 'pending' } };
    }
    const recorded = (await readMachineMarker(location))?.reach ?? null;
    const withVoters = withAbsentVoters({ ...data, ...listed }, recorded);
    const annotated =
      logEnd === null ? withVoters : withHighWaterMark({ ...withVoters, logEnd }, highWaterMark);
    const withOtherMember = withLastMember(annotated, recorded && ownerOf(recorded));
    if (recorded === null || withOtherMember === annotated)
      return { ...hostCheck, data: annotated };
    const isMarkerOlder =
      removed.includes(recorded.memberId) || (await isMarkerOutdated(recorded, stateDir));
    return { ...hostCheck, data: isMarkerOlder ? annotated : withOtherMember };
  }

  return async () => {
    try {
      const missing = await findMissingDisk(dataDir, location);
      if (missing !== null) return unknownDataResult({ kind: 'unknown', ...missing });
      const unavailable = await wal.attach();
      if (unavailable !== null) return unknownDataResult(unavailable);
      const hostCheck = await compareWithMarker(await inspectDataDir(dataDir));
      const lostAddress = await findLostAddress();
      if (lostAddress !== null) return { ...hostCheck, lostAddress };
      // The local etcd may still run, in a rollback or after a cancelled launch.
      const listenUrls = [...urls.clientListen, ...urls.peerListen];
      const occupied = await occupiedAddress(listenUrls, () => isEtcdOn(dataDir));
      return occupied === null ? hostCheck : { ...hostCheck, occupied };
    } catch (error) {
      return unknownDataResult({ kind: 'unknown', problem: textOf(error) });
    }
  };
}

/** S1: reports an empty data dir as `unknown` while the node's data is still in another one. */
async function checkPreviousDataDir(
  hostCheck: HostCheck,
  location: MarkerLocation,
  { peerAdvertise: peerUrl }: NodeConfig['urls'],
): Promise<HostCheck> {
  const previous = isLoopbackPeerUrl(peerUrl) ? null : await findPreviousDataDir(location, peerUrl);
  if (previous === null) return hostCheck;
  const otherNodeHint =
    previous.peerUrl === peerUrl
      ? ''
      : say`. If that data belongs to another node on this ${machine}, start that node first`;
  return unknownDataResult({
    kind: 'unknown',
    problem:
      `${location.dataDir} is empty, but the data of the etcd at ${previous.peerUrl} is still in ` +
      `${previous.dataDir}`,
    remedy: say`${setOptions(option('data-dir', previous.dataDir), { verb: 'start' })}${otherNodeHint}. To discard that data and its cluster, run ${quotedCommand('reset', '--data-dir', previous.dataDir)}. To stay in the cluster without that data, delete ${previous.rememberedIn}`,
  });
}

/**
 * Checks whether a marker is older than the data, because the data's cluster descends from the
 * marker's lineage. The marker may have been restored from a copy, or have been unwritable.
 */
async function isMarkerOutdated({ lineage }: LogHighWaterMark, stateDir: string): Promise<boolean> {
  const identity = await readIdentity(stateDir).catch(() => null);
  return (
    lineage !== undefined && identity !== null && descendsFrom(descentOf(identity), { lineage })
  );
}

async function readContent(
  dataDir: string,
  owner: DataOwner | null,
  location: MarkerLocation,
): Promise<Omit<DataContent, 'stamp'>> {
  const applied = await readDatabaseEnd(databaseIn(dataDir)).catch(() => null);
  const logEnd = await readDataEnd(join(dataDir, 'member')).catch((error) => {
    // A disk error may be transient (S1). Only etcd can decide whether a WAL is intact.
    if (error instanceof Error && 'code' in error) throw error;
    return null;
  });
  const highWaterMark = owner && (await furthestLogPosition(location, owner));
  const removed = await readRemovedMembers(databaseIn(dataDir)).catch(() => []);
  const isOlderCopy = (logEnd?.index ?? 0) < (highWaterMark?.index ?? 0);
  const loggedAddresses = isOlderCopy
    ? noAddresses
    : await readLoggedAddresses(walIn(dataDir)).catch(() => noAddresses);
  const listed = await readListedMembers(dataDir, owner, {
    reach: highWaterMark,
    logged: loggedAddresses,
  });
  const holeIndex = await findHoleIndex(walIn(dataDir)).catch(() => null);
  const usableIndex = holeIndex === null ? (logEnd?.index ?? 0) : holeIndex - 1;
  const isShort = usableIndex < Math.max(highWaterMark?.index ?? 0, applied?.index ?? 0);
  const walDamage = isShort
    ? ((await findWalDamage(dataDir)) ?? (await findOlderWal(join(dataDir, 'member'))))
    : null;
  return { logEnd, reach: highWaterMark, listed, removed, walDamage };
}

/**
 * Tells a damaged WAL from an older copy. This is not left to etcd, which takes zeroed sectors for
 * the end of the WAL and erases all entries after them.
 */
async function findWalDamage(dataDir: string): Promise<string | null> {
  const previous = await dataFingerprintOf(join(dataDir, 'member'));
  const { defect } = await checkWal(walIn(dataDir), Number.POSITIVE_INFINITY);
  // Files that a running etcd writes to can look damaged.
  const isStable = (await dataFingerprintOf(join(dataDir, 'member'))) === previous;
  return defect !== null && isStable ? walProblem(defect) : null;
}

const noAddresses: NewerAddresses['logged'] = new Map();

interface NewerAddresses {
  readonly reach: LogHighWaterMark | null;
  /** The peer URLs as of the end of the WAL. Empty if the data is an older copy. */
  readonly logged: ReadonlyMap<MemberId, readonly string[]>;
}

/**
 * Returns the members listed in the database. Returns nothing if it is unreadable or lists none,
 * which is for etcd to judge. The WAL may have newer addresses, and so may the machine's marker,
 * which records the recent voters.
 */
async function readListedMembers(
  dataDir: string,
  owner: DataOwner | null,
  { reach: highWaterMark, logged: loggedAddresses }: NewerAddresses,
): Promise<DataContent['listed']> {
  const found = await readDatabaseMembers(databaseIn(dataDir)).catch(() => []);
  if (found.length === 0) return {};
  const members = found.map(({ id, name, peerUrls }) => {
    const member = highWaterMark?.voters?.find((voter) => voter.id === id) ?? {
      id,
      name,
      peerUrls,
    };
    return { ...member, peerUrls: loggedAddresses.get(id) ?? member.peerUrls };
  });
  const listedAt = members.find(({ id }) => id === owner?.memberId)?.peerUrls[0];
  return { members, ...(listedAt === undefined ? {} : { listedAt }) };
}

function walIn(dataDir: string): string {
  return join(dataDir, 'member/wal');
}

function databaseIn(dataDir: string): string {
  return join(dataDir, 'member/snap/db');
}

function ownerOf({ memberId, clusterId, voters = [] }: LogHighWaterMark): ReadableData['ranLast'] {
  const name = voters.find(({ id }) => id === memberId)?.name;
  return { memberId, clusterId, ...(name ? { name } : {}) };
}

/** Returns the result of a check that could not be completed (S1). */
export function unknownDataResult(data: Extract<OwnData, { kind: 'unknown' }>): HostCheck {
  return { data, abandonedStart: false, stamp: null };
}
