import type { EtcdExitReason } from '../exit-facts.ts';
import type { MemberId, MembersObservation } from '../facts.ts';
import type { Suspicion } from '../membership/suspicions.ts';
import type { OwnProbe } from '../probe-facts.ts';
import type { Fallback } from '../rolling-restart/fallback.ts';
import type { Crashes } from './crashes.ts';

/** What the member chart knows about this node's etcd and about the other members. */
export interface MemberFacts {
  readonly probe: OwnProbe | null;
  readonly observation: MembersObservation | null;
  /** The time when the members were last asked, whether they answered or not. */
  readonly observedAtMs: number | null;
  /** The time since which each member, by its id, has answered no question of this node. */
  readonly silentSinceMs: Readonly<Record<MemberId, number>>;
  readonly suspicions: readonly Suspicion[];
  /** True once the etcd that was last started has answered. */
  readonly hasServed: boolean;
  /** The reason why an etcd that does not answer was not ended. */
  readonly hangExcuse: string | null;
  /** The number of failed starts of etcd, in a row. */
  readonly failedStarts: number;
  readonly lastExit: EtcdExitReason | null;
  /** Absent until the first crash. */
  readonly crashes: Crashes | undefined;
  /** A sentence on the outdated flags of the adopted etcd; null: they are current, or unknown. */
  readonly outdatedFlags: string | null;
  /** The mark of the shared settings that our etcd was last started with. */
  readonly startedWith: string;
  /** The mark of shared settings that etcd did not start with here; null for none. */
  readonly refusedSettings: string | null;
  /** The preflight blocker that made this node refuse settings. Null if none did. */
  readonly settingsBlocker: { readonly mark: string; readonly cause: string } | null;
  /** Why requested settings failed here, and how the fallback went. Null if none did. */
  readonly fallback: Fallback | null;
}
