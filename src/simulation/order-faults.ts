import type { EtcdSettings } from '../../machines/cluster-orders.ts';
import { seatsOf } from '../../machines/membership/size.ts';
import type { EtcdEndpoint } from '../etcd/client/endpoint.ts';
import {
  orderDeparture,
  orderSettings,
  orderSize,
  readOrders,
} from '../etcd/membership/member-orders.ts';
import { beginPause, endPause } from '../etcd/membership/pause.ts';
import { type Inject, machineOf } from './injection.ts';
import { unknownFlag } from './simulated-host.ts';
import type { World } from './world.ts';

/** Operator requests to a running cluster. */
export const orderKinds = [
  'size-ordered',
  'cluster-paused',
  'member-leaves',
  'settings-ordered',
] as const;

export type OrderKind = (typeof orderKinds)[number];

const laterVersion = '3.6.99';
const operator = '10.0.9.3';
const bounds = { timeoutMs: 5_000 };
const againMs = 3_000;

export const orderFaults: Readonly<Record<OrderKind, Inject>> = {
  /** The cluster is scaled down for a while, and then back up. */
  'size-ordered': (world, { strength }) => {
    const all = world.machines.length;
    if (all === 1) return null;
    let wanted = all === 3 || strength < 0.5 ? 1 : 3;
    world.requestedSizes.add(wanted).add(all);
    const insist = () => {
      void tryOnAnyMember(world, (etcd) => want(etcd, wanted, world)).then(() => {
        // Repeat the request, because a restore may bring back the previous size.
        world.time.setTimeout(insist, againMs);
      });
    };
    insist();
    return () => {
      wanted = all;
    };
  },
  /** Requests other timeouts, another version or an unknown flag for every etcd. */
  'settings-ordered': (world, { strength }) => {
    const at = () => new Date(world.time.nowMs());
    const order = (settings: EtcdSettings) => {
      const changed = () => settings;
      const what = 'other settings';
      void tryOnAnyMember(world, (etcd) =>
        orderSettings(etcd, { by: 'ann@db1', what, changed, at: at() }, bounds),
      ).then((isDone) => isDone || world.time.setTimeout(() => order(settings), againMs));
    };
    if (strength < 0.4) {
      order({ flags: { 'election-timeout': '5000', 'heartbeat-interval': '500' } });
    } else {
      order(
        strength < 0.7 ? { flags: {}, version: laterVersion } : { flags: { [unknownFlag]: '1' } },
      );
    }
    return () => order({ flags: {} });
  },
  'cluster-paused': (world, fault) => {
    const { clientAdvertise } = machineOf(world, fault).config.urls;
    const at = new Date(world.time.nowMs());
    const order = { by: 'ann@db1', why: 'racks', at, lastsMs: 60_000 };
    const etcd = world.etcd.endpoint(operator, clientAdvertise);
    void beginPause(etcd, order, bounds)
      .catch(() => undefined)
      .then(() => etcd.close());
    return () => void tryOnAnyMember(world, (one) => endPause(one, bounds));
  },
  /** A member is asked to leave. Its node may rejoin later. */
  'member-leaves': (world, fault) => {
    const { name, disk } = machineOf(world, fault);
    const id = disk.data?.memberId;
    if (id === undefined || world.machines.length === 1) return null;
    const at = new Date(world.time.nowMs());
    world.askedToLeave.add(id);
    const order = { by: 'ann@db1', member: { id, name }, at };
    void tryOnAnyMember(world, (etcd) => orderDeparture(etcd, order, bounds));
    const takeBack = () => {
      void tryOnAnyMember(world, (etcd) =>
        orderDeparture(etcd, { ...order, isOff: true }, bounds),
      ).then((isDone) => isDone || world.time.setTimeout(takeBack, againMs));
    };
    return takeBack;
  },
};

async function want(etcd: EtcdEndpoint, size: number, { time }: World): Promise<void> {
  const { record } = await readOrders(etcd, bounds);
  if (seatsOf(record) === size) return;
  await orderSize(etcd, { by: 'ann@db1', size, at: new Date(time.nowMs()) }, bounds);
}

/** Tries each machine's etcd in turn until one succeeds. */
async function tryOnAnyMember(
  world: World,
  work: (etcd: EtcdEndpoint) => Promise<unknown>,
): Promise<boolean> {
  for (const { config } of world.machines) {
    const etcd = world.etcd.endpoint(operator, config.urls.clientAdvertise);
    const isDone = await work(etcd).then(
      () => true,
      () => false,
    );
    etcd.close();
    if (isDone) return true;
  }
  return false;
}
