import { expect } from 'vitest';
import { TestCluster, type TestClusterOptions } from './cluster.ts';
import { type ClusterMonitors, expectNothingLost } from './cluster-assertions.ts';
import type { HealthyView } from './healthy-view.ts';
import type { BackupStoreView } from './shelf.ts';
import type { TestNode } from './test-node.ts';
import { expectRestored, fillAndSnapshot, loseAll } from './total-loss.ts';

const flags = ['--health-check-timeout', '5s', '--max-removals-per-hour', '100'];
/** A client writes all the time, and only the last stage waits for a snapshot. */
const fewerSnapshots = ['--snapshot-interval', '4s'];

/** Takes a cluster from its first start through every kind of loss, in sequence. */
export class ClusterLifecycle {
  readonly cluster: TestCluster;
  readonly #backups: BackupStoreView;
  #monitors: ClusterMonitors | null = null;

  constructor(backups: BackupStoreView, options: TestClusterOptions) {
    this.#backups = backups;
    const all = [...flags, ...backups.flags, ...fewerSnapshots, ...(options.flags ?? [])];
    this.cluster = new TestCluster({ ...options, flags: all });
  }

  async bootstraps(): Promise<void> {
    await this.cluster.startHealthy();
    const writer = this.cluster.writer();
    this.#monitors = { writer, recorder: this.cluster.recorder() };
    await this.#activeMonitors.writer.hasWritten(5);
  }

  /** Kills and restarts every e2d. The same etcd processes must keep running. */
  async adopts(): Promise<void> {
    const before = await this.#waitUntilSettled();
    const { nodes } = this.cluster;
    const pids = nodes.map((node) => node.etcdPid);
    await Promise.all(nodes.map((node) => node.killE2d()));
    await this.#activeMonitors.writer.hasWritten(5);
    for (const node of nodes) node.start();
    await this.#expectSameMembers(before);
    expect(nodes.map((node) => node.etcdPid)).toEqual(pids);
  }

  async survivesKillOfEtcd(): Promise<void> {
    const before = await this.#waitUntilSettled();
    const leader = await this.cluster.leader();
    const pid = leader.etcdPid;
    await leader.killEtcd();
    await this.#expectSameMembers(before);
    expect(leader.etcdPid).not.toBe(pid);
  }

  async survivesLossOfPower(): Promise<void> {
    const before = await this.#waitUntilSettled();
    const { recorder } = this.#activeMonitors;
    await recorder.hasLooked();
    const everSeen = new Set(recorder.memberIds);
    await Promise.all(this.cluster.nodes.map((node) => node.killBoth()));
    this.cluster.start();
    await this.#expectSameMembers(before);
    expect(recorder.memberIds, 'no member was added meanwhile').toEqual(everSeen);
  }

  /** Stops all nodes gracefully, and starts them again. */
  async restarts(): Promise<void> {
    const before = await this.#waitUntilSettled();
    const exits = await Promise.all(this.cluster.nodes.map((node) => node.stop()));
    expect(new Set(exits.map(({ code }) => code))).toEqual(new Set([0]));
    this.cluster.start();
    await this.#expectSameMembers(before);
  }

  async replacesLostDisk(role: 'leader' | 'follower'): Promise<void> {
    const before = await this.#waitUntilSettled();
    const lost = await this.cluster[role]();
    await lost.killBoth();
    await lost.loseDisk();
    lost.start();
    const after = await expectNothingLost(this.cluster, this.#activeMonitors);
    expect(memberAt(after, lost)).not.toBe(memberAt(before, lost));
  }

  /** One node is lost permanently and removed. A node at a new address replaces it. */
  async replacesLostNode(): Promise<void> {
    await this.#waitUntilSettled();
    const lostNode = await this.cluster.follower();
    await lostNode.killBoth();
    await lostNode.loseDisk();
    const { nodes } = this.cluster;
    const successor = this.cluster.addNode();
    nodes.splice(nodes.indexOf(lostNode), 1);
    successor.start();
    const view = await expectNothingLost(this.cluster, this.#activeMonitors);
    expect(memberAt(view, lostNode)).toBeUndefined();
    expect(memberAt(view, successor)).toBeDefined();
  }

  /** The last stage: only the backup store survives. */
  async returnsFromTotalLoss(): Promise<void> {
    await this.#waitUntilSettled();
    await this.#activeMonitors.writer.stop();
    const filled = await fillAndSnapshot(this.cluster, this.#backups);
    const lost = await loseAll(this.cluster, this.#backups, filled);
    this.cluster.start();
    await expectRestored(this.cluster, this.#backups, lost);
  }

  get #activeMonitors(): ClusterMonitors {
    if (this.#monitors === null) throw new Error('the cluster was not started yet');
    return this.#monitors;
  }

  async #waitUntilSettled(): Promise<HealthyView> {
    const view = await this.cluster.isHealthy();
    await Promise.all(this.cluster.nodes.map((node) => node.isSettled()));
    return view;
  }

  async #expectSameMembers(before: HealthyView): Promise<void> {
    const after = await expectNothingLost(this.cluster, this.#activeMonitors);
    expect(after.members).toEqual(before.members);
    await Promise.all(this.cluster.nodes.map((node) => node.isSettled()));
  }
}

function memberAt({ members }: HealthyView, node: TestNode): string | undefined {
  return members.find(({ peerUrls }) => peerUrls.includes(node.peerUrl))?.id;
}
