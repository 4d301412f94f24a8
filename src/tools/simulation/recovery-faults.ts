import { byHistory, isE2dEntry } from '../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import type { OperatorRestoreRequest } from '../../../machines/facts.ts';
import { refuseRestoreRequest } from '../../../machines/restore-requests/refuse-request.ts';
import { renderBackupMeta } from '../../cluster/backup/listing/backup-meta.ts';
import {
  dataKey,
  metaKey,
  recordKey,
  uploadMarkerKey,
} from '../../cluster/backup/listing/layout.ts';
import type { DrawnFault } from './drawn-fault.ts';
import { databaseOf, withHash } from './etcd/keyspace.ts';
import { combineCleanups, type Inject, noop, targetMachine } from './injection.ts';
import type { SimulatedMachine } from './simulated-machine.ts';
import type { SimulatedStore } from './store/simulated-store.ts';
import { futureEtcdVersion, type StoredBody } from './store/stored-snapshot.ts';
import type { World } from './world.ts';

/** Faults of the backup store and of whole clusters, and the operator's restore requests. */
export const recoveryKinds = [
  'store-down',
  'store-slow',
  'store-flaky',
  'store-stale',
  'store-unmounted',
  'snapshot-corrupt',
  'snapshot-foreign',
  'total-loss',
  'restore-crash',
  'operator-restore',
  'operator-rebuild',
  'operator-approve',
] as const;

export type RecoveryKind = (typeof recoveryKinds)[number];

/** How long an operator waits before repeating a refused request. */
const retryIntervalMs = 2_000;
/** A lineage that no machine here knows. */
const foreignLineage = 'f0f0f0f0.0-f0f0f0f0f0f0f0f0';

export const recoveryFaults: Readonly<Record<RecoveryKind, Inject>> = {
  'store-down': onStore((store) => {
    store.isDown = true;
    return () => {
      store.isDown = false;
    };
  }),
  'store-slow': onStore((store, { strength }) => {
    store.slowMs = 200 + strength * 8_000;
    return () => {
      store.slowMs = 0;
    };
  }),
  'store-flaky': onStore((store, { strength }) => {
    store.failing = 0.1 + strength * 0.6;
    return () => {
      store.failing = 0;
    };
  }),
  'store-stale': onStore((store) => {
    store.freeze();
    return () => store.thaw();
  }),
  /** The backup store's network share is unmounted, so its path is an empty directory. */
  'store-unmounted': onStore((store) => store.unmount()),
  'snapshot-corrupt': onStore((store, fault) => corruptSnapshots(store, fault)),
  'snapshot-foreign': (world, fault) => {
    if (world.store === null) return null;
    putForeign(world.store, world, fault);
    return noop;
  },
  'total-loss': (world, { strength }) => {
    const starts = world.machines.map((machine) => {
      const start = machine.powerOff();
      world.recordDiskLoss(machine);
      machine.disk.wipe();
      // In half of the cases, the state directories were on the same disks.
      if (strength < 0.5) machine.identity = null;
      if (strength < 0.25) machine.knownStore = null;
      return start;
    });
    return () => {
      for (const start of starts) start();
    };
  },
  'restore-crash': (world, { machines, strength }) => {
    const when = (strength * 16) % 1 < 0.5 ? 'before' : 'after';
    const left = 1 + Math.floor(strength * 8);
    const affected = world.machines.filter((_, index) => machines.includes(index));
    for (const machine of affected) machine.crashPoint = { left, when, isOfRestore: true };
    return () => {
      for (const machine of affected) machine.crashPoint = null;
    };
  },
  'operator-restore': requestRollbackRestore,
  'operator-rebuild': (world, fault) => loseMajority(world, fault),
  'operator-approve': (world, fault) => {
    const machine = targetMachine(world, fault);
    return repeatRequest(world, machine, () => {
      const [newest] = world.store?.entries ?? [];
      const snapshotId = fault.strength < 0.5 ? null : (newest?.id ?? null);
      return { kind: 'approve', snapshotId, lineage: null };
    });
  },
};

/** Makes an operator request a restore of the running cluster to one of its snapshots. */
export function requestRollbackRestore(world: World, fault: DrawnFault): (() => void) | null {
  const machine = targetMachine(world, fault);
  const lineage = machine.identity?.lineage ?? null;
  if (world.store === null || lineage === null) return null;
  const ownSnapshots = world.store.entries
    .filter(isE2dEntry)
    .filter(({ record }) => record.lineage === lineage)
    .sort(byHistory);
  const chosen = ownSnapshots[Math.floor(fault.strength * ownSnapshots.length)];
  if (chosen === undefined) return null;
  return repeatRequest(world, machine, () => ({ kind: 'goBack', snapshotId: chosen.id, lineage }));
}

function onStore(
  action: (store: SimulatedStore, fault: DrawnFault) => (() => void) | null,
): Inject {
  return ({ store }, fault) => (store === null ? null : action(store, fault));
}

/** Corrupts the newest snapshot or the newest three, or makes them unusable on these machines. */
function corruptSnapshots(store: SimulatedStore, { strength }: DrawnFault): (() => void) | null {
  const newest = store.entries.filter(isE2dEntry).slice(0, strength < 0.7 ? 1 : 3);
  for (const { id, record } of newest) {
    const data = store.objects.get(dataKey(id));
    const body = store.objects.get(recordKey(id));
    if (data?.kind !== 'data' || body?.kind !== 'record') continue;
    snapshotDamages[Math.floor(strength * 10 * snapshotDamages.length) % snapshotDamages.length]?.(
      data,
      body,
      record,
    );
  }
  store.changed();
  return newest.length === 0 ? null : noop;
}

type Body<Kind extends StoredBody['kind']> = Extract<StoredBody, { readonly kind: Kind }>;
type SnapshotDamage = (
  data: Body<'data'>,
  record: Body<'record'>,
  original: SnapshotRecord,
) => void;

const snapshotDamages: readonly SnapshotDamage[] = [
  (data) => {
    data.damage = 'flipped';
  },
  (data) => {
    data.damage = 'truncated';
    data.sizeBytes = Math.floor(data.sizeBytes / 2);
  },
  (data) => {
    data.damage = 'emptied';
    data.sizeBytes = 0;
  },
  (_, body, original) => {
    body.record = { ...original, etcdVersion: futureEtcdVersion };
  },
  (_, body, original) => {
    body.record = { ...original, encryptionKeyId: 'a-key-that-is-lost' };
  },
];

/**
 * Puts a foreign snapshot into the backup store: from another cluster, from etcd-manager, or the
 * single object of the Go e2d.
 */
function putForeign(store: SimulatedStore, world: World, { strength, atMs }: DrawnFault): void {
  const takenAt = '2026-01-01T00:00:30Z';
  const name = `2026-01-01T00:00:30Z-000000999999-${String(Math.floor(atMs)).padStart(6, '0')}`;
  if (strength >= 0.5) return void putOtherCluster(store, world, { id: name, takenAt });
  const id = strength < 0.25 ? 'etcd.snapshot' : `m-${name}`;
  const entry = { id, takenAt, storedBytes: foreignBytes };
  store.putForeign(
    strength < 0.25
      ? { ...entry, kind: 'single' }
      : { ...entry, kind: 'etcd-manager', etcdVersion: '3.6.5' },
  );
  store.put(dataKey(id), foreignData);
  if (strength >= 0.25) store.put(metaKey(id), foreignMeta(takenAt));
}

function foreignMeta(takenAt: string): StoredBody {
  const takenAtSeconds = Date.parse(takenAt) / 1_000;
  const text = renderBackupMeta({ etcdVersion: '3.6.5', takenAtSeconds, clusterSpec: null });
  return { kind: 'text', text };
}

const foreignContent = withHash({
  clusterId: 'f0f0',
  revision: 999_999,
  keys: [['theirs', { value: '1', createRevision: 2, modRevision: 2, version: 1, leaseId: null }]],
  leases: [],
  writes: ['theirs\n1'],
});

const foreignBytes = databaseOf(foreignContent).length;

const foreignData: StoredBody = {
  kind: 'data',
  keyspace: foreignContent,
  sizeBytes: foreignBytes,
  damage: null,
};

/** Puts a complete snapshot of an unknown cluster into the backup store. */
function putOtherCluster(
  store: SimulatedStore,
  { machines }: World,
  { id, takenAt }: { readonly id: string; readonly takenAt: string },
): void {
  const stored = { sizeBytes: foreignBytes, sha256: foreignContent.sha256 };
  const record: SnapshotRecord = {
    version: 1,
    id,
    takenAt,
    lineage: foreignLineage,
    parent: null,
    revision: foreignContent.revision,
    raftTerm: 9,
    raftIndex: 999_999,
    ordinal: 0,
    members: [],
    requiredSize: machines.length,
    etcdVersion: '3.6.14',
    e2dVersion: '0.0.0',
    stored,
    content: stored,
    compression: 'none',
    encryptionKeyId: null,
    hashKv: null,
    retention: { allMs: 1, hourlyMs: 1, dailyMs: 1, count: null },
    trigger: 'interval',
  };
  const text = JSON.stringify({ lineage: foreignLineage, begunAt: takenAt });
  store.put(uploadMarkerKey(id), { kind: 'text', text });
  store.put(dataKey(id), foreignData);
  store.put(recordKey(id), { kind: 'record', record });
  store.put(metaKey(id), foreignMeta(takenAt));
}

function wipeAll(world: World, machines: readonly SimulatedMachine[]): () => void {
  const starts = machines.map((machine) => {
    const start = machine.powerOff();
    world.recordDiskLoss(machine);
    machine.disk.wipe();
    machine.identity = null;
    return start;
  });
  return combineCleanups(...starts);
}

/** Pauses machines. They later resume unchanged, alongside the cluster that replaced them. */
function pauseAll(machines: readonly SimulatedMachine[]): () => void {
  return combineCleanups(
    ...machines.flatMap((machine) => [machine.pauseE2d(), machine.pauseEtcd()]),
  );
}

/** Loses or pauses all machines but one. An operator rebuilds the cluster from the survivor. */
function loseMajority(world: World, fault: DrawnFault): (() => void) | null {
  const { machines } = world;
  const survivor = targetMachine(world, fault);
  const lineage = survivor.identity?.lineage ?? null;
  if (machines.length === 1 || lineage === null || survivor.disk.state !== 'readable') return null;
  const lost = machines.filter((machine) => machine !== survivor);
  const restoreMachines = fault.strength < 0.5 ? pauseAll(lost) : wipeAll(world, lost);
  const cancelRequest = repeatRequest(world, survivor, () => ({
    kind: 'rebuild',
    snapshotId: null,
    lineage,
  }));
  return combineCleanups(cancelRequest, restoreMachines);
}

/** Repeats a request until it is accepted, or until the returned function is called. */
function repeatRequest(
  world: World,
  machine: SimulatedMachine,
  buildRequest: () => OperatorRestoreRequest,
): () => void {
  let isDone = false;
  const attempt = () => {
    if (isDone) return;
    isDone = submitRequest(world, machine, buildRequest());
    if (!isDone) world.time.setTimeout(attempt, retryIntervalMs);
  };
  attempt();
  return () => {
    isDone = true;
  };
}

function submitRequest(
  world: World,
  { e2dProcess, name }: SimulatedMachine,
  order: OperatorRestoreRequest,
): boolean {
  if (e2dProcess === null || !e2dProcess.time.isRunning) return false;
  const { driver } = e2dProcess.node;
  const event = { type: 'operator.restore.requested', order } as const;
  if (refuseRestoreRequest(driver.snapshot.context, order) !== null) return false;
  if (!driver.snapshot.charts.node.can(event)) return false;
  world.happened({ kind: 'ordered', machine: name, order });
  driver.send(event);
  return true;
}
