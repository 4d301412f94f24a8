import type {
  StoredEvent,
  StoredRevision,
} from '../../../../machines/backup/change-log-segments.ts';
import { nameOf } from './change-transaction.ts';

export interface Lease {
  /** A decimal string. */
  readonly id: string;
  readonly seconds: number;
}

interface TrackedLease extends Lease {
  /** `default` means that the change log did not have the TTL. */
  readonly source: 'snapshot' | 'change-log' | 'default';
  /** The number of attached keys, if they are counted for this source. */
  keys: number;
}

interface LeaseUse {
  readonly used: ReadonlySet<Lease>;
  readonly added: readonly Lease[];
}

const noLeases: LeaseUse = { used: new Set(), added: [] };
const defaultTtlSeconds = 60;
const maxListedLeases = 5;

/** Tracks the leases of a replay: their TTLs, and whether keys are still attached to them. */
export class ReplayedLeases {
  readonly #leases = new Map<string, TrackedLease>();
  readonly #byKey = new Map<string, TrackedLease>();
  readonly #countsAllKeys: boolean;

  /** Counting takes memory, so by default it is done only for leases with an unknown TTL. */
  constructor({ countsAllKeys = false } = {}) {
    this.#countsAllKeys = countsAllKeys;
  }

  /** Records a lease that etcd already has, unless the replay granted it. */
  addExisting({ id, seconds }: Lease): void {
    if (!this.#leases.has(id)) this.#leases.set(id, { id, seconds, source: 'snapshot', keys: 0 });
  }

  /** Records a revision. Returns the leases that its puts use, and those of them that are new. */
  add({ leases, events }: StoredRevision): LeaseUse {
    if (this.#byKey.size === 0 && !events.some(hasLease)) return noLeases;
    const recorded = new Map<string, number>();
    for (const { id, grantedSeconds } of leases) {
      if (grantedSeconds !== null) recorded.set(id, grantedSeconds);
    }
    const used = new Set<Lease>();
    const added: Lease[] = [];
    for (const event of events) {
      if (this.#byKey.size > 0) this.#detach(nameOf(event));
      if (event.kind === 'delete' || event.leaseId === undefined) continue;
      const lease = this.#leases.get(event.leaseId) ?? newLease(event.leaseId, recorded);
      if (!this.#leases.has(lease.id)) added.push(lease);
      this.#leases.set(lease.id, lease);
      used.add(lease);
      if (lease.source === 'default' || (lease.source === 'change-log' && this.#countsAllKeys)) {
        lease.keys += 1;
        this.#byKey.set(nameOf(event), lease);
      }
    }
    return { used, added };
  }

  /** Tells whether a lease is known to have no keys, so that its expiry changes no key. */
  isEmpty(id: string): boolean {
    const lease = this.#leases.get(id);
    return this.#countsAllKeys && lease?.source !== 'snapshot' && lease?.keys === 0;
  }

  /** Returns the warning about leases that have keys and an unknown TTL, or null. */
  warning(): string | null {
    const unknown = [...this.#leases.values()].filter(
      ({ source, keys }) => source === 'default' && keys > 0,
    );
    if (unknown.length === 0) return null;
    const listed = unknown.slice(0, maxListedLeases).map(({ id }) => formatLeaseId(id));
    const more =
      unknown.length > maxListedLeases ? ` and ${unknown.length - maxListedLeases} more` : '';
    const keys = unknown.reduce((sum, lease) => sum + lease.keys, 0);
    return (
      `The TTL of ${pluralize(unknown.length, 'lease')} is unknown (${listed.join(', ')}${more}), ` +
      `because e2d could not read it during the backup. Restored with a TTL of ${defaultTtlSeconds} s: ` +
      `etcd will delete ${pluralize(keys, 'attached key')} unless a client renews the lease in time.`
    );
  }

  #detach(key: string): void {
    const lease = this.#byKey.get(key);
    if (lease === undefined) return;
    lease.keys -= 1;
    this.#byKey.delete(key);
  }
}

function hasLease(event: StoredEvent): boolean {
  return event.kind === 'put' && event.leaseId !== undefined;
}

function newLease(id: string, recorded: ReadonlyMap<string, number>): TrackedLease {
  const seconds = recorded.get(id);
  const source = seconds === undefined ? 'default' : 'change-log';
  return { id, seconds: seconds ?? defaultTtlSeconds, source, keys: 0 };
}

/** Formats a lease id as `etcdctl lease` does. */
function formatLeaseId(id: string): string {
  return BigInt(id).toString(16).padStart(16, '0');
}

function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
