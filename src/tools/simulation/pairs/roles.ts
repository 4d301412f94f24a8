import { clusterRecordKey, pauseKey } from '../../../adapters/etcd/e2d-keys/keys.ts';
import type { BackupFaultKind } from '../backup-only/faults.ts';
import type { WorldEvent } from '../events.ts';
import type { FaultKind } from '../faults.ts';
import type { World } from '../world.ts';

/** The order in which the faults of a pair strike. A later one could prevent an earlier one. */
export const turns = [
  'first-start',
  'stored-value',
  'stored-object',
  'request',
  'disruptive-request',
  'impairment',
  'one-rollback',
  'one-damage',
  'one-loss',
  'rebuild',
  'damage',
  'outage',
  'after-loss',
] as const;

/** How a kind of fault takes part in pairs. */
export interface Role {
  readonly turn: (typeof turns)[number];
  /** The fault does not exist for a single node. */
  readonly needsPeers?: true;
  /** Set if the fault strikes when it ends, such as a rollback. It begins this much earlier. */
  readonly leadMs?: number;
  /** Set if the fault can be injected and still do nothing, such as a request that is refused. */
  readonly hasStruck?: (world: World, events: readonly WorldEvent[]) => boolean;
}

function wrote(key: string, text = '') {
  return ({ etcd }: World) =>
    etcd.acknowledged.some((write) => write.key === key && write.value?.includes(text));
}

function accepted(kind: Extract<WorldEvent, { kind: 'ordered' }>['order']['kind']) {
  return (_: World, events: readonly WorldEvent[]) =>
    events.some((event) => event.kind === 'ordered' && event.order.kind === kind);
}

/** Every fault of a disk, the backup store or an operator has a role. The others have null. */
export const nodeRoles: Readonly<Record<FaultKind, Role | null>> = {
  // Disks
  'machines-cloned': { turn: 'first-start', needsPeers: true },
  'value-damaged': { turn: 'stored-value' },
  'writes-skipped': { turn: 'stored-value' },
  'members-damaged': { turn: 'stored-value', needsPeers: true },
  'disk-slow': { turn: 'impairment' },
  'disk-old': {
    turn: 'one-rollback',
    needsPeers: true,
    leadMs: 6_000,
    hasStruck: ({ machines }) => machines.some(({ disk }) => disk.isOlderCopy),
  },
  'disk-corrupt': { turn: 'one-damage', needsPeers: true },
  'disk-lost': { turn: 'one-loss', needsPeers: true },
  'database-damaged': { turn: 'damage' },
  'disk-full': { turn: 'outage' },
  'disk-late': { turn: 'outage' },
  'disk-away': { turn: 'outage' },
  'disk-trouble': { turn: 'outage' },
  'data-removed': { turn: 'outage' },
  'cluster-rolled-back': { turn: 'outage', leadMs: 6_000 },
  disaster: { turn: 'outage' },
  'total-loss': { turn: 'outage' },
  // The backup store
  'snapshot-corrupt': { turn: 'stored-object' },
  'snapshot-foreign': { turn: 'stored-object' },
  'segment-missing': { turn: 'stored-object' },
  'segment-doubled': { turn: 'stored-object' },
  'segment-truncated': { turn: 'stored-object' },
  'segment-foreign': { turn: 'stored-object' },
  'store-down': { turn: 'impairment' },
  'store-slow': { turn: 'impairment' },
  'store-flaky': { turn: 'impairment' },
  'store-stale': { turn: 'impairment' },
  'store-full': { turn: 'impairment' },
  'store-unmounted': { turn: 'impairment' },
  // Operators
  'size-ordered': {
    turn: 'disruptive-request',
    needsPeers: true,
    hasStruck: wrote(clusterRecordKey, '"wantedSize":1'),
  },
  'member-leaves': {
    turn: 'disruptive-request',
    needsPeers: true,
    hasStruck: wrote(clusterRecordKey, '"leaving"'),
  },
  'settings-ordered': { turn: 'request', hasStruck: wrote(clusterRecordKey, '"wantedSettings"') },
  'cluster-paused': { turn: 'request', hasStruck: wrote(pauseKey) },
  'operator-restore': { turn: 'disruptive-request', hasStruck: accepted('goBack') },
  'order-abandoned': {
    turn: 'disruptive-request',
    needsPeers: true,
    hasStruck: ({ machines }) => machines.some(({ isGone }) => isGone),
  },
  'keys-deleted': {
    turn: 'disruptive-request',
    hasStruck: ({ etcd }) =>
      etcd.acknowledged.some(({ key, value }) => key === clusterRecordKey && value === null),
  },
  'operator-rebuild': { turn: 'rebuild', needsPeers: true, hasStruck: accepted('rebuild') },
  'operator-stop': { turn: 'outage' },
  'operator-hurry': { turn: 'outage' },
  'wrong-size': { turn: 'outage' },
  'operator-approve': { turn: 'after-loss', hasStruck: accepted('approve') },
  // These are pairs already.
  'damage-in-gap': null,
  'damage-copied': null,
  // The network
  'message-loss': null,
  'message-delay': null,
  'message-duplication': null,
  'message-reordering': null,
  'partition-halves': null,
  'partition-isolated': null,
  'partition-pair': null,
  'partition-one-way': null,
  'answers-lost': null,
  'answers-late': null,
  // Processes
  'crash-e2d': null,
  'crash-etcd': null,
  'crash-both': null,
  'crash-at-effect': null,
  'restore-crash': null,
  'power-cycle': null,
  'machine-away': null,
  'pause-e2d': null,
  'pause-etcd': null,
  'pause-both': null,
  'loop-stall': null,
  'result-twice': null,
  'effects-fail': null,
  'etcd-hangs': null,
  'e2d-gone': null,
  'keeper-killed': null,
  'keeper-doubled': null,
  'watch-overtaken': null,
  // Clocks
  'clock-jump': null,
  'clock-drift': null,
  'clock-far': null,
  // etcd, images and TLS
  'etcd-refuses': null,
  'etcd-older': null,
  'database-full': null,
  'stranger-at-port': null,
  'other-cluster': null,
  'members-adopted': null,
  'image-replaced': null,
  'authority-change': null,
  'tls-migration': null,
};

/** The same for `e2d backup`. */
export const backupRoles: Readonly<Record<BackupFaultKind, Omit<Role, 'hasStruck'> | null>> = {
  // Disks
  'value-damaged': { turn: 'stored-value' },
  'writes-skipped': { turn: 'stored-value' },
  'members-damaged': { turn: 'stored-value', needsPeers: true },
  'member-lost': { turn: 'one-loss', needsPeers: true },
  'rolled-back': { turn: 'outage', leadMs: 200 },
  'same-revision': { turn: 'outage', leadMs: 200 },
  replaced: { turn: 'outage', leadMs: 200 },
  reinstalled: { turn: 'outage', leadMs: 200 },
  // The backup store
  'store-down': { turn: 'impairment' },
  'store-full': { turn: 'impairment' },
  'store-failing': { turn: 'impairment' },
  'store-slow': { turn: 'impairment' },
  'store-unmounted': { turn: 'impairment' },
  // Operators
  save: { turn: 'request' },
  compacted: { turn: 'request' },
  clone: { turn: 'request' },
  'other-cluster': { turn: 'request' },
  'second-backup': { turn: 'request' },
  'backup-stopped': { turn: 'impairment' },
  restored: { turn: 'outage', leadMs: 200 },
  'restored-with-bump': { turn: 'outage', leadMs: 200 },
  // This is a pair already.
  'damage-in-gap': null,
  // Processes and the network
  'members-killed': null,
  'members-frozen': null,
  'members-isolated': null,
  'backup-killed': null,
  'killed-at-write': null,
  'crash-loop': null,
  'reboot-loop': null,
  'backup-frozen': null,
  'backup-cut-off': null,
};
