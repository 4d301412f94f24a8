import type { EtcdSettings } from '../../../machines/desired-state.ts';
import { desiredSizeOf } from '../../../machines/membership/size.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import {
  readClusterRequests,
  requestResize,
  requestSettings,
  storeDepartureRequest,
} from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { beginPause, endPause } from '../../adapters/etcd/e2d-keys/pause.ts';
import { type Inject, targetMachine } from './injection.ts';
import { unknownFlag } from './simulated-host.ts';
import type { World } from './world.ts';

/** Operator requests to a running cluster. */
export const requestFaultKinds = [
  'size-ordered',
  'cluster-paused',
  'member-leaves',
  'settings-ordered',
] as const;

export type RequestFaultKind = (typeof requestFaultKinds)[number];

const laterVersion = '3.6.99';
const operatorAddress = '10.0.9.3';
const callOptions = { timeoutMs: 5_000 };
const retryIntervalMs = 3_000;

export const requestFaults: Readonly<Record<RequestFaultKind, Inject>> = {
  /** The cluster is scaled down for a while, and then back up. */
  'size-ordered': (world, { strength }) => {
    const fullSize = world.machines.length;
    if (fullSize === 1) return null;
    let desiredSize = fullSize === 3 || strength < 0.5 ? 1 : 3;
    world.requestedSizes.add(desiredSize).add(fullSize);
    const repeatRequest = () => {
      void tryOnAnyMember(world, (etcd) => requestSize(etcd, desiredSize, world)).then(() => {
        // Repeat the request, because a restore may bring back the previous size.
        world.time.setTimeout(repeatRequest, retryIntervalMs);
      });
    };
    repeatRequest();
    return () => {
      desiredSize = fullSize;
    };
  },
  /** Requests other timeouts, another version or an unknown flag for every etcd. */
  'settings-ordered': (world, { strength }) => {
    const at = () => new Date(world.time.nowMs());
    const request = (settings: EtcdSettings) => {
      const changed = () => settings;
      const what = 'other settings';
      void tryOnAnyMember(world, (etcd) =>
        requestSettings(etcd, { by: 'ann@db1', what, changed, at: at() }, callOptions),
      ).then((isDone) => isDone || world.time.setTimeout(() => request(settings), retryIntervalMs));
    };
    if (strength < 0.4) {
      request({ flags: { 'election-timeout': '5000', 'heartbeat-interval': '500' } });
    } else {
      request(
        strength < 0.7 ? { flags: {}, version: laterVersion } : { flags: { [unknownFlag]: '1' } },
      );
    }
    return () => request({ flags: {} });
  },
  'cluster-paused': (world, fault) => {
    const { clientAdvertise } = targetMachine(world, fault).config.urls;
    if (isUnrelatedEtcdAt(world, clientAdvertise)) return null;
    const at = new Date(world.time.nowMs());
    const request = { by: 'ann@db1', why: 'racks', at, lastsMs: 60_000 };
    const etcd = world.etcd.endpoint(operatorAddress, clientAdvertise);
    void beginPause(etcd, request, callOptions)
      .catch(() => undefined)
      .then(() => etcd.close());
    return () => void tryOnAnyMember(world, (one) => endPause(one, callOptions));
  },
  /** A member is asked to leave. Its node may rejoin later. */
  'member-leaves': (world, fault) => {
    const { name, disk } = targetMachine(world, fault);
    const id = disk.data?.memberId;
    if (id === undefined || world.machines.length === 1) return null;
    const at = new Date(world.time.nowMs());
    world.askedToLeave.add(id);
    const request = { by: 'ann@db1', member: { id, name }, at };
    void tryOnAnyMember(world, (etcd) => storeDepartureRequest(etcd, request, callOptions));
    const cancelLeave = () => {
      void letReturn(world, request.member, at).then((isDone) => {
        if (isDone) world.afterRollback(cancelLeave);
        else world.time.setTimeout(cancelLeave, retryIntervalMs);
      });
    };
    return cancelLeave;
  },
};

/** Does what `e2d node return` does. Returns false if no member has stored the request. */
export function letReturn(world: World, member: { id: string; name: string }, at: Date) {
  const request = { by: 'ann@db1', member, at, isOff: true } as const;
  return tryOnAnyMember(world, (etcd) => storeDepartureRequest(etcd, request, callOptions));
}

async function requestSize(etcd: EtcdEndpoint, size: number, { time }: World): Promise<void> {
  const { record } = await readClusterRequests(etcd, callOptions);
  if (desiredSizeOf(record) === size) return;
  await requestResize(etcd, { by: 'ann@db1', size, at: new Date(time.nowMs()) }, callOptions);
}

/** Tries each machine's etcd in turn until one succeeds. */
async function tryOnAnyMember(
  world: World,
  work: (etcd: EtcdEndpoint) => Promise<unknown>,
): Promise<boolean> {
  for (const { config } of world.machines) {
    if (isUnrelatedEtcdAt(world, config.urls.clientAdvertise)) continue;
    const etcd = world.etcd.endpoint(operatorAddress, config.urls.clientAdvertise);
    const isDone = await work(etcd).then(
      () => true,
      () => false,
    );
    etcd.close();
    if (isDone) return true;
  }
  return false;
}

/** The real commands check the cluster ID, and send nothing to an unrelated etcd (S22). */
function isUnrelatedEtcdAt({ etcd, strangers }: World, clientUrl: string): boolean {
  const clusterId = etcd.listenerAt(clientUrl)?.member?.clusterId;
  return clusterId !== undefined && strangers.has(clusterId);
}
