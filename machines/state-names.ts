import type { StateValue } from 'xstate';
import { type ChartName, charts } from './index.ts';
import { currentId, currentValue, releasedId, releasedValue } from './renamed-states.ts';
import { leavesOf, statePath } from './state-path.ts';

/**
 * Programs read the state in `status --json`, in the `e2d_state` metric and in event logs, so its
 * names never change. This table maps each public name to the state of a child chart, together
 * with everything inside it. The supervisor's states have their own names. Both columns use the
 * released keys, which `renamed-states.ts` maps to those in the charts.
 */
const stateNames: readonly (readonly [publicName: string, state: string])[] = [
  ['active.registeringAddress', 'register-address.active'],
  ['active.joining', 'join.active'],
  ['active.replacingSelf', 'remove-dead-then-rejoin.active'],
  ['active.bootstrappingNew', 'bootstrap-new.active'],
  ['active.restoringFromSnapshot', 'restore-from-snapshot.active'],
  ['active.restartingExisting', 'restart-existing.active'],
  ['active.makingRoom', 'clear-data.active'],
  ['active.takingBack', 'undo-restore.active'],
  ['active.running.etcd', 'member.active.etcd'],
  ['active.running.quorum', 'member.active.quorum'],
  ['active.running.standing', 'member.active.standing'],
  ['active.running.membership', 'membership.active'],
  ['active.running.backup', 'backup.active.snapshots'],
  ['active.running.proof', 'backup.active.restoreTests'],
  // Two charts share this name. The second one is shown unless it is in the state below.
  ['active.running.certificates', 'certificates.active'],
  ['active.running.certificates', 'rolling-restart.active'],
  ['active.running.orders', 'restore-requests.active'],
  ['active.running.pulse', 'member.active.pulse'],
  ['active.running.space', 'defrag.active'],
  ['active.running.succession', 'member.active.succession'],
  ['active.running.tlsMigration', 'tls-migration.active'],
  ['active.running.endpoints', 'k8s-endpoints.active'],
  ['active.running.changes', 'backup.active.changeLog'],
  ['active.running.aliveRecords', 'backup.active.aliveRecords'],
  ['active.running.controlStore', 'control-store.active'],
  ['stopping', 'shutdown.active'],
  // These replace the supervisor's `outOfService`.
  ['backupOnly', 'backup-only.active'],
  ['backupOnly.connected.snapshots', 'backup.active.snapshots'],
  ['backupOnly.connected.restoreTests', 'backup.active.restoreTests'],
  ['backupOnly.connected.changes', 'backup.active.changeLog'],
  ['backupOnly.connected.aliveRecords', 'backup.active.aliveRecords'],
];

/**
 * These run alongside the states above. The public state has no place for them, so they
 * go by their own ids.
 */
const unreportedStates = [
  'backup.duringOperation',
  'backup.active.writer.writing',
  'auto-scaling.active',
  'installed-etcd.active',
];

const isUnreported = (id: string): boolean => unreportedStates.some((state) => isWithin(id, state));

/** Public names that only earlier releases report, each with the name of its successor. */
export const retiredNames: ReadonlyMap<string, string> = new Map([
  ['active.running.etcd.takenBack', 'active.running.etcd.takingBack'],
  ['active.running.etcd.wedged', 'active.running.etcd.obstructed'],
]);

const sharedIdleState = 'watching';

const rows = stateNames.map(([publicName, state]) => {
  const [chart, ...inChart] = state.split('.') as [ChartName, ...string[]];
  return { publicName, state, chart, inChart, inPublic: publicName.split('.') };
});

/** A step changes the state of few charts, so the others keep their value. */
const releasedValues = new WeakMap<object, StateValue>();

function cachedReleasedValue(chart: ChartName, value: StateValue): StateValue {
  if (typeof value === 'string') return releasedValue(chart, value);
  const released = releasedValues.get(value) ?? releasedValue(chart, value);
  releasedValues.set(value, released);
  return released;
}

/** Combines the states of all charts into the public state. */
export function publicState(stateOf: (chart: ChartName) => StateValue): StateValue {
  const releasedStateOf = (chart: ChartName) => cachedReleasedValue(chart, stateOf(chart));
  const isBackupOnly = stateOf('backup-only') !== 'inactive';
  return rows.reduce((whole, { chart, inChart, inPublic }) => {
    if (isBackupOnly !== (inPublic[0] === 'backupOnly')) return whole;
    const part = valueAt(releasedStateOf(chart), inChart);
    const isShadowed = part === sharedIdleState && valueAt(whole, inPublic) !== undefined;
    return part === undefined || isShadowed ? whole : withValueAt(whole, inPublic, part);
  }, releasedStateOf('node'));
}

/** Returns the ids of the innermost active states that the public state leaves out. */
export function unreportedLeaves(stateOf: (chart: ChartName) => StateValue): readonly string[] {
  return unreportedStates.flatMap((state) => {
    const [chart] = state.split('.') as [ChartName];
    return leavesOf(`${chart}.${statePath(stateOf(chart))}`).filter((id) => isWithin(id, state));
  });
}

/** Returns the state that one chart is in when the node has this public state. */
export function chartState(chart: ChartName, value: StateValue): StateValue {
  if (chart === 'node') return supervisorState(currentValue(chart, value), charts.node.root);
  const released = rows
    .filter((row) => row.chart === chart)
    .reduce<StateValue>((whole, { publicName, state, inChart, inPublic }) => {
      const part = valueAt(value, inPublic);
      if (part === undefined) return whole;
      const others = rows.filter((row) => row.publicName === publicName && row.state !== state);
      const belongsToOtherChart = others.some((row) => exists(currentId(`${row.state}.${part}`)));
      return withValueAt(whole, inChart, belongsToOtherChart ? sharedIdleState : part);
    }, 'inactive');
  return currentValue(chart, released);
}

/** Returns the public name of a state, such as `active.joining.refused`, or null for none. */
export function publicNameOf(stateId: string): string | null {
  const id = releasedId(stateId);
  if (id.startsWith('node.')) return id.slice('node.'.length);
  if (isUnreported(id)) return id;
  const row = rows.find(({ state }) => isWithin(id, state));
  return row === undefined ? null : row.publicName + id.slice(row.state.length);
}

/** Returns the ids of the states that have this public name, the supervisor's first. */
export function statesNamed(requestedName: string): readonly string[] {
  const name = retiredNames.get(requestedName) ?? requestedName;
  if (isUnreported(name)) return [name].filter(exists);
  const childStates = rows
    .filter(({ publicName }) => isWithin(name, publicName))
    .map(({ publicName, state }) => state + name.slice(publicName.length));
  return [`node.${name}`, ...childStates].map(currentId).filter(exists);
}

/** Returns the states that are active whenever this public name is, parents first. */
export function statesImpliedBy(name: string): readonly string[] {
  return [...new Set(statesNamed(name).flatMap(withParents))];
}

/** Returns the ids of the active states of all charts, for a public state as event logs have it. */
export function statesActiveIn(path: string): ReadonlySet<string> {
  return new Set(leavesOf(path).flatMap(withParents).flatMap(statesImpliedBy));
}

function withParents(path: string): readonly string[] {
  return path.split('.').map((_, index, keys) => keys.slice(0, index + 1).join('.'));
}

function isWithin(path: string, parent: string): boolean {
  return path === parent || path.startsWith(`${parent}.`);
}

function exists(stateId: string): boolean {
  const [chart, ...keys] = stateId.split('.') as [ChartName, ...string[]];
  let state: State | undefined = charts[chart].root;
  for (const key of keys)
    state = state && Object.hasOwn(state.states, key) ? state.states[key] : undefined;
  return state !== undefined;
}

interface State {
  readonly states: Readonly<Record<string, State>>;
}

/** Cuts a public state off where a child chart takes over. */
function supervisorState(value: StateValue, state: State): StateValue {
  if (typeof value === 'string') return value;
  const [key = '', inner = ''] = Object.entries(value)[0] ?? [];
  const child = state.states[key];
  const isLeaf = child === undefined || Object.keys(child.states).length === 0;
  return isLeaf ? key : { [key]: supervisorState(inner, child) };
}

function valueAt(value: StateValue, path: readonly string[]): StateValue | undefined {
  let inner: StateValue | undefined = value;
  for (const key of path) inner = typeof inner === 'object' ? inner[key] : undefined;
  return inner;
}

function withValueAt(value: StateValue, path: readonly string[], part: StateValue): StateValue {
  const [key, ...rest] = path;
  if (key === undefined) return part;
  const siblings = typeof value === 'string' ? {} : value;
  return { ...siblings, [key]: withValueAt(siblings[key] ?? {}, rest, part) };
}
