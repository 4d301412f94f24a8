import { InterceptingCall, type Interceptor } from '@grpc/grpc-js';
import { Etcd3, type ICompare, type IOptions, type IRequestOp, type IResponseOp } from 'etcd3';
import { E2dbError, hasCode } from './errors.ts';
import { withoutIpServerName } from './ip-server-name.ts';
import { fromBytes, toBytes } from './keys.ts';

/** A key of etcd with its value. */
export interface Pair {
  readonly key: string;
  readonly value: Buffer;
  readonly modRevision: number;
  /** The lease that it ends with, or `'0'`. */
  readonly lease: string;
}

/** Reads a key or, with `to`, all from `key` up to `to`, without `to` itself. */
export interface Read {
  readonly key: string;
  readonly to?: string | undefined;
  readonly limit?: number | undefined;
  readonly revision?: number | undefined;
  /** From the last key to the first. etcd then reads the whole range, whatever the limit. */
  readonly backwards?: boolean;
  readonly only?: 'keys' | 'count';
  /** Leaves out what was last changed at that revision or before. */
  readonly changedAfter?: number;
}

/** Writes a key, or writes it again as it is, or deletes it or, with `to`, a range. */
export type Write =
  | { readonly touch: string }
  | { readonly put: string; readonly value: string; readonly lease?: string | undefined }
  | { readonly delete: string; readonly to?: string };

/** A key, or all of a range, must have been changed last at a revision, or not after it. */
export type Check =
  | { readonly key: string; readonly at: number }
  | { readonly key: string; readonly to: string; readonly notAfter: number };

/** One transaction of etcd: `success` runs when all checks hold, and else `failure`. */
export interface Request {
  readonly checks: readonly Check[];
  readonly success: readonly (Read | Write)[];
  readonly failure?: readonly Read[];
}

/** What a read has found. */
export interface Found {
  readonly pairs: readonly Pair[];
  /** The number of keys in the range, whatever the limit. */
  readonly count: number;
}

export interface Answer {
  readonly held: boolean;
  /** The revision of the keyspace at the answer: that of the writes, where there were any. */
  readonly revision: number;
  readonly found: readonly Found[];
}

/** A change of a key. A key that was deleted has no value. */
export interface Event {
  readonly deleted: boolean;
  /** The key was not there before. */
  readonly created: boolean;
  readonly now: Pair;
  readonly before: Pair | undefined;
}

const grpcOptions = {
  // Paging limits the size of replies.
  'grpc.max_receive_message_length': -1,
  // Detects a dead connection under a watch, even if there is no other member to fail over to.
  'grpc.keepalive_time_ms': 15_000,
  'grpc.keepalive_timeout_ms': 10_000,
  // A restarted member must be usable before the next one restarts. The default is two minutes.
  'grpc.max_reconnect_backoff_ms': 1_000,
};

/** Makes a member without a leader reject requests and close streams, instead of blocking. */
const requireLeader: Interceptor = (options, next) =>
  new InterceptingCall(next(options), {
    start(metadata, listener, go) {
      metadata.set('hasleader', 'true');
      go(metadata, listener);
    },
  });

/** Returns a client for one member. etcd3's retries are off, as they could apply a write twice. */
export function dial(url: string, given: IOptions, timeoutMs: number): Etcd3 {
  const once = { execute: async <T>(call: (context: never) => T) => call(undefined as never) };
  const { defaultCallOptions: defaults = {} } = given;
  const client = new Etcd3({
    ...given,
    hosts: url,
    defaultCallOptions(context) {
      const own = typeof defaults === 'function' ? defaults(context) : defaults;
      const deadline = context.isStream ? {} : { deadline: Date.now() + timeoutMs };
      return { ...deadline, ...own, interceptors: [requireLeader, ...(own.interceptors ?? [])] };
    },
    grpcOptions: { ...grpcOptions, ...given.grpcOptions },
    faultHandling: { host: () => once as never, global: once as never },
  });
  return withoutIpServerName(client);
}

export function checkToWire(check: Check): ICompare {
  const key = toBytes(check.key);
  if ('at' in check) return { key, target: 'Mod', result: 'Equal', mod_revision: check.at };
  const range = { key, range_end: toBytes(check.to) };
  return { ...range, target: 'Mod', result: 'Less', mod_revision: check.notAfter + 1 };
}

export function operationToWire(one: Read | Write): IRequestOp {
  if ('put' in one) {
    const put = { key: toBytes(one.put), value: Buffer.from(one.value) };
    return { request_put: one.lease === undefined ? put : { ...put, lease: one.lease } };
  }
  if ('touch' in one) return { request_put: { key: toBytes(one.touch), ignore_value: true } };
  const end = one.to === undefined ? {} : { range_end: toBytes(one.to) };
  if ('delete' in one) return { request_delete_range: { key: toBytes(one.delete), ...end } };
  return {
    request_range: {
      key: toBytes(one.key),
      ...end,
      ...(one.limit === undefined ? {} : { limit: one.limit }),
      ...(one.revision === undefined ? {} : { revision: one.revision }),
      ...(one.changedAfter === undefined ? {} : { min_mod_revision: one.changedAfter + 1 }),
      ...(one.backwards ? { sort_order: 'Descend' as const, sort_target: 'Key' as const } : {}),
      ...(one.only === undefined ? {} : { keys_only: true, count_only: one.only === 'count' }),
    },
  };
}

interface WirePair {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly mod_revision: string;
  readonly lease: string;
}

export function pairFromWire({ key, value, mod_revision, lease }: WirePair): Pair {
  return { key: fromBytes(key), value, modRevision: Number(mod_revision), lease };
}

export function foundFromWire({
  response_range: range,
}: Pick<IResponseOp, 'response_range'>): Found {
  return { pairs: range?.kvs.map(pairFromWire) ?? [], count: Number(range?.count ?? 0) };
}

/** What etcd says when it has done nothing, and would say again. */
const refusals: readonly (readonly [RegExp, 'too-large' | 'compacted' | 'etcd'])[] = [
  [/too many operations|request is too large|larger than max/i, 'too-large'],
  [/revision has been compacted|is a future revision/i, 'compacted'],
  [/permission denied|invalid auth token|user name is empty|authentication failed/i, 'etcd'],
  [/database space exceeded|corrupt cluster|duplicate key given|lease not found/i, 'etcd'],
  [/certificate|unknown ca|too large lease TTL/i, 'etcd'],
];

/** Errors that prove that a request never reached Raft. */
const neverProposed =
  /No connection established|channel closed before|client was already closed|etcdserver: no leader/i;

/** etcd also reports this for a transaction that it has applied, if that one reached the quota. */
export function isOverQuota(problem: unknown): problem is E2dbError & { code: 'etcd' } {
  return hasCode(problem, 'etcd') && problem.message.includes('database space exceeded');
}

export function isLeaseGone(problem: unknown): boolean {
  return hasCode(problem, 'etcd') && problem.message.includes('lease not found');
}

/**
 * Names what etcd3 throws. `unavailable` is for requests that never left; `outcome-unknown` for
 * those that may have been carried out.
 */
export function toE2dbError(thrown: unknown): E2dbError {
  if (thrown instanceof E2dbError) return thrown;
  const said = thrown instanceof Error ? thrown.message : String(thrown);
  const words = said.replace(/^(?:\w+: )?\d+ [A-Z_]+: /, '').slice(0, 500);
  const [, code] = refusals.find(([sentence]) => sentence.test(said)) ?? [];
  if (code !== undefined) return new E2dbError(code, `etcd refuses: ${words}`, thrown);
  const unsent = neverProposed.test(said);
  return new E2dbError(
    unsent ? 'unavailable' : 'outcome-unknown',
    unsent ? `etcd cannot be reached: ${words}` : `etcd did not answer: ${words}`,
    thrown,
  );
}
