import type { LineageEvidence } from '../../../../machines/backup-only/continuity.ts';
import type { NodeSettings } from '../../../../machines/node/settings.ts';
import type { PinnedEndpoint } from '../../../adapters/etcd/client/pinned-endpoint.ts';
import type { SnapshotConfig } from '../../../base/config/node-config.ts';
import { backupOnlyActors } from '../../../cluster/backup-only/actors.ts';
import type { DriverEntry } from '../../../cluster/shared/effects.ts';
import { toErrorInfo } from '../../../cluster/shared/to-error-data.ts';
import { backupOnlySettings, composeBackupOnly } from '../../../node/backup-only/compose.ts';
import { Driver } from '../../../node/driver/driver.ts';
import type { CrashPoint, StoreProcess } from '../machine.ts';
import { ProcessTime } from '../process-time.ts';
import { simulatedBackupHost } from '../store/simulated-backup-host.ts';
import type { SimulatedStore } from '../store/simulated-store.ts';
import { simulatedVersionReader } from '../store/simulated-versions.ts';
import type { Trace } from '../trace.ts';
import type { Cluster } from './cluster.ts';
import { connect } from './connection.ts';

/** A machine as `e2d backup` sees it. */
export type BackupProcessHost = StoreProcess['machine'] & {
  readonly name: string;
  readonly world: {
    readonly store: SimulatedStore;
    readonly trace: Trace;
    readonly snapshots: SnapshotConfig;
  };
  readonly endpoints: readonly string[];
  /** The content of `resume-point.json`. */
  resumePoint: LineageEvidence | null;
  clusterAt(url: string): Cluster;
  /** Called when the process has decided which lineage a cluster is backed up in. */
  onConnected(lineage: string, cluster: Cluster): void;
  onExit(): void;
};

/** One run of `e2d backup`: the real charts and `BackupSource`, on a simulated machine. */
export class BackupProcess implements StoreProcess {
  readonly machine: BackupProcessHost;
  readonly time: ProcessTime;
  readonly settings: NodeSettings;
  readonly entries: DriverEntry[] = [];
  crashPoint: CrashPoint | null = null;
  readonly #parts: ReturnType<typeof composeBackupOnly>;
  readonly #driver: Driver;
  readonly #clusters = new WeakMap<PinnedEndpoint, Cluster>();

  constructor(machine: BackupProcessHost) {
    const { world, random, endpoints } = machine;
    const target = { endpoints, snapshots: world.snapshots };
    this.machine = machine;
    this.time = new ProcessTime(world.time);
    const startValues = { nonce: random.hexadecimal(16), jitter: random.next() };
    this.settings = backupOnlySettings(target, startValues);
    const log = (...args: unknown[]) => world.trace.note(world, `${machine.name} ${args.at(-1)}`);
    this.#parts = composeBackupOnly(target, {
      host: simulatedBackupHost(this, world.store),
      dial: async (url) => this.#dial(url),
      log: { info: log, warn: log },
      resumePoint: {
        read: () => this.reach(async () => machine.resumePoint, false),
        write: (evidence) =>
          this.reach(async () => {
            machine.resumePoint = evidence;
          }, true),
      },
      readVersions: simulatedVersionReader(this, world.store),
      timers: this.time,
      newLineage: () => random.hexadecimal(16),
    });
    const { source, backup } = this.#parts;
    this.#driver = new Driver({
      ...backupOnlyActors(source, backup, this.time),
      settings: this.settings,
      clock: this.time,
      toErrorInfo,
      record: (entry) => this.#record(entry),
      settled: () => undefined,
    });
  }

  /** Null before the first connection. */
  get lineage(): string | null {
    return this.#parts.source.current?.lineage ?? null;
  }

  get connection(): PinnedEndpoint | undefined {
    return this.#parts.source.current?.endpoint;
  }

  start(): void {
    const { source, backup } = this.#parts;
    this.machine.world.trace.onProcessStart(this);
    this.#driver.start();
    backup.startWatching();
    void this.#driver.ended.then(async () => {
      await backup.close();
      source.close();
      this.kill();
    });
  }

  /** Like SIGTERM. */
  stop(): void {
    this.time.whenRunning(() => this.#driver.send({ type: 'operator.stop.requested' }));
  }

  /** Like `e2d snapshot save`. Other faults can make it fail, which only the operator would see. */
  save(): void {
    const { signal } = new AbortController();
    this.time.whenRunning(() => void this.#parts.source.save(signal).catch(() => undefined));
  }

  /** Like SIGKILL. None of its pending work continues. */
  kill(): void {
    if (this.time.hasEnded) return;
    this.time.end();
    this.machine.onExit();
  }

  async reach<T>(action: () => Promise<T>, isEffect: boolean): Promise<T> {
    if (isEffect) this.#crashIfDue('before');
    if (this.time.hasEnded) return new Promise(() => undefined);
    const result = action();
    await result.catch(() => undefined);
    if (isEffect) this.#crashIfDue('after');
    await new Promise<void>((resolve) => this.time.whenRunning(resolve));
    return result;
  }

  #crashIfDue(when: CrashPoint['when']): void {
    if (this.crashPoint?.when !== when) return;
    this.crashPoint.left -= 1;
    if (this.crashPoint.left === 0) this.kill();
  }

  #dial(url: string): PinnedEndpoint {
    const cluster = this.machine.clusterAt(url);
    const endpoint = connect(cluster, url, this);
    this.#clusters.set(endpoint, cluster);
    return endpoint;
  }

  #record(entry: DriverEntry): void {
    this.entries.push(entry);
    this.#parts.backup.expectLastSnapshot(entry.snapshot);
    this.machine.world.trace.stepped(this, entry);
    this.noteConnection();
  }

  /** Also needed for each upload, because a stopping process connects without a step of a chart. */
  noteConnection(): void {
    const { current } = this.#parts.source;
    const cluster = current && this.#clusters.get(current.endpoint);
    if (current && cluster) this.machine.onConnected(current.lineage, cluster);
  }
}
