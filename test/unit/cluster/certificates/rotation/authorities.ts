import { randomUUID } from 'node:crypto';
import type { RotationPhase } from '../../../../../machines/certificates/progress.ts';
import {
  type Authority,
  createCa,
  type KeyPair,
  openCa,
} from '../../../../../src/adapters/x509/authority.ts';
import { readCertificates } from '../../../../../src/adapters/x509/read-certificates.ts';
import type {
  Rotation,
  RotationReport,
} from '../../../../../src/cluster/certificates/rotation/rotation.ts';
import { signRotation } from '../../../../../src/cluster/certificates/rotation/rotation-signature.ts';

export const dayMs = 86_400_000;
/** The current time in these tests. Certificates are valid before and after it. */
export const now = new Date();

export interface TestCa extends KeyPair {
  readonly ca: Authority;
  readonly fingerprint: string;
}

export async function testCa(commonName: string): Promise<TestCa> {
  const lifetimeMs = 400 * dayMs;
  const pair = await createCa({ algorithm: 'ecdsa-p256', commonName, lifetimeMs, now });
  return { ...pair, ca: openCa(pair), fingerprint: fingerprintOf(pair.certificate) };
}

export function fingerprintOf(certificate: string): string {
  const [first] = readCertificates(certificate);
  if (first === undefined) throw new Error('no certificate');
  return first.fingerprint;
}

export async function issue(
  { ca }: TestCa,
  profile: 'server' | 'peer' | 'client',
  hosts: readonly string[] = ['127.0.0.1'],
): Promise<KeyPair> {
  const given = profile === 'client' ? [] : hosts;
  const commonName = `etcd ${profile}`;
  return ca.issue({ profile, commonName, hosts: given, lifetimeMs: 30 * dayMs, now });
}

export function rotationOf(
  oldCa: TestCa,
  newCa: TestCa,
  phase: RotationPhase = 'trust-both',
): Rotation {
  const at = now.toISOString();
  const side = ({ certificate, fingerprint }: TestCa) => ({ certificate, fingerprint });
  const id = randomUUID();
  const change = { id, old: side(oldCa), new: side(newCa) };
  const warrant = signRotation(change, oldCa.key);
  return { ...change, phase, warrant, beganAt: at, phaseBeganAt: at };
}

/** The report of a node that has one CA bundle and uses one certificate for every role. */
export function reportOf(
  rotation: Rotation,
  facts: {
    readonly trusted: readonly string[];
    readonly etcd?: readonly string[] | null;
    readonly certificate: string;
  },
): RotationReport {
  const { trusted, etcd = trusted, certificate } = facts;
  return {
    node: 'n1',
    rotation: { id: rotation.id, phase: rotation.phase },
    trusted: [{ path: '/ca.crt', authorities: trusted }],
    etcd: etcd && { clients: etcd, peers: etcd },
    certificates: [{ role: 'peer', path: '/peer.crt', certificate }],
    problems: [],
    reportedAt: now.toISOString(),
  };
}
