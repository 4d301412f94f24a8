import type { History } from '../../../machines/backup/graph/histories.ts';
import { gapAfter, lastRevisionOf } from '../../../machines/backup/graph/timeline.ts';
import type { Gap } from '../../../machines/backup/planner/changes.ts';
import { revisions } from '../../../machines/backup/planner/refusals.ts';
import type { PointInTime } from '../../../machines/backup/point-in-time.ts';
import { quotedCommand } from '../../../machines/suggested-command.ts';
import { readKeyAt } from '../../adapters/etcd/data-dir/database-keys.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { runWithPlan } from '../backup/change-log/follow-plan.ts';
import { changesSince } from '../backup/key-history/changes-since.ts';
import { keyNamed, printableKey } from '../backup/key-history/key-names.ts';
import type { KeySelection } from '../backup/key-history/key-selection.ts';
import { withSnapshotFile } from '../backup/key-history/keys-at.ts';
import { refuseIfCloned } from './gap-deletion.ts';
import { type KeyContext, pointName, readOnlyQuery } from './request.ts';

export interface KeyRequest {
  readonly name: string;
  /** Null means the key's last value, even if it is from before the cluster's last restore. */
  readonly at: (PointInTime & { readonly from?: string }) | null;
  /** Refuses a last value that a gap in the change log may have replaced, instead of warning. */
  readonly mustBeExact?: boolean;
}

/** Reads one key from the backup. Throws `E2D_KEY_UNKNOWN` if it did not exist. */
export async function readKey(request: KeyRequest, context: KeyContext): Promise<Buffer> {
  const { name, at } = request;
  const value = await (at === null ? lastValue(request, context) : valueAt(name, at, context));
  if (value === null) throw keyNotFoundError(request);
  return value;
}

function selectionOf(name: string): KeySelection {
  return { names: [name], prefixes: [], component: null };
}

function valueAt(
  name: string,
  at: PointInTime & { from?: string },
  context: KeyContext,
): Promise<Buffer | null> {
  return runWithPlan(context.backup, readOnlyQuery(at, context), async (plan) => {
    for (const warning of plan.warnings) context.warn(warning);
    let value: Buffer | null | undefined;
    const hints = { isLastOnly: true };
    for await (const change of context.backup.selectedChanges(
      plan.ranges,
      selectionOf(name),
      hints,
    )) {
      for (const event of change.events) {
        value = event.kind === 'put' ? Buffer.from(event.value) : null;
      }
    }
    if (value !== undefined) return value;
    return withSnapshotFile(plan, context, (file, revision) =>
      readKeyAt(file, { key: Buffer.from(keyNamed(name), 'latin1'), revision }),
    );
  });
}

/** Each probe downloads a snapshot. Without a limit, a mistyped key would download them all. */
const maxProbes = 4;

async function lastValue({ name, mustBeExact }: KeyRequest, context: KeyContext) {
  const { lived, backup } = context;
  let laterGap: string | undefined;
  for (const history of lived) {
    const [entry] = history.snapshots;
    if (entry === undefined) continue;
    const isLatest = history === lived[0];
    const found = await lastValueIn(history, name, context);
    const between = gapAfter(history, backup.contents.logs);
    if (between?.event === 'gap' && between.hides !== 'none') {
      const { before, after, hides } = between;
      laterGap =
        hides === 'writes'
          ? revisions(before.revision + 1, after.revision)
          : `any writes after revision ${before.revision}, until the cluster was restored or replaced`;
    }
    if (found.gap !== undefined) laterGap = revisions(found.gap.from, found.gap.to);
    if (found.value === null) continue;
    refuseIfCloned(history, context);
    if (laterGap !== undefined) {
      const message = `The key may have had a later value: the change log lacks ${laterGap}.`;
      const point = pointName({ entry, revision: found.revision }, context);
      const remedy = `To use its last known value, pass --at ${point}.`;
      if (mustBeExact) throw new E2dError(message, { code: 'E2D_CHAIN_BROKEN', remedy });
      context.warn(message);
    }
    if (!isLatest && between?.hides === 'restore') {
      const when = 'before the cluster was restored or reverted';
      context.inform(`This value is from lineage ${history.lineage}, ${when}.`);
    }
    return found.value;
  }
  return null;
}

/** Returns a key's last value in a history, if any, and the last gap that may hide a later one. */
async function lastValueIn(history: History, name: string, context: KeyContext) {
  const from = history.snapshots[0]?.id ?? '';
  const isLatest = history === context.lived[0];
  const end = { kind: 'latest', ...(!isLatest && { from }) } as const;
  // The caller says what follows the end of an earlier history.
  const value = await valueAt(name, end, isLatest ? context : { ...context, warn: () => {} });
  if (value !== null) {
    const revision = lastRevisionOf(history, context.backup.contents.logs) ?? 0;
    return { value, revision, gap: undefined };
  }
  const { deletion, laterGaps } = await lastDeletionOf(name, history, context);
  const gap = laterGaps.at(-1);
  // S26: the key may have been written after that deletion, and deleted again in a gap.
  const probes = laterGaps
    .toReversed()
    .flatMap((laterGap) => [
      ...history.snapshots
        .map(({ record }) => record.revision)
        .filter((revision) => laterGap.from <= revision && revision < laterGap.to),
      laterGap.from - 1,
    ]);
  for (const revision of [...probes.slice(0, maxProbes), ...(deletion ? [deletion - 1] : [])]) {
    const earlier = await valueAt(name, { kind: 'revision', revision, from }, context);
    if (earlier !== null) return { value: earlier, revision, gap };
  }
  return { value: null, revision: 0, gap };
}

async function lastDeletionOf(name: string, history: History, context: KeyContext) {
  let deletion: number | null = null;
  let laterGaps: Gap[] = [];
  for await (const step of changesSince({ kind: 'revision', revision: 0 }, history, context, {
    selection: selectionOf(name),
    isDeletionsOnly: true,
  })) {
    if (step.kind === 'gap') laterGaps.push(step);
    else if (step.change.events.some((event) => event.kind === 'delete')) {
      [deletion, laterGaps] = [step.change.revision, []];
    }
  }
  return { deletion, laterGaps };
}

function keyNotFoundError({ name, at }: KeyRequest): E2dError {
  const when =
    at === null ? 'in the newest snapshot or in the change log' : 'at that point in time';
  const key = printableKey(keyNamed(name));
  const log =
    `Run ${quotedCommand('snapshot', 'log', '--since', '7d', '--key', key)} to see ` +
    'when the key existed, and pass that time or revision to --at.';
  const hint =
    at?.kind === 'revision'
      ? `If revision ${at.revision} deleted the key, use --at ${at.from ? `${at.from}@` : ''}${at.revision - 1}.`
      : at?.kind === 'time'
        ? 'If the key was deleted at that time, use the revision before its deletion.'
        : 'The backup can be a few seconds behind the cluster.';
  return new E2dError(`The key ${sanitize(name)} was not found ${when}.`, {
    code: 'E2D_KEY_UNKNOWN',
    remedy: `${hint} ${log}`,
  });
}
