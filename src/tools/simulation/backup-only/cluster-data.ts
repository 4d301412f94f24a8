import type { Member } from '../../../../machines/facts.ts';
import type { Command, LogEntry } from '../etcd/commands.ts';
import type { DataDir } from '../etcd/disk.ts';
import { clusterIdOf, compareIds } from '../etcd/identifiers.ts';
import { keyspaceOnDisk } from '../etcd/keyspace-stream.ts';
import { foundingMember } from '../etcd/start-up.ts';

/** What all members of a cluster start from. The hosts and the token determine its ID. */
export interface ClusterData extends Pick<DataDir, 'clusterId' | 'term'> {
  readonly hosts: readonly string[];
  readonly token: string;
  readonly log: readonly LogEntry[];
}

const revisionBump = 1_000_000_000;

export const clientUrlOf = (host: string): string => `http://${host}:2379`;

export function memberAt(host: string, token: string): Member {
  return foundingMember(host, `http://${host}:2380`, token);
}

export function emptyData(hosts: readonly string[], token: string): ClusterData {
  const members = hosts.map((host) => memberAt(host, token)).sort((a, b) => compareIds(a.id, b.id));
  const clusterId = clusterIdOf(members.map(({ id }) => id));
  return withCommands(
    { hosts, token, clusterId, term: 1, log: [] },
    members.map((member) => ({ kind: 'config', change: { kind: 'add', member } })),
  );
}

export function withCommands(data: ClusterData, commands: readonly Command[]): ClusterData {
  const { log, term } = data;
  const entries = commands.map((command, at) => ({
    index: log.length + at + 1,
    term,
    command,
    proposalId: null,
  }));
  return { ...data, log: [...log, ...entries] };
}

/** Returns an older copy of the disks, which lacks this many log entries. */
export function earlierData(data: ClusterData, lostEntries: number): ClusterData {
  const log = data.log.slice(0, Math.max(data.hosts.length, data.log.length - lostEntries));
  return { ...data, log, term: log.at(-1)?.term ?? 1 };
}

/** Like `etcdutl snapshot restore`: the Raft log starts again, and the old revisions stay. */
export function restoredData({ hosts, log }: ClusterData, token: string): ClusterData {
  const commands = log
    .map(({ command }) => command)
    .filter(({ kind }) => kind !== 'config' && kind !== 'publish');
  return withCommands(emptyData(hosts, token), [{ kind: 'restoredHistory', commands }]);
}

/** The same with `--bump-revision` and `--mark-compacted`. */
export function bumpedData(data: ClusterData, token: string): ClusterData {
  const keyspace = keyspaceOnDisk(dataDirOf(data, ''));
  const revision = keyspace.revision + revisionBump;
  const restored = { kind: 'restored', keyspace, revision, planId: token } as const;
  return withCommands(emptyData(data.hosts, token), [restored]);
}

export function revisionOf(data: ClusterData): number {
  return keyspaceOnDisk(dataDirOf(data, '')).revision;
}

export function dataDirOf({ clusterId, term, log }: ClusterData, memberId: string): DataDir {
  const entries = log.map((entry) => ({ ...entry, proposalId: null }));
  return { memberId, clusterId, term, votedFor: null, log: entries, commit: log.length };
}
