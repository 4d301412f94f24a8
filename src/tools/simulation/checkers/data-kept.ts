import type { DriverEntry } from '../../../cluster/shared/effects.ts';
import type { SimulatedE2dProcess } from '../simulated-e2d-process.ts';
import type { Checker, Violation } from './checker.ts';

/**
 * Checks that no node moves aside readable data of a member that its cluster still lists, unless
 * an operator asked to rebuild that cluster and the new cluster has started.
 */
export class DataKeptChecker implements Checker {
  readonly violations: Violation[] = [];

  stepped({ machine }: SimulatedE2dProcess, { effects }: DriverEntry): void {
    if (!effects.some((effect) => effect.kind === 'start' && effect.src === 'moveDataAside'))
      return;
    const { disk, world, name } = machine;
    if (disk.data === null || disk.state !== 'readable') return;
    const { memberId, clusterId } = disk.data;
    if (world.replaced.has(clusterId) && world.hasSuccessor(clusterId)) return;
    const members = world.etcd.clusters().get(clusterId)?.members ?? [];
    if (!members.some(({ id }) => id === memberId)) return;
    const message = `${name} moved its data aside while it was still member ${memberId}`;
    this.violations.push({ rule: 'S2', sentence: message, atMs: world.time.nowMs() });
  }
}
