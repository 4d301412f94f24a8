import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import type { DataCheck, DataOwner, HostSurvey, LogReach } from '../../machines/disk-facts.ts';
import type { BootstrapPlan, ClusterRecord, EtcdLaunch, Identity } from '../../machines/facts.ts';
import { hasDeparted } from '../../machines/lifecycle/going-back.ts';
import type { Finding } from '../../machines/preflight/finding.ts';
import { versionsOrdered } from '../../machines/rolling-restart/next-settings.ts';
import type { TlsListing } from '../../machines/tls-migration/listing.ts';
import type { ClusterVersions, Misfit } from '../../machines/versions/fit.ts';
import { chooseOwnData, fetchAhead, fetchPlanned } from '../backup/restore/choose-snapshot.ts';
import { refuseDataInPlace } from '../backup/restore/data-in-place.ts';
import { ReceiptManager } from '../backup/restore/receipt-manager.ts';
import { RestoreStaging } from '../backup/restore/staging.ts';
import { resumeTakingBack, takeDataBack } from '../backup/restore/take-back.ts';
import { chooseByOrder, refuseWrittenOn } from '../backup/restore/version-copy.ts';
import { StoreManager } from '../backup/snapshots/manager.ts';
import { storeOf } from '../backup/snapshots/store-of.ts';
import { revisionOf } from '../backup/snapshots/store-watch.ts';
import type { FileCertificateManager } from '../certificates/manager.ts';
import { etcdTlsFlags } from '../certificates/tls.ts';
import { readAuthorities } from '../certificates/trusted-authorities.ts';
import type { Clock } from '../clock/clock.ts';
import { lackFinder } from '../config/missing-address.ts';
import type { NodeConfig } from '../config/node-config.ts';
import { DiskWatch } from '../disk/disk-watch.ts';
import { disputeFile } from '../disk/dispute-file.ts';
import { withTwin } from '../disk/find-twin.ts';
import { type MarkPlace, markPlaceOf } from '../disk/machine-mark.ts';
import { rememberDisk } from '../disk/missing-disk.ts';
import { patientLook } from '../disk/patient-look.ts';
import { ReachMemory } from '../disk/reach-memory.ts';
import { diskSurvey, unseen } from '../disk/survey-disk.ts';
import { E2dError, textOf } from '../errors/e2d-error.ts';
import type { EtcdEndpoint } from '../etcd/client/endpoint.ts';
import type { EndpointPool } from '../etcd/client/endpoint-pool.ts';
import { ensureDataDir } from '../etcd/data-dir/ensure-data-dir.ts';
import { defaultExpiryPolicy, expireMovedAside } from '../etcd/data-dir/expire-moved-aside.ts';
import { clearAbandonedStart, prepareFirstStart } from '../etcd/data-dir/first-start.ts';
import { readIdentity, writeIdentity } from '../etcd/data-dir/identity-file.ts';
import { moveAside } from '../etcd/data-dir/move-aside.ts';
import { readOwner } from '../etcd/data-dir/wal-owner.ts';
import { etcdArguments } from '../etcd/flags/etcd-arguments.ts';
import { etcdEnvironment } from '../etcd/flags/etcd-environment.ts';
import { unheeded, withShared } from '../etcd/flags/with-shared.ts';
import { adoptEtcd } from '../etcd/process/adopt.ts';
import { hasLastEtcdEnded } from '../etcd/process/last-etcd-ended.ts';
import { launchEtcd } from '../etcd/process/launch.ts';
import type { RunningEtcd } from '../etcd/process/running-etcd.ts';
import { conditionOf, respondsTo } from '../etcd/process/vital-signs.ts';
import type { Log } from '../log/create-log.ts';
import { ChosenEtcd } from '../member/chosen-etcd.ts';
import { adopted, discreet } from '../member/discreet-etcd.ts';
import { unheardFile } from '../peers/unheard-file.ts';
import type {
  ChoiceRequest,
  ChosenSnapshot,
  EtcdProcess,
  FoundEtcd,
  Host,
  LaunchPlan,
  UnheardMemory,
  VitalSigns,
} from '../runtime/host.ts';
import { tellOnce } from '../runtime/tell-once.ts';
import { realShutdownHost } from '../shutdown/real-shutdown-host.ts';
import { readListing, writeListing } from '../tls-migration/listing-file.ts';

const respondsWithinMs = 3_000;

export interface RealHostParts {
  readonly clock: Clock;
  readonly log: Log;
  readonly endpoints: EndpointPool;
  /** Null without TLS. */
  readonly certificates: FileCertificateManager | null;
}

/** The host that e2d runs on: real files, a real etcd. */
export class RealHost implements Host {
  readonly #config: NodeConfig;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly snapshots: StoreManager | null;
  readonly certificates: FileCertificateManager | null;
  readonly shutdown: Host['shutdown'];
  readonly receipts: ReceiptManager;
  readonly unheard: UnheardMemory;
  readonly disk: DiskWatch;
  readonly dispute: NonNullable<Host['dispute']>;
  readonly #endpoints: EndpointPool;
  readonly #etcd: ChosenEtcd;
  readonly #staging: RestoreStaging;
  readonly surveyData: () => Promise<HostSurvey>;
  readonly #markPlace: MarkPlace;
  readonly #surveyDisk: () => Promise<HostSurvey>;
  readonly #memory: ReachMemory;
  readonly #findLack: () => Promise<string | null>;
  readonly #tellOnce: (sentence: string) => void;
  readonly warnings = () => [...this.#etcd.warnings(), ...this.#memory.warnings()];

  get installing(): string | null {
    return this.#etcd.installing;
  }

  constructor(config: NodeConfig, { clock, log, endpoints, certificates }: RealHostParts) {
    this.certificates = certificates;
    this.#config = config;
    this.disk = new DiskWatch(config.dataDir);
    this.unheard = unheardFile(config.stateDir);
    this.dispute = disputeFile(config.stateDir);
    this.#markPlace = markPlaceOf(config);
    this.#memory = new ReachMemory(config, { place: this.#markPlace, log });
    this.#surveyDisk = diskSurvey(config, this.#markPlace);
    this.#findLack = lackFinder(config.urls);
    this.#clock = clock;
    this.#log = log;
    this.#endpoints = endpoints;
    this.#etcd = new ChosenEtcd(config, log);
    this.#tellOnce = tellOnce((sentence) => log.warn(sentence), clock);
    const binaries = (signal: AbortSignal, version?: string) => this.#etcd.get(signal, version);
    this.surveyData = patientLook(() => this.#look(), { dataDir: config.dataDir, clock });
    this.#staging = new RestoreStaging({ dataDir: config.dataDir, clock, binaries });
    const onProblem = (told: string) => log.warn(told);
    this.receipts = new ReceiptManager({ stateDir: config.stateDir, clock, onProblem });
    this.snapshots =
      config.snapshots &&
      new StoreManager({
        config: config.snapshots,
        clock,
        stateDir: config.stateDir,
        node: this.#markPlace,
        binaries,
        lineage: async () => (await this.readIdentity())?.lineage ?? null,
        revision: () => revisionOf(endpoints.at(config.urls.clientAdvertise)),
        onProblem: tellOnce((sentence) => log.warn({ rule: 'S19' }, sentence), clock),
      });
    const [open, etcdVersion] = [() => storeOf(this).open(), () => this.#etcd.last()];
    this.shutdown = this.snapshots
      ? realShutdownHost({ ...config, clock, open, etcdVersion })
      : undefined;
  }

  async ensureFolders(): Promise<void> {
    const { dataDir, stateDir } = this.#config;
    await ensureDataDir(dataDir);
    await ensureDataDir(stateDir);
    // By that a later start recognises an empty mount point.
    await rememberDisk(this.#markPlace).catch((error) =>
      this.#log.warn({ rule: 'S1' }, `The disk of ${dataDir} is not remembered: ${textOf(error)}.`),
    );
  }

  readIdentity(): Promise<Identity | null> {
    return readIdentity(this.#config.stateDir);
  }

  async writeIdentity(identity: Identity): Promise<void> {
    await prepareFirstStart(identity, this.#config);
    return writeIdentity(this.#config.stateDir, identity);
  }

  readListing(): Promise<TlsListing | null> {
    return readListing(this.#config.stateDir);
  }

  writeListing(listing: TlsListing | null): Promise<void> {
    return writeListing(this.#config.stateDir, listing);
  }

  newNodeId(): string {
    return randomBytes(6).toString('hex');
  }

  async checkData(signal: AbortSignal): Promise<DataCheck> {
    const { checkData } = await import('../etcd/data-dir/check-data.ts');
    return checkData(join(this.#config.dataDir, 'member'), signal);
  }

  async #look(): Promise<HostSurvey> {
    const survey = await withTwin(await this.#surveyDisk(), this.#config, this.#endpoints);
    const { version } = this.#etcd;
    if (version === null) return survey;
    try {
      return { ...survey, etcd: { version, last: await this.#etcd.last() } };
    } catch (error) {
      return unseen({ kind: 'unknown', problem: textOf(error) });
    }
  }

  rememberReach(reach: LogReach): Promise<void> {
    return this.#memory.remember(reach);
  }

  rememberMember(owner: DataOwner): Promise<void> {
    return this.#memory.rememberMember(owner);
  }

  readOwner(): Promise<DataOwner | null> {
    return readOwner(join(this.#config.dataDir, 'member', 'wal')).catch(() => null);
  }

  clearAbandonedStart(): Promise<void> {
    return clearAbandonedStart(this.#config.dataDir, this.#clock.wallTime());
  }

  moveDataAside(cause: string): Promise<string | null> {
    return moveAside(this.#config.dataDir, cause, this.#clock.wallTime());
  }

  async takeDataBack(): Promise<DataOwner> {
    return this.#tookBack(await takeDataBack(this.#config.dataDir, this.#clock.wallTime()));
  }

  async resumeTakingBack(): Promise<DataOwner | null> {
    const owner = await resumeTakingBack(this.#config.dataDir);
    return owner && this.#tookBack(owner);
  }

  async #tookBack(owner: DataOwner): Promise<DataOwner> {
    await this.#etcd.followData();
    await this.rememberMember(owner);
    return owner;
  }

  async expireMovedAside(): Promise<void> {
    await this.#expireMovedAside().catch((problem: unknown) => {
      this.#log.warn({ rule: 'S3' }, `Old data cannot be looked at: ${textOf(problem)}.`);
    });
  }

  async #expireMovedAside(): Promise<void> {
    const identity = await this.readIdentity();
    if (identity !== null && hasDeparted(identity)) return;
    const now = this.#clock.wallTime();
    const options = {
      policy: defaultExpiryPolicy,
      now,
      ledger: join(this.#config.stateDir, 'moved-aside.json'),
    };
    for (const { path, because } of await expireMovedAside(this.#config.dataDir, options)) {
      this.#log.info({ path, because, rule: 'S3' }, 'Data that was moved aside has expired.');
    }
  }

  async findEtcd(signal: AbortSignal): Promise<FoundEtcd> {
    return this.#etcd.find(signal, versionsOrdered(await this.readIdentity()));
  }

  async fetchEtcd(version: string, signal: AbortSignal): Promise<void> {
    await this.#etcd.fetch(version, signal);
  }

  async preflight(plan: LaunchPlan, signal: AbortSignal): Promise<readonly Finding[]> {
    const { checkPlan } = await import('../rolling-restart/preflight/node-preflight.ts');
    return checkPlan(plan, { config: this.#config, etcd: this.#etcd }, signal);
  }

  fitEtcd(cluster: ClusterVersions, signal: AbortSignal): Promise<Misfit | null> {
    return this.#etcd.fit(cluster, signal);
  }

  async adoptEtcd(name: string): Promise<EtcdProcess | null> {
    const { stateDir, dataDir, urls } = this.#config;
    const { peerAdvertise: peerUrl, clientAdvertise: clientUrl } = urls;
    const adoption = await adoptEtcd({ stateDir, dataDir, name, peerUrl, clientUrl });
    switch (adoption.kind) {
      case 'adopted':
        return this.#manage(adoption.etcd, adopted(adoption, this.#config));
      case 'not-running':
        this.#log.debug({ reason: adoption.reason }, 'No etcd was adopted.');
        return null;
      case 'conflict':
        throw new E2dError(`An etcd uses ${dataDir} already: ${adoption.reason}.`, {
          code: 'E2D_FOREIGN_ETCD',
          remedy: `Stop process ${adoption.pid}, or start e2d with the flags of before; "e2d adopt" takes over what others run.`,
        });
    }
  }

  hasLastEtcdEnded(): Promise<boolean> {
    return hasLastEtcdEnded(this.#config.stateDir, () => this.#memory.hasRunOwnMember());
  }

  async chooseSnapshot(
    { order, lineages, foundFit }: ChoiceRequest,
    signal: AbortSignal,
  ): Promise<ChosenSnapshot> {
    await this.#makeRoom(null);
    const from = { dataDir: this.#config.dataDir, staging: this.#staging, signal };
    if (order?.kind === 'rebuild' && order.snapshotId === null) {
      const binaries = await this.#etcd.programs(signal);
      const revisionsSeen = async () => (await this.snapshots?.revisionsSeen(signal)) ?? [];
      const memberId = (await this.readIdentity())?.memberId ?? null;
      return chooseOwnData({ ...from, memberId, binaries, revisionsSeen });
    }
    const asking = { endpoints: this.#endpoints, clientUrl: this.#config.urls.clientAdvertise };
    const manager = storeOf(this);
    const snapshots = await manager.open();
    const seeker = await manager.seeker(lineages, signal);
    const newestSeen = await manager.newestSeen();
    const parts = { ...from, snapshots, seeker, ...asking, foundFit, newestSeen };
    const copying = { ...parts, etcd: this.#etcd, manager, clock: this.#clock };
    const chosen = await chooseByOrder(order, copying);
    for (const sentence of chosen.passedOver) this.#log.warn({ rule: 'S4' }, sentence);
    this.receipts.warn(chosen.passedOver);
    return chosen;
  }

  async fetchAhead(lineages: readonly string[], signal: AbortSignal): Promise<string | null> {
    await this.#makeRoom(null);
    const manager = storeOf(this);
    const snapshots = await manager.open();
    const seeker = await manager.seeker(lineages, signal);
    const newestSeen = await manager.newestSeen();
    return fetchAhead({ staging: this.#staging, snapshots, seeker, newestSeen, signal });
  }

  async stageSnapshot(plan: BootstrapPlan, signal: AbortSignal): Promise<void> {
    const [staging, peerUrl] = [this.#staging, this.#config.urls.peerAdvertise];
    const name = plan.members.find((member) => member.peerUrl === peerUrl)?.name ?? '';
    refuseDataInPlace(await this.surveyData(), plan, this.#config.dataDir);
    if (await staging.hasStaged(plan)) return;
    await this.#makeRoom(plan);
    if (!(await staging.hasContent(plan.snapshot?.sha256 ?? ''))) {
      await fetchPlanned(plan, { staging, snapshots: await storeOf(this).open(), signal });
    }
    await staging.stage({ plan, name, peerUrl }, { signal });
  }

  /** S4: keeps what was restored by the plan that binds this node, and by the one given. */
  async #makeRoom(plan: BootstrapPlan | null): Promise<void> {
    const bound = (await this.readIdentity())?.plan?.plan ?? null;
    await this.#staging.makeRoom([plan, bound], plan?.snapshot?.sha256);
  }

  hasStaged(plan: BootstrapPlan): Promise<boolean> {
    return this.#staging.hasStaged(plan);
  }

  /** The last check before data moves: by what is on disk, whatever the chart believes. */
  async installSnapshot(plan: BootstrapPlan): Promise<{ readonly movedTo: string | null }> {
    const [identity, survey] = await Promise.all([this.readIdentity(), this.surveyData()]);
    if (identity?.plan?.stage !== 'launched' || identity.plan.plan.id !== plan.id) {
      throw new E2dError(`Plan ${plan.id} is not the one that this node is bound by (S4).`, {
        code: 'E2D_RESTORE_FAILED',
      });
    }
    refuseDataInPlace(survey, plan, this.#config.dataDir);
    await refuseWrittenOn(plan, this.#config.dataDir);
    const { data } = survey;
    const installed = {
      plan,
      node: identity.name,
      nodeId: identity.nodeId,
      clusterId: data.kind === 'readable' ? (data.member?.clusterId ?? null) : null,
      secured: this.snapshots?.secured ?? null,
    };
    await this.snapshots?.noteRestored(plan);
    const { movedTo } = await this.#staging.install(plan);
    await this.receipts.begin({ ...installed, movedTo });
    return { movedTo };
  }

  /** Completes the receipt, if etcd answers. The cluster does not depend on it. */
  async concludeRestore(record: ClusterRecord, etcd: EtcdEndpoint): Promise<void> {
    const status = await etcd.status().catch(() => null);
    if (status !== null) await this.receipts.conclude(record, status);
  }

  discardStaged(keep: BootstrapPlan | null): Promise<void> {
    return this.#staging.discard(keep);
  }

  async launchEtcd(launch: EtcdLaunch, name: string, signal: AbortSignal): Promise<EtcdProcess> {
    // What was fetched for a restore that others saw otherwise would only take up the disk.
    const { stage, plan = null } = (await this.readIdentity())?.plan ?? {};
    await this.#staging.discard(stage === 'launched' ? null : plan);
    const survey = async () => ({ ...(await this.#surveyDisk()), plan });
    const binaries = await this.#etcd.forLaunch(launch, survey, signal);
    const { urls, dataDir, stateDir, tls } = this.#config;
    const extra = withShared(this.#config.etcd, launch.settings?.flags);
    for (const sentence of unheeded(this.#config.etcd, launch.settings)) this.#tellOnce(sentence);
    const args = etcdArguments({
      name,
      dataDir,
      listenPeerUrls: urls.peerListen,
      advertisePeerUrls: [urls.peerAdvertise],
      listenClientUrls: urls.clientListen,
      advertiseClientUrls: [urls.clientAdvertise],
      launch,
      ...etcdTlsFlags(tls),
      etcdVersion: binaries.version,
      ...extra,
    });
    const authorities = tls && (await readAuthorities(tls));
    const launched = await launchEtcd({
      exe: binaries.etcd,
      version: binaries.version,
      args,
      environment: etcdEnvironment(process.env, extra.passEnv),
      name,
      dataDir,
      stateDir,
      clientUrl: urls.clientAdvertise,
      ...(authorities === null ? {} : { authorities }),
      ...(launch.settings && { settings: launch.settings.mark }),
      ...(launch.fallback && { fallback: launch.fallback }),
      ...(launch.isRestored && { isUncompared: true }),
    });
    return this.#manage(launched, discreet(launched, extra.extraArgs));
  }

  /** Records all that follows from a running etcd, whether it was launched or adopted. */
  async #manage(etcd: RunningEtcd, handle: EtcdProcess): Promise<EtcdProcess> {
    const { pid, exe, version, authorities = null } = etcd.record;
    const { adopted: isAdopted, watching: signal } = etcd;
    this.certificates?.noteStarted(authorities);
    this.snapshots?.meet();
    const owner = isAdopted ? await this.readOwner() : null;
    // A launch does this before etcd starts.
    if (owner !== null) await this.rememberMember(owner);
    const probe = async () => {
      await this.#endpoints
        .at(this.#config.urls.clientAdvertise)
        .status({ signal, timeoutMs: 5_000 });
    };
    const { exited } = handle;
    await this.#etcd.noteRunning({ pid, exe, version, isAdopted, exited, signal, probe });
    return handle;
  }

  async vitalSigns(pid: number): Promise<VitalSigns> {
    const [condition, responds, serves, lacking] = await Promise.all([
      conditionOf(pid),
      respondsTo('peer', pid, respondsWithinMs),
      respondsTo('client', pid, respondsWithinMs),
      this.#findLack(),
    ]);
    // Where it listens at every address, it answers this machine, and nobody else.
    return { condition, responds: lacking === null ? responds : false, serves };
  }
}
