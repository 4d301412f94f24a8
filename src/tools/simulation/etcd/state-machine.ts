import type { MemberId } from '../../../../machines/facts.ts';
import type {
  Condition,
  KeySize,
  KeyValue,
  LeaseId,
  Operation,
  Transaction,
} from '../../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import { ClusterConfig } from './cluster-config.ts';
import type { Command } from './commands.ts';
import { type Damage, damageMark, isClientWrite } from './damage.ts';
import { DatabaseSize, growsDatabase, noSpace } from './database-size.ts';
import { KeyHistory } from './key-history.ts';
import type { Keyspace, StoredValue } from './keyspace.ts';

interface Lease {
  readonly ttlSeconds: number;
  readonly keys: Set<string>;
}

/** A key that was written. `value` is null if it was deleted. */
export interface WrittenKey {
  readonly key: string;
  readonly value: string | null;
}

/** The outcome of an applied entry. */
export interface ApplyResult {
  readonly revision: number;
  readonly succeeded: boolean;
  readonly found: readonly (readonly KeyValue[])[];
  readonly written: readonly WrittenKey[];
}

/** etcd's state after applying the log: keys, leases and the member list. */
export class StateMachine {
  readonly config = new ClusterConfig();
  readonly leases = new Map<LeaseId, Lease>();
  readonly size = new DatabaseSize();
  readonly history = new KeyHistory();
  /** The members that have reported a full database. */
  readonly alarms = new Set<MemberId>();
  revision = 1;
  hasSkippedWrites = false;
  #writesToSkip = 0;
  readonly #keys = new Map<string, StoredValue>();

  get keys(): ReadonlyMap<string, StoredValue> {
    return this.#keys;
  }

  get(key: string): KeyValue | null {
    const stored = this.#keys.get(key);
    return stored === undefined ? null : pairOf(key, stored);
  }

  /** Returns the sizes of all keys from this one on, in order. */
  sizesFrom(from: Uint8Array): readonly KeySize[] {
    const first = Buffer.from(from).toString();
    return [...this.#keys]
      .filter(([key]) => key >= first)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, { value }]) => ({ key: Buffer.from(key), bytes: key.length + value.length }));
  }

  /** Makes no revision of its own. Reads, watches and snapshots all show the damage. */
  damage(damage: Damage): void {
    if (damage.kind === 'skipped') this.#writesToSkip = damage.count;
    else this.#damageValue(damage.key);
  }

  #damageValue(key: string): void {
    const stored = this.#keys.get(key);
    if (stored === undefined) return;
    const damaged = { ...stored, value: stored.value + damageMark };
    this.#keys.set(key, damaged);
    this.history.replace(key, stored, damaged);
  }

  /** Applies a command. Returns an `EtcdError` when the entry had no effect. */
  apply(command: Command): ApplyResult | EtcdError {
    if (this.alarms.size > 0 && growsDatabase(command)) return noSpace();
    this.size.apply(command);
    if (this.#writesToSkip > 0 && isClientWrite(command)) {
      this.#writesToSkip -= 1;
      this.hasSkippedWrites = true;
      return this.#result();
    }
    switch (command.kind) {
      case 'noop':
      case 'flood':
        return this.#result();
      case 'compact':
        this.history.compact(command.revision ?? this.revision);
        return this.#result();
      case 'config':
        return (
          this.config.refusalOf(command.change) ?? this.#applyConfigChange(this.config, command)
        );
      case 'raise':
        this.alarms.add(command.memberId);
        return this.#result();
      case 'disarm':
        this.alarms.delete(command.memberId);
        return this.#result();
      case 'publish':
        this.config.publish(command.memberId, command.name, command.clientUrl);
        return this.#result();
      case 'restored':
        this.#restore(command.keyspace, command.revision);
        return this.#result();
      case 'restoredHistory':
        for (const earlier of command.commands) this.apply(earlier);
        return this.#result();
      case 'grantLease':
        this.leases.set(command.leaseId, { ttlSeconds: command.ttlSeconds, keys: new Set() });
        return this.#result();
      case 'revokeLease':
        return this.#revoke(command.leaseId);
      case 'transaction':
        return this.#transact(command.transaction);
    }
  }

  #applyConfigChange(
    config: ClusterConfig,
    { change }: Extract<Command, { kind: 'config' }>,
  ): ApplyResult {
    config.apply(change);
    return this.#result();
  }

  #result(written: readonly WrittenKey[] = []): ApplyResult {
    return { revision: this.revision, succeeded: true, found: [], written };
  }

  #restore({ keys, leases, alarms = [] }: Keyspace, revision: number): void {
    for (const memberId of alarms) this.alarms.add(memberId);
    for (const [id, ttlSeconds] of leases) this.leases.set(id, { ttlSeconds, keys: new Set() });
    for (const [key, stored] of keys) {
      this.#keys.set(key, stored);
      if (stored.leaseId !== null) this.leases.get(stored.leaseId)?.keys.add(key);
    }
    this.revision = revision;
    this.history.restore(keys, revision);
  }

  #revoke(leaseId: LeaseId): ApplyResult | EtcdError {
    const lease = this.leases.get(leaseId);
    if (lease === undefined) return leaseNotFound();
    const written = [...lease.keys].sort().map((key) => ({ key, value: null }));
    this.leases.delete(leaseId);
    for (const { key } of written) this.#set(key, null, this.revision + 1);
    if (written.length > 0) this.revision += 1;
    return this.#result(written);
  }

  #transact({ conditions, success, failure }: Transaction): ApplyResult | EtcdError {
    const succeeded = conditions.every((condition) => this.#conditionPasses(condition));
    const operations = succeeded ? success : (failure ?? []);
    if (operations.some((operation) => this.#leaseIsMissing(operation))) return leaseNotFound();
    const at = this.revision + 1;
    const written: WrittenKey[] = [];
    const found = operations.map((operation) => this.#runOperation(operation, at, written));
    if (written.length > 0) this.revision = at;
    return { revision: this.revision, succeeded, found, written };
  }

  #conditionPasses(condition: Condition): boolean {
    const stored = this.#keys.get(condition.key);
    if ('leaseId' in condition) return (stored?.leaseId ?? '0') === condition.leaseId;
    return 'createRevision' in condition
      ? String(stored?.createRevision ?? 0) === condition.createRevision
      : String(stored?.modRevision ?? 0) === condition.modRevision;
  }

  #leaseIsMissing(operation: Operation): boolean {
    if (operation.kind !== 'put' || operation.leaseId === undefined) return false;
    return !this.leases.has(operation.leaseId);
  }

  #runOperation(
    operation: Operation,
    revision: number,
    written: WrittenKey[],
  ): readonly KeyValue[] {
    const { key } = operation;
    const stored = this.#keys.get(key);
    switch (operation.kind) {
      case 'get':
        if (operation.prefix) return this.#getByPrefix(key);
        return stored === undefined ? [] : [pairOf(key, stored)];
      case 'put': {
        const { leaseId = null } = operation;
        const value = String(operation.value);
        this.#detach(key, stored);
        if (leaseId !== null) this.leases.get(leaseId)?.keys.add(key);
        const createRevision = stored?.createRevision ?? revision;
        const version = (stored?.version ?? 0) + 1;
        this.#set(
          key,
          { value, createRevision, modRevision: revision, version, leaseId },
          revision,
        );
        written.push({ key, value });
        return [];
      }
      case 'delete':
        for (const one of this.#keysInRange(key, operation.end)) {
          this.#detach(one, this.#keys.get(one));
          this.#set(one, null, revision);
          written.push({ key: one, value: null });
        }
        return [];
    }
  }

  #set(key: string, stored: StoredValue | null, revision: number): void {
    if (stored === null) this.#keys.delete(key);
    else this.#keys.set(key, stored);
    this.history.add({ revision, key, stored });
  }

  #detach(key: string, stored: StoredValue | undefined): void {
    if (stored?.leaseId) this.leases.get(stored.leaseId)?.keys.delete(key);
  }

  #keysInRange(key: string, end: string | undefined): readonly string[] {
    if (end === undefined) return this.#keys.has(key) ? [key] : [];
    return [...this.#keys.keys()].filter((one) => one >= key && one < end).sort();
  }

  #getByPrefix(prefix: string): readonly KeyValue[] {
    return [...this.#keys]
      .filter(([key]) => key.startsWith(prefix))
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, stored]) => pairOf(key, stored));
  }
}

function pairOf(key: string, stored: StoredValue): KeyValue {
  const { value, createRevision, modRevision, leaseId } = stored;
  return {
    key,
    value,
    createRevision: String(createRevision),
    modRevision: String(modRevision),
    ...(leaseId === null ? {} : { leaseId }),
  };
}

export function leaseNotFound(): EtcdError {
  return new EtcdError('not-found', 'etcdserver: requested lease not found');
}
