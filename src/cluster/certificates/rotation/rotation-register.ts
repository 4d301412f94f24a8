import type { z } from 'zod';
import type { MemberId } from '../../../../machines/facts.ts';
import type {
  CallOptions,
  EtcdEndpoint,
  KeyValue,
  Operation,
  Revision,
} from '../../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import {
  pkiNodesPrefix,
  reissuedPrefix,
  rotationKey,
} from '../../../adapters/etcd/e2d-keys/keys.ts';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import {
  type Rotation,
  type RotationReport,
  rotationReportSchema,
  rotationSchema,
} from './rotation.ts';

/** The stored rotation, and the revision that an update must match (`0` if there is none yet). */
export interface StoredRotation {
  readonly rotation: Rotation | null;
  readonly revision: Revision;
}

/** The reissued certificates (PEM), by the fingerprint of the certificate that each replaces. */
export type Reissued = ReadonlyMap<string, string>;

/**
 * The rotation, the reissued certificates and the reports of the nodes, all at one revision.
 * Reports that cannot be read are left out.
 */
export interface RotationRegister extends StoredRotation {
  readonly reissued: Reissued;
  readonly reports: ReadonlyMap<MemberId, RotationReport>;
}

const readRotation = { kind: 'get', key: rotationKey } as const;
const readReissued = { kind: 'get', key: reissuedPrefix, prefix: true } as const;
const readReports = { kind: 'get', key: pkiNodesPrefix, prefix: true } as const;

/**
 * Reads the part of the register that a node needs for its own work.
 * @throws EtcdError `unexpected-answer` if the stored value is not a rotation.
 */
export async function readRotationRequest(
  endpoint: EtcdEndpoint,
  bounds: CallOptions,
): Promise<StoredRotation & { readonly reissued: Reissued }> {
  const success = [readRotation, readReissued];
  const { found } = await endpoint.transact({ conditions: [], success }, bounds);
  return { ...storedRotationIn(found[0]), reissued: reissuedIn(found[1]) };
}

/** Reads the whole register. Throws the same errors as `readRotationRequest`. */
export async function readRotationRegister(
  endpoint: EtcdEndpoint,
  bounds: CallOptions,
): Promise<RotationRegister> {
  const success = [readRotation, readReissued, readReports];
  const { found } = await endpoint.transact({ conditions: [], success }, bounds);
  const reports = (found[2] ?? []).flatMap(({ key, value }) => {
    const report = parseOrNull(rotationReportSchema, value);
    return report === null ? [] : [[key.slice(pkiNodesPrefix.length), report] as const];
  });
  return {
    ...storedRotationIn(found[0]),
    reissued: reissuedIn(found[1]),
    reports: new Map(reports),
  };
}

/** Reads one member's report. Null if it is missing or invalid. */
export async function readRotationReport(
  endpoint: EtcdEndpoint,
  memberId: MemberId,
  bounds: CallOptions,
): Promise<RotationReport | null> {
  const success = [{ kind: 'get', key: `${pkiNodesPrefix}${memberId}` }] as const;
  const { found } = await endpoint.transact({ conditions: [], success }, bounds);
  const [pair] = found[0] ?? [];
  return pair === undefined ? null : parseOrNull(rotationReportSchema, pair.value);
}

/** A change that applies only if the rotation is unchanged since `revision`. */
export interface RotationChange {
  readonly revision: Revision;
  readonly rotation?: Rotation;
  /** Certificates to add to the reissued ones. */
  readonly reissued?: Reissued;
  /** Set to delete the reissued certificates once they are no longer needed. */
  readonly clearReissued?: boolean;
  /** Former members whose reports should be deleted. */
  readonly forget?: readonly MemberId[];
}

/** Tries to apply a change, and returns true if it succeeded. */
export async function changeRotation(
  endpoint: EtcdEndpoint,
  change: RotationChange,
  bounds: CallOptions,
): Promise<boolean> {
  const {
    revision,
    rotation,
    reissued,
    clearReissued = false,
    forget: formerMembers = [],
  } = change;
  const success: readonly Operation[] = [
    ...(rotation === undefined ? [] : [put(rotationKey, JSON.stringify(rotation))]),
    ...(clearReissued ? [{ kind: 'delete', key: reissuedPrefix, end: reissuedEnd } as const] : []),
    ...[...(reissued ?? [])].map(([replacedFingerprint, pem]) =>
      put(`${reissuedPrefix}${replacedFingerprint}`, pem),
    ),
    ...formerMembers.map((id) => ({ kind: 'delete', key: `${pkiNodesPrefix}${id}` }) as const),
  ];
  const conditions = [{ key: rotationKey, modRevision: revision }];
  return (await endpoint.transact({ conditions, success }, bounds)).succeeded;
}

export async function writeRotationReport(
  endpoint: EtcdEndpoint,
  memberId: MemberId,
  { bounds, report }: { readonly bounds: CallOptions; readonly report: RotationReport },
): Promise<void> {
  await endpoint.put(`${pkiNodesPrefix}${memberId}`, JSON.stringify(report), bounds);
}

/** The end of the prefix's key range: `0` comes after `/`. */
const reissuedEnd = reissuedPrefix.replace(/\/$/, '0');

function put(key: string, value: string): Operation {
  return { kind: 'put', key, value };
}

function storedRotationIn(found: readonly KeyValue[] | undefined): StoredRotation {
  const [pair] = found ?? [];
  if (pair === undefined) return { rotation: null, revision: '0' };
  const rotation = parseOrNull(rotationSchema, pair.value);
  if (rotation !== null) return { rotation, revision: pair.modRevision };
  throw new EtcdError(
    'unexpected-answer',
    `The value of ${rotationKey} is not a valid CA rotation record.`,
  );
}

function reissuedIn(found: readonly KeyValue[] = []): Reissued {
  return new Map(found.map(({ key, value }) => [key.slice(reissuedPrefix.length), value]));
}

function parseOrNull<T>(schema: z.ZodType<T>, text: string): T | null {
  return schema.safeParse(jsonOrNull(text)).data ?? null;
}
