import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import type { ContinuousWriter } from '../../support/continuous-writer.ts';
import { watchForDisruption } from '../../support/disruption.ts';
import { runE2d } from '../../support/test-node.ts';

let cluster: TestCluster;
let writer: ContinuousWriter;

beforeAll(async () => {
  cluster = new TestCluster({ size: 3, flags: [stableLeader] });
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  writer = cluster.writer();
  await writer.hasWritten(20);
});

afterAll(() => cluster.destroy());

function runOnFirstNode(...args: readonly string[]) {
  return runE2d(...args, '--data-dir', cluster.node(0).dataDir);
}

const pids = () => cluster.nodes.map((node) => node.etcdPids[0]);

/** The command line of each etcd. */
async function commandLines(): Promise<readonly string[]> {
  return Promise.all(pids().map((pid) => readFile(`/proc/${pid}/cmdline`, 'utf8')));
}

test('S25: requested settings are applied to one etcd at a time while a client writes', async () => {
  const expectNoDisruption = await watchForDisruption(cluster, writer);
  const result = await runOnFirstNode(
    'cluster',
    'set',
    '--etcd',
    'max-txn-ops=200',
    '--yes',
    '--wait',
  );
  expect(result, result.stderr).toMatchObject({ code: 0 });
  for (const line of await commandLines()) expect(line).toContain('--max-txn-ops=200\0');
  await cluster.isHealthy();
  for (const node of cluster.nodes) await writer.assertAllAcknowledged(node.gateway);
  await expectNoDisruption({ leaderChanges: 1 });
  const { stdout } = await runOnFirstNode('cluster', 'show');
  expect(stdout).toContain('Desired etcd settings: max-txn-ops=200.\n');
  expect(stdout).toMatch(/etcd with max-txn-ops=200; completed /);
});

test('a flag that etcd does not know is refused before any member restarts', async () => {
  const before = pids();
  const result = await runOnFirstNode(
    'cluster',
    'set',
    '--etcd',
    'no-such-flag=1',
    '--yes',
    '--wait',
  );
  expect(result.code).toBe(1);
  expect(result.stderr).toContain('has no flag --no-such-flag');
  expect(pids()).toEqual(before);
  for (const line of await commandLines()) {
    expect(line).toContain('--max-txn-ops=200\0');
    expect(line).not.toContain('no-such-flag');
  }
  await writer.assertAllAcknowledged(cluster.node(0).gateway);
});

test('a quota below the current database size is refused before any request is stored', async () => {
  const before = pids();
  const result = await runOnFirstNode(
    'cluster',
    'set',
    '--etcd',
    'quota-backend-bytes=4096',
    '--yes',
  );
  expect(result).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('quota must be more than'),
  });
  const { stdout } = await runOnFirstNode('cluster', 'show');
  expect(stdout).not.toContain('quota-backend-bytes');
  expect(pids()).toEqual(before);
});

test('the desired state can be changed with cluster edit', async () => {
  vi.stubEnv('EDITOR', '');
  vi.stubEnv('VISUAL', '');
  const withoutEditor = await runOnFirstNode('cluster', 'edit', '--yes');
  expect(withoutEditor.stderr).toContain(
    'Cannot open an editor without a terminal. Nothing was changed.',
  );
  // The editor saves a BOM and CR line endings.
  const misspelt = String.raw`\357\273\277size: "3"\retcd:\r  max-txn-opps: 300\r`;
  vi.stubEnv('EDITOR', `printf '${misspelt}' >`);
  const dryRun = await runOnFirstNode('cluster', 'edit', '--dry-run');
  expect(dryRun.stdout).toContain('  etcd:\n+   max-txn-opps: 300\n-   max-txn-ops: 200\n');
  expect(dryRun.stderr).toContain('has no flag --max-txn-opps');
  expect(dryRun.code).not.toBe(0);
  vi.stubEnv('EDITOR', 'sed -i s/max-txn-ops:.*/max-txn-ops:\\ 300/');
  const edit = await runOnFirstNode('cluster', 'edit', '--yes', '--wait');
  vi.unstubAllEnvs();
  expect(edit, edit.stderr).toMatchObject({ code: 0 });
  for (const line of await commandLines()) expect(line).toContain('--max-txn-ops=300\0');
  const { stdout } = await runOnFirstNode('cluster', 'history');
  expect(stdout).toMatch(/^\S+ {2}\S+: etcd with max-txn-ops=300; completed /);
});

test('the restart of one member counts only that member', async () => {
  const { stdout, stderr } = await runOnFirstNode('restart', cluster.node(1).name, '--wait');
  expect(stdout).toContain('Done.');
  expect(stdout + stderr).toMatch(/[01] of 1 member updated/);
  expect(stdout + stderr).not.toContain('of 3 members');
  await cluster.isHealthy();
});

test('restart --all restarts every member', async () => {
  const before = pids();
  const { raftTerm } = await cluster.isHealthy();
  const restart = await runOnFirstNode('restart', '--all', '--wait');
  expect(restart, restart.stderr).toMatchObject({ code: 0 });
  for (const [at, pid] of pids().entries()) expect(pid).not.toBe(before[at]);
  expect((await cluster.isHealthy()).raftTerm, 'one leader change').toBe(raftTerm + 1);
});
