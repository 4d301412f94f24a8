import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { InspectReport } from '../../../machines/inspect-report.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { renderBackupMeta } from '../../../src/backup/catalogue/backup-meta.ts';
import type { RestoreReceipt } from '../../../src/backup/restore/receipt.ts';
import { type ControlServer, serveControl } from '../../../src/control/control-server.ts';
import type { ControlParameters } from '../../../src/control/requests.ts';
import { suspectingRun } from '../../support/inspect-example.ts';
import { minimalEnvironment } from '../../support/isolation.ts';
import { record } from '../../unit/cli/restore-example.ts';
import { degraded, surveying } from '../../unit/cli/status-example.ts';

const main = fileURLToPath(new URL('../../../dist/src/cli/main.js', import.meta.url));
const running = 'active.running.(etcd.up.healthy quorum.held standing.voting)';
let folder = '';
let node: ScriptedNode;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'e2d-restore-'));
  node = await ScriptedNode.start(join(folder, 'data', 'e2d'));
});
afterEach(async () => {
  await node.close();
  await rm(folder, { recursive: true });
});

/** Every node runs: without one of them no cluster goes back. */
const whole: StatusReport = {
  ...degraded,
  peers: [...degraded.peers, ...degraded.peers.map((peer) => ({ ...peer, name: 'm3' }))],
};

/** Answers as a test says; an order is taken unless there is a refusal, and is carried out. */
class ScriptedNode {
  status: StatusReport = whole;
  /** What etcd says at the moment. */
  position: object | null = { revision: 4_752, raftTerm: 3, raftIndex: 6_000 };
  refusal: string | null = null;
  /** What it says to whoever asks before ordering. */
  obstacle: string | null = null;
  freeBytes = 2 ** 40;
  /** What inspections show after the order, one after the other, the last one for good. */
  after: readonly Partial<InspectReport>[] = [];
  readonly orders: ControlParameters['order'][] = [];
  leftBehind: ControlParameters['leftBehind'] = null;
  #server: ControlServer | null = null;
  #shown = 0;

  static async start(stateDir: string): Promise<ScriptedNode> {
    const node = new ScriptedNode();
    await mkdir(stateDir, { recursive: true, mode: 0o700 });
    node.#server = await serveControl(join(stateDir, 'e2d.sock'), {
      status: () => node.status,
      standing: () => node.position ?? Promise.reject(new Error('etcd does not answer')),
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
        return node.#take(order);
      },
      receipt: () => ({ receipt, path: '/state/receipts/l-2.json' }),
    });
    return node;
  }

  #take(order: ControlParameters['order']) {
    this.orders.push(order);
    if (this.refusal !== null) throw new Error(this.refusal);
    return { accepted: true };
  }

  #inspect(): InspectReport {
    const { node: own, cluster, quorum } = this.status;
    const report = { ...suspectingRun().report(), node: own, path: own.path, cluster, quorum };
    if (this.orders.length === 0) return report;
    const change = this.after[Math.min(this.#shown, this.after.length - 1)];
    this.#shown += 1;
    return { ...report, recent: [], ...change };
  }

  async close(): Promise<void> {
    await this.#server?.close();
  }
}

/** As the node writes it. */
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

async function e2d(...args: readonly string[]) {
  const child = spawn(process.execPath, [main, ...args], {
    cwd: folder,
    env: minimalEnvironment(folder),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const said = { out: '', err: '' };
  child.stdout.on('data', (chunk) => {
    said.out += String(chunk);
  });
  child.stderr.on('data', (chunk) => {
    said.err += String(chunk);
  });
  const [exit] = await once(child, 'close');
  return { exit, ...said };
}

/** A store with the snapshot of the example in it. */
async function store(): Promise<string> {
  const at = join(folder, 'store', record.id);
  await mkdir(at, { recursive: true });
  await writeFile(join(at, 'etcd.backup.gz'), 'content');
  await writeFile(join(at, 'e2d.json'), JSON.stringify(record));
  const meta = { etcdVersion: '3.6.6', takenAtSeconds: 0, clusterSpec: null };
  await writeFile(join(at, '_etcd_backup.meta'), renderBackupMeta(meta));
  return `--snapshot-backup-url=file://${join(folder, 'store')}`;
}

describe('e2d restore', () => {
  test('calls off what a coordinator that is gone has left unfinished', async () => {
    node.status = { ...degraded, cluster: { ...degraded.cluster, lineage: 'l-1' } };
    const { exit, out } = await e2d('restore', '--call-off', '--yes', '--lineage', 'l-1');
    expect({ exit, out }).toMatchObject({
      exit: 0,
      out: expect.stringContaining('was told to let go'),
    });
    expect(node.orders).toEqual([{ kind: 'callOff', snapshotId: null, lineage: 'l-1' }]);
  });

  test('calls off a plan for a cluster that never was', async () => {
    node.status = { ...degraded, cluster: { ...degraded.cluster, lineage: null } };
    const unsure = await e2d('restore', '--call-off');
    expect(unsure.err).toContain('run: e2d restore --call-off --yes');
    expect(node.orders).toEqual([]);
    const { exit, out } = await e2d('restore', '--call-off', '--yes');
    expect({ exit, out }).toMatchObject({
      exit: 0,
      out: expect.stringContaining('was told to let go'),
    });
    expect(node.orders).toEqual([{ kind: 'callOff', snapshotId: null, lineage: null }]);
  });

  test('asks for no word where the node would refuse the order', async () => {
    node.obstacle = 'there is nothing to call off';
    const found = await e2d('restore', '--call-off');
    expect(found).toMatchObject({ exit: 1, out: '' });
    expect(found.err).toContain('would refuse this order: there is nothing to call off.');
    expect(node.orders).toEqual([]);
  });

  test('has a running cluster go back, and shows the receipt of the node', async () => {
    const url = await store();
    node.after = [
      { node: { ...degraded.node, state: 'active.restoringFromSnapshot.staging' } },
      restored,
    ];
    const found = await e2d('restore', '2026-11-21T07', '--yes', '--lineage=l-1', url);
    expect(found).toMatchObject({ exit: 0 });
    expect(node.orders).toEqual([{ kind: 'goBack', snapshotId: record.id, lineage: 'l-1' }]);
    expect(node.leftBehind).toEqual({ from: 4651, to: 4752 });
    expect(found.out).toContain('THE CLUSTER');
    expect(found.out).toContain(`kept            ${record.id} (revision 4650)`);
    expect(found.out).toContain('receipt         /state/receipts/l-2.json on m1');
    expect(found.err).toContain('The node has taken the order');
  });

  test.each([
    ['no word on a terminal or in flags', [], /no terminal on which to ask/, 2],
    ['--yes alone', ['--yes'], /no terminal on which to ask/, 2],
    ['another lineage', ['--yes', '--lineage=l-9'], /--lineage l-9 .* of lineage l-1/, 1],
  ] as const)('orders nothing with %s', async (_, flags, why, exit) => {
    const found = await e2d('restore', 'latest', ...flags, await store());
    expect(found.exit).toBe(exit);
    expect(found.err).toMatch(why);
    expect(node.orders).toEqual([]);
  });

  test('shows and orders nothing with --dry-run', async () => {
    const found = await e2d('restore', 'latest', '--dry-run', await store());
    expect(found).toMatchObject({ exit: 0, err: '' });
    expect(found.out).toContain('First e2d takes a fresh snapshot');
    expect(found.out).toContain('revisions 4651 to 4752 (102)');
    expect(node.orders).toEqual([]);
    node.position = null;
    const unsaid = await e2d('restore', 'latest', '--dry-run', await store());
    expect(unsaid.out).toContain('HOW MUCH is left behind is not known');
  });

  /** Empty nodes that cannot tell which cluster they are to be. */
  const ambiguous = (peers: StatusReport['peers']): StatusReport => ({
    ...surveying,
    node: { ...surveying.node, state: 'active.deciding.awaitingOperator' },
    waitingFor: { rule: 'S6', sentence: 'several lineages', command: null },
    peers,
  });

  test('wants the lineage too where the store was what the node asked for (S2)', async () => {
    node.status = ambiguous([]);
    const found = await e2d('restore', 'latest', await store());
    expect(found.err).toContain('no terminal on which to ask');
    expect(found.err, 'later another one may be the latest').toContain(`e2d restore ${record.id} `);
    expect(found.out).toContain('m2 at http://m2:2380');
    node.status = ambiguous(degraded.peers);
    const held = await e2d('restore', 'latest', '--yes', '--lineage=l-1', await store());
    expect(held.err).toContain('No snapshot is restored now: m2 has data');
    expect(node.orders).toEqual([]);
  });

  test('approves the restore of a lost cluster, with nobody asked', async () => {
    node.status = ambiguous(
      degraded.peers.map((peer) => ({ ...peer, data: 'none', status: 'surveying' })),
    );
    node.after = [restored];
    const found = await e2d('restore', 'latest', await store());
    expect(found).toMatchObject({ exit: 0 });
    expect(node.orders).toEqual([{ kind: 'approve', snapshotId: record.id, lineage: 'l-1' }]);
    expect(found.out).toContain('no snapshot was taken of it');
  });

  test('wants the lineage where a machine that is away may have the data', async () => {
    node.status = {
      ...surveying,
      node: { ...surveying.node, state: 'active.deciding.awaitingOperator' },
      waitingFor: { rule: 'S2', sentence: 'm3 may still have its data', command: null },
    };
    node.after = [restored];
    const url = await store();
    expect((await e2d('restore', 'latest', url)).err).toContain('no terminal on which to ask');
    expect(node.orders).toEqual([]);
    expect(await e2d('restore', 'latest', '--yes', '--lineage=l-1', url)).toMatchObject({
      exit: 0,
    });
    expect(node.orders).toHaveLength(1);
  });

  test('passes on why the node refuses', async () => {
    node.refusal = '2 of 3 nodes run: to go back, every one of them must';
    const found = await e2d('restore', 'latest', '--yes', '--lineage=l-1', await store());
    expect(found.exit).toBe(1);
    expect(found.err).toContain('2 of 3 nodes run: to go back, every one of them must');
  });

  test('tells of a restore that came to nothing', async () => {
    const summary = 'takeSnapshot failed: the store is full';
    const [step] = suspectingRun().report().recent;
    if (step === undefined) throw new Error('there are steps');
    const failing = { ...step, seq: 900, lastSeq: 900, event: 'xstate.error.actor.x', summary };
    const to = 'active.restoringFromSnapshot.faltering';
    node.after = [
      { recent: [{ ...failing, to }] },
      { node: { ...degraded.node, state: running, path: 'restart-existing' } },
    ];
    const found = await e2d('restore', 'latest', '--yes', '--lineage=l-1', await store());
    expect(found.exit).toBe(1);
    expect(found.err).toContain('The restore came to nothing: the store is');
  });

  test('knows no snapshot, or no store', async () => {
    const unknown = await e2d('restore', '1999', '--yes', '--lineage=l-1', await store());
    expect(unknown).toMatchObject({ exit: 2 });
    expect(unknown.err).toContain('There is no snapshot "1999"');
    node.status = { ...node.status, snapshots: null };
    expect((await e2d('restore', 'latest')).err).toContain('No --snapshot-backup-url says');
  });
});

describe('e2d recover', () => {
  type Data = StatusReport['peers'][number]['data'];
  const lost = (storeUrl: string | null = null, data: Data = 'none'): StatusReport => ({
    ...degraded,
    snapshots: degraded.snapshots && { ...degraded.snapshots, storeUrl },
    quorum: { state: 'lost', sinceMs: 1, witnesses: [] },
    // Nothing listens there: no etcd is left.
    etcd: { ...degraded.etcd, clientUrl: 'http://127.0.0.1:1', version: '3.6.6', data },
    peers: degraded.peers.map((peer) => ({ ...peer, clientUrl: 'http://127.0.0.1:1', data })),
  });

  test('is refused while quorum is held', async () => {
    const found = await e2d('recover');
    expect(found).toMatchObject({ exit: 1, out: '' });
    expect(found.err).toContain('use "e2d restore ID"');
  });

  test('shows what is left, and orders nothing, with --dry-run', async () => {
    node.status = lost();
    const found = await e2d('recover', '--dry-run', await store());
    expect(found).toMatchObject({ exit: 0 });
    expect(found.out).toMatch(/data of m1 \(this node\) is not proposed: it has no data/);
    expect(found.out).toContain(`Proposed: ${record.id}`);
    expect(node.orders).toEqual([]);
  });

  test('S15: looks into the store of the running node, and refuses to go on without it', async () => {
    const [, url = ''] = (await store()).split('=');
    node.status = lost(url);
    const seen = await e2d('recover', '--dry-run');
    expect(seen.out).toContain(`Proposed: ${record.id}`);
    node.status = lost();
    const blind = await e2d('recover', '--yes', '--lineage=l-1');
    expect(blind.exit).toBe(1);
    expect(node.orders).toEqual([]);
  });

  test('S1: refuses --yes alone while a survivor with data does not answer', async () => {
    node.status = lost(null, 'readable');
    const found = await e2d('recover', '--yes', '--lineage=l-1', await store());
    expect(found.exit).toBe(1);
    expect(found.out).toContain('Nothing is proposed. How much data m1 and m2 have is not known.');
    expect(found.err).toContain('it may be more than all that is known');
    expect(node.orders).toEqual([]);
  });

  test('rebuilds from the store where no survivor has data', async () => {
    node.status = lost();
    node.after = [restored];
    const found = await e2d('recover', '--yes', '--lineage=l-1', await store());
    expect(found).toMatchObject({ exit: 0 });
    const order = { kind: 'rebuild', snapshotId: record.id, lineage: 'l-1', ownRevision: 0 };
    expect(node.orders).toEqual([order]);
    expect(found.out).toContain(`The cluster is built anew from ${record.id}, with m1`);
  });

  test('refuses data that it cannot see, and goes on without a store', async () => {
    node.status = lost(null, 'readable');
    const found = await e2d('recover', '--source=this-node', '--yes', '--lineage=l-1');
    expect(found.exit).toBe(1);
    expect(found.out).toContain('The store is not in this list: no --snapshot-backup-url is given');
    expect(found.err).toContain('The data of this node cannot be taken: no answer');
    expect(node.orders).toEqual([]);
  });
});

describe.each(['restore', 'recover'])('S27: the preflight of e2d %s', (command) => {
  const call = async (...flags: readonly string[]) =>
    e2d(command, ...(command === 'restore' ? ['latest'] : []), ...flags, await store());

  beforeEach(() => {
    if (command === 'restore') return;
    const etcd = { ...whole.etcd, clientUrl: 'http://127.0.0.1:1', data: 'none' } as const;
    const quorum = { state: 'lost', sinceMs: 1, witnesses: [] } as const;
    node.status = { ...whole, etcd, quorum, peers: [], members: [] };
  });

  async function expectBlocked(cause: string): Promise<void> {
    for (const flags of [['--dry-run'], ['--yes', '--lineage=l-1']]) {
      const { exit, out, err } = await call(...flags);
      expect(exit).not.toBe(0);
      expect(out + err).toContain(cause);
    }
    expect(node.orders).toEqual([]);
  }

  test('finds a lack of disk space', async () => {
    expect(await call('--dry-run')).toMatchObject({ exit: 0 });
    node.freeBytes = 1;
    await expectBlocked('Not enough disk space in /data');
  });

  test('finds a snapshot of a newer etcd', async () => {
    node.status = { ...node.status, etcd: { ...node.status.etcd, version: '3.5.30' } };
    await expectBlocked('3.5.30');
  });

  test('finds what the node would refuse', async () => {
    node.obstacle = 'this node is bound by plan p already';
    await expectBlocked(node.obstacle);
  });
});

describe('e2d endpoints', () => {
  test('prints the members that serve, for etcdctl, a shell or a program', async () => {
    expect(await e2d('endpoints')).toEqual({
      exit: 0,
      err: '',
      out: 'http://m1:2379,http://m2:2379\n',
    });
    expect((await e2d('endpoints', '--format=env')).out).toMatch(/^ETCDCTL_ENDPOINTS=http:/);
    const [first] = JSON.parse((await e2d('endpoints', '--format=json')).out);
    expect(first).toEqual({ name: 'm1', url: 'http://m1:2379', leader: expect.any(Boolean) });
  });

  test('is a failure while nobody serves', async () => {
    node.status = { ...degraded, members: [] };
    const found = await e2d('endpoints');
    expect(found).toMatchObject({ exit: 1, out: '' });
    expect(found.err).toContain('No member of the cluster is known to serve clients now');
  });
});

describe('e2d metrics', () => {
  test('prints them, or writes them as a whole', async () => {
    const printed = await e2d('metrics');
    expect(printed).toMatchObject({ exit: 0, err: '' });
    expect(printed.out).toContain('\ne2d_up 1\n');
    expect(await e2d('metrics', '--output=e2d.prom')).toMatchObject({ exit: 0, out: '' });
    const path = join(folder, 'e2d.prom');
    expect(await readFile(path, 'utf8')).toMatch(/^e2d_snapshot_last_revision{.*} 4700$/m);
    expect((await stat(path)).mode & 0o777).toBe(0o644);
    expect((await readdir(folder)).sort()).toEqual(['data', 'e2d.prom']);
  });

  test('say that e2d is down', async () => {
    const found = await e2d('metrics', '--state-dir=nowhere');
    expect(found).toMatchObject({ exit: 0 });
    expect(found.out).toContain('\ne2d_up 0\n');
    expect(found.err).toContain('No e2d runs with this state dir');
  });

  test('that cannot be written are a failure', async () => {
    const found = await e2d('metrics', '--output=nowhere/e2d.prom');
    expect(found.exit).toBe(1);
    expect(found.err).toContain('The metrics cannot be written to');
  });
});
