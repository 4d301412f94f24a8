import { revisionJump } from '../../../../machines/backup/stored-lineage.ts';
import type { EtcdSettings } from '../../../../machines/desired-state.ts';
import type { BootstrapPlan } from '../../../../machines/facts.ts';
import { parseClusterRecord } from '../../../adapters/etcd/e2d-keys/cluster-record.ts';
import { clusterRecordKey } from '../../../adapters/etcd/e2d-keys/keys.ts';
import type { LogEntry } from './commands.ts';
import type { DataDir } from './disk.ts';
import { clusterIdOf, compareIds, memberIdOf } from './identifiers.ts';
import type { Keyspace } from './keyspace.ts';
import { foundingMember } from './start-up.ts';

/**
 * Returns the data that etcd's restore tool creates for one member of a plan: the snapshot's keys
 * in a cluster of the plan's members. The new cluster token gives the members new IDs.
 */
export function restoredData(plan: BootstrapPlan, keyspace: Keyspace, peerUrl: string): DataDir {
  const members = plan.members
    .map((member) => foundingMember(member.name, member.peerUrl, plan.id))
    .sort((a, b) => compareIds(a.id, b.id));
  const commands: readonly LogEntry['command'][] = [
    {
      kind: 'restored',
      keyspace,
      revision: keyspace.revision + revisionJump * (plan.snapshot?.jumps ?? 1),
      planId: plan.id,
    },
    ...members.map((member) => ({ kind: 'config', change: { kind: 'add', member } }) as const),
  ];
  const log = commands.map((command, at) => ({
    index: at + 1,
    term: 1,
    command,
    proposalId: null,
  }));
  return {
    memberId: memberIdOf([peerUrl], plan.id),
    clusterId: clusterIdOf(members.map(({ id }) => id)),
    term: 1,
    votedFor: null,
    log,
    commit: log.length,
  };
}

/** Returns the first command of a restored log, or null for a log that started empty. */
export function restoredFrom({
  log,
}: DataDir): Extract<LogEntry['command'], { kind: 'restored' }> | null {
  const command = log[0]?.command;
  return command?.kind === 'restored' ? command : null;
}

export function restoredSettings(data: DataDir): EtcdSettings | undefined {
  const [, stored] =
    restoredFrom(data)?.keyspace.keys.find(([key]) => key === clusterRecordKey) ?? [];
  return stored && parseClusterRecord(stored)?.settings;
}
