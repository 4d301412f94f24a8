import type { ClusterId, Member } from '../../../../machines/facts.ts';
import { compareLogs, type DataDir, type EtcdDisk } from './disk.ts';
import { StateMachine } from './state-machine.ts';

/**
 * Returns the state after applying a log up to its commit index, or after applying all its entries,
 * which a leader would commit. It has the damage of that member's database.
 */
export function replayLog(
  { log, commit, damage }: Pick<DataDir, 'log' | 'commit' | 'damage'>,
  part: 'committed' | 'whole',
): StateMachine {
  const machine = new StateMachine();
  for (const { command, index } of part === 'whole' ? log : log.slice(0, commit)) {
    machine.apply(command);
    if (index === damage?.index) machine.damage(damage);
  }
  return machine;
}

/** Returns the logs of a cluster on all readable disks, the most complete log first. */
export function logsOf(disks: Iterable<EtcdDisk>, clusterId: ClusterId): readonly DataDir[] {
  const readable = [...disks].flatMap(({ data, state }) =>
    data === null || state !== 'readable' ? [] : [data],
  );
  return clusterLogs(readable, clusterId);
}

/** Like `logsOf`, but includes unmounted disks. */
export function allLogsOf(disks: Iterable<EtcdDisk>, clusterId: ClusterId): readonly DataDir[] {
  return clusterLogs(
    [...disks].flatMap(({ everything }) => everything),
    clusterId,
  );
}

function clusterLogs(logs: readonly DataDir[], clusterId: ClusterId): readonly DataDir[] {
  return logs.filter((data) => data.clusterId === clusterId).sort((a, b) => compareLogs(b, a));
}

/** Returns the member list at the highest commit index in any of these logs. */
export function latestMembers(logs: readonly DataDir[]): readonly Member[] {
  const [latest] = [...logs].sort((a, b) => b.commit - a.commit || compareLogs(b, a));
  const machine = new StateMachine();
  for (const { command } of latest?.log.slice(0, latest.commit) ?? []) {
    if (command.kind === 'config' || command.kind === 'publish') machine.apply(command);
  }
  return machine.config.members;
}

/** Returns the log that a quorum of the current voters would elect, or null if none is left. */
export function electableLog(logs: readonly DataDir[]): DataDir | null {
  const voters = latestMembers(logs).filter(({ learner }) => !learner);
  return logs.find(({ memberId }) => voters.some(({ id }) => id === memberId)) ?? null;
}
