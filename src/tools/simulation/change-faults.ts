import { nameOfSegment, parseSegmentName } from '../../../machines/backup/change-log-segments.ts';
import type { DrawnFault } from './drawn-fault.ts';
import { type Inject, noop } from './injection.ts';
import type { SimulatedMachine } from './simulated-machine.ts';
import type { SimulatedStore } from './store/simulated-store.ts';
import type { StoredSegment } from './store/stored-snapshot.ts';
import type { World } from './world.ts';

/** Faults that affect the continuous backup between snapshots. */
export const changeKinds = [
  'keeper-killed',
  'keeper-doubled',
  'watch-overtaken',
  'store-full',
  'segment-missing',
  'segment-doubled',
  'segment-truncated',
  'segment-foreign',
] as const;

type ChangeKind = (typeof changeKinds)[number];
type FaultCleanup = ReturnType<Inject>;

const operatorAddress = '10.0.9.2';
/** A fault picks its target from this many of the latest segments. */
const recentSegmentCount = 4;

export const changeFaults: Readonly<Record<ChangeKind, Inject>> = {
  /** The e2d that writes the change log, or its whole machine, dies in the middle of a segment. */
  'keeper-killed': onChangeLogWriter((machine, { strength }) => {
    if (strength >= 0.5) return machine.powerOff();
    machine.killE2d();
    return noop;
  }),
  /** The writer is paused while another takes over, and then resumes without knowing that. */
  'keeper-doubled': onChangeLogWriter((machine) => machine.pauseE2d()),
  /** The writer is paused, and etcd compacts changes that it has not read yet. */
  'watch-overtaken': onChangeLogWriter((machine) => {
    const resume = machine.pauseE2d();
    return () => {
      const endpoint = machine.world.etcd.endpoint(
        operatorAddress,
        machine.config.urls.clientAdvertise,
      );
      void endpoint
        .compact(1)
        .catch(noop)
        .then(() => endpoint.close())
        .then(resume);
    };
  }),
  'store-full': ({ store }) => {
    if (store === null) return null;
    store.isFull = true;
    return () => {
      store.isFull = false;
    };
  },
  /** The segment is lost permanently, or temporarily as in a store that is still being copied. */
  'segment-missing': onSegment(({ store, key, body }, { strength }) => {
    store.lose(key);
    store.damagedSegments.add(key);
    if (strength < 0.5) return noop;
    return () => {
      store.putOnShare(key, body);
      if (!body.isCut && !body.isForeign) store.damagedSegments.delete(key);
    };
  }),
  /** A duplicate, as if another node had uploaded it a second later. */
  'segment-doubled': onSegment(({ store, key, body }) => {
    store.put(
      renameSegment(key, ({ seenMs }) => ({ seenMs: seenMs + 1_000 })),
      body,
    );
    return noop;
  }),
  'segment-truncated': onSegment(({ store, key, body }) => {
    store.put(key, { ...body, isCut: true });
    store.damagedSegments.add(key);
    return noop;
  }),
  /** A segment of another lineage with the same revisions. It joins or replaces the real one. */
  'segment-foreign': onSegment(({ store, key, body }, { strength }) => {
    const bytes = Buffer.from('theirs');
    const event = { kind: 'put', key: bytes, value: bytes, createRevision: 2, version: 1 } as const;
    const changes = body.changes.map((change) => ({ ...change, events: [event] }));
    const foreignHashes = { before: 'f0'.repeat(8), after: 'f1'.repeat(8) };
    const targetKey = strength < 0.5 ? key : renameSegment(key, () => foreignHashes);
    store.put(targetKey, { ...body, before: 'f0'.repeat(32), changes, isForeign: true });
    store.damagedSegments.add(targetKey);
    return noop;
  }),
};

/** Returns the machines whose e2d currently writes the change log. */
export function changeLogWritersIn({ machines }: World): readonly SimulatedMachine[] {
  const following = { active: { running: { changes: 'following' } } } as const;
  return machines.filter(({ e2dProcess }) => e2dProcess?.node.driver.snapshot.matches(following));
}

function onChangeLogWriter(
  action: (machine: SimulatedMachine, fault: DrawnFault) => FaultCleanup,
): Inject {
  return (world, fault) => {
    const [writer] = changeLogWritersIn(world);
    return writer === undefined ? null : action(writer, fault);
  };
}

interface TargetSegment {
  readonly store: SimulatedStore;
  readonly key: string;
  readonly body: StoredSegment;
}

function onSegment(action: (target: TargetSegment, fault: DrawnFault) => FaultCleanup): Inject {
  return ({ store }, fault) => {
    const latest = store?.segments.slice(-recentSegmentCount) ?? [];
    const [key, body] = latest[Math.floor(fault.strength * 100) % recentSegmentCount] ?? [];
    if (store === null || key === undefined || body === undefined) return null;
    return action({ store, key, body }, fault);
  };
}

type SegmentNameParts = Parameters<typeof nameOfSegment>[0];

function renameSegment(
  key: string,
  change: (name: SegmentNameParts) => Partial<SegmentNameParts>,
): string {
  const directory = key.slice(0, key.lastIndexOf('/') + 1);
  const name = parseSegmentName(key.slice(directory.length));
  if (name === null) throw new Error(`${key} is not a segment`);
  return `${directory}${nameOfSegment({ ...name, ...change(name) })}`;
}
