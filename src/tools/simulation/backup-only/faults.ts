import type { DrawnFault } from '../drawn-fault.ts';
import type { Command } from '../etcd/commands.ts';
import { hasRepeatedValues } from '../repeated-writes.ts';
import type { Origin } from './cluster.ts';
import {
  bumpedData,
  type ClusterData,
  earlierData,
  emptyData,
  restoredData,
  revisionOf,
  withCommands,
} from './cluster-data.ts';
import { damageFaults } from './damage-faults.ts';
import type { Site, SiteOptions } from './site.ts';
import { healAtMs } from './timing.ts';
import type { BackupWorld } from './world.ts';

/** Starts a fault, and returns the function that ends it, or null if it cannot happen now. */
type Inject = (world: BackupWorld, fault: DrawnFault) => (() => void) | null;

function fault(weight: number, longestMs: number, inject: Inject) {
  return { weight, longestMs, inject };
}

const nothing = () => undefined;

/** Stops the cluster, and starts another from the given data when the fault ends. */
function replacing(
  dataOf: (data: ClusterData, fault: DrawnFault, site: Site) => ClusterData,
  origin: Origin = 'earlier data',
): Inject {
  return ({ original: site }, drawn) => {
    if (site.cluster.isStopped) return null;
    site.cluster.stop();
    return () => {
      const before = site.cluster.data;
      const data = dataOf(before, drawn, site);
      // An export from before an earlier bump stays behind the backup, and may have none of its keys.
      const isBehind = origin === 'bumped export' && revisionOf(data) <= revisionOf(before);
      site.replaceCluster(data, isBehind ? 'earlier data' : origin);
    };
  };
}

/** Most restores go back only a few writes, because that is hardest to notice. */
function earlier(data: ClusterData, { strength }: DrawnFault): ClusterData {
  return earlierData(data, Math.floor(strength ** 3 * 40));
}

/** Returns the same cluster token half of the time, which gives the same cluster ID. */
function tokenAfter({ token }: ClusterData, { atMs }: DrawnFault): string {
  return atMs % 2 === 0 ? token : `token-${atMs}`;
}

function isUniqueWrite(command: Command): boolean {
  return (
    command.kind === 'transaction' &&
    !command.transaction.success.some(({ key }) => hasRepeatedValues(key))
  );
}

/** Other writes replace the last unique ones, up to the same revision, Raft index and term. */
function rewritten(data: ClusterData, drawn: DrawnFault, site: Site): ClusterData {
  const kept = earlier(data, drawn);
  const commands = data.log
    .slice(kept.log.length)
    .map(({ command }) => (isUniqueWrite(command) ? site.nextWrite() : command));
  return withCommands({ ...kept, term: data.term }, commands);
}

/** An installer writes past the old revision, Raft index and term, and its history is compacted. */
function reinstalled(data: ClusterData, drawn: DrawnFault, site: Site): ClusterData {
  const empty = { ...emptyData(data.hosts, tokenAfter(data, drawn)), term: data.term };
  const writes = Array.from({ length: data.log.length + 5 }, () => site.nextWrite());
  return withCommands(empty, [...writes, { kind: 'compact', revision: writes.length }]);
}

/** Runs `e2d backup` for a site until the fault ends. Then it stops cleanly or is killed. */
function backUp(world: BackupWorld, site: Site, { atMs, forMs }: DrawnFault): () => void {
  const machine = world.addMachine(site);
  return () => {
    // A third of them keep running, as if nobody had noticed the mistake.
    if (forMs % 3 === 0) return;
    machine.hold();
    if (atMs % 2 === 0) machine.running?.stop();
    else machine.running?.kill();
  };
}

/** Another site uses the same backup store. Each seed has one at most, to keep it cheap. */
function neighbor(optionsOf: (world: BackupWorld, fault: DrawnFault) => SiteOptions): Inject {
  return (world, drawn) => {
    if (world.isShared) return null;
    return backUp(world, world.addSite(optionsOf(world, drawn)), drawn);
  };
}

function clone(world: BackupWorld, drawn: DrawnFault) {
  if (world.isShared) return null;
  const { delayMs, keepCount, keepMs } = world.settings;
  const writeEveryMs = drawn.strength < 0.5 ? null : 500;
  const { cluster } = world.original;
  const site = world.addSite({ name: 'clone', data: cluster.data, parent: cluster, writeEveryMs });
  // Without a change log, e2d can only notice a clone that has writes, and only from snapshots that
  // are kept for over a minute.
  const showsInSnapshots = writeEveryMs !== null && keepCount === null && keepMs > 60_000;
  if (delayMs === null && !showsInSnapshots) world.hiddenClone = site;
  return backUp(world, site, drawn);
}

/** Kills the first member permanently, so that e2d may need a member that is not listed. */
function loseMember({ original: { cluster }, lineages, time }: BackupWorld) {
  if (cluster.data.hosts.length === 1) return null;
  cluster.member(0)?.kill();
  const returnIfNeeded = () => {
    // S22: e2d trusts an unlisted member only if it knows which cluster is meant.
    const known = [...lineages.values()].flatMap(({ clusters }) => [...clusters]);
    if (known.some(({ data }) => data.clusterId !== cluster.data.clusterId)) cluster.startMember(0);
    if (!known.includes(cluster)) cluster.startMember(0);
  };
  time.setTimeout(returnIfNeeded, healAtMs - time.nowMs());
  return nothing;
}

const clusterFaults = {
  // These have no weight, because they are drawn from their own random streams.
  'value-damaged': fault(0, 0, damageFaults['value-damaged']),
  'writes-skipped': fault(0, 0, damageFaults['writes-skipped']),
  'members-damaged': fault(0, 0, damageFaults['members-damaged']),
  'damage-in-gap': fault(0, 0, damageFaults['damage-in-gap']),
  restored: fault(
    3,
    20_000,
    replacing((data, drawn) => restoredData(earlier(data, drawn), tokenAfter(data, drawn))),
  ),
  'restored-with-bump': fault(
    2,
    20_000,
    replacing(
      (data, drawn) => bumpedData(earlier(data, drawn), tokenAfter(data, drawn)),
      'bumped export',
    ),
  ),
  'rolled-back': fault(3, 20_000, replacing(earlier)),
  'same-revision': fault(5, 20_000, replacing(rewritten)),
  replaced: fault(
    2,
    20_000,
    replacing((data, drawn) => emptyData(data.hosts, tokenAfter(data, drawn)), 'no data'),
  ),
  // It has no weight, because it takes the place of some `replaced` faults.
  reinstalled: fault(0, 20_000, replacing(reinstalled, 'no data')),
  compacted: fault(5, 1_000, ({ original: { cluster } }, { strength, machines: [index = 0] }) => {
    const revision = cluster.history.revision - Math.floor(strength ** 2 * 20);
    if (revision <= Math.max(1, cluster.history.compactedAt)) return null;
    void cluster.propose({ kind: 'compact', revision }, index);
    return nothing;
  }),
  'members-killed': fault(4, 40_000, ({ original: { cluster } }, { machines }) => {
    for (const index of machines) cluster.member(index)?.kill();
    return () => {
      for (const index of machines) cluster.startMember(index);
    };
  }),
  'member-lost': fault(2, 1_000, loseMember),
  'members-frozen': fault(2, 30_000, ({ original: { cluster } }, { machines }) => {
    const members = machines.map((index) => cluster.member(index));
    for (const member of members) member?.pause();
    return () => {
      for (const member of members) member?.resume();
    };
  }),
  'members-isolated': fault(2, 30_000, ({ original: { cluster, links } }, { machines }) => {
    const { hosts } = cluster.data;
    const isolated = hosts.filter((_, index) => machines.includes(index));
    const others = hosts.filter((host) => !isolated.includes(host));
    const undo = [links.cut(isolated, others), links.cut(others, isolated)];
    return () => {
      for (const one of undo) one();
    };
  }),
  clone: fault(2, 140_000, clone),
  'other-cluster': fault(
    2,
    140_000,
    neighbor((world, { strength }) => ({
      name: 'other',
      data: emptyData(world.hostsIn(strength < 0.5 ? 0 : 1), 'other'),
      writeEveryMs: 3_000,
    })),
  ),
};

/** Kills e2d every few seconds. After a reboot, the resume point of a crash no longer counts. */
function crashLoop({ reboots }: { readonly reboots: boolean }): Inject {
  return ({ machine, time, scanMs }, { strength }) => {
    let timer: unknown;
    const crash = () => {
      machine.running?.kill();
      if (reboots) machine.resumePoint = null;
      // Each run has the time for a snapshot and a restore test, without which nothing is pruned.
      timer = time.setTimeout(crash, scanMs + 6_000 + Math.floor(strength * 8_000));
    };
    crash();
    return () => time.clearTimeout(timer);
  };
}

const processFaults = {
  'backup-killed': fault(3, 30_000, ({ machine }, { strength }) => {
    machine.running?.kill();
    if (strength < 0.3) machine.loseStateDir();
    return machine.hold();
  }),
  'killed-at-write': fault(3, 30_000, ({ machine: { running } }, { strength, atMs }) => {
    if (running === null) return null;
    const when = atMs % 2 === 0 ? 'before' : 'after';
    running.crashPoint = { left: 1 + Math.floor(strength * 8), when };
    return () => {
      running.crashPoint = null;
    };
  }),
  'backup-stopped': fault(6, 30_000, ({ machine }, { strength }) => {
    machine.running?.stop();
    const release = machine.hold();
    return () => {
      if (strength < 0.3 && machine.running === null) machine.loseStateDir();
      release();
    };
  }),
  'crash-loop': fault(2, 140_000, crashLoop({ reboots: false })),
  'reboot-loop': fault(2, 140_000, crashLoop({ reboots: true })),
  'backup-frozen': fault(1, 40_000, ({ machine: { running } }) => {
    running?.time.pause();
    return running && (() => running.time.resume());
  }),
  'backup-cut-off': fault(3, 40_000, ({ machine, original: { cluster, links } }, { machines }) =>
    links.cut(
      cluster.data.hosts.filter((_, index) => machines.includes(index)),
      [machine.address],
    ),
  ),
  save: fault(5, 60_000, ({ machine: { running } }) => {
    running?.save();
    return running && nothing;
  }),
  'second-backup': fault(2, 120_000, (world, drawn) =>
    world.machines.length > 2 ? null : backUp(world, world.original, drawn),
  ),
};

/** Changes a property of the backup store until the fault ends. */
function impairing<Name extends 'isDown' | 'isFull' | 'failing' | 'slowMs'>(
  name: Name,
  valueFor: (strength: number) => BackupWorld['store'][Name],
): Inject {
  return ({ store }, { strength }) => {
    const before = store[name];
    if (before) return null;
    store[name] = valueFor(strength);
    return () => {
      store[name] = before;
    };
  };
}

const storeFaults = {
  'store-down': fault(
    3,
    60_000,
    impairing('isDown', () => true),
  ),
  'store-full': fault(
    1,
    40_000,
    impairing('isFull', () => true),
  ),
  'store-failing': fault(
    2,
    40_000,
    impairing('failing', (strength) => 0.05 + strength / 2),
  ),
  'store-slow': fault(
    2,
    40_000,
    impairing('slowMs', (strength) => 1 + Math.floor(strength * 3_000)),
  ),
  'store-unmounted': fault(1, 40_000, ({ store }) => store.unmount()),
};

/** Each kind of fault, with its relative frequency and its longest duration. */
export const backupFaults = { ...clusterFaults, ...processFaults, ...storeFaults };

export type BackupFaultKind = keyof typeof backupFaults;
