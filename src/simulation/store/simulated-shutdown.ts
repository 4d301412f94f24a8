import { Readable } from 'node:stream';
import { makeSnapshotId, utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import type { SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import { dataKey, metaKey, recordKey, uploadMarkerKey } from '../../backup/catalogue/layout.ts';
import type { ObjectStore } from '../../backup/store/object-store.ts';
import type { ShutdownHost } from '../../shutdown/shutdown-host.ts';
import { shutdownDirectory } from '../../shutdown/shutdown-log.ts';
import { type DataDir, lastIndex } from '../etcd/disk.ts';
import { replayLog } from '../etcd/durability.ts';
import { sizeOf } from '../etcd/keyspace.ts';
import { keyspaceOf } from '../etcd/keyspace-stream.ts';
import type { E2dProcess } from '../machine.ts';
import type { SimulatedStore } from './simulated-store.ts';
import { StoreAccess } from './store-access.ts';

/** The disk and the backup store of a simulated machine, as a clean shutdown uses them (S29). */
export function simulatedShutdownHost(e2dProcess: E2dProcess, store: SimulatedStore): ShutdownHost {
  const access = new StoreAccess(e2dProcess, store);
  const objects = withTextObjects(access, e2dProcess);
  const view = { ...access.view, catalogue: { ...access.view.catalogue, store: { objects } } };
  const readData = () =>
    e2dProcess.reach(async () => {
      const { data, state, ioError } = e2dProcess.machine.disk;
      if (data !== null && state === 'readable' && ioError === null) return data;
      throw new Error('EIO: the data directory cannot be read');
    }, false);
  return {
    open: async () => view,
    hasConditionalWrites: async () => store.hasConditionalWrites,
    needsSnapshotAfter: async () => false,
    async readStoppedData() {
      const data = await readData();
      const { revision, config } = replayLog(data, 'committed');
      return {
        memberId: data.memberId,
        memberIds: config.members.map(({ id }) => id),
        appliedIndex: data.commit,
        logIndex: lastIndex(data),
        revision,
        loggedRevision: replayLog(data, 'whole').revision,
      };
    },
    async saveStoppedData({ record: newest }, signal) {
      const { record, keyspace } = snapshotOf(await readData(), newest, e2dProcess);
      const { id, lineage, stored } = record;
      const body = { kind: 'data', keyspace, sizeBytes: stored.sizeBytes, damage: null } as const;
      await access.create(uploadMarkerKey(id), { kind: 'begun' }, { lineage, signal });
      await access.create(dataKey(id), body, { lineage, signal });
      await access.create(recordKey(id), { kind: 'record', record }, { lineage, signal });
      await access.create(metaKey(id), { kind: 'meta' }, { lineage, signal });
    },
  };
}

/** Adds the objects of shutdown records, which are the only ones here that have bytes. */
function withTextObjects(access: StoreAccess, { machine }: E2dProcess): ObjectStore {
  const { objects } = access.view.catalogue.store;
  return {
    ...objects,
    list: (prefix, bounds) =>
      prefix.startsWith(shutdownDirectory)
        ? access.listTexts(prefix, bounds)
        : objects.list(prefix, bounds),
    async read(key, bounds) {
      const body = await access.read(key, bounds);
      if (body.kind !== 'text') throw new Error(`${key} has no bytes.`);
      return Readable.from([Buffer.from(body.text)]);
    },
    async create(key, chunks, { signal }) {
      let text = '';
      for await (const chunk of chunks) text += Buffer.from(chunk).toString();
      const lineage = machine.identity?.lineage ?? '';
      await access.create(key, { kind: 'text', text }, { lineage, signal });
      return true;
    },
  };
}

function snapshotOf(data: DataDir, newest: SnapshotRecord, { time, machine }: E2dProcess) {
  const state = replayLog(data, 'committed');
  const { clusterId, commit } = data;
  const keyspace = keyspaceOf({ clusterId, machine: state, data, applied: commit });
  const { revision, sha256 } = keyspace;
  const takenAtMs = time.wallTime().getTime();
  const stored = { sizeBytes: sizeOf(keyspace), sha256 };
  const record: SnapshotRecord = {
    ...newest,
    id: makeSnapshotId({ takenAtMs, revision, suffix: machine.random.hexadecimal(6) }),
    takenAt: utcSeconds(takenAtMs),
    revision,
    raftIndex: Math.max(commit, newest.raftIndex),
    stored,
    content: stored,
    members: state.config.members.map((member) => ({
      ...member,
      learner: false,
      peerUrls: [...member.peerUrls],
      clientUrls: [...member.clientUrls],
    })),
    trigger: 'interval',
  };
  return { record, keyspace };
}
