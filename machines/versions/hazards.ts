/** The date of the newest etcd release whose changes were reviewed for these tables. */
export const knownOn = '2026-12-16';

/** The versions from `since` up to, but not including, `before`, which has the fix. */
export interface VersionRange {
  readonly since: string;
  readonly before: string;
}

/** A known problem of some etcd versions, with its sources. */
interface KnownProblem {
  /** Describes what would happen. */
  readonly sentence: string;
  readonly remedy: string;
  readonly sources: readonly string[];
}

/**
 * The operation during which a hazard occurs. `running` means normal operation, and `v2-entries`
 * reading a Raft log that etcd 3.5 wrote to.
 */
export type Operation =
  'running' | 'defragmentation' | 'learner' | 'membership' | 'rebuild' | 'v2-entries';

/**
 * How e2d handles a hazard:
 * - `blocks`: it refuses the operation while that would do harm.
 * - `detours`: it reaches the same result in another way.
 * - `warns`: it can only warn.
 * - `notes`: clients can avoid the bug, and the versions that e2d installs by default have it. The
 * preflight and `e2d etcd check` mention it, but the check passes.
 */
type HazardHandling = 'blocks' | 'detours' | 'warns' | 'notes';

/** A known problem when one etcd version follows another, or runs alongside it. */
export interface UpgradeHazard extends KnownProblem {
  readonly operation: 'upgrade';
  /** How e2d handles this hazard. */
  readonly answer: HazardHandling;
  /** The versions of the etcd that last ran on the data, or runs in another member. */
  readonly from: VersionRange;
  /** The versions of the etcd that is about to run. */
  readonly to: VersionRange;
  /** True if the two versions must not run side by side, but the data itself is compatible. */
  readonly isRollingOnly?: true;
}

/** A known problem of an operation on certain etcd versions, regardless of what ran before. */
export interface OperationHazard extends KnownProblem {
  readonly operation: Operation;
  readonly answer: HazardHandling;
  readonly versions: readonly VersionRange[];
}

export type Hazard = UpgradeHazard | OperationHazard;

const issue = (number: number) => `https://github.com/etcd-io/etcd/issues/${number}`;
const pullRequest = (number: number) => `https://github.com/etcd-io/etcd/pull/${number}`;
const serverSource = (version: string, path: string) =>
  `https://github.com/etcd-io/etcd/blob/v${version}/server/${path}`;

/** The known hazards. For each operation, the first one that applies is reported. */
export const hazards: readonly Hazard[] = [
  {
    operation: 'upgrade',
    answer: 'detours',
    from: { since: '3.5.0', before: '3.5.26' },
    to: { since: '3.6.0', before: '4.0.0' },
    sentence:
      'promoted voters would become learners again, which keeps etcd from starting ' +
      '("too many learner members in cluster"), and removed members would reappear',
    remedy:
      'first run etcd 3.5.26 or a later 3.5 release on every member, which repairs the member ' +
      'list automatically',
    sources: [
      issue(19557),
      issue(20793),
      'https://etcd.io/blog/2025/zombie_members_upgrade/',
      'https://etcd.io/docs/latest/upgrades/upgrade_3_6',
    ],
  },
  {
    operation: 'upgrade',
    answer: 'detours',
    from: { since: '3.6.0', before: '3.6.11' },
    to: { since: '3.7.0', before: '4.0.0' },
    isRollingOnly: true,
    sentence: 'etcd before 3.6.11 may not be compatible with a rolling upgrade to 3.7',
    remedy: 'first run etcd 3.6.11 or a later 3.6 release on every member',
    sources: ['https://etcd.io/docs/v3.7/upgrades/upgrade_3_7/'],
  },
  {
    operation: 'v2-entries',
    answer: 'detours',
    versions: [{ since: '3.7.0', before: '3.7.4' }],
    sentence: 'a member panics on a v2 entry that etcd 3.5 left in the Raft log',
    remedy: 'upgrade with "e2d cluster set", which first forces a Raft snapshot',
    sources: [serverSource('3.7.4', 'etcdserver/apply/apply.go')],
  },
  {
    operation: 'running',
    answer: 'warns',
    versions: [{ since: '3.5.0', before: '3.5.3' }],
    sentence: 'a member that crashes under load may lack writes that the others have',
    remedy: 'upgrade etcd, and compare the members’ data',
    sources: [
      'https://github.com/etcd-io/etcd/blob/main/Documentation/postmortems/v3.5-data-inconsistency.md',
      issue(13766),
    ],
  },
  {
    operation: 'running',
    answer: 'warns',
    versions: [
      { since: '3.0.0', before: '3.4.21' },
      { since: '3.5.0', before: '3.5.5' },
    ],
    sentence: 'a single-member cluster may lose a write that it acknowledged just before a crash',
    remedy: 'upgrade etcd, or add members',
    sources: [issue(14370), 'https://etcd.io/blog/2025/announcing-etcd-3.6/'],
  },
  {
    operation: 'running',
    answer: 'warns',
    versions: [
      { since: '3.4.0', before: '3.4.42' },
      { since: '3.5.0', before: '3.5.28' },
      { since: '3.6.0', before: '3.6.9' },
    ],
    sentence: 'a member whose process was paused may serve stale reads',
    remedy: 'upgrade etcd',
    sources: [issue(20418), pullRequest(21423), pullRequest(21421), pullRequest(21417)],
  },
  {
    operation: 'running',
    answer: 'detours',
    versions: [
      { since: '3.0.0', before: '3.5.35' },
      { since: '3.6.0', before: '3.6.15' },
      { since: '3.7.0', before: '3.7.2' },
    ],
    sentence: 'a member that loses power just after it receives a snapshot may fail to restart',
    remedy: 'let e2d replace the member, which then gets its data from the others',
    sources: [issue(22340), pullRequest(22472), pullRequest(22401), pullRequest(22378)],
  },
  {
    operation: 'running',
    answer: 'warns',
    versions: [{ since: '3.6.0', before: '3.6.4' }],
    sentence: 'a member may fail to restart after learners were promoted and a member was removed',
    remedy: 'upgrade etcd',
    sources: [issue(20340), pullRequest(20387)],
  },
  {
    operation: 'running',
    answer: 'warns',
    versions: [
      { since: '3.4.0', before: '3.4.31' },
      { since: '3.5.0', before: '3.5.13' },
    ],
    sentence: 'a slow watcher may lose events after a compaction, without an error',
    remedy: 'upgrade etcd',
    sources: [issue(17529), pullRequest(17610), pullRequest(17612)],
  },
  {
    operation: 'running',
    answer: 'warns',
    versions: [
      { since: '3.4.0', before: '3.4.32' },
      { since: '3.5.0', before: '3.5.14' },
    ],
    sentence: 'the revision of a member may decrease if it crashes during a compaction',
    remedy: 'upgrade etcd',
    sources: [issue(17780), pullRequest(17864), pullRequest(17865)],
  },
  {
    operation: 'running',
    answer: 'warns',
    versions: [
      { since: '3.4.0', before: '3.4.34' },
      { since: '3.5.0', before: '3.5.16' },
    ],
    sentence: 'a watcher may miss a deletion if etcd compacts at the revision of that deletion',
    remedy: 'upgrade etcd',
    sources: [issue(18089), pullRequest(18475), pullRequest(18474)],
  },
  {
    operation: 'running',
    answer: 'warns',
    versions: [
      { since: '3.4.0', before: '3.4.36' },
      { since: '3.5.0', before: '3.5.18' },
    ],
    sentence: 'a watch that starts at the compaction revision may miss a deletion',
    remedy: 'upgrade etcd',
    sources: [issue(19179), pullRequest(19251), pullRequest(19249)],
  },
  {
    operation: 'running',
    answer: 'warns',
    versions: [{ since: '3.5.0', before: '3.5.17' }],
    sentence: 'a member may apply only a part of a transaction that writes',
    remedy: 'upgrade etcd, and compare the members’ data',
    sources: [pullRequest(18799)],
  },
  {
    operation: 'running',
    answer: 'warns',
    versions: [
      { since: '3.4.0', before: '3.4.38' },
      { since: '3.5.0', before: '3.5.23' },
      { since: '3.6.0', before: '3.6.5' },
    ],
    sentence: 'the renewal of a lease may succeed although the lease was revoked',
    remedy: 'upgrade etcd',
    sources: [pullRequest(20813), pullRequest(20616), pullRequest(20615)],
  },
  {
    operation: 'running',
    answer: 'warns',
    versions: [
      { since: '3.4.0', before: '3.4.38' },
      { since: '3.5.0', before: '3.5.22' },
      { since: '3.6.0', before: '3.6.2' },
    ],
    sentence: 'a watch that starts at a future revision may get older events',
    remedy: 'upgrade etcd',
    sources: [pullRequest(20291), pullRequest(20290), pullRequest(20286)],
  },
  {
    operation: 'running',
    answer: 'notes',
    versions: [{ since: '3.4.0', before: '3.7.0' }],
    sentence: 'members may diverge if a transaction both writes and reads at a compacted revision',
    remedy: 'do not read at a fixed revision in a transaction that writes',
    sources: [issue(18667), pullRequest(21432)],
  },
  {
    operation: 'running',
    answer: 'notes',
    versions: [
      { since: '3.5.0', before: '3.5.37' },
      { since: '3.6.0', before: '3.6.18' },
      { since: '3.7.0', before: '3.7.5' },
    ],
    sentence: 'a request for one key may also cover all later keys if it sends an empty range end',
    remedy: 'omit range_end in requests for one key',
    sources: [
      serverSource('3.5.37', 'etcdserver/apply.go'),
      serverSource('3.6.18', 'etcdserver/txn/txn.go'),
      serverSource('3.7.5', 'etcdserver/txn/delete.go'),
    ],
  },
  {
    operation: 'defragmentation',
    answer: 'blocks',
    versions: [
      { since: '3.4.0', before: '3.4.38' },
      { since: '3.5.0', before: '3.5.23' },
      { since: '3.6.0', before: '3.6.5' },
    ],
    sentence:
      'defragmentation corrupts the data of a member that receives a snapshot at the same time',
    remedy: 'wait until every member has caught up',
    sources: [pullRequest(20659), pullRequest(20653), pullRequest(20650)],
  },
  {
    operation: 'defragmentation',
    answer: 'warns',
    versions: [{ since: '3.5.0', before: '3.5.6' }],
    sentence: 'a member that crashes during a defragmentation may apply some writes twice',
    remedy: 'upgrade etcd, and compare the members’ data',
    sources: [
      pullRequest(14685),
      pullRequest(14730),
      'https://etcd.io/blog/2025/announcing-etcd-3.6/',
    ],
  },
  {
    operation: 'defragmentation',
    answer: 'detours',
    versions: [
      { since: '3.5.0', before: '3.5.37' },
      { since: '3.6.0', before: '3.6.18' },
      { since: '3.7.0', before: '3.7.5' },
    ],
    sentence: 'a power loss after a defragmentation may bring back the old database file',
    remedy: 'keep e2d running, because it syncs the directory of the database',
    sources: [
      serverSource('3.5.37', 'mvcc/backend/backend.go'),
      serverSource('3.6.18', 'storage/backend/backend.go'),
      serverSource('3.7.5', 'storage/backend/backend.go'),
    ],
  },
  {
    operation: 'learner',
    answer: 'blocks',
    versions: [
      { since: '3.4.0', before: '3.5.31' },
      { since: '3.6.0', before: '3.6.12' },
    ],
    sentence: 'changing a learner’s peer URL makes the member list wrongly show it as a voter',
    remedy: 'wait until it is promoted',
    sources: [issue(21694), pullRequest(21737), pullRequest(21736)],
  },
  {
    operation: 'membership',
    answer: 'blocks',
    versions: [
      { since: '3.4.0', before: '3.5.30' },
      { since: '3.6.0', before: '3.6.11' },
    ],
    sentence: 'no member can be added while another one is down',
    remedy: 'start or remove the member that is down',
    sources: [issue(21640), pullRequest(21669), pullRequest(21667)],
  },
  {
    operation: 'rebuild',
    answer: 'detours',
    versions: [
      { since: '3.4.0', before: '3.5.36' },
      { since: '3.6.0', before: '3.6.17' },
      { since: '3.7.0', before: '3.7.4' },
    ],
    sentence:
      'etcd --force-new-cluster may leave other members or learners in the member list, or ' +
      'leave a member unable to start',
    remedy: 'run "e2d recover" instead, which creates a new cluster from the data',
    sources: [
      issue(20009),
      issue(20893),
      pullRequest(22688),
      pullRequest(22686),
      pullRequest(22685),
    ],
  },
];
