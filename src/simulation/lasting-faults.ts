import { quotaBytes } from './etcd/database-size.ts';
import { both, type Inject, machineOf, nothing } from './injection.ts';
import { requestRollbackRestore } from './recovery-faults.ts';
import type { SimulatedMachine } from './simulated-machine.ts';
import type { World } from './world.ts';

/** Faults that outlast the healing time, or that must be actively fixed. */
export const lastingKinds = [
  'etcd-hangs',
  'e2d-gone',
  'order-abandoned',
  'database-full',
  'keys-deleted',
] as const;

export type LastingKind = (typeof lastingKinds)[number];

const operator = '10.0.9.2';
/** How often `order-abandoned` checks whether it is time to remove the coordinator. */
const abandonPollMs = 5;
/** The shorter interval once a plan is proposed, because it is committed within milliseconds. */
const abandonFastPollMs = 0.5;

export const lastingFaults: Readonly<Record<LastingKind, Inject>> = {
  /** The etcd process hangs forever. Only a restart helps. */
  'etcd-hangs': (world, fault) => {
    const { etcd } = machineOf(world, fault);
    if (!etcd?.isRunning) return null;
    etcd.pause();
    return nothing;
  },
  /** e2d stays down for a long time or permanently, while its etcd keeps serving. */
  'e2d-gone': (world, fault) => {
    const machine = machineOf(world, fault);
    const start = machine.holdE2d();
    if (fault.strength < 0.5 || world.machines.length === 1) return start;
    machine.isE2dGone = true;
    return nothing;
  },
  /** The coordinator of a restore is lost permanently, after others have agreed to its plan. */
  'order-abandoned': (world, fault) => {
    const coordinator = machineOf(world, fault);
    if (world.machines.some(({ isGone }) => isGone) || world.machines.length === 1) return null;
    const giveUp = requestRollbackRestore(world, fault);
    if (giveUp === null) return null;
    let isOver = false;
    const glance = () => {
      if (isOver) return;
      if (isFollowed(world, coordinator)) {
        isOver = true;
        coordinator.isGone = true;
        coordinator.powerOff();
      } else
        world.time.setTimeout(
          glance,
          proposesRollback(coordinator) ? abandonFastPollMs : abandonPollMs,
        );
    };
    glance();
    return both(giveUp, () => {
      isOver = true;
      // Every process restarts eventually.
      if (coordinator.isGone) for (const machine of world.machines) machine.killEtcd();
    });
  },
  /**
   * A client fills the database, or fills part of it and compacts the history. e2d must free the
   * space automatically.
   */
  'database-full': (world, fault) => {
    const url = machineOf(world, fault).config.urls.clientAdvertise;
    const isFilled = fault.strength <= 0.5;
    const flood = world.etcd.flood(operator, url, isFilled ? quotaBytes : quotaBytes / 4);
    const endpoint = world.etcd.endpoint(operator, url);
    void flood
      .then(() => (isFilled ? undefined : endpoint.compact(1)))
      .catch(nothing)
      .then(() => endpoint.close());
    return nothing;
  },
  /** A client deletes all keys (`etcdctl del "" --prefix`), or all keys that start with a slash. */
  'keys-deleted': (world, fault) => {
    const endpoint = world.etcd.endpoint(
      operator,
      machineOf(world, fault).config.urls.clientAdvertise,
    );
    const [key, end] = fault.strength < 0.5 ? ['\0', '\u{10ffff}'] : ['/', '0'];
    const done = endpoint.transact({ conditions: [], success: [{ kind: 'delete', key, end }] });
    void done.catch(nothing).then(() => endpoint.close());
    world.keysDeletedAtMs = world.time.nowMs();
    return nothing;
  },
};

function proposesRollback({ identity }: SimulatedMachine): boolean {
  const plan = identity?.plan;
  return plan?.stage === 'acknowledged' && plan.plan.snapshot?.replaces !== undefined;
}

/**
 * Checks whether another node has agreed to a rollback plan that its coordinator has not committed
 * yet.
 */
function isFollowed({ machines }: World, coordinator: SimulatedMachine): boolean {
  if (!proposesRollback(coordinator)) return false;
  const planId = coordinator.identity?.plan?.plan.id;
  return machines.some(
    (machine) => machine !== coordinator && machine.identity?.plan?.plan.id === planId,
  );
}
