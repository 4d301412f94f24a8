import { peersReportingQuorum } from '../../../machines/local-member/status.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { groupStatus } from '../../cluster/auto-scaling/report.ts';
import { statusReport } from '../../node/reports/status.ts';
import { hostOf } from './etcd/world.ts';
import type { SimulatedMachine } from './simulated-machine.ts';

/** Returns what `e2d status --json` prints on a machine; null if e2d does not run there. */
export function statusOf(machine: SimulatedMachine, earlier?: NodeSnapshot): StatusReport | null {
  const { e2dProcess, world, address } = machine;
  if (e2dProcess === null) return null;
  const snapshot = earlier ?? e2dProcess.node.driver.snapshot;
  return statusReport(snapshot, {
    processId: 0,
    stateSinceMs: 0,
    lastErrorAgeMs: 0,
    quorumSinceMs: 0,
    certificates: [],
    distrusted: peersReportingQuorum(snapshot.context).filter(({ peerUrl }) =>
      world.distrusts(address, hostOf(peerUrl)),
    ),
    unmanagedSuccessors: e2dProcess.node.resources.unmanagedSuccessors,
    search: null,
    room: null,
    warnings: e2dProcess.host.snapshots?.warnings() ?? [],
    gossipLabel: machine.config.gossipLabel,
    group: machine.instance ? groupStatus(snapshot.context) : undefined,
    clock: e2dProcess.time,
  });
}

/** Returns what `e2d status --json` says about the backup's health on a machine. */
export function backupHealthOf({ e2dProcess }: SimulatedMachine) {
  return e2dProcess?.host.snapshots?.statusInputs(e2dProcess.node.driver.snapshot.context)
    .backupHealth;
}
