import { mkdir, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { revisionJump } from '../../../machines/backup/stored-lineage.ts';
import type { EtcdSettings } from '../../../machines/desired-state.ts';
import type { BootstrapPlan, PinnedSnapshot } from '../../../machines/facts.ts';
import { initialClusterOf } from '../../../machines/lifecycle/plan.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { readDatabaseEnd } from '../../adapters/etcd/data-dir/database-end.ts';
import { moveAside, movedAsideAt, moveIntoPlace } from '../../adapters/etcd/data-dir/move-aside.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { TimeLeft } from '../../base/clock/time-left.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import { exists } from '../../base/files/exists.ts';
import { syncDirectory } from '../../base/files/sync-directory.ts';
import { requireDiskSpace } from '../backup/snapshots/disk-space.ts';
import type { RestoreProgressCallbacks } from './fetch-plan.ts';
import { snapshotTool } from './offline/snapshot-tool.ts';
import { verifyRestoredDataDir } from './offline/verify-restored-data-dir.ts';
import { RepeatedFailure } from './repeated-failure.ts';
import { type ClusterPeer, readMembersOrEmpty } from './restore-peers.ts';
import { traced } from './traced.ts';

export interface StagedContent {
  readonly sha256: string;
  /** What the replay of its changes could not restore exactly. */
  readonly warnings: readonly string[];
}

interface ContentSource {
  readonly name: string;
  readonly warnings: readonly string[];
  readonly verifiedRevision: number | null;
  readonly keys?: number | null;
  /** A replay has checked the snapshot's pages, and written this file. */
  readonly isBuilt?: boolean;
}

/** Kept with the restored data, because another process may install it and write the receipt. */
const factFiles = { verifiedRevision: 'verified-revision', keys: 'key-count' } as const;
type Fact = keyof typeof factFiles;

export interface StagingDeps {
  readonly dataDir: string;
  readonly clock: Clock;
  /** Returns the current etcd binaries, or those of the given version. */
  readonly binaries: (signal: AbortSignal, version?: string) => Promise<EtcdBinaries>;
  /** The node's own arguments for etcd, which may set its quota. */
  readonly etcdArgs?: readonly string[];
  readonly onProgress?: (message: string) => void;
}

/**
 * The staging directory, where a restore is prepared. It is inside the data dir, so restored data
 * can be installed with a rename. It holds snapshot content by hash and restored data by plan ID.
 * Nothing here has any effect until it is installed.
 *
 * Restored data is synced to disk. Snapshot content is not, so only the process that hashed it may
 * use it. After a crash it is downloaded again, whatever its file name says (S4).
 */
export class RestoreStaging {
  readonly #deps: StagingDeps;
  /** The SHA-256 of each content file that this process has added, and what is known of it. */
  readonly #contents = new Map<string, ContentSource | undefined>();
  /** The same files, keyed by the name of their source. */
  readonly #bySource = new Map<string, StagedContent>();
  #progress: string | null = null;
  readonly directory: string;
  /** Tracks repeated failures of an automatic restore. */
  readonly failure = new RepeatedFailure();

  constructor(deps: StagingDeps) {
    this.#deps = deps;
    this.directory = join(deps.dataDir, 'restoring');
  }

  /** Describes how far a long download or replay has got. Null if none is running. */
  get progress(): string | null {
    return this.#progress;
  }

  async withProgress<T>(
    snapshotBytes: number,
    fetch: (progress: RestoreProgressCallbacks) => Promise<T>,
  ): Promise<T> {
    const progress = reportFetchProgress(snapshotBytes, this.#deps.clock, (message) => {
      this.#progress = message;
      this.#deps.onProgress?.(message);
    });
    return fetch(progress).finally(() => {
      this.#progress = null;
    });
  }

  async ensureDirectory(): Promise<void> {
    await mkdir(this.directory, { recursive: true, mode: 0o700 });
  }

  /** Checks that this process added the content with this hash, and that the file still exists. */
  async hasContent(sha256: string): Promise<boolean> {
    return this.#contents.has(sha256) && exists(this.#contentPath(sha256));
  }

  /**
   * Verifies a content file by having etcd's tool read every page, unless a replay has built it.
   * Returns the values that a plan pins, with `jumps` 0 if that tool cannot bump revisions. If the
   * check fails, removes the file and throws (`E2D_SNAPSHOT_CORRUPT` for damage).
   */
  async admit(
    { sha256, id }: Pick<PinnedSnapshot, 'sha256' | 'id'>,
    bounds: { readonly signal: AbortSignal },
  ): Promise<PinnedSnapshot> {
    const tool = await this.#snapshotTool(bounds.signal);
    try {
      const file = this.#contentPath(sha256);
      const { revision } = this.#contents.get(sha256)?.isBuilt
        ? await readDatabaseEnd(file)
        : await traced('verification', tool.status(file, bounds));
      return { id, sha256, revision, ...((await tool.canBump(bounds)) ? {} : { jumps: 0 }) };
    } catch (error) {
      await this.#removeContent(sha256);
      throw error;
    }
  }

  /** Returns the members recorded in a content file, or an empty list if they cannot be read. */
  membersIn({ sha256 }: Pick<PinnedSnapshot, 'sha256'>): Promise<readonly ClusterPeer[]> {
    return readMembersOrEmpty(this.#contentPath(sha256));
  }

  /** Adds a content file whose hash has been verified. `source` names its source. */
  async keep(file: string, sha256: string, source?: ContentSource): Promise<void> {
    await rename(file, this.#contentPath(sha256));
    this.#contents.set(sha256, source);
    if (source !== undefined)
      this.#bySource.set(source.name, { sha256, warnings: source.warnings });
  }

  /** Returns the content built from this source, or null if it is not staged. */
  async contentFromSource(name: string): Promise<StagedContent | null> {
    const cachedContent = this.#bySource.get(name);
    return cachedContent !== undefined && (await this.hasContent(cachedContent.sha256))
      ? cachedContent
      : null;
  }

  binaries(signal: AbortSignal): Promise<EtcdBinaries> {
    return this.#deps.binaries(signal);
  }

  /** Throws `E2D_DISK_FULL` unless the disk has this many bytes free, plus 10%. */
  async requireSpace(bytes: number): Promise<void> {
    await this.ensureDirectory();
    await requireDiskSpace({ directory: this.#deps.dataDir, bytes, operation: 'the restore' });
  }

  /**
   * Restores the plan's content, which must already have been added, and checks the result. Throws
   * `E2D_RESTORE_FAILED` if the revision cannot be bumped as planned, because members that start at
   * different revisions would diverge.
   */
  async stage(
    {
      plan,
      name,
      peerUrl,
    }: { readonly plan: BootstrapPlan; readonly name: string; readonly peerUrl: string },
    { signal }: { readonly signal: AbortSignal },
  ): Promise<void> {
    const staged = this.#stagedPath(plan);
    if (await this.hasStaged(plan)) return;
    const { sha256 = '', jumps = 1, copy, replaces } = plan.snapshot ?? {};
    if (!this.#contents.has(sha256)) throw new Error(`content ${sha256} is not staged`);
    const file = this.#contentPath(sha256);
    const { size } = await stat(file);
    await this.requireSpace(size);
    const partialDir = `${staged}.part`;
    await rm(partialDir, { recursive: true, force: true });
    const tool = await this.#snapshotTool(signal, copy?.etcdVersion);
    await tool.restore({
      file,
      dataDir: partialDir,
      name,
      peerUrl,
      initialCluster: initialClusterOf(plan),
      token: plan.id,
      integrity: 'known',
      bumpRevision: jumps === 0 ? null : revisionJump * jumps,
      signal,
    });
    const { fitQuota } = await import('./fit-quota.ts');
    await fitQuota({
      file: join(partialDir, 'member', 'snap', 'db'),
      workDir: this.directory,
      isBumped: jumps !== 0,
      memberCount: plan.members.length,
      etcdArgs: this.#deps.etcdArgs ?? [],
      binaries: () => this.binaries(signal),
      signal,
    });
    await verifyRestoredDataDir(partialDir);
    for (const fact of Object.keys(factFiles) as Fact[]) {
      const number = this.#contents.get(sha256)?.[fact] ?? null;
      if (number !== null)
        await writeFileAtomically(join(partialDir, factFiles[fact]), `${number}\n`);
    }
    await rename(partialDir, staged);
    await syncDirectory(this.directory);
    // Keep the content if possible: one late gossip reply cancels a plan, and the next plan needs
    // it again. It is removed only to free space for an etcd that still writes to this disk.
    if (replaces !== undefined) await this.#removeContent(sha256);
  }

  hasStaged(plan: BootstrapPlan): Promise<boolean> {
    return exists(join(this.#stagedPath(plan), 'member'));
  }

  /** S34: returns the etcd settings in the staged database. */
  async settingsOf(plan: BootstrapPlan, signal: AbortSignal): Promise<EtcdSettings | undefined> {
    const { readDatabaseSettings } = await import('./database-settings.ts');
    return readDatabaseSettings(join(this.#stagedPath(plan), 'member', 'snap', 'db'), { signal });
  }

  /** S35: returns where the staged data matched etcd's digest, or its number of keys, or null. */
  async factOf(plan: BootstrapPlan, fact: Fact): Promise<number | null> {
    const text = await readFile(join(this.#stagedPath(plan), factFiles[fact]), 'utf8').catch(
      () => '',
    );
    return /^\d+\n$/.test(text) ? Number(text) : null;
  }

  /** S3: moves the current data aside, and installs the staged data in its place. */
  async install(plan: BootstrapPlan): Promise<{ readonly movedTo: string | null }> {
    const { dataDir, clock } = this.#deps;
    const from = join(this.#stagedPath(plan), 'member');
    if (!(await exists(from))) {
      throw new E2dError(
        `The restored data of plan ${plan.id} is missing from ${this.directory}.`,
        {
          code: 'E2D_RESTORE_FAILED',
          remedy: 'Nothing else was changed. e2d will restore it again.',
        },
      );
    }
    const movedTo =
      (await moveAside(dataDir, 'restored', clock.wallTime())) ??
      (await this.#findMovedAsideData(plan));
    await moveIntoPlace(from, dataDir);
    await rm(this.directory, { recursive: true, force: true });
    return { movedTo };
  }

  /**
   * Finds the data that an interrupted attempt to install this plan moved aside, which must have
   * happened after staging. Returns null if there was nothing to move.
   */
  async #findMovedAsideData(plan: BootstrapPlan): Promise<string | null> {
    const { dataDir } = this.#deps;
    const { mtimeMs } = await stat(this.#stagedPath(plan));
    const stagedAtMs = Math.floor(mtimeMs / 1_000) * 1_000;
    const latest = (await readdir(dataDir))
      .filter((name) => name.endsWith('.restored'))
      .filter((name) => (movedAsideAt(name)?.getTime() ?? 0) >= stagedAtMs)
      .sort()
      .at(-1);
    return latest === undefined ? null : join(dataDir, latest);
  }

  /** Removes everything that earlier restores left, except the data restored by `keep`. */
  async discard(keep: BootstrapPlan | null): Promise<void> {
    this.#contents.clear();
    if (keep === null) return rm(this.directory, { recursive: true, force: true });
    await this.removeAllExcept([keep]);
  }

  /**
   * Removes the data of cancelled plans, which could fill the disk and block the next download. Of
   * this process's content files, keeps only `sha256`, or all of them if it is omitted.
   */
  async removeAllExcept(keep: readonly (BootstrapPlan | null)[], sha256?: string): Promise<void> {
    for (const known of this.#contents.keys()) {
      if (sha256 !== undefined && known !== sha256) this.#contents.delete(known);
    }
    const contents = [...this.#contents.keys()].map((known) => this.#contentPath(known));
    const staged = keep.flatMap((plan) => (plan === null ? [] : [this.#stagedPath(plan)]));
    for (const name of await readdir(this.directory).catch(() => [] as string[])) {
      const path = join(this.directory, name);
      if ([...contents, ...staged].includes(path)) continue;
      await rm(path, { recursive: true, force: true });
    }
  }

  async #snapshotTool(signal: AbortSignal, version?: string) {
    return snapshotTool(await this.#deps.binaries(signal, version));
  }

  async #removeContent(sha256: string): Promise<void> {
    this.#contents.delete(sha256);
    await rm(this.#contentPath(sha256), { force: true });
  }

  #contentPath(sha256: string): string {
    return join(this.directory, `${sha256}.snapshot`);
  }

  #stagedPath({ id }: BootstrapPlan): string {
    return join(this.directory, id);
  }
}

const progressIntervalMs = 5_000;

/** Returns callbacks for `fetchPlan` that report a node's progress every few seconds. */
function reportFetchProgress(
  snapshotBytes: number,
  clock: Pick<Clock, 'nowMs'>,
  report: (message: string) => void,
): RestoreProgressCallbacks {
  const timeLeft = new TimeLeft(() => clock.nowMs());
  const startedAtMs = clock.nowMs();
  let reportedAtMs = startedAtMs;
  const note = (task: string, done: number, total: number) => {
    const suffix = timeLeft.suffixFor(task, done, total);
    if (suffix === '' || clock.nowMs() - reportedAtMs < progressIntervalMs) return;
    reportedAtMs = clock.nowMs();
    report(`${task}: ${Math.floor((100 * done) / total)}%${suffix}.`);
  };
  return {
    onProgress: (doneBytes) => note('Downloading the snapshot', doneBytes, snapshotBytes),
    onReplay: ({ done, total }) => note('Replaying the change log', done, total),
    onVerify: () => {
      if (clock.nowMs() - startedAtMs >= progressIntervalMs) report('Verifying the restored keys.');
    },
  };
}
