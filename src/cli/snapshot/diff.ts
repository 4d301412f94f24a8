import type { StoredEvent } from '../../../machines/backup/change-log-segments.ts';
import { hasSnapshot } from '../../../machines/backup/graph/timeline.ts';
import type { RestorePlan, RestoreRequest } from '../../../machines/backup/planner/types.ts';
import type { PointInTime } from '../../../machines/backup/point-in-time.ts';
import { takenAtMs } from '../../../machines/backup/snapshot-order.ts';
import { requirePlan } from '../../cluster/backup/change-log/follow-plan.ts';
import { branchesSince, changesSince } from '../../cluster/backup/key-history/changes-since.ts';
import { printableKey } from '../../cluster/backup/key-history/key-names.ts';
import { type KeySelection, latin1Of } from '../../cluster/backup/key-history/key-selection.ts';
import { keysAt } from '../../cluster/backup/key-history/keys-at.ts';
import { valuesAt } from '../../cluster/backup/key-history/values-at.ts';
import { nameOfValues, pointName, readOnlyQuery } from '../../cluster/restore-keys/request.ts';
import type { Invocation } from '../command.ts';
import { isOn, usageError } from '../own-flags.ts';
import { type BackupHistory, withBackupHistory } from './backup-history.ts';
import { toRestorePoint } from './point-in-time.ts';
import { restorePoint } from './point-in-time-flags.ts';
import { readFilter, readListedKeys } from './read-selector.ts';
import { readYamlFlags } from './read-yaml-flags.ts';
import type { YamlOptions } from './render-yaml.ts';
import { printWarnings } from './session.ts';

/** Whether a key existed at the first point in time, and at the second. */
interface KeyPresence {
  readonly was: boolean;
  readonly is: boolean;
}

type KeyPresences = ReadonlyMap<string, KeyPresence>;

interface Point {
  /** The index of its history in `BackupHistory.lived`, where the latest comes first; or -1. */
  readonly place: number;
  readonly revision: number;
  readonly plan: RestorePlan;
}

/** Shows which keys differ between two points in time, using only the backup store. */
export async function run(invocation: Invocation): Promise<number> {
  const yaml = readYamlFlags(invocation, 'json');
  const { selection, matches } = readFilter(invocation, await readListedKeys(invocation));
  return withBackupHistory(invocation, async (backupHistory) => {
    const points: Point[] = [];
    for (const text of invocation.args) {
      points.push(await pointAt(pointArgument(text, backupHistory, invocation), backupHistory));
    }
    printWarnings([...new Set(points.flatMap(({ plan }) => plan.warnings))], invocation);
    const [from, to] = points.toSorted(byTimeline) as [Point, Point];
    const { terminal } = invocation;
    if (from !== points[0])
      terminal.err('The later point was given first, so they were swapped.\n');
    const presences =
      (await changedBetween(from, to, selection, backupHistory)) ??
      (await compareAllKeys(from, to, backupHistory));
    const changed = [...presences].filter(([key, { was, is }]) => (was || is) && matches(key));
    const rows = changed.map(([key, presence]) => ({
      key: Buffer.from(key, 'latin1'),
      ...presence,
    }));
    rows.sort((a, b) => Buffer.compare(a.key, b.key));
    if (isOn('json', invocation)) {
      const keys = rows.map(({ key, ...presence }) => ({
        key: key.toString('base64'),
        ...presence,
      }));
      terminal.out(`${JSON.stringify({ keys }, null, 2)}\n`);
      return 0;
    }
    const [first, last] = [from, to].map((point) => nameOfValues(point, backupHistory));
    terminal.err(
      rows.length === 0
        ? `No keys differ between revisions ${first} and ${last}.\n`
        : `Changes from revision ${first} to revision ${last} (+ created, - deleted, ~ changed):\n`,
    );
    const comparison = { from, to, selection, presences: new Map(changed) };
    const objectDiffOf = yaml && (await readObjectDiffs(comparison, yaml, backupHistory));
    for (const { key, ...presence } of rows) {
      terminal.out(`${signOf(presence)} ${printableKey(latin1Of(key))}\n`);
      for (const line of (await objectDiffOf?.(latin1Of(key))) ?? []) terminal.out(`    ${line}\n`);
    }
    return 0;
  });
}

interface Comparison {
  readonly from: Point;
  readonly to: Point;
  readonly selection: KeySelection;
  readonly presences: KeyPresences;
}

/** Reads the values that differ, and returns a function that renders the diff of one key. */
async function readObjectDiffs(
  { from, to, selection, presences }: Comparison,
  options: YamlOptions,
  backupHistory: BackupHistory,
): Promise<(key: string) => Promise<readonly string[]>> {
  const { renderYamlDiff } = await import('./render-yaml.ts');
  const read = ({ plan }: Point, side: keyof KeyPresence) => {
    const keys = [...presences].flatMap(([key, presence]) => (presence[side] ? [key] : []));
    return valuesAt(plan, { keys, selection }, backupHistory);
  };
  const [before, after] = [await read(from, 'was'), await read(to, 'is')];
  return (key) => renderYamlDiff({ before: before.get(key), after: after.get(key) }, options);
}

function pointArgument(
  text: string,
  { backup }: BackupHistory,
  invocation: Invocation,
): RestoreRequest {
  const given = restorePoint.parse(text);
  if (given !== undefined) return toRestorePoint(given, backup.listing.entries);
  throw usageError(`${JSON.stringify(text)} must be ${restorePoint.allowed}.`, invocation);
}

async function pointAt(at: RestoreRequest, backupHistory: BackupHistory): Promise<Point> {
  const plan = await requirePlan(backupHistory.backup, {
    ...readOnlyQuery(at, backupHistory),
    optionFor: (point) => `revision ${pointName(point, backupHistory)}`,
  });
  const place = backupHistory.lived.findIndex((history) => hasSnapshot(history, plan.entry));
  return { place, revision: plan.revision ?? 0, plan };
}

/** Orders two points. A point of a second writer has no place in the timeline. */
function byTimeline(a: Point, b: Point): number {
  if (a.place >= 0 && b.place >= 0) return b.place - a.place || a.revision - b.revision;
  return a.revision - b.revision || takenAtMs(a.plan.entry) - takenAtMs(b.plan.entry);
}

/** Uses only the change log. Returns null if it does not connect the two points. */
async function changedBetween(
  from: Point,
  to: Point,
  selection: KeySelection,
  backupHistory: BackupHistory,
): Promise<KeyPresences | null> {
  const history = backupHistory.lived[from.place];
  if (history === undefined || from.place !== to.place) return null;
  const presences = new Map<string, KeyPresence>();
  const since: PointInTime = { kind: 'revision', revision: from.revision };
  const branches = await branchesSince(since, history, backupHistory);
  if (branches.length > 1 || to.plan.isDoubtful) return null;
  if (from.revision === to.revision) return presences;
  const filter = { selection, until: to.revision };
  for await (const step of changesSince(since, history, backupHistory, filter)) {
    if (step.kind === 'gap') return null;
    for (const event of step.change.events) recordEvent(event, presences);
  }
  return presences;
}

/** A key's first change shows whether it existed before. */
function recordEvent(event: StoredEvent, presences: Map<string, KeyPresence>): void {
  const key = Buffer.from(event.key).toString('latin1');
  const was = presences.get(key)?.was ?? (event.kind === 'delete' || event.version > 1);
  presences.set(key, { was, is: event.kind === 'put' });
}

/** Compares all keys. This is needed across a rollback, which the change log does not span. */
async function compareAllKeys(
  from: Point,
  to: Point,
  backupHistory: BackupHistory,
): Promise<KeyPresences> {
  const [before, after] = [
    await keysAt(from.plan, backupHistory),
    await keysAt(to.plan, backupHistory),
  ];
  const differ = [...new Set([...before.keys(), ...after.keys()])].filter(
    (key) => before.get(key) !== after.get(key),
  );
  return new Map(differ.map((key) => [key, { was: before.has(key), is: after.has(key) }]));
}

function signOf({ was, is }: KeyPresence): string {
  if (was && is) return '~';
  return is ? '+' : '-';
}
