import { isDeepStrictEqual } from 'node:util';
import type { StoredRevision } from '../../../machines/backup/change-log-segments.ts';
import type { ClusterId, MemberId } from '../../../machines/facts.ts';
import { eventsText, TrueHistory } from './backup-only/history.ts';
import { damageMark, hasDamagedValue } from './etcd/damage.ts';
import type { DataDir } from './etcd/disk.ts';
import type { Keyspace } from './etcd/keyspace.ts';
import type { RaftMember } from './etcd/member.ts';

/** One log, applied with and without the writes that its member has skipped. */
interface Fork {
  readonly intact: TrueHistory;
  readonly skipping: TrueHistory;
  applied: number;
}

/** Tells whether a member's keys or revisions are wrong now. A new value replaces a damaged one. */
export function differs({ data: { damage }, machine }: RaftMember): boolean {
  if (damage?.kind !== 'value') return machine.hasSkippedWrites;
  return machine.keys.get(damage.key)?.value.endsWith(damageMark) ?? false;
}

/** The truth about the silent damage in one world, also after its disks are lost. */
export class DamageLedger {
  /** An operator has chosen damaged data, which makes it the cluster's own. */
  wasChosen = false;
  /** A snapshot or a change log has had damaged data, or a dispute that the damage began. */
  wasStored = false;
  readonly #damaged = new Set<DataDir>();
  readonly #forks = new Map<DataDir, Fork>();

  get exists(): boolean {
    return this.#damaged.size > 0;
  }

  /** True if two members have had the same damage, so that each confirms the other. */
  get hasTwins(): boolean {
    const formOf = ({ damage }: DataDir) =>
      damage?.kind === 'value' ? damage.key : [damage?.index, damage?.count];
    return [...this.#damaged].some((one, _, all) =>
      all.some(
        (twin) => twin.memberId !== one.memberId && isDeepStrictEqual(formOf(one), formOf(twin)),
      ),
    );
  }

  /** Must be called frequently, with the data on all disks. */
  observe(dataDirs: readonly DataDir[], nowMs: number): void {
    for (const data of dataDirs) if (data.damage) this.#damaged.add(data);
    for (const data of this.#damaged) {
      if (data.damage?.kind !== 'skipped') continue;
      const newHistory = () => new TrueHistory(null, nowMs);
      const fork = this.#forks.get(data) ?? {
        intact: newHistory(),
        skipping: newHistory(),
        applied: 0,
      };
      for (const { command, index } of data.log.slice(fork.applied, data.commit)) {
        fork.intact.apply(command, nowMs);
        fork.skipping.apply(command, nowMs);
        if (index === data.damage.index) fork.skipping.damage(data.damage);
        fork.applied = index;
      }
      this.#forks.set(data, fork);
    }
  }

  hasHit(memberId: MemberId): boolean {
    return [...this.#damaged].some((data) => data.memberId === memberId);
  }

  /** Returns by how much the revisions of a cluster's members can be too low. */
  missingRevisions(clusterId: ClusterId): number {
    const forks = [...this.#forks].filter(([data]) => data.clusterId === clusterId);
    return Math.max(
      0,
      ...forks.map(([, { intact, skipping }]) => intact.revision - skipping.revision),
    );
  }

  skippingHistories(dataDirs: readonly DataDir[]): readonly TrueHistory[] {
    return dataDirs.flatMap((data) => this.#forks.get(data)?.skipping ?? []);
  }

  /** Tells whether only a member that has skipped writes ever had these keys. */
  lacksWrites(keyspace: Keyspace): boolean {
    return [...this.#forks].some(
      ([{ clusterId }, { intact, skipping }]) =>
        clusterId === keyspace.clusterId && skipping.has(keyspace) && !intact.has(keyspace),
    );
  }

  isIn(keyspace: Keyspace): boolean {
    return hasDamagedValue(keyspace) || this.lacksWrites(keyspace);
  }

  /** Returns the first revision at which this member's database is wrong, or will be. */
  firstWrongRevision({ data, machine }: Pick<RaftMember, 'data' | 'machine'>): number {
    if (data.damage?.kind === 'value') return machine.keys.get(data.damage.key)?.modRevision ?? 0;
    const fork = this.#forks.get(data);
    return fork === undefined ? 0 : forkRevision(fork);
  }

  /** Tells whether this is the first wrong change of a damaged member. */
  beginsWith({ revision, events }: StoredRevision): boolean {
    const isMarked = (one: (typeof events)[number]) =>
      one.kind === 'put' && Buffer.from(one.value).toString().endsWith(damageMark);
    // Repeated values can make two histories meet, and part again.
    const isFork = (fork: Fork) =>
      !differsAt(fork, revision - 1) &&
      differsAt(fork, revision) &&
      fork.skipping.states.get(revision)?.events === eventsText(events);
    return events.some(isMarked) || [...this.#forks.values()].some(isFork);
  }
}

function differsAt({ intact, skipping }: Fork, revision: number): boolean {
  return intact.states.get(revision)?.keys !== skipping.states.get(revision)?.keys;
}

function forkRevision(fork: Fork): number {
  const { states, revision } = fork.skipping;
  return [...states.keys()].find((one) => differsAt(fork, one)) ?? revision + 1;
}
