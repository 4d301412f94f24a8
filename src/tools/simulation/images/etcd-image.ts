import type { EtcdLaunch, Identity } from '../../../../machines/facts.ts';
import { requestedVersions } from '../../../../machines/rolling-restart/next-settings.ts';
import {
  type ClusterVersions,
  stepBetween,
  versionConflictWithCluster,
} from '../../../../machines/versions/version-conflicts.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import type { EtcdDisk } from '../etcd/disk.ts';
import { simulatedEtcdVersion } from '../store/stored-snapshot.ts';

/** The etcd version in each image. Every machine starts with the first. */
export const imageVersions = {
  first: simulatedEtcdVersion,
  patch: '3.6.15',
  minor: '3.7.3',
} as const;

export type Image = keyof typeof imageVersions;

interface Volume {
  readonly disk: EtcdDisk;
  readonly identity: Identity | null;
}

/**
 * The etcd binaries of a machine that runs an image: the installed one, and copies of those that
 * ran on its volume. It models the choices of `EtcdSelector`.
 */
export class EtcdImage {
  installed: string = simulatedEtcdVersion;
  /** The number of times that the image was replaced. */
  replacements = 0;
  /** True if the latest launch began a new member, which had no version before. */
  isFirstLaunch = false;
  readonly #volume: Volume;
  /** The versions that ran on the volume, the latest last. */
  #kept: string[] = [];
  /** The version for an empty volume, if the installed one cannot join the cluster. */
  #downloaded: string | null = null;

  constructor(volume: Volume) {
    this.#volume = volume;
  }

  /** The version of the latest launch. An adopted member ran the first version without e2d. */
  get running(): string {
    return this.#kept.at(-1) ?? simulatedEtcdVersion;
  }

  replace(version: string): void {
    this.installed = version;
    this.replacements += 1;
    this.#downloaded = null;
  }

  /** Returns the version that e2d selects when it starts. */
  find(): string {
    const last = this.#lastRun;
    const desired = requestedVersions(this.#volume.identity);
    const isSameMinor = (one: string) => last === null || stepBetween(last, one) === 0;
    return this.#select(desired.find((one) => one === last) ?? desired.find(isSameMinor));
  }

  /** Returns the version with which this machine joins. It downloads one only if it has to. */
  fit(cluster: ClusterVersions): string {
    const fits = versionConflictWithCluster(this.installed, cluster) === null;
    this.#downloaded = fits ? null : cluster.cluster;
    return this.#downloaded ?? this.installed;
  }

  /** Throws unless the version is here. A running member downloads nothing. */
  fetch(version: string): void {
    if (this.#has(version)) return;
    throw new E2dError(`The image has no etcd ${version}.`, { code: 'E2D_ETCD_NOT_FOUND' });
  }

  /** Returns the version that a launch runs. */
  launch({ settings, isVersionChange }: EtcdLaunch): string {
    const desired = settings?.version;
    const version = isVersionChange && desired !== undefined ? desired : this.#select(desired);
    this.isFirstLaunch = this.#volume.disk.isEmpty;
    const others = this.isFirstLaunch ? [] : this.#kept.filter((one) => one !== version);
    this.#kept = [...others, version];
    return version;
  }

  get #lastRun(): string | null {
    return this.#volume.disk.isEmpty ? null : this.running;
  }

  #has(version: string): boolean {
    return version === this.installed || (this.#lastRun !== null && this.#kept.includes(version));
  }

  #select(desired: string | undefined): string {
    const [installed, last] = [this.installed, this.#lastRun];
    const keepsMinor = last === null || stepBetween(last, installed) === 0;
    if (desired === undefined) {
      return last === null ? (this.#downloaded ?? installed) : keepsMinor ? installed : last;
    }
    if (this.#has(desired)) return desired;
    const step = stepBetween(desired, installed);
    return step === 0 || (step === 1 && keepsMinor) ? installed : desired;
  }
}
