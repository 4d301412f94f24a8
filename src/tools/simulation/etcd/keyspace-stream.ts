import type { SnapshotStream } from '../../../adapters/etcd/client/endpoint.ts';
import { type DataDir, lastIndex } from './disk.ts';
import { databaseOf, type Keyspace, withHash } from './keyspace.ts';
import type { RaftMember } from './member.ts';
import { StateMachine } from './state-machine.ts';
import { writesIn } from './writes.ts';

type AppliedLog = Pick<RaftMember, 'clusterId' | 'machine' | 'data' | 'applied'>;

/** Returns the keyspace of a member, as far as it has applied its log. */
function keyspaceOf(member: AppliedLog): Keyspace {
  const { clusterId, machine, data, applied } = member;
  const keys = [...machine.keys];
  const leases = [...machine.leases].map(([id, { ttlSeconds }]) => [id, ttlSeconds] as const);
  const { size, alarms } = machine;
  return withHash({
    clusterId,
    ...(alarms.size === 0 ? {} : { alarms: [...alarms], freeBytes: size.bytes }),
    revision: machine.revision,
    keys,
    leases,
    writes: [...writesIn(data.log.slice(0, applied))],
  });
}

/** Returns the keyspace of data on a disk, up to the last entry of its log, committed or not. */
export function keyspaceOnDisk(data: DataDir): Keyspace {
  const machine = new StateMachine();
  for (const { command } of data.log) machine.apply(command);
  return keyspaceOf({ clusterId: data.clusterId, machine, data, applied: lastIndex(data) });
}

export function streamOf(member: AppliedLog): SnapshotStream {
  const database = databaseOf(keyspaceOf(member));
  return { totalBytes: database.length, chunks: asOneChunk(database) };
}

export async function* asOneChunk(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
