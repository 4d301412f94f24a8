import type { EtcdSettings } from '../../../machines/desired-state.ts';
import { compareDataHashes } from '../../../machines/membership/compare-data-hashes.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import {
  hasDowngrade,
  minorOf,
  versionConflictOfMember,
} from '../../../machines/versions/version-conflicts.ts';
import { type VersionPath, versionPathBetween } from '../../../machines/versions/version-path.ts';
import { readCache } from '../../adapters/etcd/binaries/cache.ts';
import {
  compareVersions,
  type EtcdVersion,
  matchesPin,
  parseEtcdVersion,
  parseVersionPin,
} from '../../adapters/etcd/binaries/etcd-version.ts';
import { newestRelease } from '../../adapters/etcd/binaries/releases.ts';
import { requestDowngrade } from '../../adapters/etcd/client/downgrade.ts';
import type { CallOptions, EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { plainErrorOf } from '../../adapters/etcd/client/etcd-error.ts';
import { compareData, type HashingDeps } from '../membership/compare-data.ts';
import { findWrongMember } from '../membership/compare-members.ts';
import { probeCluster } from '../membership/transfer-leadership.ts';
import { versionRefused } from './version-refused.ts';

/** The path of a running cluster to another etcd version. */
export interface VersionPlan {
  /** The lowest version that a member runs. */
  readonly from: string;
  readonly to: string;
  /** The intermediate versions, in order. */
  readonly via: readonly string[];
  /** The versions that the members run. */
  readonly running: readonly string[];
}

/** Two versions between which etcd has no upgrade or downgrade path, and why. */
export interface NoVersionPath extends Pick<VersionPlan, 'from' | 'to' | 'running'> {
  /** A sentence without its final period. */
  readonly why: string;
}

interface PlanDeps extends Pick<HashingDeps, 'onHashing'> {
  readonly etcd: EtcdEndpoint;
  readonly endpoints: EndpointPool;
  /** Intermediate versions that are already in this cache are preferred. Null for no cache. */
  readonly cacheDir: string | null;
  readonly bounds: CallOptions & { readonly signal: AbortSignal };
}

/**
 * Plans the path to a version such as `3.6.14`, or `3.6` for its newest patch release. Throws
 * `E2D_UPGRADE_REFUSED` if the change is refused.
 */
export async function planVersion(
  requested: string,
  deps: PlanDeps,
): Promise<VersionPlan | NoVersionPath> {
  const { etcd, endpoints, cacheDir, bounds } = deps;
  const { statuses } = await probeCluster({ own: etcd, endpoints }, bounds.signal);
  const running = Object.values(statuses).flatMap(({ version }) => parseEtcdVersion(version) ?? []);
  const [from] = running.toSorted(compareVersions);
  const cached = (cacheDir === null ? [] : await readCache(cacheDir)).map(({ version }) => version);
  const to = resolveVersion(requested, { running, cached });
  if (from === undefined || to === null) {
    throw versionRefused(
      from === undefined
        ? 'no member reports its version'
        : `etcd ${requested} is not a known version. Name a release, such as ${parseVersionPin(requested).text}.0`,
    );
  }
  const path = versionPathOf({ from, to, running, here: cached });
  await refuseDifferingData(deps);
  if ('refusal' in path) return { from, to, running, why: path.refusal.sentence };
  const { versions } = path;
  await validateDowngrade(from, versions[0] ?? to, deps);
  return { from, to, via: versions.slice(0, -1), running };
}

/** A minor version never resolves to an older patch release than a member runs. */
export function resolveVersion(
  requested: string,
  { running, cached }: Readonly<Record<'running' | 'cached', readonly EtcdVersion[]>>,
): string | null {
  const known = newestOf(requested) ?? newestAmong(cached)(requested);
  const inUse = running.filter((version) => matchesPin(version, parseVersionPin(requested)));
  const knownVersion = parseEtcdVersion(known ?? '');
  if (knownVersion !== null) inUse.push(knownVersion);
  return inUse.toSorted(compareVersions).at(-1) ?? known;
}

/** Returns the change to the cluster-wide settings that starts this version change. */
export function changeToVersion({
  to,
  via,
}: Pick<VersionPlan, 'to' | 'via'>): (before: EtcdSettings) => EtcdSettings {
  return ({ via: _, ...before }) => ({
    ...before,
    version: to,
    ...(via.length === 0 ? {} : { via }),
  });
}

/**
 * etcd compares data at startup, so one member with different data keeps the others from serving.
 */
async function refuseDifferingData({ etcd, bounds, ...deps }: PlanDeps): Promise<void> {
  const { members } = await compareData(etcd.url, { ...deps, signal: bounds.signal });
  const verdict = compareDataHashes(members);
  if (verdict.kind === 'differing') {
    throw versionRefused(
      `the data of ${joinWithAnd(verdict.names)} differs from the majority. ${findWrongMember}`,
    );
  }
  if (verdict.kind === 'disputed') throw versionRefused('the members have different data');
}

/** Asks etcd whether its storage can be downgraded by one minor version. */
async function validateDowngrade(
  from: string,
  to: string,
  { etcd, bounds }: PlanDeps,
): Promise<void> {
  if (!hasDowngrade(from, to)) return;
  await requestDowngrade('Validate', etcd, minorOf(to), bounds).catch((problem) => {
    throw versionRefused(plainErrorOf(problem).message.replace(/\.$/, ''));
  });
}

interface VersionPathInput {
  readonly from: string;
  readonly to: string;
  readonly running: readonly string[];
  /** The versions in this machine's cache. */
  readonly here: readonly EtcdVersion[];
}

/** Returns the versions to step through, ending with the target, or why there is no such path. */
function versionPathOf({ from, to, running, here: cached }: VersionPathInput): VersionPath {
  const [viaCached, viaReleased] = [
    versionPathBetween(from, to, newestAmong(cached)),
    versionPathBetween(from, to, newestOf),
  ];
  const path = 'refusal' in viaCached ? viaReleased : viaCached;
  if ('refusal' in path) return path;
  const [first = to] = path.versions;
  for (const version of running.filter((one) => !hasDowngrade(one, first))) {
    const conflict = versionConflictOfMember(first, version, running);
    if (conflict !== null)
      throw versionRefused(`a member runs ${version}, and ${conflict.sentence} (S23)`);
  }
  return path;
}

/**
 * Prefers intermediate versions that this machine already has, because those are known to be
 * available.
 */
function newestAmong(cached: readonly EtcdVersion[]): (minor: string) => string | null {
  return (minor) => {
    const matching = cached.filter((version) => matchesPin(version, parseVersionPin(minor)));
    return matching.toSorted(compareVersions).at(-1) ?? newestOf(minor);
  };
}

/**
 * Resolves `3.6` to its newest known patch release. A full version such as `3.6.14` is unchanged.
 */
export function newestOf(requested: string): string | null {
  const pin = parseVersionPin(requested);
  if (pin.patch !== null) return pin.text;
  return newestRelease(pin);
}
