import type { SnapshotConfig } from '../../../base/config/node-config.ts';
import { DamageLedger } from '../damage-ledger.ts';
import type { KnownRisk } from '../known-risks.ts';
import { ProcessTime } from '../process-time.ts';
import { SeededRandom } from '../seeded-random.ts';
import { SimulatedStore, type StoreChange } from '../store/simulated-store.ts';
import { Trace } from '../trace.ts';
import { VirtualTime } from '../virtual-time.ts';
import { BackupMachine } from './backup-machine.ts';
import type { Cluster } from './cluster.ts';
import { clientUrlOf, emptyData } from './cluster-data.ts';
import type { TrueHistory } from './history.ts';
import { type BackupSettings, configOf } from './settings.ts';
import { Site, type SiteOptions } from './site.ts';

/** The truth about a lineage. */
export interface TrueLineage {
  /** The site that wrote it last. A clone can take it over before the two differ. */
  readonly site: Site;
  /** The clusters that it was written from, oldest first. */
  readonly clusters: Set<Cluster>;
  readonly sinceMs: number;
}

const wrongHost = '10.9.0.1';
/** A write that is not acknowledged enters the true history at most this late. */
export const observeEveryMs = 250;

/** Clusters that e2d does not manage, and the machines that back them up into one backup store. */
export class BackupWorld {
  readonly time = new VirtualTime();
  /** The wall-clock time at which the run begins. */
  readonly epochMs = new ProcessTime(this.time).wallTime().getTime();
  readonly trace = new Trace();
  readonly random: SeededRandom;
  readonly settings: BackupSettings;
  readonly snapshots: SnapshotConfig;
  readonly store: SimulatedStore;
  readonly sites: Site[] = [];
  readonly machines: BackupMachine[] = [];
  readonly lineages = new Map<string, TrueLineage>();
  /** The known risks that a checker needed to explain a bad outcome. */
  readonly knownRisks = new Set<KnownRisk>();
  /** The site whose backup matters, and the machine that always backs it up. */
  readonly original: Site;
  readonly machine: BackupMachine;
  /** The kinds of the faults that last now, and when one last began or ended. */
  readonly activeFaults: string[] = [];
  faultsChangedMs = 0;
  /** A clone that leaves no evidence in the backup store. */
  hiddenClone: Site | null = null;
  readonly damage = new DamageLedger();
  /** The snapshots that began a dispute after a revert that nothing could tell from damage. */
  readonly hiddenReverts = new Set<string>();
  /** S40: the lineages whose data an operator has given up. */
  readonly givenUp = new Set<string>();
  onStoreChange: (change: StoreChange, writer: BackupMachine) => void = () => undefined;
  /** The cluster behind the wrong endpoint, which no machine should back up. */
  readonly stranger: Site | null;

  constructor(seed: number, settings: BackupSettings) {
    this.random = new SeededRandom(seed);
    this.settings = settings;
    this.snapshots = configOf(settings);
    this.store = new SimulatedStore({
      passed: (delayMs) => new Promise((resolve) => this.time.setTimeout(resolve, delayMs)),
      onChange: (change, host) => {
        const writer = this.machines.find(({ address }) => address === host);
        writer?.running?.noteConnection();
        if (writer) this.onStoreChange(change, writer);
      },
    });
    const data = emptyData(this.hostsIn(0), 'first');
    this.original = this.addSite({ name: 'original', data, writeEveryMs: 1_500 });
    this.stranger =
      settings.endpoints === 'one-wrong'
        ? this.addSite({ name: 'stranger', data: emptyData([wrongHost], ''), writeEveryMs: null })
        : null;
    this.machine = this.addMachine(this.original);
    this.#keepObserving();
  }

  /** True if a clone or another cluster has its own `e2d backup` on the same backup store. */
  get isShared(): boolean {
    return this.sites.some((site) => site !== this.original && site !== this.stranger);
  }

  get scanMs(): number {
    return this.settings.scanMs ?? 0;
  }

  hostsIn(subnet: number): readonly string[] {
    return Array.from({ length: this.settings.size }, (_, at) => `10.0.${subnet}.${at + 1}`);
  }

  addSite(options: SiteOptions): Site {
    const site = new Site(this.time, this.random.fork(), {
      ...options,
      workload: this.settings.workload ?? 'unique',
    });
    this.sites.push(site);
    return site;
  }

  addMachine(site: Site): BackupMachine {
    const { hosts } = site.cluster.data;
    const listed = this.settings.endpoints === 'first' ? hosts.slice(0, 1) : hosts;
    const stranger = site === this.original ? this.stranger : null;
    // Before the first snapshot, a new process can only take the first cluster that answers.
    const isWrong = (url: string) =>
      url === clientUrlOf(wrongHost) &&
      (this.store.snapshots.length > 0 || !!machine.running?.lineage);
    const machine: BackupMachine = new BackupMachine({
      name: `${site.name}-backup${this.machines.length + 1}`,
      world: this,
      random: this.random.fork(),
      endpoints: [...listed, ...(stranger ? [wrongHost] : [])].map(clientUrlOf),
      clusterAt: (url) => (stranger && isWrong(url) ? stranger : site).cluster,
      onConnected: (name, cluster) => {
        const { clusters = new Set<Cluster>(), sinceMs = this.time.nowMs() } =
          this.lineages.get(name) ?? {};
        this.lineages.set(name, { site, clusters: clusters.add(cluster), sinceMs });
      },
    });
    this.machines.push(machine);
    return machine;
  }

  /** Returns a cluster's true history, and those of its members that have skipped writes. */
  historiesOf({ history, dataDirs }: Cluster): readonly TrueHistory[] {
    this.damage.observe(dataDirs, this.time.nowMs());
    return [history, ...this.damage.skippingHistories(dataDirs)];
  }

  #keepObserving(): void {
    for (const { cluster } of this.sites) cluster.observe();
    this.damage.observe(this.original.cluster.dataDirs, this.time.nowMs());
    this.time.setTimeout(() => this.#keepObserving(), observeEveryMs);
  }
}
