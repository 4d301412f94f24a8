import { nameOfSegment, parseSegmentName } from '../../machines/backup/chain.ts';
import type { DrawnFault } from './drawn-fault.ts';
import { type Inject, nothing } from './injection.ts';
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
type End = ReturnType<Inject>;

const operator = '10.0.9.2';
/** A fault picks its target from this many of the latest segments. */
const latestFew = 4;

export const changeFaults: Readonly<Record<ChangeKind, Inject>> = {
  /** The e2d that writes the change log, or its whole machine, dies in the middle of a segment. */
  'keeper-killed': onChangeLogWriter((machine, { strength }) => {
    if (strength >= 0.5) return machine.powerOff();
    machine.killE2d();
    return nothing;
  }),
  /** The writer is paused while another takes over, and then resumes without knowing that. */
  'keeper-doubled': onChangeLogWriter((machine) => machine.pauseE2d()),
  /** The writer is paused, and etcd compacts changes that it has not read yet. */
  'watch-overtaken': onChangeLogWriter((machine) => {
    const resume = machine.pauseE2d();
    return () => {
      const endpoint = machine.world.etcd.endpoint(operator, machine.config.urls.clientAdvertise);
      void endpoint
        .compact(1)
        .catch(nothing)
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
    if (strength < 0.5) return nothing;
    return () => {
      store.put(key, body);
      if (!body.isCut && !body.isForeign) store.damagedSegments.delete(key);
    };
  }),
  /** A duplicate, as if another node had uploaded it a second later. */
  'segment-doubled': onSegment(({ store, key, body }) => {
    store.put(
      renamed(key, ({ seenMs }) => ({ seenMs: seenMs + 1_000 })),
      body,
    );
    return nothing;
  }),
  'segment-truncated': onSegment(({ store, key, body }) => {
    store.put(key, { ...body, isCut: true });
    store.damagedSegments.add(key);
    return nothing;
  }),
  /** A segment of another lineage with the same revisions. It joins or replaces the real one. */
  'segment-foreign': onSegment(({ store, key, body }, { strength }) => {
    const bytes = Buffer.from('theirs');
    const event = { kind: 'put', key: bytes, value: bytes, createRevision: 2, version: 1 } as const;
    const changes = body.changes.map((change) => ({ ...change, events: [event] }));
    const marks = { before: 'f0'.repeat(8), after: 'f1'.repeat(8) };
    const place = strength < 0.5 ? key : renamed(key, () => marks);
    store.put(place, { ...body, before: 'f0'.repeat(32), changes, isForeign: true });
    store.damagedSegments.add(place);
    return nothing;
  }),
};

/** Returns the machines whose e2d currently writes the change log. */
export function changeLogWritersIn({ machines }: World): readonly SimulatedMachine[] {
  const following = { active: { running: { changes: 'following' } } } as const;
  return machines.filter(({ life }) => life?.node.driver.snapshot.matches(following));
}

function onChangeLogWriter(act: (machine: SimulatedMachine, fault: DrawnFault) => End): Inject {
  return (world, fault) => {
    const [keeper] = changeLogWritersIn(world);
    return keeper === undefined ? null : act(keeper, fault);
  };
}

interface Struck {
  readonly store: SimulatedStore;
  readonly key: string;
  readonly body: StoredSegment;
}

function onSegment(act: (struck: Struck, fault: DrawnFault) => End): Inject {
  return ({ store }, fault) => {
    const latest = store?.segments.slice(-latestFew) ?? [];
    const [key, body] = latest[Math.floor(fault.strength * 100) % latestFew] ?? [];
    if (store === null || key === undefined || body === undefined) return null;
    return act({ store, key, body }, fault);
  };
}

type Name = Parameters<typeof nameOfSegment>[0];

function renamed(key: string, change: (name: Name) => Partial<Name>): string {
  const folder = key.slice(0, key.lastIndexOf('/') + 1);
  const name = parseSegmentName(key.slice(folder.length));
  if (name === null) throw new Error(`${key} is not a segment`);
  return `${folder}${nameOfSegment({ ...name, ...change(name) })}`;
}
