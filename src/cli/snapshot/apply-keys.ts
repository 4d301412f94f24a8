import { isKubernetesKey } from '../../adapters/kubernetes/undo-rules.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { cancelSweeps, type Reread } from '../../cluster/restore-keys/cancel-sweeps.ts';
import { isRetained } from '../../cluster/restore-keys/check-volumes.ts';
import { patchOf } from '../../cluster/restore-keys/existing-objects.ts';
import {
  isStillSwept,
  isWritten,
  type KeyGroup,
  type KeyRow,
  needsPatch,
  type PlannedKey,
  type RefusalReason,
  type RestoreOptions,
} from '../../cluster/restore-keys/key-plan.ts';
import { liveRevision, refuseCreatedSince } from '../../cluster/restore-keys/live-changes.ts';
import { planKeys, refuseNewConflicts } from '../../cluster/restore-keys/plan-keys.ts';
import { putBack } from '../../cluster/restore-keys/put-back.ts';
import type { RestoreContext } from '../../cluster/restore-keys/request.ts';
import type { StoredValue } from '../../cluster/restore-keys/stored-values.ts';
import { ValueFile } from '../../cluster/restore-keys/value-file.ts';
import type { Invocation } from '../command.ts';
import { minimizeHeapGrowth } from '../heap-growth.ts';
import { countOf } from '../output/amounts.ts';
import { commandLineWith } from '../output/command-line.ts';
import { confirm } from '../output/confirm.ts';
import { StepProgress } from '../output/step-progress.ts';
import { isOn, isVerbose } from '../own-flags.ts';
import type { Session } from '../session.ts';
import type { BackupHistory } from './backup-history.ts';
import { isDisputed, refuseDifferingKeys } from './disputed-keys.ts';
import { withRestoreContext } from './key-session.ts';
import { renderJson, renderPreview, renderRefusals } from './render-keys.ts';

export interface KeyRun extends RestoreContext, Session {
  readonly invocation: Invocation;
  readonly progress: StepProgress;
}

/** What a command has selected for the planner, and how it presents that. */
export interface KeyTask {
  /** The word to confirm with. */
  readonly name: 'restore' | 'undo';
  readonly values: ReadonlyMap<string, StoredValue>;
  readonly options: Pick<
    RestoreOptions,
    'selector' | 'at' | 'outcomes' | 'deletesCreated' | 'chosenPoint' | 'showsSecrets'
  >;
  /** Leaves standard output to the patches, so that a shell can read it. */
  readonly printsOnlyPatches?: boolean;
  /** The first lines of the preview, and the same facts as JSON. */
  readonly heading: string;
  readonly fields: object;
  /** Rows for what was selected but not found. */
  readonly missing?: readonly KeyRow[];
  /** The arguments and flags that select the same values again, whatever happens meanwhile. */
  readonly pinned: { readonly args: readonly string[]; readonly flags: readonly string[] };
  /** Sees the plan before it is shown, and may throw. Returns more text for the preview. */
  review(keys: readonly PlannedKey[]): Promise<readonly string[]>;
  /** Reads the values again, if a running deletion can add to them. */
  readonly reread?: Reread;
  /** The start of the last sentence, such as `Restored 2 keys`. */
  summary(written: number): string;
  /** Returns what to print after the keys were written. */
  epilogue?(rows: readonly PlannedKey[]): string;
}

/** Runs `work` with the running cluster, a progress line, and a file for large values. */
export function withKeyRun(
  history: BackupHistory,
  invocation: Invocation,
  work: (run: KeyRun) => Promise<number>,
): Promise<number> {
  return withRestoreContext(history, invocation, (context) => {
    // The plan of a large restore stays in memory until the end.
    if (invocation.terminal.ownsProcess) minimizeHeapGrowth();
    const progress = new StepProgress(invocation.terminal);
    context.backup.progress = { show: progress.counter('revision'), end: () => progress.clear() };
    const onOwnLine = (print: (message: string) => void) => (message: string) => {
      progress.clear();
      print(message);
    };
    const [warn, inform] = [onOwnLine(context.warn), onOwnLine(context.inform)];
    const valueFile = new ValueFile();
    return work({ ...history, ...context, invocation, progress, warn, inform, valueFile }).finally(
      () => valueFile.close(),
    );
  });
}

/** Plans, shows the preview, asks, writes and reports. Returns the exit code. */
export async function applyKeys(task: KeyTask, context: KeyRun): Promise<number> {
  const { invocation, keys, signal, progress } = context;
  const { terminal } = invocation;
  const options = {
    ...task.options,
    overwrite: isOn('overwrite', invocation),
    includeExpired: isOn('include-expired', invocation),
    force: isOn('force', invocation),
    isDisputed: isDisputed(context),
  };
  if (options.isDisputed) await refuseDifferingKeys([...task.values.keys()], context);
  const [isDryRun, isJson] = [isOn('dry-run', invocation), isOn('json', invocation)];
  const asksAfter = isDryRun || isOn('yes', invocation) ? null : await liveRevision(context);
  let groups = await progress.during('Comparing', () =>
    planKeys(task.values, keys, options, signal, progress.counter('key')),
  );
  const details = await progress.during('Checking', () => task.review(groups.flat()));
  let rows = [groups.flat(), task.missing ?? []].flat();
  const listsAll = listsAllKeys(invocation);
  const preview = () => [task.heading, details, renderPreview(rows, { listsAll })].flat();
  const report = async (pieces: readonly string[]) => {
    if (!task.printsOnlyPatches) return print(pieces, context);
    for (const text of pieces) terminal.err(text);
  };
  if (!isDryRun) for (const text of preview()) terminal.err(text);
  else if (!isJson) await report([...preview(), 'Dry run: nothing was changed.\n']);
  const isRefused = ({ verdict }: KeyRow) => verdict.action === 'refuse';
  const refusedBefore = new Set(rows.filter(isRefused).map(({ key }) => key));
  if (!isDryRun && rows.some((row) => isWritten(row) || isStillSwept(row, options))) {
    groups = await confirmAndWrite({ groups, options, asksAfter }, task, context);
    rows = [groups.flat(), task.missing ?? []].flat();
  }
  const refused = rows.filter(isRefused);
  const epilogue = reloadAdvice(groups.flat(), options) + (task.epilogue?.(groups.flat()) ?? '');
  if (isJson) {
    await print(renderJson({ ...task.fields, dryRun: isDryRun }, rows), context);
    if (epilogue) terminal.err(epilogue);
    return refused.length === 0 ? 0 : 1;
  }
  if (!isDryRun) {
    terminal.err(
      renderRefusals(
        refused.filter(({ key }) => !refusedBefore.has(key)),
        'not restored',
      ),
    );
    const count = rows.filter(isWritten).length;
    const skipped = `skipped ${rows.length - count - refused.length}`;
    const patched = refused.filter(needsPatch).length;
    const parts = [
      skipped,
      ...(refused.length > patched ? [`refused ${refused.length - patched}`] : []),
      ...(patched > 0 ? [`left ${patched} for kubectl to patch`] : []),
    ];
    const rest = [...parts.slice(0, -1), `and ${parts.at(-1)}`].join(', ');
    await report([`${task.summary(count)}, ${rest}.\n`]);
    if (epilogue) terminal.err(epilogue);
  }
  if (refused.length === 0) return 0;
  const patches = refused.flatMap((row) => patchOf(row) ?? []);
  if (patches.length > 0)
    terminal.err(
      'Run these commands. A patch fails if its fields have changed again, or if the result is ' +
        'invalid. In that case, correct the object with "kubectl edit". --diff shows the old values.\n',
    );
  await print(
    patches.map((command) => `${command}\n`),
    context,
  );
  throw incompleteError(refused, task, context);
}

/** Kubernetes watches its keys, but other applications may read theirs only when they start. */
function reloadAdvice(keys: readonly PlannedKey[], { selector }: RestoreOptions): string {
  if (keys.every(({ key, writtenAt }) => !writtenAt || isKubernetesKey(key, selector.root)))
    return '';
  return 'If an application does not watch these keys, reload it now, or it may overwrite them from its cache.\n';
}

export function listsAllKeys(invocation: Invocation): boolean {
  return isOn('dry-run', invocation) || isVerbose(invocation);
}

function patchesLeftError(patched: readonly KeyRow[], task: KeyTask, context: KeyRun): E2dError {
  const isHidden = patched.some(({ patch }) => patch?.command === undefined);
  const isWithheld = patched.some((row) => row.patch?.command && !patchOf(row));
  const remedy = [
    patched.some(patchOf) ? ['Run the commands above.'] : [],
    isWithheld
      ? [
          'Some patches are printed only after e2d has restored what their objects need. Run this command without --dry-run.',
        ]
      : [],
    isHidden ? [`For the Secrets, run: ${pinnedCommand(task, context, ['--show-secrets'])}`] : [],
  ];
  return new E2dError(
    `The undo is not finished: kubectl must patch ${countOf(patched.length, 'object')}.`,
    {
      code: 'E2D_KEYS_INCOMPLETE',
      remedy: remedy.flat().join(' '),
    },
  );
}

function incompleteError(rows: readonly KeyRow[], task: KeyTask, context: KeyRun): E2dError {
  const refused = rows.filter((row) => !needsPatch(row));
  if (refused.length === 0) return patchesLeftError(rows, task, context);
  const reasons = new Set(refused.map(({ verdict }) => 'reason' in verdict && verdict.reason));
  const areAll = (reason: RefusalReason) => reasons.size === 1 && reasons.has(reason);
  const patched = rows.length - refused.length;
  const more = patched > 0 ? `, and kubectl must patch ${countOf(patched, 'object')}` : '';
  const error = (remedy: string) =>
    new E2dError(`${countOf(refused.length, 'key')} cannot be restored${more}.`, {
      code: 'E2D_KEYS_INCOMPLETE',
      remedy,
    });
  if (hasAmbiguous(refused) || areAll('irreversible') || areAll('conflict'))
    return error('Follow the advice above for each key.');
  // --force also overrides other conflicts, so it is suggested only if no other was found.
  if (!areAll('encryption-key-unknown')) {
    // For an undo, the second deletion is a later change.
    const flags = task.name === 'undo' && reasons.has('deleted-again') ? ['--overwrite'] : [];
    // S28: no command of e2d brings back the data of a volume.
    const mayBeDestroyed = refused.some(
      ({ verdict, live }) =>
        verdict.action === 'refuse' && verdict.reason === 'claim-missing' && !isRetained(live),
    );
    const advice = mayBeDestroyed
      ? 'If the data of a volume was destroyed, create a new claim with kubectl, and fill it from ' +
        'your storage backup. If there are other problems above, resolve them'
      : 'Resolve the problems above';
    // S37: the same command would discard the writes that this run has just protected.
    if (reasons.has('changed') && (flags.length > 0 || isOn('overwrite', context.invocation))) {
      const kept =
        'The writes that clients made after the preview were kept. Another run with --overwrite ' +
        'would discard them.';
      return error(areAll('changed') ? kept : `${kept} ${advice}, and select only the other keys.`);
    }
    // S37: --overwrite applies to every selected key.
    if (flags.length > 0 && (reasons.has('conflict') || patched > 0)) {
      const selection = 'select only the keys that were deleted again, and pass --overwrite';
      return error(`${advice}. Then ${selection}.`);
    }
    return error(`${advice}, then run: ${pinnedCommand(task, context, flags)}`);
  }
  return error(
    'Check that the EncryptionConfiguration of every API server has that key or provider, or that ' +
      `the KMS plugin has its key ID, then run: ${pinnedCommand(task, context, ['--force'])}`,
  );
}

/** A list of millions of keys must not pile up in memory while its reader is slow. */
async function print(pieces: Iterable<string>, { invocation, signal }: KeyRun): Promise<void> {
  for (const text of pieces) {
    invocation.terminal.out(text);
    await invocation.terminal.drained?.(signal);
  }
}

interface Plan {
  readonly groups: readonly KeyGroup[];
  readonly options: RestoreOptions;
  /** The cluster's revision before the preview. Null if no confirmation is needed. */
  readonly asksAfter: number | null;
}

async function confirmAndWrite(
  { groups, options, asksAfter }: Plan,
  task: KeyTask,
  context: KeyRun,
): Promise<readonly KeyGroup[]> {
  const { invocation, keys, signal, progress } = context;
  const commandWith = (flags: readonly string[]) =>
    hasAmbiguous(groups.flat()) ? null : pinnedCommand(task, context, flags);
  if (asksAfter !== null) {
    const command = commandWith(['--yes']);
    const count = groups.flat().filter(isWritten).length;
    const sentence =
      count > 0
        ? `Change ${countOf(count, 'key')} in the running cluster?`
        : 'Wait for Kubernetes, and restore what it still deletes?';
    await confirm({ sentence, word: task.name, command, terminal: invocation.terminal, signal });
    await progress.during('Comparing again', async () => {
      await refuseCreatedSince(asksAfter, groups.flat(), context);
      await refuseNewConflicts(groups.flat(), keys, options, signal, progress.counter('key'));
    });
  }
  const write = async () => {
    const reread = task.reread ?? (async () => task);
    const complete = await cancelSweeps(groups, { options, reread }, context);
    await putBack(complete, context, progress.counter('key'));
    return complete;
  };
  return progress.during('Restoring', write).catch((cause: unknown) => {
    const what = signal.aborted ? 'was interrupted' : `failed: ${textOf(cause).replace(/\.$/, '')}`;
    const command = commandWith(discardsChanges(task, context) ? [] : ['--yes']);
    throw new E2dError(`The ${task.name} ${what}. Some keys may have been written.`, {
      code: signal.aborted ? 'E2D_INTERRUPTED' : 'E2D_KEYS_INCOMPLETE',
      remedy: `To write the remaining keys, run${command === null ? ' this command again.' : `: ${command}`}`,
      cause,
    });
  });
}

/** S39: `--at` settles which value is meant, so a pinned command would overwrite such a key. */
function hasAmbiguous(rows: readonly KeyRow[]): boolean {
  return rows.some(({ verdict }) => verdict.action === 'refuse' && verdict.reason === 'ambiguous');
}

/** Returns the command with its revisions, because an age or a later deletion would change them. */
function pinnedCommand(task: KeyTask, context: KeyRun, flags: readonly string[] = []): string {
  const [{ pinned }, { invocation }] = [task, context];
  // These flags can write more keys, so the operator must see the preview first.
  const writesMore = flags.includes('--force') || flags.includes('--overwrite');
  const without = writesMore || discardsChanges(task, context) ? ['yes'] : [];
  const extra = [...pinned.flags, ...flags].join(' ');
  return commandLineWith(extra, { ...invocation, args: pinned.args }, without).trimEnd();
}

/** S39: repeating such an undo would also discard what clients have written since its preview. */
function discardsChanges({ name }: KeyTask, { invocation }: KeyRun): boolean {
  return name === 'undo' && isOn('overwrite', invocation);
}
