import { ShutdownLog } from '../../../cluster/backup/listing/shutdown-log.ts';
import type { StoreManager } from '../../../cluster/backup/manager.ts';
import { readBackupEnd } from '../../../cluster/shutdown/backup-end.ts';
import type { ShutdownHost } from '../../../cluster/shutdown/host.ts';
import { saveStoppedDatabase } from '../../../cluster/shutdown/save-stopped-database.ts';
import { type DataDir, lastIndex } from '../etcd/disk.ts';
import { replayLog } from '../etcd/durability.ts';
import { streamOf } from '../etcd/keyspace-stream.ts';
import type { E2dProcess } from '../machine.ts';
import { saveEnvironmentOf } from './simulated-backup-host.ts';
import { simulatedEtcdVersion } from './stored-snapshot.ts';

function streamOfData(data: DataDir) {
  const machine = replayLog(data, 'committed');
  return streamOf({ clusterId: data.clusterId, machine, data, applied: data.commit });
}

/** The disk and the backup store of a simulated machine, as a clean shutdown uses them (S29). */
export function simulatedShutdownHost(e2dProcess: E2dProcess, manager: StoreManager): ShutdownHost {
  const readData = () =>
    e2dProcess.reach(async () => {
      const { data, state, ioError } = e2dProcess.machine.disk;
      if (data !== null && state === 'readable' && ioError === null) return data;
      throw new Error('EIO: the data directory cannot be read');
    }, false);
  return {
    async open(signal) {
      const snapshots = await manager.open();
      await snapshots.catalogue.mark({ signal });
      return snapshots;
    },
    readBackupEnd,
    openLog: (objects, lineage, bounds) => new ShutdownLog(objects, lineage, bounds),
    hasConditionalWrites: async () => e2dProcess.machine.world.store?.hasConditionalWrites === true,
    needsSnapshotAfter: async () => false,
    async readStoppedData() {
      const data = await readData();
      const { revision, config } = replayLog(data, 'committed');
      return {
        memberId: data.memberId,
        clusterId: data.clusterId,
        memberIds: config.members.map(({ id }) => id),
        appliedIndex: data.commit,
        logIndex: lastIndex(data),
        revision,
        loggedRevision: replayLog(data, 'whole').revision,
      };
    },
    history: {
      snapshot: async () => streamOfData(await readData()),
      async *eventsFrom(revision) {
        const events = replayLog(await readData(), 'committed').history.since(revision);
        if (events instanceof Error) throw events;
        yield* events;
      },
      async leases() {
        const { leases } = replayLog(await readData(), 'committed');
        return new Map([...leases].map(([id, { ttlSeconds }]) => [id, ttlSeconds]));
      },
    },
    async saveStoppedData(base, signal) {
      const data = await readData();
      const { commit } = data;
      const machine = replayLog(data, 'committed');
      const database = {
        index: commit,
        term: data.log[commit - 1]?.term ?? 0,
        revision: machine.revision,
        members: machine.config.members,
        etcdVersion: e2dProcess.machine.etcdVersion ?? simulatedEtcdVersion,
        stream: async () => streamOfData(data),
      };
      await saveStoppedDatabase(database, base, {
        snapshots: await manager.open(),
        clock: e2dProcess.time,
        environment: saveEnvironmentOf(e2dProcess),
        signal,
      });
    },
  };
}
