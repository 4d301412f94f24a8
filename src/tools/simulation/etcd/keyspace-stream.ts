import type { SnapshotStream } from '../../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import { type DataDir, lastIndex } from './disk.ts';
import { replayLog } from './durability.ts';
import type { KeptHistory } from './key-history.ts';
import { databaseOf, type Keyspace, withHash } from './keyspace.ts';
import type { RaftMember } from './member.ts';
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
  const machine = replayLog(data, 'whole');
  return keyspaceOf({ clusterId: data.clusterId, machine, data, applied: lastIndex(data) });
}

/** Old versions of keys are kept out of a database's bytes, because only a scan needs them. */
const histories = new WeakMap<ArrayBufferLike, KeptHistory>();

export function historyIn({ buffer }: Uint8Array): KeptHistory | undefined {
  return histories.get(buffer);
}

/** The stream fails if the member's process exits before it has been read. */
export function streamOf(
  member: AppliedLog & Partial<Pick<RaftMember, 'process'>>,
): SnapshotStream {
  const database = databaseOf(keyspaceOf(member));
  histories.set(database.buffer, member.machine.history.keptAt(member.machine.revision));
  async function* chunks() {
    yield database;
    if (member.process?.isRunning === false)
      throw new EtcdError('unavailable', 'The connection was closed.');
  }
  return { totalBytes: database.length, chunks: chunks() };
}

export async function* asOneChunk(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
