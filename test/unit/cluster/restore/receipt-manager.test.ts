import { mkdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import {
  contradictedHistoryWarning,
  undoneHistoryWarning,
} from '../../../../machines/backup/graph/rollbacks.ts';
import type { PinnedSnapshot } from '../../../../machines/facts.ts';
import type { EtcdEndpoint, KeyValue } from '../../../../src/adapters/etcd/client/endpoint.ts';
import { discardedEnds } from '../../../../src/adapters/etcd/e2d-keys/discarded-ends.ts';
import { renderReceipt } from '../../../../src/cli/restore/receipt.ts';
import { receiptPath, writeReceipt } from '../../../../src/cluster/restore/receipt.ts';
import { ReceiptManager } from '../../../../src/cluster/restore/receipt-manager.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

let stateDir = '';
let problems: string[] = [];
let manager: ReceiptManager;
beforeEach(() => {
  stateDir = temporaryDirectory('receipt');
  problems = [];
  const clock = { wallTime: () => new Date('2026-11-21T10:00:01.900Z') };
  manager = new ReceiptManager({ stateDir, clock, onProblem: (message) => problems.push(message) });
});

const snapshot = { id: 's-1', sha256: '0'.repeat(64), revision: 800, replaces: 'l0' };
const secured = { kind: 'taken', id: 's-9', revision: 900, storedBytes: 1, atMs: 1 } as const;
const installed = (pinned: PinnedSnapshot = snapshot) => ({
  plan: { id: 'l1', coordinator: 'n-1', members: [], snapshot: pinned },
  node: 'm1',
  nodeId: 'n-1',
  clusterId: 'c0',
  secured,
  movedTo: '/data/member.restored',
});
const record = {
  lineage: 'l1',
  requiredSize: 3,
  parent: { lineage: 'l0', snapshotId: 's-1', revision: 800 },
};

test('the node writes a receipt for a request, whether or not a client is waiting', async () => {
  manager.expect({ from: 801, to: 880 });
  await manager.begin(installed());
  await manager.conclude(record, { clusterId: 'c1', revision: 1_000_000_800 });
  const path = join(stateDir, 'receipts', 'l1.json');
  expect((await stat(path)).mode & 0o777).toBe(0o600);
  expect(await manager.read('l1')).toEqual({
    path,
    receipt: {
      version: 1,
      kind: 'goBack',
      writtenAt: '2026-11-21T10:00:01Z',
      node: 'm1',
      source: { name: 's-1', revision: 800, lineage: 'l0' },
      before: { lineage: 'l0', clusterId: 'c0' },
      after: { lineage: 'l1', clusterId: 'c1', revision: 1_000_000_800 },
      leftBehind: { from: 801, to: 900 },
      freshSnapshot: 's-9',
      movedAside: ['/data/member.restored'],
    },
  });
  expect(await manager.read('l2')).toBeNull();
});

test.each([
  [
    { lastRevision: 905, loggedRevision: 905 },
    /every write that reached m1, and ends at revision 910/,
  ],
  [{ lastRevision: 912, loggedRevision: 912 }, /not backed up.*: revisions 911 to 912/],
  [{ lastRevision: 910, loggedRevision: 913 }, /not backed up.*: revisions 911 to 913.* WAL of m1/],
  [{ lastRevision: 910 }, /ends at revision 910; any later writes may be only in the data/],
  [{}, /ends at revision 910; any later writes may be only in the data/],
])('S30: a receipt vouches only for the data that its node has read: %o', async (end, expected) => {
  const clock = { wallTime: () => new Date(0) };
  const backedUpTo = async () => 910;
  const receipts = new ReceiptManager({ stateDir, clock, backedUpTo, onProblem: expect.fail });
  await receipts.begin({ ...installed(), ...end });
  await receipts.conclude(record, { clusterId: 'c1', revision: 1_000_000_800 });
  const { receipt, path } = (await receipts.read('l1')) ?? expect.unreachable();
  const text = renderReceipt(receipt, path);
  expect(text).toMatch(expected);
  expect(text.includes('has every write')).toBe(receipt.loggedRevision === 905);
  expect(text).toContain('other members may have later writes');
});

test('S30: a receipt names the writes of other nodes that were not backed up', async () => {
  const stored: KeyValue[] = [];
  const transact: EtcdEndpoint['transact'] = async ({ success: [operation] }) => {
    if (operation?.kind === 'put')
      stored.push({ ...operation, createRevision: '1', modRevision: '1' });
    return { succeeded: true, found: [stored], revision: '1' };
  };
  const ends = discardedEnds(() => ({ transact }));
  const members = ['m1', 'm2', 'm3', 'm4'].map((name) => ({ name, nodeId: name, peerUrl: name }));
  const restoreOn = async (node: string, loggedRevision: number) => {
    const receipts = new ReceiptManager({
      stateDir: join(stateDir, node),
      clock: { wallTime: () => new Date(0) },
      backedUpTo: async () => 910,
      ends,
      onProblem: expect.fail,
    });
    const plan = { ...installed().plan, members };
    await receipts.begin({ ...installed(), plan, node, loggedRevision });
    await receipts.conclude(record, { clusterId: 'c1', revision: 1_000_000_800 });
    return receipts;
  };
  await ends.write({ lineage: 'earlier', node: 'm4', loggedRevision: 5 });
  const first = await restoreOn('m1', 905);
  await restoreOn('m2', 913);
  await restoreOn('m3', 910);
  const { receipt, path } = (await first.read('l1')) ?? expect.unreachable();
  expect(receipt.otherNodes).toEqual([
    { node: 'm2', loggedRevision: 913 },
    { node: 'm3', loggedRevision: 910 },
    { node: 'm4' },
  ]);
  expect(renderReceipt(receipt, path)).toMatch(/911 to 913.* m2 .*\n.*reached m3\n.*m4 may have/);
});

test('only the coordinator records the fresh snapshot, and only for a rollback', async () => {
  await manager.begin({ ...installed(), nodeId: 'n-2' });
  expect((await manager.read('l1'))?.receipt.freshSnapshot).toBeNull();
  await manager.begin(installed({ ...snapshot, isRebuild: true, id: 'data-of-8e9e' }));
  expect((await manager.read('l1'))?.receipt).toMatchObject({
    kind: 'rebuild',
    freshSnapshot: null,
    source: { name: 'data of m1' },
  });
});

test('the extra fields of a manual restore’s receipt are preserved', async () => {
  await manager.begin(installed());
  const pending = (await manager.read('l1'))?.receipt;
  if (pending === undefined) throw new Error('there is a receipt');
  await writeReceipt(stateDir, { ...pending, kind: 'byHand', from: '/a/file' } as typeof pending);
  await manager.conclude(record, { clusterId: 'c1', revision: 9 });
  expect((await manager.read('l1'))?.receipt).toMatchObject({
    from: '/a/file',
    after: { clusterId: 'c1' },
  });
});

test('a manual restore that e2d finishes keeps its receipt and lists what was moved aside', async () => {
  await manager.begin({ ...installed(), movedTo: null });
  const pending = (await manager.read('l1'))?.receipt;
  if (pending === undefined) throw new Error('there is a receipt');
  await writeReceipt(stateDir, { ...pending, kind: 'byHand', from: '/a/file' } as typeof pending);
  await manager.begin(installed({ ...snapshot, isByHand: true }));
  expect((await manager.read('l1'))?.receipt).toMatchObject({
    kind: 'byHand',
    from: '/a/file',
    installedAt: '2026-11-21T10:00:01Z',
    movedAside: ['/data/member.restored'],
  });
});

test('a manual restore’s receipt from an earlier e2d is read and completed', async () => {
  const first = {
    version: 1,
    plan: { id: 'l1', coordinator: 'n-1', members: [] },
    from: '/a/file',
    snapshot: { id: 's-1', sha256: '0'.repeat(64), revision: 800, lineage: 'l0' },
    name: 'm1',
    begunAt: '2026-11-20T10:00:00Z',
    installedAt: '2026-11-20T10:00:09Z',
    movedTo: '/data/member.restored',
    replacedIdentity: null,
  };
  await mkdir(join(stateDir, 'receipts'));
  await writeFile(receiptPath(stateDir, 'l1'), JSON.stringify(first));
  expect((await manager.read('l1'))?.receipt).toMatchObject({
    kind: 'byHand',
    writtenAt: '2026-11-20T10:00:09Z',
    node: 'm1',
    from: '/a/file',
    source: { name: 's-1', revision: 800, lineage: 'l0' },
    before: { lineage: null, clusterId: null },
    movedAside: ['/data/member.restored'],
  });
  await manager.conclude(record, { clusterId: 'c1', revision: 1_000_000_800 });
  expect((await manager.read('l1'))?.receipt.after).toEqual({
    lineage: 'l1',
    clusterId: 'c1',
    revision: 1_000_000_800,
  });
});

test('an unwritable receipt is not fatal, and a lineage name cannot escape the directory', async () => {
  await writeFile(join(stateDir, 'receipts'), '');
  await manager.begin(installed());
  expect(problems).toEqual([expect.stringContaining('Cannot write the restore receipt')]);
  await manager.conclude(record, { clusterId: 'c1', revision: 9 });
  expect(receiptPath('/state', '../../x')).toBe('/state/receipts/.._.._x.json');
});

test('S35: the receipt for an undone history gives up all writes since the revert', async () => {
  manager.expect({ from: 801, to: 880 });
  manager.warn([undoneHistoryWarning]);
  await manager.begin({ ...installed(), verifiedRevision: 800 });
  const { receipt, path } = (await manager.read('l1')) ?? expect.unreachable();
  const text = renderReceipt(receipt, path);
  expect(receipt.leftBehind).toBeNull();
  expect(text).toMatch(/kept .*revision 800.*of the history that a revert discarded/);
  expect(text).toMatch(/discarded +all writes since that revert/);
});

test('S38: the receipt for one side of a dispute names no revert', async () => {
  manager.expect({ from: 801, to: 880 });
  manager.warn([contradictedHistoryWarning]);
  await manager.begin(installed());
  const { receipt, path } = (await manager.read('l1')) ?? expect.unreachable();
  expect(receipt.leftBehind).toBeNull();
  expect(renderReceipt(receipt, path)).toMatch(/discarded +all writes since that contradiction/);
});

test('S35: no other node names a range for an undone history', async () => {
  const clock = { wallTime: () => new Date(0) };
  const store = { backedUpTo: async () => 900, isUndone: async () => true };
  const other = new ReceiptManager({ stateDir, clock, onProblem: expect.fail, ...store });
  await other.begin({ ...installed(), nodeId: 'n-2', verifiedRevision: 800 });
  await other.conclude(record, { clusterId: 'c1', revision: 1_000_000_800 });
  expect((await other.read('l1'))?.receipt).toMatchObject({ backedUpTo: 900, leftBehind: null });
});
