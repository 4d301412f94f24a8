import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import { pause } from '../../../../src/base/clock/pause.ts';
import { putOf } from '../../cluster/backup/change-log/segments/samples.ts';
import { backupOf, start } from '../snapshot/mocked-backup.ts';
import { del } from '../snapshot/stored-history.ts';

vi.mock('../../../../src/adapters/etcd/data-dir/database-keys.ts');
vi.mock('../../../../src/base/clock/pause.ts');
vi.mock('../../../../src/cluster/backup/snapshots/fetch-snapshot.ts');
vi.mock('../../../../src/cluster/restore-keys/await-backup.ts');
vi.mock('../../../../src/cli/etcd/own-cluster.ts', { spy: true });
vi.mock('../../../../src/cli/snapshot/live-keys.ts', { spy: true });

const change = (key: string, value: string) => putOf(key, value, { version: 2, createRevision: 1 });
const objectOf = (fields: object = {}, metadata: object = {}) =>
  JSON.stringify({
    apiVersion: 'v1',
    kind: 'Any',
    metadata: { name: 'a', uid: 'a', ...metadata },
    ...fields,
  });
const mark = { deletionTimestamp: 'then' };
const encrypted = (text: string) => `k8s:enc:aescbc:v1:key:${text}`;

const namespace = '/registry/namespaces/a';
const active = objectOf({ kind: 'Namespace', spec: { finalizers: ['kubernetes'] } });
const terminating = objectOf({ kind: 'Namespace', spec: { finalizers: ['kubernetes'] } }, mark);

/** The changes start at revision 11, and the cluster has their result. */
async function clusterAfter(before: Record<string, string>, changes: Record<number, StoredEvent>) {
  const all = { [namespace]: active, '/registry/secrets/b/a': encrypted(''), ...before };
  const backup = await backupOf([start(0, 10), all, changes]);
  const live = new Map(Object.entries(all));
  const revisions = new Map<string, number>();
  const inOrder = Object.entries(changes).sort(([a], [b]) => Number(a) - Number(b));
  for (const [at, [, event]] of inOrder.entries()) {
    revisions.set(String(event.key), 11 + at);
    if (event.kind === 'put') live.set(String(event.key), String(event.value));
    else live.delete(String(event.key));
  }
  for (const [key, value] of live)
    backup.setLive(key, value, { modRevision: String(revisions.get(key) ?? 1) });
  backup.keepWrites();
  const undo = async (period: string, ...flags: readonly string[]) => {
    const { exit, out, err } = await backup.undo(period, '--namespace', 'a', ...flags);
    return { exit, text: err + out };
  };
  const list = (...flags: readonly string[]) => backup.undo('--since', '10', ...flags);
  return { ...backup, undo, undoOnly: backup.undo, list };
}

describe('S39: a second undo of a namespace', () => {
  const cancelled = { 1: change(namespace, terminating), 20: change(namespace, active) };

  test('waits for the last pass, although it has nothing to write yet', async () => {
    const { undo, setLive, written } = await clusterAfter({}, cancelled);
    expect((await undo('10..11', '--dry-run')).text).toContain('may still be emptying it');
    onTestFinished(() => void vi.mocked(pause).mockReset());
    vi.mocked(pause).mockImplementationOnce(async () => {
      setLive(namespace, objectOf({ kind: 'Namespace', spec: {} }));
    });
    expect(await undo('10..11', '--yes')).toMatchObject({ exit: 0 });
    expect(written).toEqual({ [namespace]: active });
  });

  test('follows a pass of 20 minutes, but not the routine of a busy namespace', async () => {
    const keys = Array.from({ length: 150 }, (_, at) => `/registry/configmaps/a/${at}`);
    const [pod, other] = ['/registry/pods/a/busy', '/registry/secrets/a/on-purpose'];
    const changes: Record<number, StoredEvent> = { ...cancelled, 1300.5: del(other) };
    for (const [at, key] of keys.entries()) changes[25 + at * 8] = del(key);
    for (let at = 1_200.1; at < 1_400; at += 4)
      Object.assign(changes, { [at]: putOf(pod, objectOf()), [at + 1]: del(pod) });
    const before = Object.fromEntries([...keys, other].map((key) => [key, objectOf()]));
    const { undo, written } = await clusterAfter(before, changes);
    await undo('10..11', '--yes');
    expect(Object.keys(written).sort()).toEqual(keys.toSorted());
  });
});

describe('S39: an encrypted object', () => {
  const [claim, secret] = ['/registry/persistentvolumeclaims/a/data', '/registry/secrets/a/pw'];
  const [bound, marked] = [encrypted('bound'), encrypted('marked')];

  test.each([2, 5_000])(
    'that is a claim returns without its mark, after %i seconds',
    async (second) => {
      const { undo, written } = await clusterAfter(
        { [claim]: bound },
        { 1: change(claim, marked), [second]: del(claim) },
      );
      expect(await undo('11..12', '--yes')).toMatchObject({ exit: 0 });
      expect(written).toEqual({ [claim]: bound });
    },
  );

  test('loses the mark from the deletion of its namespace, whether or not it is gone', async () => {
    const { undo, written } = await clusterAfter(
      { [claim]: bound, [secret]: bound },
      {
        1: change(namespace, terminating),
        6: change(claim, marked),
        7: change(secret, marked),
        8: change(secret, encrypted('one finalizer less')),
        9: del(secret),
      },
    );
    const text = expect.stringMatching(/1 key.*That write is discarded.*\n.*secrets\/a\/pw\n/);
    expect(await undo('10..11', '--yes')).toMatchObject({ exit: 0, text });
    expect(written).toEqual({ [namespace]: active, [claim]: bound, [secret]: bound });
  });

  test('is not offered its mark again after an interrupted undo', async () => {
    const { undo } = await clusterAfter(
      { [claim]: bound },
      { 1: change(namespace, terminating), 6: change(claim, marked), 9: change(namespace, active) },
    );
    const text = expect.stringContaining(`cannot take back this undo for ${claim}`);
    expect(await undo('10..11', '--yes')).toMatchObject({ exit: 0, text });
  });

  test.each([3, 5_000])(
    'that is a claim with a second finalizer returns with a warning, after %i seconds',
    async (second) => {
      const changes = { 1: change(claim, marked), 2: change(claim, encrypted('one finalizer')) };
      const { undo } = await clusterAfter({ [claim]: bound }, { ...changes, [second]: del(claim) });
      expect((await undo('12..13', '--yes')).text).toContain(`--key ${claim} --at 10 --overwrite`);
    },
  );

  describe('that is a StatefulSet', () => {
    const [set, own] = ['/registry/statefulsets/a/db', `${claim}-db-0`];
    const before = { [set]: bound, [own]: bound, [claim]: bound };

    test('returns only with the claims that were deleted after it', async () => {
      const changes = { 1: del(set), 2: del(own), 3: del(claim) };
      const { undo, written } = await clusterAfter(before, changes);
      const text = expect.stringMatching(/claim data-db-0 is deleted.*Select its claims too/);
      expect(await undo('10..11', '--yes')).toMatchObject({ exit: 1, text });
      expect(written).toEqual({});
      expect(await undo('10..12', '--yes')).toMatchObject({ exit: 0 });
      expect(Object.keys(written).sort()).toEqual([own, set]);
    });

    test('gets a warning if e2d knows of no claim', async () => {
      const { undo } = await clusterAfter(before, { 1: del(own), 2: del(set) });
      const text = expect.stringContaining('cannot see whether it has claims');
      expect(await undo('11..12', '--yes')).toMatchObject({ exit: 0, text });
    });
  });

  test('that a scale-down may have given up keeps the StatefulSet from scaling up', async () => {
    const [key, claim] = [
      '/registry/statefulsets/a/a',
      '/registry/persistentvolumeclaims/a/data-a-0',
    ];
    const volumeClaimTemplates = [{ metadata: { name: 'data' } }];
    const set = (replicas: number) => objectOf({ spec: { volumeClaimTemplates, replicas } });
    const changes = { 1: change(key, set(0)), 2: change(claim, encrypted('owned by its pod')) };
    const { undo, written } = await clusterAfter({ [key]: set(1), [claim]: bound }, changes);
    expect((await undo('10..11', '--yes')).text).toContain('a period that includes it');
    expect(written).toEqual({});
    expect(await undo('10..12', '--yes')).toMatchObject({ exit: 0 });
    expect(Object.keys(written).sort()).toEqual([claim, key]);
  });

  test('of another kind keeps its last write, with a warning', async () => {
    const rotated = encrypted('rotated');
    const changes = { 1: change(secret, rotated), 2: del(secret) };
    const { undo, written } = await clusterAfter({ [secret]: encrypted('leaked') }, changes);
    expect((await undo('11..12', '--yes')).text).toContain(`--key ${secret} --at 10 --overwrite`);
    expect(written).toEqual({ [secret]: rotated });
  });
});

describe('S39: a good edit', () => {
  const key = '/registry/configmaps/a/a';
  const version = (data: object, metadata = {}) =>
    objectOf({ data }, { finalizers: ['a'], ...metadata });
  const old = { [key]: version({ a: 'good' }) };
  const during = {
    1: change(key, version({ a: 'good' }, mark)),
    5: change(key, version({ a: 'good', b: 'new' }, { ...mark, finalizers: [] })),
  };
  const both = version({ a: 'good', b: 'new' });

  test.each([
    ['is under way', during],
    ['has finished', { ...during, 9: del(key) }],
  ])('stays if it was made during a deletion that %s', async (_, changes) => {
    const { undo, written } = await clusterAfter(old, changes);
    expect((await undo('10..11', '--overwrite', '--dry-run')).text).toContain('will be discarded');
    const text = expect.not.stringContaining('take back this undo');
    expect(await undo('10..11', '--yes')).toMatchObject({ exit: 0, text });
    expect(JSON.parse(written[key] ?? '')).toEqual(JSON.parse(both));
  });

  test('gets no patch from a second undo of that deletion', async () => {
    const labelled = version({ a: 'good', b: 'new' }, { labels: { a: 'b' } });
    const { undo } = await clusterAfter(old, {
      ...during,
      9: change(key, both),
      15: change(key, labelled),
    });
    expect(await undo('10..11', '--yes')).toMatchObject({ exit: 0 });
  });

  test('stays between a bad edit and a deletion, if the operator follows the advice', async () => {
    const last = version({ a: 'bad', b: 'new' });
    const changes = { 1: change(key, version({ a: 'bad' })), 10: change(key, last), 20: del(key) };
    const first = await clusterAfter(old, changes);
    const [deletion = '', , edit = ''] = JSON.parse((await first.list('--json')).out).actions.map(
      ({ id }: { id: string }) => id,
    );
    const { text } = await first.undo(edit, deletion, '--yes');
    expect(text).not.toContain('--overwrite');
    const [, advised = ''] = /pass "(.*)" instead/.exec(text) ?? [];
    await first.undoOnly(...advised.split(' '), '--yes');
    expect(first.written).toEqual({ [key]: last });
    const second = await clusterAfter(old, { ...changes, 30: putOf(key, last) });
    const patched = await second.undo(edit, deletion, '--yes', '--diff');
    expect(patched.text).toContain('{"op":"replace","path":"/data/a","value":"good"}]');
    expect(patched.text).toMatch(/\(needs a patch\)\n.*- +a: bad\n *\+ +a: good\n/s);
    expect(patched.text).toMatch(/"kubectl edit".*left 1 for kubectl to patch/s);
    expect(patched.text).not.toContain('/data/b');
  });
});

test.each([
  ['Bound', 0],
  ['Pending', 1],
])('a new claim that names the old volume, and is %s, exits with %i', async (phase, exit) => {
  const key = '/registry/persistentvolumeclaims/a/a';
  const spec = { volumeName: 'old' };
  const { undo, written } = await clusterAfter(
    { [key]: objectOf({ spec }) },
    { 1: del(key), 20: putOf(key, objectOf({ spec, status: { phase } }, { uid: 'new' })) },
  );
  expect(await undo('10..11', '--yes')).toMatchObject({ exit });
  expect(written).toEqual({});
});

test('a period finds a named object that Kubernetes deleted later because of it', async () => {
  const [key, other] = ['/registry/configmaps/a/a', '/registry/configmaps/b/a'];
  const changes = {
    1: change(namespace, terminating),
    6: del(key),
    7: del(other),
    9: change(namespace, active),
  };
  const { undoOnly, written } = await clusterAfter(
    { [key]: objectOf(), [other]: objectOf() },
    changes,
  );
  expect((await undoOnly('10..11', '--key', other, '--yes')).err).toContain('has no change');
  expect(await undoOnly('10..11', '--key', key, '--yes')).toMatchObject({ exit: 0 });
  expect(Object.keys(written)).toEqual([key]);
});

test('an undo prints no way back that would be refused', async () => {
  const [key, claim] = [
    '/registry/statefulsets/a/a',
    '/registry/persistentvolumeclaims/a/data-a-0',
  ];
  for (const whenScaled of ['Delete', 'Retain']) {
    const volumeClaimTemplates = [{ metadata: { name: 'data' } }];
    const spec = { volumeClaimTemplates, persistentVolumeClaimRetentionPolicy: { whenScaled } };
    const set = (replicas: number) => objectOf({ spec: { ...spec, replicas } });
    const { undo } = await clusterAfter(
      { [key]: set(1), [claim]: objectOf() },
      { 1: change(key, set(0)) },
    );
    const { exit, text } = await undo('10..11', '--yes');
    expect([exit, text.includes('To take back this undo')], text).toEqual([
      0,
      whenScaled === 'Retain',
    ]);
  }
});

test('restore-keys says that an object keeps a status that differs', async () => {
  const key = '/registry/deployments/a/a';
  const changes = { 1: change(key, objectOf({ status: { ready: 0 } })) };
  const { call } = await clusterAfter({ [key]: objectOf({ status: { ready: 1 } }) }, changes);
  const { out } = await call('restore-keys', key, '--at', '10', '--overwrite', '--dry-run');
  expect(out).toContain('apart from any status');
});
