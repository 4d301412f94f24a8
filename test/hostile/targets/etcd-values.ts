import { X509Certificate } from 'node:crypto';
import { nextRotationAction } from '../../../machines/certificates/next-rotation-action.ts';
import type { EtcdEndpoint } from '../../../src/adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../src/adapters/etcd/client/etcd-error.ts';
import {
  readClusterRecord,
  writeClusterRecord,
} from '../../../src/adapters/etcd/e2d-keys/cluster-record.ts';
import { parsePause } from '../../../src/adapters/etcd/e2d-keys/pause.ts';
import {
  checkRestoreRequest,
  writeRestoreRequest,
} from '../../../src/adapters/etcd/e2d-keys/restore-request.ts';
import { writeRestoredRecord } from '../../../src/adapters/etcd/e2d-keys/restored-record.ts';
import { readE2dUsers } from '../../../src/adapters/etcd/users/e2d-users.ts';
import { bundleAfter } from '../../../src/cluster/certificates/rotation/bundle.ts';
import { readMemberReports } from '../../../src/cluster/certificates/rotation/member-reports.ts';
import { readRotationRegister } from '../../../src/cluster/certificates/rotation/rotation-register.ts';
import { signRotation } from '../../../src/cluster/certificates/rotation/rotation-signature.ts';
import { acquireLock } from '../../../src/cluster/membership/membership-lock.ts';
import type { SeededRandom } from '../../../src/tools/simulation/seeded-random.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { scriptedEndpoint } from '../../unit/adapters/etcd/scripted-endpoint.ts';
import { isDocumented, type Target } from '../fuzz.ts';

const bounds = { timeoutMs: 1000 };
const snapshot = { id: 's', sha256: '0123456789abcdef'.repeat(4), revision: 7, replaces: 'l' };
const plan = { id: 'p', coordinator: 'a', members: [], snapshot };
const record = { lineage: 'l', requiredSize: 3 };
const parent = { lineage: 'k', snapshotId: 's', revision: 9 };

/** Returns a fake etcd that answers every read with this value. */
function etcdWithValue(key: string, value: string): EtcdEndpoint {
  const pair = { key, value, createRevision: '1', modRevision: '2' };
  return scriptedEndpoint('http://a:2379', {
    get: async () => pair,
    put: async () => '3',
    grantLease: async () => '4',
    revokeLease: async () => undefined,
    transact: async () => ({ succeeded: false, found: [[pair]], revision: '5' }),
  });
}

/** Checks that a value is safe to show to operators and send to other nodes. */
function assertDisplayable(report: unknown): void {
  for (const text of JSON.stringify(report).match(/"(?:[^"\\]|\\.)*"/g) ?? []) {
    const decoded = String(JSON.parse(text));
    if (decoded.length > 256)
      throw new Error(`a text of ${decoded.length} characters was believed`);
    if (/\p{Cc}/u.test(decoded)) throw new Error('control characters were taken for a name');
  }
}

function target(
  name: string,
  corpus: readonly unknown[],
  read: (value: string, random: SeededRandom) => Promise<unknown>,
): Target {
  return {
    name,
    corpus: corpus.map((one) => JSON.stringify(one)),
    syntax: 'json',
    feed: async (input, random) =>
      assertDisplayable(await read(Buffer.from(input).toString('utf8'), random)),
    expected: (error) => error instanceof EtcdError,
  };
}

const records = target('cluster records', [record, { ...record, parent }], (value, random) => {
  const etcd = etcdWithValue('/_e2d/cluster', value);
  return random.chance(0.5) ? readClusterRecord(etcd, bounds) : writeClusterRecord(etcd, record);
});

const restoredRecords = target('restored records', [{ ...record, lineage: 'n' }], async (value) => {
  const restored = { ...snapshot, parent };
  const etcd = etcdWithValue('/_e2d/cluster', value);
  return writeRestoredRecord(etcd, { record: { ...record, lineage: 'n' }, restored }, bounds);
});

const request = { planId: 'p', lineage: 'l', snapshotId: 's' };
const restoreRequests = target('orders to go back', [request, record], async (value, random) => {
  const etcd = etcdWithValue('/_e2d/restore', value);
  if (random.chance(0.5)) return writeRestoreRequest(etcd, plan, bounds).then(() => null);
  await checkRestoreRequest(etcd, plan, bounds);
  const { planId, lineage, snapshotId } = JSON.parse(value) as typeof request;
  const matchesPlan = planId === 'p' && lineage === 'l' && snapshotId === 's';
  if (!matchesPlan) throw new Error('another order was followed');
  return null;
});

const users = target('user register', [{ user: 'e2d', node: 'a' }], async (value, random) => {
  const key = random.chance(0.8) ? '/_e2d/users/8e9e05c52164694d' : `/_e2d/users/${value}`;
  return [...(await readE2dUsers(etcdWithValue(key, value), bounds))];
});

const locks = target('membership locks', [{ node: 'a', change: 'add a learner' }], (value) =>
  acquireLock(
    etcdWithValue('/_e2d/membership/lock', value),
    { node: 'b', change: 'remove' },
    bounds,
  ),
);

const pause = { by: 'ann@db1', why: 'moving racks' };
const pauses = target('pauses', [pause], async (value) => parsePause(value));

let authorities: { old: string; oldKey: string; next: string; leaf: string } | null = null;

/** Created lazily, because key generation is slow. */
function certificates() {
  if (authorities !== null) return authorities;
  const old = new CertificateAuthority('old');
  const next = new CertificateAuthority('new').certificate;
  authorities = {
    old: old.certificate,
    oldKey: old.key,
    next,
    leaf: old.issue('leaf', ['10.0.0.1']).certificate,
  };
  return authorities;
}

function rotationCorpus(): readonly string[] {
  const { old, oldKey, next, leaf } = certificates();
  const withFingerprint = (certificate: string) => ({
    certificate,
    fingerprint: new X509Certificate(certificate).fingerprint256,
  });
  const at = '2026-11-21T10:00:00.000Z';
  const change = { id: 'r', old: withFingerprint(old), new: withFingerprint(next) };
  const warrant = signRotation(change, oldKey);
  const known = { ...change, warrant, beganAt: at, phaseBeganAt: at };
  const report = {
    node: 'a',
    rotation: { id: 'r', phase: 'reissue' },
    problems: [],
    reportedAt: at,
    trusted: [{ path: '/ca', authorities: [withFingerprint(old).fingerprint] }],
    etcd: { clients: [withFingerprint(old).fingerprint], peers: [] },
    certificates: [{ role: 'peer', path: '/p', certificate: leaf }],
  };
  return [JSON.stringify({ ...known, phase: 'reissue' }), JSON.stringify(report)];
}

/** The inputs of a CA rotation: the request and the nodes' reports. */
const rotations: Target = {
  name: 'changes of authorities',
  get corpus() {
    return known();
  },
  syntax: 'json',
  // A file can have 64 certificates, and each is compared with all others.
  maxMs: 4000,
  expected: (error) => error instanceof EtcdError || isDocumented(error),
  async feed(input, random) {
    const value = Buffer.from(input).toString('utf8');
    const [request = '', report = ''] = known();
    const pairsOf = (key: string, text: string) => [
      { key, value: text, createRevision: '1', modRevision: '2' },
    ];
    const isRequest = random.chance(0.5);
    const found = [
      pairsOf('/_e2d/pki/rotation', isRequest ? value : request),
      pairsOf(
        '/_e2d/pki/rotation/certificates/AB',
        random.chance(0.1) ? value : certificates().leaf,
      ),
      pairsOf('/_e2d/pki/nodes/8e9e05c52164694d', isRequest ? report : value),
    ];
    const etcd = scriptedEndpoint('http://a:2379', {
      transact: async () => ({ succeeded: true, found, revision: '5' }),
    });
    const { rotation, reports, reissued } = await readRotationRegister(etcd, bounds);
    if (rotation === null) return;
    const bundle = bundleAfter('trust-both', rotation.old.certificate, rotation);
    if (bundleAfter('trust-both', bundle, rotation) !== bundle) throw new Error('it grows');
    const members = [
      {
        id: '8e9e05c52164694d',
        name: 'a',
        learner: false,
        peerUrls: ['https://10.0.0.1:2380'],
        clientUrls: ['https://10.0.0.1:2379'],
      },
    ];
    const view = { rotation, reports, reissued, members };
    nextRotationAction(rotation, readMemberReports(view, new Date('2026-11-21T10:00:00Z')));
  },
};

let corpus: readonly string[] | null = null;
function known(): readonly string[] {
  corpus ??= rotationCorpus();
  return corpus;
}

export const etcdValueTargets: readonly Target[] = [
  ...[records, restoredRecords, restoreRequests, users, locks, pauses, rotations],
];
