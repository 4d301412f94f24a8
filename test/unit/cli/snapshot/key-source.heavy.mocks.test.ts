import { rm } from 'node:fs/promises';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { EtcdEndpoint } from '../../../../src/adapters/etcd/client/endpoint.ts';
import type { RawKeys } from '../../../../src/adapters/etcd/client/raw-keys.ts';
import { withOwnEtcd } from '../../../../src/cli/etcd/own-cluster.ts';
import { confirm } from '../../../../src/cli/output/confirm.ts';
import { runCli } from '../../../../src/cli/run-cli.ts';
import { withRawKeys } from '../../../../src/cli/snapshot/live-keys.ts';
import { withSnapshotFile } from '../../../../src/cluster/backup/key-history/keys-at.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { putOf } from '../../cluster/backup/change-log/segments/samples.ts';
import { del, type StoredHistory, storeOf, taken } from './stored-history.ts';

vi.mock('../../../../src/cluster/backup/key-history/keys-at.ts', { spy: true });
vi.mock('../../../../src/cli/etcd/own-cluster.ts', { spy: true });
vi.mock('../../../../src/cli/output/confirm.ts', { spy: true });
vi.mock('../../../../src/cli/snapshot/live-keys.ts', { spy: true });

const first = taken(0, 'oak', 10);

/** The cluster has no keys, not even its record. The backup lacks its last event. */
function useEmptyCluster(revision = 0, event = del('')) {
  const etcd = {
    get: async () => null,
    transact: async () => ({ revision: String(revision) }),
    watch: async () => [{ events: [{ revision, event }] }],
  };
  const putAll = vi.fn(async (_: object) => '12');
  const keys = { read: async () => new Map(), hasLease: async () => false, scan: () => [], putAll };
  vi.mocked(withOwnEtcd).mockImplementation((_, __, work) => work(etcd as unknown as EtcdEndpoint));
  vi.mocked(withRawKeys).mockImplementation((_, __, work) => work(keys as unknown as RawKeys));
  return putAll;
}

beforeEach(() => {
  useEmptyCluster();
  const stored = { value: Buffer.from('value'), modRevision: 1, version: 1 };
  vi.mocked(withSnapshotFile).mockImplementation(async ({ entry }) => ({
    revision: entry.kind === 'e2d' && entry.record.revision,
    versions: new Map<string, object>([
      ['/app/a', stored],
      ['/app/b', stored],
      ['/app/worker-1', { ...stored, leaseId: '1' }],
      ['/app/worker-2', { ...stored, leaseId: '2' }],
    ]),
  }));
});

function useEmptySnapshot(): void {
  vi.mocked(withSnapshotFile).mockResolvedValue({ revision: first.revision, versions: new Map() });
}

async function commandsFor(...histories: readonly StoredHistory[]) {
  const store = await storeOf(...histories);
  onTestFinished(() => rm(store, { recursive: true }));
  const call = (...args: readonly string[]) =>
    callE2d('snapshot', ...args, '--snapshot-backup-url', `file://${store}`);
  const preview = (...flags: readonly string[]) =>
    call('restore-keys', '--prefix', '/', '--dry-run', ...flags);
  return { call, preview };
}

test.each<[string, StoredHistory[1]]>([
  [
    'leases from before the snapshot expire later',
    { 1: del('/app/a'), 100: del('/app/worker-1'), 200: del('/app/worker-2') },
  ],
  ['only a lease expires', { 1: del('/app/worker-1') }],
  [
    'e2d deletes its own key later',
    { 1: del('/app/a'), 100: putOf('/_e2d/restore', ''), 101: del('/_e2d/restore') },
  ],
])('the restore point is before the deletion if %s', async (_, changes) => {
  const { preview } = await commandsFor([first, changes]);
  expect((await preview()).out).toMatch(/^restore point +revision 10 /);
});

test('the preview names the revision that undoes all of an earlier deletion', async () => {
  const changes = { 1: putOf('/c', ''), 2: del('/app/a'), 3: del('/app/b'), 100: del('/c') };
  const { preview } = await commandsFor([first, changes]);
  expect((await preview()).out).toMatch(/\(revision 12, \/app\/a\); .* --at 11\n/);
  expect(JSON.parse((await preview('--json')).out)).toMatchObject({
    deletedEarlier: { name: '/app/a', revision: 12 },
    deletedLater: null,
  });
});

test('the preview leaves out an earlier deletion whose keys are back', async () => {
  const changes = { 1: del('/app/a'), 50: putOf('/app/a', ''), 100: del('/app/b') };
  const { preview } = await commandsFor([first, changes]);
  expect(JSON.parse((await preview('--json')).out)).toMatchObject({ deletedEarlier: null });
});

test('the preview names a later deletion that it ignored as routine', async () => {
  const { preview } = await commandsFor([first, { 1: del('/app/a'), 100: del('/app/worker-1') }]);
  const { out } = await preview();
  expect(out).toMatch(/^deleted later .*\(revision 12, \/app\/worker-1\)/m);
  expect(out).not.toContain('most recent');
  expect(JSON.parse((await preview('--json')).out).deletedLater).toMatchObject({ revision: 12 });
});

test('reports each selector that matches nothing, and refuses a second namespace', async () => {
  const { preview } = await commandsFor([first, { 1: del('/app/a') }]);
  const { exit, out } = await preview('--prefix', '/typo/', '--namespace', 'shpo');
  expect(exit).toBe(1);
  expect(out).toMatch(/No key had this prefix.*\n {2}\/typo\/\n/);
  expect(out).toMatch(/did not exist.*\n {2}\/registry\/namespaces\/shpo\n/);
  const twice = await preview('--namespace', 'a', '--namespace', 'b');
  expect(twice).toMatchObject({ exit: 2, err: expect.stringContaining('only once') });
});

test.each([
  [1_000_000_011, / --at 10 --yes$/m],
  [10, new RegExp(` --at ${first.id}@10 --yes$`, 'm')],
])('pins a restore point from before a rollback to revision %i', async (revision, command) => {
  const parent = { lineage: 'oak', snapshotId: first.id, revision: 10, replaces: 'oak' };
  const heir = taken(30, 'elm', revision, { parent });
  const { call } = await commandsFor([first, { 1: del('/app/a') }], [heir, {}]);
  expect((await call('restore-keys', '/app/a')).err).toMatch(command);
});

test('checks for conflicts again after the confirmation', async () => {
  useEmptySnapshot();
  const key = '/registry/secrets/shop/db';
  const object = JSON.stringify({ apiVersion: 'v1', kind: 'Secret', metadata: {} });
  const { call } = await commandsFor([first, { 1: putOf(key, object) }]);
  const live = new Map([['/registry/namespaces/shop', { value: Buffer.from(object) }]]);
  const keys = { read: async () => live, scan: () => [] } as unknown as RawKeys;
  vi.mocked(withRawKeys).mockImplementation((_, __, work) => work(keys));
  vi.mocked(confirm).mockImplementationOnce(async () => live.clear());
  const { exit, err } = await call('restore-keys', key, '--at', '11');
  expect(exit).toBe(1);
  expect(err).toMatch(/^not restored .*The namespace shop does not exist/m);
});

test('S39: asks which value is meant if a key was deleted, created again and changed', async () => {
  useEmptySnapshot();
  const put = (value: string, version = 1) => ({ ...putOf('/s', value), version });
  const changes = { 1: put('leaked'), 2: del('/s'), 3: put('good'), 4: put('typo', 2) };
  const { call } = await commandsFor([first, changes]);
  const live = { value: Buffer.from('typo'), createRevision: '13', modRevision: '14' };
  const putAll = vi.fn(async (_: object) => '15');
  const keys = { read: async () => new Map([['/s', live]]), putAll } as unknown as RawKeys;
  vi.mocked(withRawKeys).mockImplementation((_, __, work) => work(keys));
  const { exit, err } = await call('restore-keys', '/s', '--overwrite', '--yes');
  expect([exit, putAll.mock.calls]).toEqual([1, []]);
  const [, at = ''] = /last change, pass --at (\d+)/.exec(err) ?? [];
  await call('restore-keys', '/s', '--overwrite', '--yes', '--at', at);
  expect(putAll.mock.calls).toMatchObject([[[{ value: Buffer.from('good') }]]]);
});

test.each([
  ['is gone', {}, 'would destroy its data'],
  ['itself is being deleted', { deletionTimestamp: 'then' }, 'To cancel the deletion now'],
])('S39: get-key --put writes no volume whose claim or which %s', async (_, marks, text) => {
  const key = '/registry/persistentvolumes/v';
  const claimRef = { namespace: 'shop', name: 'a', uid: 'a' };
  const spec = { claimRef, persistentVolumeReclaimPolicy: 'Delete' };
  const volume = (metadata: object) =>
    JSON.stringify({ apiVersion: 'v1', kind: 'V', metadata, spec });
  const { call } = await commandsFor([first, { 1: putOf(key, volume({})) }]);
  const live = new Map(
    'deletionTimestamp' in marks ? [[key, { value: Buffer.from(volume(marks)) }]] : [],
  );
  const keys = { read: async () => live, scan: () => [] } as unknown as RawKeys;
  vi.mocked(withRawKeys).mockImplementation((_, __, work) => work(keys));
  expect(await call('get-key', key, '--put')).toMatchObject({
    exit: 1,
    err: expect.stringContaining(text),
  });
});

test('the remedies for an encrypted namespace do not restore it empty or fail again', async () => {
  useEmptySnapshot();
  const key = '/registry/namespaces/shop';
  const put = (version: number) => ({ ...putOf(key, 'k8s:enc:aescbc:v1:old:data'), version });
  const { call } = await commandsFor([first, { 1: put(1), 2: put(2), 3: del(key) }]);
  const restore = (...flags: string[]) => call('restore-keys', key, '--yes', ...flags);
  const { err } = await restore();
  expect(err).toContain('before the first of those writes');
  expect(err).not.toContain('--at 12');
  const { err: refusal } = await restore('--at', '11');
  expect(refusal).toMatch(/EncryptionConfiguration.* --at 11 --force$/m);
  expect(refusal).not.toContain('--yes');
});

test('S26: waits for the latest deletion even if it included the cluster record', async () => {
  const { preview } = await commandsFor([first, { 1: del('/app/a') }]);
  useEmptyCluster(12, del('/app/b'));
  const { exit, err } = await preview('--wait', '1ms');
  expect({ exit, err }).toEqual({ exit: 1, err: expect.stringContaining('ends at revision 11') });
});

test('a gap in the change log is not reported as a deletion', async () => {
  const { call, preview } = await commandsFor([first, {}], [taken(30, 'oak', 11), {}]);
  const { exit, err } = await preview();
  expect(exit).toBe(1);
  expect(err).toContain('no deletion of the selected keys after revision 11');
  expect(err).toContain('Check the key names.');
  expect((await call('log', '--since', '520w')).err).toContain('log lacks revision 11.');
});

test('warns if the deletion is from before a rollback', async () => {
  const parent = { lineage: 'oak', snapshotId: first.id, revision: 10, replaces: 'oak' };
  const heir = taken(30, 'elm', 1_000_000_011, { parent });
  const { preview } = await commandsFor([first, { 1: del('/app/a') }], [heir, {}]);
  expect((await preview()).err).toContain('from before the cluster was restored');
});

test('get-key --put writes a key of e2d with a warning', async () => {
  const key = '/_e2d/snapshot';
  const putAll = useEmptyCluster();
  const { call } = await commandsFor([first, { 1: putOf(key, 'marker') }]);
  const { exit, err } = await call('get-key', key, '--put');
  expect({ exit, err }).toEqual({ exit: 0, err: expect.stringMatching(/Warning: .* own keys/) });
  expect(putAll.mock.calls).toEqual([[[{ key, value: Buffer.from('marker'), modRevision: '0' }]]]);
});

test('S26: get-key --put never writes a value that the cluster has since replaced', async () => {
  const { call } = await commandsFor([first, { 1: putOf('/c', 'old') }]);
  const putAll = useEmptyCluster(12, putOf('/c', 'new'));
  const { exit, err } = await call('get-key', '/c', '--put', '--wait', '1ms');
  expect({ exit, err }).toEqual({ exit: 1, err: expect.stringContaining('ends at revision 11') });
  expect(putAll).not.toHaveBeenCalled();
  useEmptyCluster(12, del('/c'));
  expect(await call('get-key', '/c', '--put', '--wait', '1ms')).toMatchObject({ exit: 0 });
});

test('get-key --put writes nothing in observe mode', async () => {
  const { call } = await commandsFor([first, { 1: putOf('/c', 'old') }]);
  const putAll = useEmptyCluster();
  vi.stubEnv('E2D_OBSERVE', 'true');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect((await call('get-key', '/c', '--put')).err).toContain('observe mode');
  expect(putAll).not.toHaveBeenCalled();
});

test('get-key --put suggests a command that writes the same version', async () => {
  const key = '/registry/secrets/shop/db';
  const { call } = await commandsFor([first, { 1: putOf(key, 'k8s:enc:aescbc:v1:old:data') }]);
  const { err } = await call('get-key', key, '--put', '--at', '11');
  expect(err).toMatch(/restore-keys \S+\/db --at 11 --snapshot-backup-url \S+ --force$/m);
});

test.each([
  [['restore-keys', '/app/a', '--dry-run'], true],
  [['log'], false],
])('on a terminal, %j shows its progress: %s', async (args, hasProgress) => {
  const store = await storeOf([first, { 1: putOf('/c', ''), 2: del('/app/a') }]);
  onTestFinished(() => rm(store, { recursive: true }));
  const written: string[] = [];
  const write = (text: string) => void written.push(text);
  const terminal = { out: write, err: write, errIsTerminal: true };
  const storeFlags = ['--snapshot-backup-url', `file://${store}`];
  expect(await runCli(['snapshot', ...args, ...storeFlags], terminal)).toBe(0);
  expect(written.join().includes('Reading: 50% of 2 revisions')).toBe(hasProgress);
  expect(written.join('').split('\r').at(-1)).toContain('/app/a');
});
