import { createHash, randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { shellQuote } from '../../../../machines/shell-quote.ts';
import { quotedCommand } from '../../../../machines/suggested-command.ts';
import {
  hasServed,
  isOfCluster,
  type OldCluster,
  type ProbedPeer,
  possibleOldQuorum,
} from '../../../../machines/unmanaged-restore/answers.ts';
import {
  areDistinct,
  chooseMembers,
  initialClusterOf,
  type NamedPeer,
  parseInitialCluster,
  sharesAddress,
} from '../../../../machines/unmanaged-restore/members.ts';
import { wrongBackupWarning } from '../../../../machines/unmanaged-restore/wrong-backup.ts';
import { findOnPath, pinOf } from '../../../adapters/etcd/binaries/find.ts';
import { readDatabaseEnd } from '../../../adapters/etcd/data-dir/database-end.ts';
import { requireSpaceForFile } from '../../../cluster/backup/snapshots/disk-space.ts';
import { refused } from '../../../cluster/recovery/refusals.ts';
import { snapshotTool } from '../../../cluster/restore/offline/snapshot-tool.ts';
import { verifyRestoredDataDir } from '../../../cluster/restore/offline/verify-restored-data-dir.ts';
import { refuseNewerSnapshot } from '../../../cluster/restore/refuse-newer.ts';
import type { RestoreHost } from '../../../cluster/unmanaged-restore/carry-out.ts';
import { stageData } from '../../../cluster/unmanaged-restore/exchange-data.ts';
import { needsFlag } from '../../../cluster/unmanaged-restore/find-member.ts';
import {
  type LocalData,
  readLocalCluster,
} from '../../../cluster/unmanaged-restore/local-cluster.ts';
import { databaseOf, type UnmanagedMember } from '../../../cluster/unmanaged-restore/member.ts';
import {
  hasReached,
  isUnused,
  type RestoreRecord,
  workName,
} from '../../../cluster/unmanaged-restore/record.ts';
import type { Invocation } from '../../command.ts';
import type { Session } from '../../session.ts';
import { etcdMinorOf, locateEtcdFor } from '../../snapshot/locate-etcd.ts';
import { withStore } from '../../snapshot/session.ts';
import { type ExportedPoint, exportPoint } from './export-point.ts';
import { givenFlag, lineageOf, pinned } from './request.ts';

export interface RestoreContext {
  readonly member: UnmanagedMember;
  /** The last restore of this member, which may be unfinished. */
  readonly earlier: RestoreRecord | null;
  readonly invocation: Invocation;
  readonly session: Session;
  readonly host: RestoreHost;
}

/** A restore whose data is built, and that has changed nothing yet. */
export interface PreparedRestore
  extends Pick<RestoreRecord, 'own' | 'members' | 'peers' | 'incoming' | 'clusterId'> {
  readonly point: ExportedPoint;
  readonly local: LocalData | null;
  readonly membersFrom: 'point' | 'running' | 'flag';
  readonly probed: readonly ProbedPeer[];
  /** S2: old voters that could still form a quorum. */
  readonly oldQuorum: readonly NamedPeer[];
  readonly etcdVersion: string;
  /** False if another member has printed the command. */
  readonly isFirst: boolean;
  /** Set if the backup may be of another cluster. */
  readonly wrongBackup: string | null;
  /** The command that gives identical data on any machine. */
  readonly pinned: Invocation;
}

/** S4: builds and verifies the member's data next to its current data. */
export async function prepareRestore(context: RestoreContext): Promise<PreparedRestore> {
  const { member, earlier, invocation, session, host } = context;
  const directory = await mkdtemp(join(member.dataDir, workName, 'build'));
  const file = join(directory, 'snapshot');
  // The data of a restore that never served belongs to no old cluster.
  const hasOwnData = !((await isUnused(earlier)) && earlier && hasReached(earlier, 'cleared'));
  const end = hasOwnData ? await readDatabaseEnd(databaseOf(member)).catch(() => null) : null;
  const localRevision = end?.revision ?? 0;
  const point = await withStore(session, invocation, (opened) =>
    exportPoint({ to: file, localRevision }, invocation, opened),
  );
  const answer = await host.probe.own(member.peerUrls);
  const local = hasOwnData ? await readLocalCluster(member, { answer, keys: point.keys }) : null;
  const { members, membersFrom } = membersFor(point, local, invocation);
  const own = ownMemberAmong(
    members,
    { ...member, name: member.name ?? local?.own?.name ?? null },
    invocation,
  );
  const token = givenFlag('initial-cluster-token', invocation) ?? randomBytes(8).toString('hex');
  const binaries = await binariesFor(point, context);
  await requireSpaceForFile(file, point.sizeBytes, 'the restored data');
  const built = join(directory, 'data');
  await snapshotTool(binaries).restore({
    ...{ file, dataDir: built, integrity: 'trailer', bumpRevision: null, signal: session.signal },
    name: own.name,
    peerUrl: own.peerUrls.join(),
    initialCluster: initialClusterOf(members),
    token: etcdTokenFor(token, point),
  });
  const { clusterId } = await verifyRestoredDataDir(built);
  const incoming = join(workName, basename(directory).replace('build', 'member'));
  await stageData(join(built, 'member'), incoming, member);
  await rm(directory, { recursive: true });
  const old: readonly OldCluster[] = [
    point,
    ...point.lastKnown,
    ...(local === null ? [] : [local]),
  ];
  const inherited = earlier === null || earlier.stage === 'finished' ? [] : earlier.peers;
  const peers = [...members, ...old.flatMap(({ voters }) => voters), ...inherited];
  const probed = await host.probe.all(peers.sort(byName));
  refuseUsedCommand({ point, local, own, clusterId, probed });
  const isRestored = earlier?.kind === 'restore' && earlier.clusterId === local?.clusterId;
  const restoredFrom = isRestored ? lineageOf(earlier) : null;
  return {
    ...{ point, local, own, members, membersFrom, incoming, clusterId, probed },
    peers: probed.map(({ name, url }) => ({ name, peerUrls: [url] })),
    oldQuorum: possibleOldQuorum(old, { clusterId, members, own }, probed),
    etcdVersion: binaries.version,
    isFirst: givenFlag('initial-cluster-token', invocation) === null,
    wrongBackup: wrongBackupWarning({ point, local, records: point.records, restoredFrom }),
    pinned: pinned(invocation, point.name, {
      lineage: point.lineage,
      'initial-cluster': initialClusterOf(members),
      'initial-cluster-token': token,
      'final-revision': String(point.finalRevision),
      'snapshot-backup-url': point.storeUrl,
    }),
  };
}

/** S4: members with different data get different cluster IDs, and so never form one cluster. */
function etcdTokenFor(token: string, { entry, revision, finalRevision, keys }: ExportedPoint) {
  const facts = [token, entry.id, revision, finalRevision, keys.fingerprint];
  return createHash('sha256').update(JSON.stringify(facts)).digest('hex');
}

function membersFor(
  point: ExportedPoint,
  local: LocalData | null,
  invocation: Invocation,
): Pick<PreparedRestore, 'members' | 'membersFrom'> {
  const given = givenFlag('initial-cluster', invocation);
  const choice =
    given === null
      ? chooseMembers(point, local)
      : ({ kind: 'flag', members: parseInitialCluster(given) } as const);
  if (choice.kind === 'ambiguous') {
    throw needsFlag(
      "This machine's data lists other members than the restore point does.",
      `For those of the restore point, add ${flagFor(point.voters)}. For those of this machine's ` +
        `data, add ${flagFor(local?.voters ?? [])}.`,
    );
  }
  if (!areDistinct(choice.members)) {
    throw needsFlag(
      `The members ${initialClusterOf(choice.members)} share a name or an address.`,
      'Give each member its own name and peer URL in --initial-cluster.',
    );
  }
  const members = choice.members.map(({ name, peerUrls }) => ({ name, peerUrls })).sort(byName);
  return { members, membersFrom: choice.kind };
}

const byName = (a: NamedPeer, b: NamedPeer) => a.name.localeCompare(b.name);

function flagFor(members: readonly NamedPeer[]): string {
  return `--initial-cluster ${shellQuote(initialClusterOf(members))}`;
}

/** A name alone may be that of another machine's member, unless the operator has said so. */
function ownMemberAmong(
  members: readonly NamedPeer[],
  { name, peerUrls }: UnmanagedMember,
  invocation: Invocation,
): NamedPeer {
  const byAddress = members.find((one) => sharesAddress(one, { peerUrls }));
  const trustsName = peerUrls.length === 0 || givenFlag('initial-cluster', invocation) !== null;
  const own = byAddress ?? members.find((one) => trustsName && one.name === name);
  if (own !== undefined) return own;
  const list = initialClusterOf(members);
  if (name === null || peerUrls.length === 0) {
    throw needsFlag(
      `Cannot tell which of the members ${list} is this machine's.`,
      'Pass its name with --name. For new machines, also pass all members with --initial-cluster.',
    );
  }
  throw needsFlag(
    `This machine's member, ${name} at ${peerUrls.join()}, is not among the members ${list}.`,
    'Pass all members of the restored cluster with --initial-cluster. For this one alone, add ' +
      `${flagFor([{ name, peerUrls }])}.`,
  );
}

/** S23: the data must be written by the minor version that will run on it. */
async function binariesFor({ entry }: ExportedPoint, context: RestoreContext) {
  const { member, invocation, session } = context;
  const { signal, values } = session;
  const version = values['etcd-version'] ?? member.version;
  const minor = /3\.\d+/.exec(version ?? '')?.[0];
  const isChosen = (values['etcd-version'] ?? values['etcd-bin-dir']) !== undefined;
  const env = { PATH: isChosen ? '' : (member.binDir ?? '') };
  const { binaries: own } = await findOnPath({ env, signal }, pinOf({ version: minor, env }));
  const binaries =
    own !== null && (own.etcdutl !== null || minor === '3.4' || minor === '3.5')
      ? own
      : await locateEtcdFor(invocation, signal, minor ?? etcdMinorOf(entry));
  if (minor !== undefined && !binaries.version.startsWith(`${minor}.`)) {
    throw needsFlag(
      `This member runs etcd ${version}, but the tools in ${dirname(binaries.etcd)} are of etcd ` +
        `${binaries.version}.`,
      `Pass a directory with etcd ${minor} as --etcd-bin-dir, or run ` +
        `${quotedCommand('etcd', 'install', '--version', minor)}. ` +
        `If the member will run another version, pass --etcd-version.`,
    );
  }
  refuseNewerSnapshot(entry, binaries);
  return binaries;
}

/** S5: a printed command is good for one restore of each member. */
function refuseUsedCommand({
  point: { finalRevision, highestRevision },
  local,
  own,
  clusterId,
  probed,
}: Pick<PreparedRestore, 'point' | 'local' | 'own' | 'clusterId' | 'probed'>): void {
  const afresh =
    'To restore the whole cluster again and discard its writes, leave out ' +
    '--initial-cluster-token and --final-revision.';
  const hasRun = probed.some(({ answer }) => hasServed(own, clusterId, answer));
  if (hasRun || local?.clusterId === clusterId) {
    throw refused(
      `This command has already restored ${own.name}, as a member of cluster ${clusterId}.`,
      `If only this member has lost its data since, remove it with etcdctl and add it again. ${afresh}`,
    );
  }
  // The backup may already follow the members that were restored first.
  const isLate = probed.some(({ answer }) => isOfCluster(answer, clusterId));
  if (finalRevision > highestRevision || isLate) return;
  throw refused(
    `--final-revision ${finalRevision} is not above revision ${highestRevision}, which clients ` +
      'may have seen (S5).',
    'If this member is already restored, "e2d restore --unmanaged" shows the command for the ' +
      `others. If other members were restored with this command, start them first. ${afresh}`,
  );
}
