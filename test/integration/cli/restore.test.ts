import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import type { InspectReport } from '../../../machines/inspect-report.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { renderBackupMeta } from '../../../src/cluster/backup/listing/backup-meta.ts';
import type { RestoreReceipt } from '../../../src/cluster/restore/receipt.ts';
import { type ControlServer, serveControl } from '../../../src/node/admin-api/control-server.ts';
import type { ControlParameters } from '../../../src/node/admin-api/requests.ts';
import { callE2d as e2d } from '../../support/call-e2d.ts';
import { suspectingRun } from '../../support/inspect-example.ts';
import { minimalEnvironment } from '../../support/isolation.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { record } from '../../unit/cli/restore-example.ts';
import { degraded, surveying } from '../../unit/cli/status-example.ts';

const main = fileURLToPath(new URL('../../../dist/src/cli/main.js', import.meta.url));
const running = 'active.running.(etcd.up.healthy quorum.held standing.voting)';
const originalDirectory = process.cwd();
let directory = '';
let node: ScriptedNode;

beforeEach(async () => {
  directory = temporaryDirectory('restore');
  node = await ScriptedNode.start(join(directory, 'data', 'e2d'));
  // The commands find the node in the default data directory, and need no etcd binary.
  process.chdir(directory);
  vi.stubEnv('E2D_ETCD_BIN_DIR', undefined);
});
afterEach(async () => {
  process.chdir(originalDirectory);
  await node.close();
});

/** All nodes are running, which a restore of a live cluster requires. */
const allNodesUp: StatusReport = {
  ...degraded,
  peers: [...degraded.peers, ...degraded.peers.map((peer) => ({ ...peer, name: 'm3' }))],
};

/** A fake node whose responses the test sets. It accepts every request unless `refusal` is set. */
class ScriptedNode {
  status: StatusReport = allNodesUp;
  /** The position that etcd currently reports. */
  position: object | null = { revision: 4_752, raftTerm: 3, raftIndex: 6_000 };
  refusal: string | null = null;
  /** The blocker that the node reports in the preflight check. */
  obstacle: string | null = null;
  freeBytes = 2 ** 40;
  holdsKubernetes = false;
  /** The inspect results after the request, in sequence. The last one repeats. */
  after: readonly Partial<InspectReport>[] = [];
  readonly orders: ControlParameters['order'][] = [];
  leftBehind: ControlParameters['leftBehind'] = null;
  #server: ControlServer | null = null;
  #inspectCount = 0;

  static async start(stateDir: string): Promise<ScriptedNode> {
    const node = new ScriptedNode();
    await mkdir(stateDir, { recursive: true, mode: 0o700 });
    node.#server = await serveControl(join(stateDir, 'e2d.sock'), {
      status: () => node.status,
      standing: () => node.position ?? Promise.reject(new Error('etcd does not answer')),
      holdsKubernetes: () => node.holdsKubernetes,
      inspect: () => node.#inspect(),
      obstacle: () => ({ sentence: node.obstacle }),
      restoreDisk: () => ({
        dataDir: '/data',
        freeBytes: node.freeBytes,
        databaseBytes: 1,
        dataVersion: null,
      }),
      restore: ({ order, leftBehind }) => {
        node.leftBehind = leftBehind;
        return node.#acceptRequest(order);
      },
      receipt: () => ({ receipt, path: '/state/receipts/l-2.json' }),
    });
    return node;
  }

  #acceptRequest(order: ControlParameters['order']) {
    this.orders.push(order);
    if (this.refusal !== null) throw new Error(this.refusal);
    return { accepted: true };
  }

  #inspect(): InspectReport {
    const { node: own, cluster, quorum } = this.status;
    const report = { ...suspectingRun().report(), node: own, path: own.path, cluster, quorum };
    if (this.orders.length === 0) return report;
    const change = this.after[Math.min(this.#inspectCount, this.after.length - 1)];
    this.#inspectCount += 1;
    return { ...report, recent: [], ...change };
  }

  async close(): Promise<void> {
    await this.#server?.close();
  }
}

/** A receipt in the format that the node writes. */
const receipt: RestoreReceipt = {
  version: 1,
  kind: 'approve',
  writtenAt: '2026-11-21T10:00:01Z',
  node: 'm1',
  source: { name: record.id, revision: 4650, lineage: 'l-1' },
  before: { lineage: 'l-1', clusterId: null },
  after: { lineage: 'l-2', clusterId: 'c2', revision: 1_000_004_650 },
  leftBehind: null,
  freshSnapshot: null,
  movedAside: [],
};

/** What a node shows once the new lineage runs. */
const restored: Partial<InspectReport> = {
  node: { ...degraded.node, state: running, path: 'restore-from-snapshot' },
  cluster: { id: 'c2', lineage: 'l-2', requiredSize: 3, successor: null },
  quorum: { state: 'held', sinceMs: 1, witnesses: [] },
};

/** Runs the built program, which also shows that the command leaves nothing that delays its exit. */
async function spawnE2d(...args: readonly string[]) {
  const child = spawn(process.execPath, [main, ...args], {
    cwd: directory,
    env: minimalEnvironment(directory),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const output = { out: '', err: '' };
  child.stdout.on('data', (chunk) => {
    output.out += String(chunk);
  });
  child.stderr.on('data', (chunk) => {
    output.err += String(chunk);
  });
  const [exit] = await once(child, 'close');
  return { exit, ...output };
}

/** Creates a backup store that contains the example snapshot, and returns the flag for it. */
async function createStore(): Promise<string> {
  const at = join(directory, 'store', record.id);
  await mkdir(at, { recursive: true });
  await writeFile(join(at, 'etcd.backup.gz'), 'content');
  await writeFile(join(at, 'e2d.json'), JSON.stringify(record));
  const meta = { etcdVersion: '3.6.6', takenAtSeconds: 0, clusterSpec: null };
  await writeFile(join(at, '_etcd_backup.meta'), renderBackupMeta(meta));
  return `--snapshot-backup-url=file://${join(directory, 'store')}`;
}

describe('e2d restore', () => {
  test('cancels a restore that a dead coordinator left unfinished', async () => {
    node.status = { ...degraded, cluster: { ...degraded.cluster, lineage: 'l-1' } };
    const { exit, out } = await spawnE2d('restore', '--call-off', '--yes', '--lineage', 'l-1');
    expect({ exit, out }).toMatchObject({
      exit: 0,
      out: expect.stringContaining('to cancel the restore plan'),
    });
    expect(node.orders).toEqual([{ kind: 'callOff', snapshotId: null, lineage: 'l-1' }]);
  });

  test('cancels a plan for a cluster that has no lineage yet', async () => {
    node.status = { ...degraded, cluster: { ...degraded.cluster, lineage: null } };
    const unconfirmed = await e2d('restore', '--call-off');
    expect(unconfirmed.err).toContain('run: e2d restore --call-off --yes');
    expect(node.orders).toEqual([]);
    const { exit, out } = await e2d('restore', '--call-off', '--yes');
    expect({ exit, out }).toMatchObject({
      exit: 0,
      out: expect.stringContaining('to cancel the restore plan'),
    });
    expect(node.orders).toEqual([{ kind: 'callOff', snapshotId: null, lineage: null }]);
  });

  test('does not ask for confirmation if the node would refuse the request', async () => {
    node.obstacle = 'there is nothing to cancel';
    const result = await e2d('restore', '--call-off');
    expect(result).toMatchObject({ exit: 1, out: '' });
    expect(result.err).toContain('would refuse this request: there is nothing to cancel.');
    expect(node.orders).toEqual([]);
  });

  test('rolls back a running cluster and shows the node’s receipt', async () => {
    const url = await createStore();
    node.after = [
      { node: { ...degraded.node, state: 'active.restoringFromSnapshot.staging' } },
      restored,
    ];
    const result = await spawnE2d('restore', '2026-11-21T07', '--yes', '--lineage=l-1', url);
    expect(result).toMatchObject({ exit: 0 });
    expect(node.orders).toEqual([{ kind: 'goBack', snapshotId: record.id, lineage: 'l-1' }]);
    expect(node.leftBehind).toEqual({ from: 4651, to: 4752 });
    expect(result.out).toContain('CLUSTER NOW');
    expect(result.out).toContain(
      `kept         all writes up to revision 4650 (source: ${record.id})`,
    );
    expect(result.out).toContain('receipt      /state/receipts/l-2.json on m1');
    expect(result.err).toContain('The node accepted the request');
  });

  test.each([
    ['no terminal and no confirmation flags', [], /confirmation without a terminal/, 2],
    ['--yes alone', ['--yes'], /--yes requires --lineage/, 2],
    [
      'a wrong lineage',
      ['--yes', '--lineage=l-9'],
      /--lineage l-9 does not match the cluster's lineage l-1/,
      1,
    ],
  ] as const)('sends no request with %s', async (_, flags, message, exit) => {
    const result = await e2d('restore', 'latest', ...flags, await createStore());
    expect(result.exit).toBe(exit);
    expect(result.err).toMatch(message);
    expect(node.orders).toEqual([]);
  });

  test('--dry-run shows the plan and sends no request', async () => {
    const result = await e2d('restore', 'latest', '--dry-run', await createStore());
    expect(result).toMatchObject({ exit: 0, err: '' });
    expect(result.out).toContain('Safety snapshot: e2d first takes a new snapshot');
    expect(result.out).toContain('revisions 4651 to 4752 (102 in total)');
    expect(node.orders).toEqual([]);
    expect(result.out).not.toContain('Kubernetes');
    node.position = null;
    node.holdsKubernetes = true;
    const unknownPosition = await e2d('restore', 'latest', '--dry-run', await createStore());
    expect(unknownPosition.out).toContain('Before: stop kube-apiserver');
    expect(unknownPosition.out).toContain(
      'ALL writes after this snapshot. Their number is unknown',
    );
  });

  /** The status of an empty node that cannot tell which lineage to restore. */
  const ambiguousStatus = (peers: StatusReport['peers']): StatusReport => ({
    ...surveying,
    node: { ...surveying.node, state: 'active.deciding.awaitingOperator' },
    waitingFor: { rule: 'S6', sentence: 'several lineages', command: null },
    peers,
  });

  test('S2: requires confirmation when the backup store is ambiguous, and refuses while a peer has data', async () => {
    node.status = ambiguousStatus([]);
    const result = await e2d('restore', 'latest', await createStore());
    expect(result.err).toContain('confirmation without a terminal');
    expect(result.err, 'later another one may be the latest').toContain(
      `e2d restore ${record.id} `,
    );
    expect(result.out).toContain('m2 at http://m2:2380');
    node.status = ambiguousStatus(degraded.peers);
    const blocked = await e2d('restore', 'latest', '--yes', '--lineage=l-1', await createStore());
    expect(blocked.err).toContain('Cannot restore a snapshot now: m2 may still have data');
    expect(node.orders).toEqual([]);
  });

  test('approves the restore of a lost cluster without a prompt', async () => {
    node.status = ambiguousStatus(
      degraded.peers.map((peer) => ({ ...peer, data: 'none', status: 'surveying' })),
    );
    node.after = [restored];
    const result = await e2d('restore', 'latest', await createStore());
    expect(result).toMatchObject({ exit: 0 });
    expect(node.orders).toEqual([{ kind: 'approve', snapshotId: record.id, lineage: 'l-1' }]);
    expect(result.out).toContain('no safety snapshot was taken');
  });

  test('requires --lineage if an unreachable machine may still have data', async () => {
    node.status = {
      ...surveying,
      node: { ...surveying.node, state: 'active.deciding.awaitingOperator' },
      waitingFor: { rule: 'S2', sentence: 'm3 may still have its data', command: null },
    };
    node.after = [restored];
    const url = await createStore();
    expect((await e2d('restore', 'latest', url)).err).toContain('confirmation without a terminal');
    expect(node.orders).toEqual([]);
    expect(await e2d('restore', 'latest', '--yes', '--lineage=l-1', url)).toMatchObject({
      exit: 0,
    });
    expect(node.orders).toHaveLength(1);
  });

  test('reports why the node refused', async () => {
    node.refusal = '2 of 3 nodes are running, and a rollback needs all of them';
    const result = await e2d('restore', 'latest', '--yes', '--lineage=l-1', await createStore());
    expect(result.exit).toBe(1);
    expect(result.err).toContain('2 of 3 nodes are running, and a rollback needs all of them');
  });

  test('reports a failed restore', async () => {
    const summary = 'takeSnapshot failed: the store is full';
    const [step] = suspectingRun().report().recent;
    if (step === undefined) throw new Error('there are steps');
    const failing = { ...step, seq: 900, lastSeq: 900, event: 'xstate.error.actor.x', summary };
    const to = 'active.restoringFromSnapshot.faltering';
    node.after = [
      { recent: [{ ...failing, to }] },
      { node: { ...degraded.node, state: running, path: 'restart-existing' } },
    ];
    const result = await spawnE2d(
      'restore',
      'latest',
      '--yes',
      '--lineage=l-1',
      await createStore(),
    );
    expect(result.exit).toBe(1);
    expect(result.err).toContain('The restore failed: the store is');
  });

  test('reports an unknown snapshot or a missing backup store', async () => {
    const unknown = await e2d('restore', '1999', '--yes', '--lineage=l-1', await createStore());
    expect(unknown).toMatchObject({ exit: 2 });
    expect(unknown.err).toContain('Snapshot "1999" was not found');
    node.status = { ...node.status, snapshots: null };
    expect((await e2d('restore', 'latest')).err).toContain('No backup store is configured');
  });
});

describe('e2d recover', () => {
  type Data = StatusReport['peers'][number]['data'];
  const quorumLostStatus = (storeUrl: string | null = null, data: Data = 'none'): StatusReport => ({
    ...degraded,
    snapshots: degraded.snapshots && { ...degraded.snapshots, storeUrl },
    quorum: { state: 'lost', sinceMs: 1, witnesses: [] },
    // Nothing listens on this port, because no etcd is left.
    etcd: { ...degraded.etcd, clientUrl: 'http://127.0.0.1:1', version: '3.6.6', data },
    peers: degraded.peers.map((peer) => ({ ...peer, clientUrl: 'http://127.0.0.1:1', data })),
  });

  test('is refused while quorum is held', async () => {
    const result = await e2d('recover');
    expect(result).toMatchObject({ exit: 1, out: '' });
    expect(result.err).toContain('run "e2d restore ID"');
  });

  test('--dry-run shows the remaining sources and sends no request', async () => {
    node.status = quorumLostStatus();
    const result = await e2d('recover', '--dry-run', await createStore());
    expect(result).toMatchObject({ exit: 0 });
    expect(result.out).toMatch(/^data of m1 \(this node\) .*\(it has no data\)$/m);
    expect(result.out).toContain(`Recommended: ${record.id}`);
    expect(node.orders).toEqual([]);
  });

  test('S15: uses the backup store of the running node, and refuses to continue without it', async () => {
    const [, url = ''] = (await createStore()).split('=');
    node.status = quorumLostStatus(url);
    const withStore = await e2d('recover', '--dry-run');
    expect(withStore.out).toContain(`Recommended: ${record.id}`);
    node.status = quorumLostStatus();
    const withoutStore = await e2d('recover', '--yes', '--lineage=l-1');
    expect(withoutStore.exit).toBe(1);
    expect(node.orders).toEqual([]);
  });

  test('S1: refuses --yes without a source while a survivor with data is unreachable', async () => {
    node.status = quorumLostStatus(null, 'readable');
    const result = await spawnE2d('recover', '--yes', '--lineage=l-1', await createStore());
    expect(result.exit).toBe(1);
    expect(result.out).toContain('Recommended: none. The latest revision on m1 and m2 is unknown.');
    expect(result.err).toContain('may be newer than every known source');
    expect(node.orders).toEqual([]);
  });

  test('rebuilds from the backup store if no survivor has data', async () => {
    node.status = quorumLostStatus();
    node.after = [restored];
    const result = await spawnE2d('recover', '--yes', '--lineage=l-1', await createStore());
    expect(result).toMatchObject({ exit: 0 });
    const order = { kind: 'rebuild', snapshotId: record.id, lineage: 'l-1', ownRevision: 0 };
    expect(node.orders).toEqual([order]);
    expect(result.out).toContain(`The cluster will be rebuilt from snapshot ${record.id}, with m1`);
  });

  test('S15: is refused while another node recovers, unless that node is named', async () => {
    node.status = quorumLostStatus();
    node.after = [restored];
    const args = ['recover', '--yes', '--lineage=l-1', '--timeout=20s', await createStore()];
    const claims = join(directory, 'store/e2d.recovery/l-1');
    const rival = { name: 'm2', clientUrl: 'http://m2:2379', startedAt: '2026-11-21T10:00:00Z' };
    await mkdir(join(claims, '00000001'), { recursive: true });
    await writeFile(join(claims, '00000001/claim.json'), JSON.stringify(rival));
    const override = expect.stringContaining('--ignore-recovery-on m2');
    expect(await e2d(...args)).toMatchObject({ exit: 1, err: override });
    expect(node.orders).toEqual([]);
    const { exit, err } = await e2d(...args, '--ignore-recovery-on=m2');
    expect(exit, err).toBe(0);
    expect(await readdir(join(claims, '00000002'))).toEqual(['claim.json', 'finished.json']);
  });

  test('lists sources without a backup store, and refuses local data that it cannot check', async () => {
    node.status = quorumLostStatus(null, 'readable');
    const result = await e2d('recover', '--source=this-node', '--yes', '--lineage=l-1');
    expect(result.exit).toBe(1);
    expect(result.out).toContain(
      'The backup store is not listed: --snapshot-backup-url is not set',
    );
    expect(result.err).toContain("Cannot use this node's data: no response");
    expect(node.orders).toEqual([]);
  });
});

describe.each(['restore', 'recover'])('S27: the preflight of e2d %s', (command) => {
  const call = async (...flags: readonly string[]) =>
    e2d(command, ...(command === 'restore' ? ['latest'] : []), ...flags, await createStore());

  beforeEach(() => {
    if (command === 'restore') return;
    const etcd = { ...allNodesUp.etcd, clientUrl: 'http://127.0.0.1:1', data: 'none' } as const;
    const quorum = { state: 'lost', sinceMs: 1, witnesses: [] } as const;
    node.status = { ...allNodesUp, etcd, quorum, peers: [], members: [] };
  });

  async function expectBlocked(cause: string): Promise<void> {
    for (const flags of [['--dry-run'], ['--yes', '--lineage=l-1']]) {
      const { exit, out, err } = await call(...flags);
      expect(exit).not.toBe(0);
      expect(out + err).toContain(cause);
    }
    expect(node.orders).toEqual([]);
  }

  test('detects insufficient disk space', async () => {
    expect(await call('--dry-run')).toMatchObject({ exit: 0 });
    node.freeBytes = 1;
    await expectBlocked('Not enough disk space in /data');
  });

  test('detects a snapshot from a newer etcd', async () => {
    node.status = { ...node.status, etcd: { ...node.status.etcd, version: '3.5.30' } };
    await expectBlocked('3.5.30');
  });

  test('detects a request that the node would refuse', async () => {
    node.obstacle = 'this node has already agreed to plan p';
    await expectBlocked(node.obstacle);
  });
});

describe('e2d endpoints', () => {
  test('prints the serving members as a list, as a variable or as JSON', async () => {
    expect(await spawnE2d('endpoints')).toEqual({
      exit: 0,
      err: '',
      out: 'http://m1:2379,http://m2:2379\n',
    });
    expect((await e2d('endpoints', '--format=env')).out).toMatch(/^ETCDCTL_ENDPOINTS=http:/);
    const [first] = JSON.parse((await e2d('endpoints', '--format=json')).out);
    expect(first).toEqual({ name: 'm1', url: 'http://m1:2379', leader: expect.any(Boolean) });
  });

  test('fails if no member is serving', async () => {
    node.status = { ...degraded, members: [] };
    const result = await e2d('endpoints');
    expect(result).toMatchObject({ exit: 1, out: '' });
    expect(result.err).toContain('No member is known to be serving clients');
  });
});

describe('e2d metrics', () => {
  test('prints the metrics, or writes them to a file and leaves no temporary file', async () => {
    const printed = await e2d('metrics');
    expect(printed).toMatchObject({ exit: 0, err: '' });
    expect(printed.out).toContain('\ne2d_up 1\n');
    expect(await spawnE2d('metrics', '--output=e2d.prom')).toMatchObject({ exit: 0, out: '' });
    const path = join(directory, 'e2d.prom');
    expect(await readFile(path, 'utf8')).toMatch(/^e2d_snapshot_last_revision{.*} 4700$/m);
    expect((await stat(path)).mode & 0o777).toBe(0o644);
    expect((await readdir(directory)).sort()).toEqual(['data', 'e2d.prom']);
  });

  test('reports e2d_up 0 when e2d is down', async () => {
    const result = await e2d('metrics', '--state-dir=nowhere');
    expect(result).toMatchObject({ exit: 0 });
    expect(result.out).toContain('\ne2d_up 0\n');
    expect(result.err).toContain('e2d is not running, or uses another state directory');
  });

  test('fails if the output file cannot be written', async () => {
    const result = await e2d('metrics', '--output=nowhere/e2d.prom');
    expect(result.exit).toBe(1);
    expect(result.err).toContain('Cannot write the metrics to');
  });
});
