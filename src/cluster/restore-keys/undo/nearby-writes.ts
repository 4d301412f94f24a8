import { largest } from '../../../../machines/plain-data.ts';
import type { SearchContext } from '../changes-after.ts';
import type { RestoreOptions } from '../key-plan.ts';
import { type ClassifiedWrite, commonPrefix, type Write } from './classify-writes.ts';
import { type Action, maxPauseMs, spanOf } from './group-actions.ts';
import { periodWrites } from './period-writes.ts';
import type { UndoSource } from './undo-source.ts';

/** How far before and after an action to look, if the writes never pause. */
const marginMs = 5_000;

type TimedWrite = Pick<ClassifiedWrite, 'write' | 'role'> & { readonly atMs: number };

/** The writes that an action lacks, although the same mistake may have made them. Both in order. */
interface NearbyWrites {
  /** The deletions of keys that the action then created again. They are undone with it. */
  readonly deletions: readonly Write[];
  /** Nothing tells these from the writes of other clients, so they are only named. */
  readonly routine: readonly Write[];
}

/** Finds the other writes in the burst of an action outside Kubernetes, under its prefixes. */
async function findNearbyWrites(
  { source, writes, startMs, endMs }: Action,
  root: string,
  context: SearchContext,
): Promise<NearbyWrites> {
  if (source.kind !== 'prefix') return { deletions: [], routine: [] };
  const [first = 0, last = 0] = [writes[0]?.revision, writes.at(-1)?.revision];
  const prefixes = new Set(writes.map(({ key }) => commonPrefix([key])));
  const own = new Set(writes.map(({ revision }) => revision));
  const period = {
    since: { kind: 'time', timeMs: startMs - marginMs },
    until: { kind: 'time', timeMs: endMs + marginMs },
  } as const;
  const others: TimedWrite[] = [];
  for await (const step of periodWrites(period, root, context)) {
    if (step.kind === 'gap' || own.has(step.revision)) continue;
    for (const { write, role } of step.writes) {
      if (prefixes.has(commonPrefix([write.key])))
        others.push({ write, role, atMs: step.seen.toMs });
    }
  }
  const before = others.filter(({ write }) => write.revision < first);
  const after = others.filter(({ write }) => write.revision > last);
  const nearby = [
    untilPause(before.toReversed(), startMs).toReversed(),
    others.slice(before.length, others.length - after.length),
    untilPause(after, endMs),
  ].flat();
  const deletions = deletionsBefore(writes, nearby);
  return {
    deletions: nearby.flatMap(({ write }) => (deletions.has(write) ? write : [])),
    routine: nearby.flatMap(({ write, role }) =>
      role.is === 'step' || deletions.has(write) ? [] : write,
    ),
  };
}

/** Joins actions and the deletions before them into one mistake. */
export async function mistakeOf(actions: readonly Action[], root: string, context: SearchContext) {
  const [own, routine] = [new Map<string, Write>(), new Map<string, Write>()];
  const add = (all: Map<string, Write>, writes: readonly Write[]) => {
    for (const write of writes) all.set(`${write.revision} ${write.key}`, write);
  };
  for (const action of actions) {
    const nearby = await findNearbyWrites(action, root, context);
    add(own, [...nearby.deletions, ...action.writes]);
    add(routine, nearby.routine);
  }
  for (const name of own.keys()) routine.delete(name);
  return {
    actions,
    writes: inOrder([...own.values()]),
    routine: inOrder([...routine.values()]),
    endMs: largest(actions.map(({ endMs }) => endMs)),
  };
}

/**
 * S39: removes the keys from `source` that other clients may own, unless the operator names them.
 * Returns the writes that the undo leaves out, in order.
 */
export function leaveOutRoutine(
  { actions, writes, routine }: Awaited<ReturnType<typeof mistakeOf>>,
  source: UndoSource,
  { selector: { isNamed }, overwrite }: Pick<RestoreOptions, 'selector' | 'overwrite'>,
): readonly Write[] {
  const locks = actions
    .flatMap((action) => releasedLocks(action, source))
    .filter(({ key }) => !isNamed(key));
  for (const { key } of locks) source.values.delete(key);
  const recreated = recreatedKeys(writes, routine);
  for (const [key, revision] of recreated) {
    const isDuringAction = revision < spanOf({ writes }).last;
    if (isDuringAction && !isNamed(key) && !overwrite) source.values.delete(key);
  }
  // A key is listed either in the plan or as left out.
  return inOrder(
    [...routine, ...locks].filter(({ key }) => !(recreated.has(key) && source.values.has(key))),
  );
}

function inOrder(writes: readonly Write[]): readonly Write[] {
  return writes.toSorted((a, b) => a.revision - b.revision);
}

/**
 * S39: returns the deletions that may be the release of a lock, if the action has other writes too.
 * A restored lock would block its clients for as long as its former holder keeps the lease.
 */
function releasedLocks(
  { source, writes }: Action,
  { values, outcomes }: UndoSource,
): readonly Write[] {
  if (source.kind !== 'prefix') return [];
  const locks = writes.filter(
    ({ key, kind, revision }, index) =>
      kind === 'delete' &&
      writes[index - 1]?.revision !== revision &&
      writes[index + 1]?.revision !== revision &&
      values.get(key)?.leaseId !== undefined &&
      outcomes.get(key)?.digest === null,
  );
  return locks.length < writes.length ? locks : [];
}

/**
 * Returns the keys that an action deleted and a routine write created again, with its revision.
 * S39: that write may be of the key's own client, so it does not become a part of the action.
 */
function recreatedKeys(
  own: readonly Write[],
  routine: readonly Write[],
): ReadonlyMap<string, number> {
  const lasts = new Map(own.map((write) => [write.key, write]));
  const creations = routine.filter(({ key, kind, revision }) => {
    const last = lasts.get(key);
    return kind === 'create' && last?.kind === 'delete' && last.revision < revision;
  });
  return new Map(creations.toReversed().map(({ key, revision }) => [key, revision]));
}

/** Takes writes, the nearest first, until they pause or another action has one. */
function untilPause(writes: readonly TimedWrite[], fromMs: number): readonly TimedWrite[] {
  const end = writes.findIndex(
    ({ role, atMs }, index) =>
      role.is === 'step' ||
      Math.abs(atMs - (writes[index - 1]?.atMs ?? fromMs)) > maxPauseMs.prefix,
  );
  return end < 0 ? writes : writes.slice(0, end);
}

/** S39: without its deletion, a key that was replaced would count as created, and be deleted. */
function deletionsBefore(own: readonly Write[], nearby: readonly TimedWrite[]): Set<Write> {
  const firsts = new Map(own.toReversed().map((write) => [write.key, write]));
  const deletions = new Map<string, Write>();
  for (const { write } of nearby) {
    const next = firsts.get(write.key);
    if (next?.kind === 'create' && write.kind === 'delete' && write.revision < next.revision)
      deletions.set(write.key, write);
  }
  return new Set(deletions.values());
}
