import { revisions } from '../../../../machines/backup/planner/refusals.ts';
import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import { parseObjectKey } from '../../../adapters/kubernetes/storage-key.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import type { SearchContext } from '../changes-after.ts';
import type { Selector } from '../selector.ts';
import { memoryMs, type Write } from './classify-writes.ts';
import { ActionGrouper, isDeletion, parseActionId, spanOf } from './group-actions.ts';
import { type ListedAction, withIds, withoutCleanedUp } from './inspect-actions.ts';
import { type Period, periodWrites } from './period-writes.ts';
import { afterRevision, type MissingRevisions, startAfter } from './timeline-changes.ts';

const restoreKeys = '"e2d snapshot restore-keys"';

export interface ActionList {
  /** The oldest comes first. */
  readonly actions: readonly ListedAction[];
  readonly gaps: readonly MissingRevisions[];
  /** Set if the period begins before the backup, or before the cluster's last restore. */
  readonly start: E2dEntry | undefined;
  /** The last write that was read. */
  readonly end: { readonly revision: number; readonly timeMs: number } | undefined;
}

/** Groups all keys, so that an action has the same ID with every selection. */
export async function listActions(
  period: Period,
  root: string,
  context: SearchContext,
): Promise<ActionList> {
  const grouper = new ActionGrouper(root);
  const gaps: MissingRevisions[] = [];
  let end: ActionList['end'];
  for await (const step of periodWrites(period, root, context)) {
    if (step.kind === 'gap') {
      gaps.push(step);
      grouper.interrupt();
      continue;
    }
    end = { revision: step.revision, timeMs: step.seen.toMs };
    for (const write of step.writes) grouper.add(write, step.seen);
  }
  const start = await startAfter(period.since, context);
  return { actions: withIds(grouper.finish()), gaps, start, end };
}

/** The exact writes to undo. */
export interface Mistake {
  /** In order, and never empty. */
  readonly writes: readonly Write[];
  readonly endMs: number;
}

/** Finds the writes that an ID stands for, and never any others. */
export async function findAction(
  id: string,
  root: string,
  context: SearchContext,
): Promise<ListedAction> {
  const { first = 1, last = 0 } = parseActionId(id) ?? {};
  const period = { since: afterRevision(first - 1), until: afterRevision(last) };
  const { actions } = await listActions(period, root, context);
  const found = actions.filter((one) => one.id === id);
  // The list has left out the Jobs that Kubernetes cleaned up, so the undo does too.
  const [action] = await withoutCleanedUp(found, root, context);
  if (action !== undefined) return action;
  throw new E2dError(
    `The backup has no action ${id}. The ID is mistyped, its changes have expired, or the ` +
      'cluster was restored since.',
    { code: 'E2D_ACTION_UNKNOWN' },
  );
}

/**
 * Returns the actions of which a period has only some selected writes. That includes one whose first
 * revision is the period's start, because an ID's numbers suggest a period that lacks that write.
 */
export async function findCutActions(
  { since }: Period,
  { writes, startMs, endMs }: Mistake & { readonly startMs: number },
  { root, matches }: Selector,
  context: SearchContext,
): Promise<readonly ListedAction[]> {
  const at = (timeMs: number) => ({ kind: 'time', timeMs }) as const;
  const around = { since: at(startMs - memoryMs), until: at(endMs + memoryMs) };
  const { first, last } = spanOf({ writes });
  const isInside = ({ revision }: Write) => first <= revision && revision <= last;
  return (await listActions(around, root, context)).actions.filter((action) => {
    const selected = action.writes.filter(({ key }) => matches(key));
    const isAtStart = since.kind === 'revision' && selected[0]?.revision === since.revision;
    return isAtStart || (selected.some(isInside) && !selected.every(isInside));
  });
}

export interface BackupEnd {
  /** The backup's last revision. Set only if the cluster has later changes. */
  readonly endsAt?: number;
}

/** S26: returns the selected writes of a period, or refuses if the backup may lack some. */
export async function findWrites(
  period: Period,
  selector: Selector,
  context: SearchContext & BackupEnd,
): Promise<Mistake & { readonly startMs: number }> {
  const start = await startAfter(period.since, context);
  if (start !== undefined) {
    const { takenAt, revision } = start.record;
    throw incompleteError(
      `the changes start at ${takenAt} (revision ${revision})`,
      `If the mistake came later, start the period at ${revision}. Otherwise use ${restoreKeys} with --at.`,
    );
  }
  const writes: Write[] = [];
  let [startMs, endMs] = [Infinity, 0];
  for await (const step of periodWrites(period, selector.root, context)) {
    if (step.kind === 'gap') {
      throw incompleteError(
        `the change log lacks ${revisions(step.from, step.to)}`,
        `If the mistake is in that gap, use ${restoreKeys} with --at ${step.from - 1}. Otherwise ` +
          'choose a period before or after the gap.',
      );
    }
    for (const { write, role } of step.writes) {
      const isOfController = role.is === 'routine' && parseObjectKey(write.key, selector.root);
      const counts = !isOfController || isDeletion(write) || selector.isExplicit(write.key);
      if (!counts || !selector.matches(write.key)) continue;
      if (period.since.kind === 'time' && step.seen.fromMs <= period.since.timeMs)
        throw incompleteError(
          `revision ${step.revision} may have been written before it began`,
          'Give its ends as revisions from "e2d snapshot log".',
        );
      writes.push(write);
      [startMs, endMs] = [Math.min(startMs, step.seen.toMs), step.seen.toMs];
    }
  }
  if (writes.length > 0) return { writes, startMs, endMs };
  const [{ endsAt }, { until }] = [context, period];
  if (endsAt !== undefined && (until.kind !== 'revision' || until.revision > endsAt)) {
    throw new E2dError(
      `The backup ends at revision ${endsAt}. Up to there, that period has no change to the selected keys.`,
      {
        code: 'E2D_ACTION_UNKNOWN',
        remedy:
          'If the backup has stopped, start it again. When it has caught up, repeat this command.',
      },
    );
  }
  throw new E2dError('The backup has no change to the selected keys in that period.', {
    code: 'E2D_ACTION_UNKNOWN',
  });
}

function incompleteError(reason: string, remedy: string): E2dError {
  return new E2dError(`Cannot undo that period: ${reason}.`, { code: 'E2D_CHAIN_BROKEN', remedy });
}
