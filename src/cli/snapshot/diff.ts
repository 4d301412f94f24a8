import type { StoredEvent } from '../../../machines/backup/chain.ts';
import type { Moment } from '../../../machines/backup/moment.ts';
import type { RestorePlan } from '../../../machines/backup/planner/types.ts';
import { changesSince } from '../../backup/snapshots/changes-since.ts';
import { requirePlan } from '../../backup/snapshots/follow-plan.ts';
import { keysAt } from '../../backup/snapshots/keys-at.ts';
import { harmless } from '../../errors/shown.ts';
import type { Invocation } from '../command.ts';
import { isOn, usageError } from '../own-flags.ts';
import { moment } from './moment-flags.ts';
import { momentGiven } from './moment-of.ts';
import { type Past, queryFor, withBackupHistory } from './past.ts';

/** Whether a key existed at the first point in time, and at the second. */
interface Fate {
  readonly was: boolean;
  readonly is: boolean;
}

type Fates = ReadonlyMap<string, Fate>;

interface Point {
  /** The index of its history in `Past.lived`, where the latest comes first. */
  readonly place: number;
  readonly revision: number;
  readonly plan: RestorePlan;
}

/** Shows which keys differ between two points in time, using only the backup store. */
export async function run(invocation: Invocation): Promise<number> {
  return withBackupHistory(invocation, async (past) => {
    const points: Point[] = [];
    for (const text of invocation.args) {
      points.push(await pointAt(momentArgument(text, invocation), past));
    }
    points.sort((a, b) => b.place - a.place || a.revision - b.revision);
    const [from, to] = points as [Point, Point];
    const fates = (await changedBetween(from, to, past)) ?? (await comparedAt(from, to, past));
    const changed = [...fates].filter(([, { was, is }]) => was || is);
    const rows = changed.map(([key, fate]) => ({ key: Buffer.from(key, 'latin1'), ...fate }));
    rows.sort((a, b) => Buffer.compare(a.key, b.key));
    const { terminal } = invocation;
    if (isOn('json', invocation)) {
      const keys = rows.map(({ key, ...fate }) => ({ key: key.toString('base64'), ...fate }));
      terminal.out(`${JSON.stringify({ keys }, null, 2)}\n`);
      return 0;
    }
    if (rows.length === 0) {
      terminal.err(`No keys differ between revisions ${from.revision} and ${to.revision}.\n`);
    }
    for (const { key, ...fate } of rows) {
      terminal.out(`${signOf(fate)} ${harmless(key.toString())}\n`);
    }
    return 0;
  });
}

function momentArgument(text: string, invocation: Invocation): Moment {
  const given = moment.parse(text);
  if (given !== undefined) return momentGiven(given);
  throw usageError(`${JSON.stringify(text)} must be ${moment.allowed}.`, invocation);
}

async function pointAt(at: Moment, past: Past): Promise<Point> {
  const plan = await requirePlan(past.backup, queryFor(at, past, 'revision'));
  const place = past.lived.findIndex(({ snapshots }) =>
    snapshots.some(({ id }) => id === plan.entry.id),
  );
  return { place, revision: plan.revision ?? 0, plan };
}

/** Uses only the change log. Returns null if it does not connect the two points. */
async function changedBetween(from: Point, to: Point, past: Past): Promise<Fates | null> {
  const history = past.lived[from.place];
  if (history === undefined || from.place !== to.place) return null;
  const fates = new Map<string, Fate>();
  const since: Moment = { kind: 'revision', revision: from.revision };
  if (from.revision === to.revision) return fates;
  for await (const step of changesSince(since, history, past)) {
    if (step.kind === 'gap') return null;
    for (const event of step.change.events) note(event, fates);
    if (step.change.revision === to.revision) return fates;
  }
  return null;
}

/** A key's first change shows whether it existed before. */
function note(event: StoredEvent, fates: Map<string, Fate>): void {
  const key = Buffer.from(event.key).toString('latin1');
  const was = fates.get(key)?.was ?? (event.kind === 'delete' || event.version > 1);
  fates.set(key, { was, is: event.kind === 'put' });
}

/** Compares all keys. This is needed across a rollback, which the change log does not span. */
async function comparedAt(from: Point, to: Point, past: Past): Promise<Fates> {
  const [before, after] = [await keysAt(from.plan, past), await keysAt(to.plan, past)];
  const differ = [...new Set([...before.keys(), ...after.keys()])].filter(
    (key) => before.get(key) !== after.get(key),
  );
  return new Map(differ.map((key) => [key, { was: before.has(key), is: after.has(key) }]));
}

function signOf({ was, is }: Fate): string {
  if (was && is) return '~';
  return is ? '+' : '-';
}
