import { EtcdError } from '../../../../src/adapters/etcd/client/etcd-error.ts';
import type { ConditionalPut, LiveValue } from '../../../../src/adapters/etcd/client/raw-keys.ts';
import { inspectValue } from '../../../../src/adapters/kubernetes/object-summary.ts';
import { contentOf } from '../../../../src/adapters/kubernetes/value-content.ts';
import type { Outcome, RestoreOptions } from '../../../../src/cluster/restore-keys/key-plan.ts';
import { planKeys, refuseNewConflicts } from '../../../../src/cluster/restore-keys/plan-keys.ts';
import { writeKeys } from '../../../../src/cluster/restore-keys/put-back.ts';
import { selectorOf } from '../../../../src/cluster/restore-keys/selector.ts';
import type { StoredValue } from '../../../../src/cluster/restore-keys/stored-values.ts';

/** Objects or raw values, by their key after `/registry/`. The default UID is the key. */
export type Objects = Readonly<
  Record<string, string | { readonly metadata?: object; readonly [field: string]: unknown }>
>;

export function encode(objects: Objects): (readonly [string, Buffer])[] {
  return Object.entries(objects).map(([key, given]) => {
    if (typeof given === 'string') return [`/registry/${key}`, Buffer.from(given, 'latin1')];
    const object = {
      apiVersion: 'v1',
      kind: 'Any',
      ...given,
      metadata: { uid: key, ...given.metadata },
    };
    return [`/registry/${key}`, Buffer.from(JSON.stringify(object))];
  });
}

export class MemoryKeys {
  readonly values = new Map<string, LiveValue>();
  readonly transactions: string[][] = [];
  maxOperations = 128;
  #revision = 1;

  set(objects: Objects): void {
    this.#revision++;
    for (const [key, value] of encode(objects)) this.#put(key, value);
  }
  read = async (keys: readonly string[]) =>
    new Map([...this.values].filter(([key]) => keys.includes(key)));
  hasLease = async () => false;
  async *scan(prefix: string) {
    yield* [...this.values].filter(([key]) => key.startsWith(prefix));
  }
  async putAll(puts: readonly ConditionalPut[]): Promise<string | null> {
    if (puts.length > this.maxOperations)
      throw new EtcdError('unknown', 'etcdserver: too many operations in txn request');
    if (puts.some((put) => put.modRevision !== (this.values.get(put.key)?.modRevision ?? '0')))
      return null;
    this.#revision++;
    for (const { key, value } of puts) {
      if (value === null) this.values.delete(key);
      else this.#put(key, Buffer.from(value));
    }
    this.transactions.push(puts.map(({ key }) => key.slice('/registry/'.length)));
    return String(this.#revision);
  }
  #put(key: string, value: Buffer): void {
    const modRevision = String(this.#revision);
    const { createRevision = modRevision } = this.values.get(key) ?? {};
    this.values.set(key, { value, createRevision, modRevision });
  }
}

export async function storedOf(value: Buffer, createRevision = 1): Promise<StoredValue> {
  return { value, createRevision, modRevision: 1, version: 2, ...(await inspectValue(value)) };
}

/** Returns the outcome of an action that changed one object. */
export async function outcomeOf(
  key: string,
  before: Objects[string] | null,
  after: Objects[string],
): Promise<Outcome> {
  const [old, left] = [before ?? after, after].map((one) => encode({ [key]: one })[0]![1]);
  const { digest, markedAt } = await contentOf(left!);
  return {
    ...{ digest, isMarked: markedAt !== undefined, isCreated: before === null },
    ...{ isDependent: false, laterChange: undefined },
    edits: [{ before: await storedOf(old!), after: await storedOf(left!) }],
  };
}

export async function plan(
  stored: Objects,
  live: Objects = {},
  overrides: Partial<RestoreOptions> = {},
) {
  const cluster = new MemoryKeys();
  cluster.set(live);
  const values = new Map<string, StoredValue>();
  for (const [key, value] of encode({ ...stored, 'namespaces/shop': {} })) {
    values.set(key, await storedOf(value, values.size + 1));
  }
  const selector = selectorOf({ namespace: 'shop' });
  const options = { selector, overwrite: false, includeExpired: false, force: false, ...overrides };
  const { signal } = new AbortController();
  const groups = await planKeys(values, cluster, options, signal);
  const find = (key: string) => groups.flat().find((one) => one.key === `/registry/${key}`);
  const outcome = (key: string) => {
    const verdict = find(key)?.verdict;
    return verdict && 'reason' in verdict ? verdict.reason : verdict?.action;
  };
  const recheck = () => refuseNewConflicts(groups.flat(), cluster, options, signal);
  return {
    cluster,
    groups,
    values,
    options,
    find,
    outcome,
    recheck,
    write: () => writeKeys(groups, cluster),
  };
}

export const ownedBy = (uid: string, name = 'one') => ({
  metadata: { ownerReferences: [{ kind: 'Owner', name, uid, controller: true }] },
});
export const encrypted = 'k8s:enc:aescbc:v1:key:data';
/** Field 1 is the ciphertext, and field 2 the key ID. */
export const kmsV2 = (keyId: string) => `k8s:enc:kms:v2:vault:\x0a\x01\xff\x12\x02${keyId}`;
export const configMaps = (count: number): Objects =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`configmaps/shop/${at}`, {}]));
