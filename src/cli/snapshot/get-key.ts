import { isUtf8 } from 'node:buffer';
import { writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { History } from '../../../machines/backup/histories.ts';
import type { Gap } from '../../../machines/backup/planner/changes.ts';
import { revisions } from '../../../machines/backup/planner/refusals.ts';
import type { PointInTime } from '../../../machines/backup/point-in-time.ts';
import { isReserved } from '../../backup/restore-keys/selector.ts';
import { changesSince } from '../../backup/snapshots/changes-since.ts';
import { runWithPlan } from '../../backup/snapshots/follow-plan.ts';
import type { KeySelection } from '../../backup/snapshots/key-selection.ts';
import { withSnapshotFile } from '../../backup/snapshots/keys-at.ts';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import { sanitize } from '../../errors/sanitize.ts';
import { readKeyAt } from '../../etcd/data-dir/database-keys.ts';
import type { Invocation } from '../command.ts';
import { withOwnEtcd } from '../etcd/own-cluster.ts';
import { formatSize } from '../output/amounts.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import { type BackupHistory, queryFor, withBackupHistory } from './backup-history.ts';
import { toPointInTime } from './point-in-time.ts';
import type { GivenTime } from './point-in-time-flags.ts';
import { valueToPut } from './put-object.ts';
import { readYamlFlags } from './read-yaml-flags.ts';
import { printWarnings } from './session.ts';

/** Recovers one key from the backup store. Contacts the cluster only to write it, with `--put`. */
export async function run(invocation: Invocation): Promise<number> {
  const name = invocation.argument ?? '';
  const given = commandFlag('at', invocation) as
    | GivenTime
    | { readonly revision: number }
    | undefined;
  const output = commandFlag('output', invocation) as string | undefined;
  const yaml = readYamlFlags(invocation, 'put');
  return withBackupHistory(invocation, async (session) => {
    const at = given === undefined ? null : toPointInTime(given);
    const key = Buffer.from(name);
    const found = await (at === null
      ? lastValue(key, { ...session, invocation })
      : valueAt(key, at, { ...session, invocation }));
    if (found === null) throw keyNotFoundError(name, at);
    const value = isOn('put', invocation)
      ? await valueToPut(name, found, { ...session, invocation })
      : found;
    const text = yaml && (await (await import('./render-yaml.ts')).renderYaml(name, value, yaml));
    const { terminal } = invocation;
    if (output !== undefined) {
      const path = resolve(session.environment.cwd, output);
      const content = text === null ? value : Buffer.from(text);
      await writeValue(path, content);
      terminal.err(
        `Wrote the value of ${sanitize(name)} to ${path} (${formatSize(content.length)}).\n`,
      );
    } else if (!isOn('put', invocation)) terminal.out(text ?? `${valueAsText(name, value)}\n`);
    if (isOn('put', invocation)) await restoreKey(name, value, { ...session, invocation });
    return 0;
  });
}

type KeyQueryContext = BackupHistory & { readonly invocation: Invocation };

function singleKeySelection(key: Buffer): KeySelection {
  return { names: [key.toString()], prefixes: [], component: null };
}

/** Returns the value at a point; null if the key did not exist then. */
function valueAt(
  key: Buffer,
  at: PointInTime & { from?: string },
  backupHistory: KeyQueryContext,
): Promise<Buffer | null> {
  return runWithPlan(backupHistory.backup, queryFor(at, backupHistory, '--at'), async (plan) => {
    printWarnings(plan.warnings, backupHistory.invocation);
    let value: Buffer | null | undefined;
    const changes = backupHistory.backup.selectedChanges(plan.ranges, singleKeySelection(key), {
      isLastOnly: true,
    });
    for await (const { events } of changes) {
      for (const event of events) {
        value = event.kind === 'put' ? Buffer.from(event.value) : null;
      }
    }
    if (value !== undefined) return value;
    return withSnapshotFile(plan, backupHistory, (file, revision) =>
      readKeyAt(file, { key, revision }),
    );
  });
}

/** Returns the key's last value, even if it is from before the cluster's last restore. */
async function lastValue(key: Buffer, backupHistory: KeyQueryContext): Promise<Buffer | null> {
  let gap: Gap | undefined;
  for (const [historyIndex, history] of backupHistory.lived.entries()) {
    const from = history.snapshots[0]?.id ?? '';
    let value = await valueAt(
      key,
      historyIndex === 0 ? { kind: 'latest' } : { kind: 'latest', from },
      backupHistory,
    );
    if (value === null) {
      const { deletion, laterGap } = await lastDeletionOf(key, history, backupHistory);
      gap ??= laterGap;
      if (deletion === null) continue;
      value = await valueAt(key, { kind: 'revision', revision: deletion - 1, from }, backupHistory);
    }
    const { invocation } = backupHistory;
    if (gap !== undefined) {
      const gapMessage =
        'The key may have had a later value: the change log lacks ' +
        `${revisions(gap.from, gap.to)}.`;
      const remedy = 'Choose a point in time with --at.';
      if (isOn('put', invocation))
        throw new E2dError(gapMessage, { code: 'E2D_CHAIN_BROKEN', remedy });
      printWarnings([gapMessage], invocation);
    }
    const note =
      `This value is from lineage ${history.lineage}, before the cluster was restored or ` +
      'rolled back.\n';
    if (historyIndex > 0) invocation.terminal.err(note);
    return value;
  }
  return null;
}

async function lastDeletionOf(key: Buffer, history: History, backupHistory: BackupHistory) {
  let deletion: number | null = null;
  let laterGap: Gap | undefined;
  for await (const step of changesSince({ kind: 'revision', revision: 0 }, history, backupHistory, {
    selection: singleKeySelection(key),
    isDeletionsOnly: true,
  })) {
    if (step.kind === 'gap') laterGap = step;
    else if (step.change.events.some((one) => one.kind === 'delete')) {
      [deletion, laterGap] = [step.change.revision, undefined];
    }
  }
  return { deletion, laterGap };
}

/** Never overwrites an existing file. */
async function writeValue(path: string, value: Buffer): Promise<void> {
  await writeFile(path, value, { mode: 0o600, flag: 'wx' }).catch((cause: unknown) => {
    throw new E2dError(`Cannot write ${path}: ${textOf(cause)}.`, {
      code: 'E2D_OUTPUT_FILE',
      remedy: 'Use a new file name in an existing directory.',
      cause,
    });
  });
}

function valueAsText(name: string, value: Buffer): string {
  if (isUtf8(value)) return value.toString();
  throw new E2dError(`The value of ${sanitize(name)} is binary and cannot be printed.`, {
    code: 'E2D_OUTPUT_FILE',
    remedy:
      'Save it with --output FILE, or write it to the cluster with --put. For a Kubernetes ' +
      'object, pass --yaml.',
  });
}

/** Writes the key only if it does not exist, so that a newer write is not overwritten. */
async function restoreKey(
  name: string,
  value: Buffer,
  { invocation, ...session }: KeyQueryContext,
) {
  if (isReserved(name)) {
    const warning = `${sanitize(name)} is one of e2d's own keys. e2d may act on it, change it or delete it.`;
    printWarnings([warning], invocation);
  }
  const { succeeded, revision } = await withOwnEtcd(invocation, session, (etcd) =>
    etcd.transact(
      {
        conditions: [{ key: name, createRevision: '0' }],
        success: [{ kind: 'put', key: name, value }],
      },
      { signal: session.signal },
    ),
  );
  if (!succeeded) {
    throw new E2dError(
      `The key ${sanitize(name)} already exists in the cluster, so nothing was written.`,
      {
        code: 'E2D_KEY_EXISTS',
        remedy:
          'Delete the key first, or save the value with --output FILE and write it with etcdctl.',
      },
    );
  }
  invocation.terminal.err(`Restored the key ${sanitize(name)}. Its new revision is ${revision}.\n`);
}

function keyNotFoundError(name: string, at: PointInTime | null): E2dError {
  const when =
    at === null ? 'in the newest snapshot or in the change log' : 'at that point in time';
  const log =
    'Run "e2d snapshot log" to see when the key existed, and pass that time or revision to --at.';
  const hint =
    at?.kind === 'revision'
      ? `If revision ${at.revision} deleted the key, use --at ${at.revision - 1}.`
      : 'The backup can be a few seconds behind the cluster.';
  return new E2dError(`The key ${sanitize(name)} was not found ${when}.`, {
    code: 'E2D_KEY_UNKNOWN',
    remedy: at?.kind === 'time' ? log : `${hint} ${log}`,
  });
}
