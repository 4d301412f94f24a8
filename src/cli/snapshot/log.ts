import type { StoredRevision } from '../../../machines/backup/change-log-segments.ts';
import { type History, historyIndexAt } from '../../../machines/backup/graph/histories.ts';
import {
  gapAfter,
  hasSnapshot,
  maySpan,
  type TimelineGap,
} from '../../../machines/backup/graph/timeline.ts';
import { refusal, revisions } from '../../../machines/backup/planner/refusals.ts';
import type { RestorePoint } from '../../../machines/backup/planner/types.ts';
import { describePointInTime, type PointInTime } from '../../../machines/backup/point-in-time.ts';
import type { E2dEntry } from '../../../machines/backup/snapshot-order.ts';
import { isRoutineKey } from '../../adapters/kubernetes/undo-rules.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { quoteRejected } from '../../base/errors/redact-text.ts';
import { refusalToError } from '../../cluster/backup/change-log/follow-plan.ts';
import { nameOfPoint } from '../../cluster/backup/change-log/point-names.ts';
import {
  branchesSince,
  changesSince,
  firstHistorySince,
  type UnreadChanges,
} from '../../cluster/backup/key-history/changes-since.ts';
import { keyNamed } from '../../cluster/backup/key-history/key-names.ts';
import { type KeySelection, latin1Of } from '../../cluster/backup/key-history/key-selection.ts';
import { pointName } from '../../cluster/restore-keys/request.ts';
import { isReserved, type Selector } from '../../cluster/restore-keys/selector.ts';
import { isAfter } from '../../cluster/restore-keys/undo/period-writes.ts';
import type { Invocation } from '../command.ts';
import { commandLineWith } from '../output/command-line.ts';
import { commandFlag, isOn, usageError } from '../own-flags.ts';
import { type BackupHistory, withBackupHistory } from './backup-history.ts';
import { ChangeDiffs } from './change-diffs.ts';
import { mayNameObject, withObjectKeys } from './object-names.ts';
import { readUntil, wallTimeOf } from './point-in-time.ts';
import type { GivenPoint } from './point-in-time-flags.ts';
import { readFilter, readListedKeys } from './read-selector.ts';
import { readYamlFlags } from './read-yaml-flags.ts';
import { describeEvent, describeGap } from './render-changes.ts';

/** With `from`, the revision is in the history of that snapshot. */
type Start = PointInTime & { readonly from?: string };

/** Shows which keys changed when. Uses only the backup store, so the cluster may be gone. */
export async function run(typed: Invocation): Promise<number> {
  const { terminal } = typed;
  const yaml = readYamlFlags(typed, 'json');
  const listed = await readListedKeys(typed);
  const other = typed.args.find((argument) => !mayNameObject(argument));
  if (other !== undefined) {
    const problem = `${quoteRejected(other)} must have the form TYPE/NAME. Pass a key with --key.`;
    throw usageError(problem, typed);
  }
  const showsPuts = !isOn('deletions', typed);
  const since = readSince(typed);
  const until = readUntil(typed);
  const render = isOn('json', typed) ? asJson : asLines;
  return withBackupHistory(typed, async (backupHistory) => {
    const { invocation, problem } = await withObjectKeys(typed, backupHistory, {
      expectsObjects: true,
    });
    if (problem) throw problem;
    const selector = readLogFilter(invocation, [...invocation.args, ...listed]);
    const diffs =
      yaml && new ChangeDiffs({ ...yaml, selector, showsPuts }, backupHistory, terminal);
    // A progress line would mix with the changes, which are printed as they are read.
    backupHistory.backup.progress = undefined;
    const newest = backupHistory.lived[0]?.snapshots[0]?.record;
    if (since.kind === 'latest' && newest !== undefined) {
      terminal.err(
        `Changes since the newest snapshot (${newest.takenAt}, revision ${newest.revision}). ` +
          'Use --since to look further back.\n',
      );
    }
    let isEmpty = true;
    for await (const step of stepsSince(since, selector.selection, backupHistory, invocation)) {
      if (step.kind !== 'change') {
        diffs?.forget();
        if (step.kind === 'return') printRestore(step.gap, backupHistory, invocation);
        else if (step.kind === 'branch') printBranch(step.history, invocation);
        else terminal.err(`Warning: ${describeUnread(step)}\n`);
        continue;
      }
      if (isAfter(step.change, until)) {
        // The next branch of a fork starts earlier again.
        if (step.history.branch === undefined) break;
        continue;
      }
      const matching = step.change.events.filter(({ key }) => selector.matches(latin1Of(key)));
      const events = matching.filter(({ kind }) => showsPuts || kind === 'delete');
      if (diffs) await diffs.print({ ...step.change, events: matching }, step.history);
      else if (events.length > 0) terminal.out(render({ ...step.change, events }));
      isEmpty &&= events.length === 0;
    }
    if (isEmpty) {
      const when = since.kind === 'latest' ? 'the newest snapshot' : describePointInTime(since);
      terminal.err(
        `No matching changes in the backup since ${when}.\n` +
          'Only backed-up changes appear. To see where the backup ends, run "e2d snapshot list".\n',
      );
    }
    return 0;
  });
}

function readLogFilter(invocation: Invocation, names: readonly string[]): Selector {
  const selector = readFilter(invocation, names);
  if (!isOn('skip-routine', invocation)) return selector;
  const named = new Set(selector.selection.names.map(keyNamed));
  const isSkipped = (key: string) =>
    !named.has(key) && (isReserved(key) || isRoutineKey(key, selector.root));
  return { ...selector, matches: (key) => selector.matches(key) && !isSkipped(key) };
}

function describeUnread({ from, to, missingKeyId }: UnreadChanges): string {
  if (!missingKeyId) return `the change log lacks ${revisions(from, to)}.`;
  return (
    `changes up to revision ${to} may be missing, because they are encrypted with key ` +
    `${missingKeyId}. To include them, pass that key with --snapshot-decryption-key-file.`
  );
}

function printRestore(gap: TimelineGap, history: BackupHistory, invocation: Invocation): void {
  const { terminal } = invocation;
  const { before, after, hides } = gap;
  if (isOn('json', invocation)) terminal.out(restoreAsJson(after.entry));
  else if (gap.event !== 'gap') terminal.out(restoreAsLine(after.entry));
  else if (hides !== 'none') {
    terminal.out(`${describeGap(gap)}\n`);
    terminal.err(diffAdvice([before, after], history, invocation));
  }
}

function printBranch({ lineage, branch }: History, invocation: Invocation): void {
  const toldFrom = branch?.sharedUpTo ?? 0;
  const branchEnd = branch?.end ? nameOfPoint(branch.end) : null;
  const end = branchEnd === null ? 'cannot be restored' : `ends at ${branchEnd}`;
  const start = toldFrom > 0 ? `branches off after revision ${toldFrom} and ` : '';
  const line = isOn('json', invocation)
    ? JSON.stringify({ wentBackTo: null, lineage, toldFrom, branchEnd })
    : `The backup has forked. The following history ${start}${end}`;
  invocation.terminal.out(`${line}\n`);
}

function readSince(invocation: Invocation): Start {
  const given = commandFlag('since', invocation) as GivenPoint | undefined;
  if (given === undefined) return { kind: 'latest' };
  if ('revision' in given) return { kind: 'revision', ...given };
  return { kind: 'time', timeMs: wallTimeOf(given) };
}

/** A rollback can repeat a revision. The log then starts at its first use, and so hides nothing. */
async function startIndexOf(since: Start, { lived, backup }: BackupHistory): Promise<number> {
  if (since.kind !== 'revision') return firstHistorySince(since, { lived, backup });
  const { revision, from: id } = since;
  const index = lived.findLastIndex((history) =>
    id === undefined
      ? maySpan(history, revision, backup.contents.logs)
      : hasSnapshot(history, { id }),
  );
  if (index >= 0) return index;
  if (id === undefined) return historyIndexAt(since, lived);
  throw new E2dError(`Snapshot ${id} is not in the history of this cluster.`, {
    code: 'E2D_SNAPSHOT_UNKNOWN',
    remedy: `Check the ID. To read the history of another lineage, add --lineage ${id}.`,
  });
}

/** Yields the changes of each history since a point, and the restores or rollbacks between them. */
async function* stepsSince(
  since: Start,
  selection: KeySelection,
  backupHistory: BackupHistory,
  { terminal }: Invocation,
) {
  const earliest = backupHistory.lived.at(-1)?.snapshots.at(-1)?.record;
  if (earliest === undefined)
    throw refusalToError(refusal('noSnapshot', 'The backup store holds no snapshot taken by e2d.'));
  const historyIndex = await startIndexOf(since, backupHistory);
  if (historyIndex < 0) {
    terminal.err(
      `Warning: the backups start at ${earliest.takenAt} (revision ${earliest.revision}). ` +
        'Earlier changes are not available.\n',
    );
  }
  let after: PointInTime = since;
  for (const history of backupHistory.lived
    .slice(0, historyIndex < 0 ? undefined : historyIndex + 1)
    .reverse()) {
    for (const side of await branchesSince(after, history, backupHistory)) {
      if (side.branch !== undefined) yield { kind: 'branch', history: side } as const;
      for await (const step of changesSince(after, side, backupHistory, { selection }))
        yield { ...step, history: side };
    }
    const gap = gapAfter(history, backupHistory.backup.contents.logs);
    // After a rollback, lower revisions are later too.
    if (gap?.hides === 'restore' && since.kind === 'revision') after = { ...since, revision: 0 };
    if (gap !== null) yield { kind: 'return', gap } as const;
  }
}

/** The log cannot list the deletions in a gap, but a comparison of its ends shows them. */
function diffAdvice(ends: readonly RestorePoint[], history: BackupHistory, invocation: Invocation) {
  const command = { ...invocation.command, words: ['snapshot', 'diff'] };
  const args = ends.map((point) => pointName(point, history));
  const logFlags = ['since', 'until', 'deletions', 'skip-routine'];
  const keys = invocation.args.map((text) => ({ option: 'key', origin: '--key', text }));
  const flags = { ...invocation.flags, given: [...keys, ...invocation.flags.given] };
  const line = commandLineWith('', { command, flags, args }, logFlags);
  return `To see what changed in that gap, run: ${line.trimEnd()}\n`;
}

function asLines(change: StoredRevision): string {
  return change.events.map((event) => `${describeEvent(event, change)}\n`).join('');
}

/** Writes from before a lineage's first snapshot exist only in that snapshot, not in the log. */
function restoreAsLine({ record }: E2dEntry): string {
  const { takenAt, parent, lineage, revision } = record;
  const to = parent === null ? '' : ` to revision ${parent.revision}`;
  const event = `the cluster was recovered, restored or reverted${to}`;
  return `${takenAt}  ${event}; the log continues from revision ${revision} of lineage ${lineage}\n`;
}

function restoreAsJson({ record: { parent, lineage, revision } }: E2dEntry): string {
  return `${JSON.stringify({ wentBackTo: parent, lineage, toldFrom: revision })}\n`;
}

/** One line per revision. Keys can be arbitrary bytes, so they are in base64, as in etcd's JSON. */
function asJson({ revision, seen, events }: StoredRevision): string {
  const changes = events.map((event) => ({
    kind: event.kind,
    key: Buffer.from(event.key).toString('base64'),
    ...(event.kind === 'put' ? { bytes: event.value.length, version: event.version } : {}),
  }));
  return `${JSON.stringify({ revision, ...seen, changes })}\n`;
}
