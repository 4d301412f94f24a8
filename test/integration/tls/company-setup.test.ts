import { realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type FileTestStore, fileTestStore } from '../../support/shelf.ts';
import { ClusterLifecycle } from '../../support/whole-life.ts';

// The tests run in order on one cluster of three. It has a company's certificate chains, password
// login, NAT and a separate WAL directory.

let store: FileTestStore;
let life: ClusterLifecycle;

beforeAll(() => {
  store = fileTestStore();
  life = new ClusterLifecycle(store.shelf, {
    size: 3,
    tls: { separatePeers: true, companyChain: true, passwordLogin: true },
    behindNat: true,
    separateWal: true,
  });
});

afterAll(async () => {
  await life.cluster.destroy();
  store.remove();
});

async function expectSetupKept(): Promise<void> {
  for (const node of life.cluster.nodes) {
    await node.isSettled();
    const wal = realpathSync(join(node.dataDir, 'member/wal'));
    expect(dirname(wal)).toBe(realpathSync(join(dirname(node.dataDir), 'wal')));
  }
  expect(await life.authStatus()).toContain('Authentication is enabled.');
}

test.for([
  ['bootstrap-new', () => life.bootstraps()],
  ['restart-existing', () => life.survivesLossOfPower()],
  ['remove-dead-then-rejoin', () => life.replacesLostDisk('leader')],
  ['join', () => life.replacesLostNode()],
  ['restore-from-snapshot', () => life.returnsFromTotalLoss()],
] as const)('the path %s works', async ([path, runAndCheck]) => {
  expect(await life.pathsTakenIn(runAndCheck)).toContain(path);
  await expectSetupKept();
});

test('a rollback works', async () => {
  await life.rollsBack();
  await expectSetupKept();
});
