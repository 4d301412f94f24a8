import type { EtcdExitReason } from '../exit-facts.ts';
import type { MemberId, MembersObservation } from '../facts.ts';
import type { Suspicion } from '../membership/suspicions.ts';
import type { OwnProbe } from '../probe-facts.ts';
import type { Fallback } from '../rolling-restart/fallback.ts';
import type { Crashes } from './crashes.ts';

/** What the member chart knows about this node's etcd and about the other members. */
export interface MemberFacts {
  /** The latest probe of this node's etcd. */
  readonly probe: OwnProbe | null;
  /** The latest probe of all members. */
  readonly observation: MembersObservation | null;
  /** When the members were last probed, whether they answered or not. */
  readonly observedAtMs: number | null;
  /** Since when each member has been unreachable from this node, by member id. */
  readonly silentSinceMs: Readonly<Record<MemberId, number>>;
  /** The members that may have to be removed. */
  readonly suspicions: readonly Suspicion[];
  /** True once the etcd that was last started has answered. */
  readonly hasServed: boolean;
  /** Why an unresponsive etcd was not killed. */
  readonly hangExcuse: string | null;
  /** The number of consecutive failed starts of etcd. */
  readonly failedStarts: number;
  readonly lastExit: EtcdExitReason | null;
  /** Absent until the first crash. */
  readonly crashes: Crashes | undefined;
  /** A message about the outdated flags of an adopted etcd. Null if they are current or unknown. */
  readonly outdatedFlags: string | null;
  /** The hash of the cluster-wide settings that etcd was last started with. */
  readonly startedWith: string;
  /** The version that etcd reported last. It is kept while etcd is down. */
  readonly probedVersion: string | undefined;
  /** The hash of the cluster-wide settings that etcd failed to start with, or null. */
  readonly refusedSettings: string | null;
  /** The preflight blocker that made this node refuse settings. Null if none did. */
  readonly settingsBlocker: { readonly mark: string; readonly cause: string } | null;
  /** Why the requested settings failed here, and how the fallback went. Null if none failed. */
  readonly fallback: Fallback | null;
}
