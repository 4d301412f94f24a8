import type { MemberProblem } from '../member-health.ts';
import type { TlsStepName } from '../tls-migration/step.ts';

export type Scheme = 'http' | 'https';

/** A revision of a Helm release, as `e2d.release` in the chart describes it. */
export interface Release {
  readonly size: number;
  readonly podChecksum: string;
  /** `upgradeHook.override`, or an empty text. */
  readonly override: string;
  /** The values whose change matters to the check, by name. A missing name means "not set". */
  readonly values: Readonly<Record<string, string>>;
}

/** What a ConfigMap says about an earlier revision. The chart of e2d 0.3.0 records no values. */
export interface RecordedRelease extends Pick<Release, 'podChecksum' | 'override'> {
  readonly values: Release['values'] | null;
}

export interface InstalledRelease {
  readonly size: number;
  /** The last attempt. Helm writes it even if Kubernetes rejects the StatefulSet. */
  readonly attempted: RecordedRelease;
  /** The last success. Null under Argo CD. */
  readonly applied: RecordedRelease | null;
}

export interface PodFacts {
  readonly name: string;
  /**
   * - `serving`: its etcd is a voter that has a leader.
   * - `down`: there is evidence that it does not serve.
   * - `silent`: there is no evidence either way.
   */
  readonly state: 'serving' | 'down' | 'silent';
  /** Why it does not serve or answer, as a predicate such as `has no pod`. */
  readonly detail: string;
  /** The schemes on which etcd or e2d answered. */
  readonly schemes: readonly Scheme[];
  readonly etcdVersion: string | null;
  /** The size that its e2d remembers for the cluster, also without quorum. */
  readonly clusterSize: number | null;
  /** The number of voters in its member list. */
  readonly voters: number | null;
  readonly hasDifferingData: boolean;
  /** What any pod's e2d reports about this pod's member. */
  readonly problem?: MemberProblem;
  /** S38: set if any pod's e2d reports this pod's member as damaged. */
  readonly isDamaged?: true;
  /** Its TLS step, and whether it has seen every member there. Absent if its e2d does not say. */
  readonly tls?: { readonly step: TlsStepName; readonly isComplete: boolean };
}

/** A mistake in the new values. */
export interface ValueProblem {
  /** The name of the chart's value, such as `config.health-check-timeout`. */
  readonly value: string;
  readonly cause: string;
  /** True if a member starts anyway. */
  readonly isTolerated: boolean;
}

/** The result of a read from a serving member, with the new certificates and password. */
export type Access =
  | { readonly kind: 'granted' }
  | { readonly kind: 'password' | 'user' | 'certificate' | 'failed'; readonly cause: string };

export interface UpgradeFacts {
  readonly installed: InstalledRelease;
  readonly wanted: Release;
  readonly isRollback?: boolean | undefined;
  /** One for each installed ordinal, in order. */
  readonly pods: readonly PodFacts[];
  /** Null if no member serves. */
  readonly access: Access | null;
  readonly valueProblems: readonly ValueProblem[];
  /** The etcd of the new image. */
  readonly etcdVersion: string | null;
}

type Change = Pick<UpgradeFacts, 'installed' | 'wanted'>;

/** After a failed upgrade, the pods may have its template or that of the last successful one. */
export function restartsPods({ installed: { attempted, applied }, wanted }: Change): boolean {
  return [attempted, applied].some((one) => one?.podChecksum !== wanted.podChecksum);
}

/** Tells whether the upgrade is known to change this value. */
export function changesValue(name: string, { installed, wanted }: Change): boolean {
  return [installed.attempted, installed.applied].some(
    (one) => one?.values && one.values[name] !== wanted.values[name],
  );
}

export function servingPods({ pods }: Pick<UpgradeFacts, 'pods'>): readonly PodFacts[] {
  return pods.filter(({ state }) => state === 'serving');
}
