import { defectOf, versionObstacle } from '../../../machines/snapshots/defects.ts';
import type { E2dEntry } from '../../../machines/snapshots/snapshot-order.ts';
import { dataKey } from '../../snapshots/catalogue/layout.ts';
import { chainOf, lineageFolder } from '../../snapshots/chain/stored-chain.ts';
import { writeName } from '../etcd/writes.ts';
import type { WorldEvent } from '../events.ts';
import { writesOf } from '../store/make-again.ts';
import type { SimulatedStore } from '../store/simulated-store.ts';
import { simulatedEtcdVersion } from '../store/stored-snapshot.ts';
import type { World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';
import { isClusterWell } from './liveness.ts';
import { lineageIn } from './store-kept.ts';

/** What a calm cluster may take for storing a change, beyond the delay that it was given. */
const storingMs = 2_000;

type Chosen = Extract<WorldEvent, { readonly kind: 'chosen' }>;

/**
 * Checks that changes get into the store, and out of it: a calm cluster has all its writes there
 * after the delay; and by itself e2d restores nothing that lacks a stored write, whether that can
 * be reached, or lies behind a gap and has to be waited for (S1).
 */
export class StoredChanges implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: () => World;

  constructor(world: () => World) {
    this.#world = world;
  }

  happened(event: WorldEvent): void {
    if (event.kind === 'chosen' && event.order === null) this.#checkChoice(event);
  }

  #checkChoice({ machine, keyspace, shown = [] }: Chosen): void {
    const world = this.#world();
    const { store, givenUp } = world;
    const lineage = lineageIn(keyspace);
    if (store === null || lineage === null || givenUp.has(lineage)) return;
    const has = new Set(keyspace.writes);
    const [lacking] = soundIn(store)
      .filter(({ record }) => record.lineage === lineage)
      .flatMap((entry) => segmentsBehind(entry, store))
      .filter(([key, { isForeign }]) => shown.includes(key) && !isForeign)
      .filter(([, { closedAtMs }]) => !world.isForgotten({ atMs: closedAtMs }))
      .flatMap(([, { changes }]) => changes)
      .filter((change) => !writesOf([change]).every((write) => has.has(write)));
    if (lacking === undefined) return;
    const stored = `without revision ${lacking.revision}, which is stored`;
    this.#blame('S1', `${machine} chose revision ${keyspace.revision} by itself, ${stored}`);
  }

  finish(world: World): void {
    const { store, machines, time } = world;
    const delayMs = machines[0]?.config.snapshots?.backupDelayMs ?? null;
    if (store === null || delayMs === null || !isClusterWell(world)) return;
    const clusterId = machines.find(({ isGone }) => !isGone)?.disk.data?.clusterId;
    const due = world.acknowledged.findLast(
      (write) =>
        write.clusterId === clusterId &&
        write.value !== null &&
        write.atMs < time.nowMs() - delayMs - storingMs,
    );
    if (due === undefined) return;
    const write = writeName(due.key, due.value ?? '');
    if (soundIn(store).some((entry) => writesFrom(entry, store).includes(write))) return;
    const seconds = Math.round((time.nowMs() - due.atMs) / 1_000);
    const what = `revision ${due.revision}, written ${seconds} s ago`;
    this.#blame('liveness', `the cluster is well, and its store does not lead to ${what}`);
  }

  #blame(rule: Violation['rule'], sentence: string): void {
    this.violations.push({ rule, sentence, atMs: this.#world().time.nowMs() });
  }
}

/** Returns the snapshots that can be opened, or that no node can know to be spoilt. */
function soundIn(store: SimulatedStore): readonly E2dEntry[] {
  return store.snapshots.filter((entry) => {
    const { encryptionKeyId } = entry.record;
    const data = store.objects.get(dataKey(entry.id));
    const isWhole = data?.kind === 'data' && data.damage === null && defectOf(entry) === null;
    return (
      isWhole && encryptionKeyId === null && versionObstacle(entry, simulatedEtcdVersion) === null
    );
  });
}

function segmentsBehind({ id, record }: E2dEntry, { segments }: SimulatedStore) {
  return segments.filter(([key]) => key.startsWith(`${lineageFolder(record.lineage)}${id}/`));
}

/** Returns the writes that a snapshot leads to; beyond a gap too, where somebody else made one. */
function writesFrom(entry: E2dEntry, store: SimulatedStore): readonly string[] {
  const data = store.objects.get(dataKey(entry.id));
  const behind = segmentsBehind(entry, store);
  const listed = behind.map(([key]) => ({ key, sizeBytes: 0 }));
  const joined = new Set(chainOf(entry.record, listed, []).segments.map(({ key }) => key));
  const reached = behind.filter(([key]) => store.isTamperedWith || joined.has(key));
  const changes = reached.flatMap(([, segment]) => segment.changes);
  return [...(data?.kind === 'data' ? data.keyspace.writes : []), ...writesOf(changes)];
}
