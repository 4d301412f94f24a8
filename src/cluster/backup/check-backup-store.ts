import {
  type CheckResult,
  checkStore,
  reportOf,
  type StoreReport,
} from '../../adapters/object-stores/check-store.ts';
import type { Bounds } from '../../adapters/object-stores/object-store.ts';
import { isUnreachableError } from '../../adapters/object-stores/store-error.ts';
import { E2dError, textWithRemedy } from '../../base/errors/e2d-error.ts';
import { searchVersions, undetectedConsequence } from './listing/hidden-backups.ts';
import type { OpenSnapshots } from './open-snapshots.ts';
import { readStored } from './snapshots/fetch-snapshot.ts';

type Finding = Pick<CheckResult, 'result' | 'problem' | 'consequence'>;

interface BackupCheck extends Pick<CheckResult, 'id' | 'title'> {
  /** What an error from the backup store means. */
  readonly onError: Omit<Finding, 'problem'>;
  readonly appliesTo: (snapshots: OpenSnapshots) => boolean;
  /** Resolves to null if the check passed. */
  readonly run: (snapshots: OpenSnapshots, bounds: Bounds) => Promise<Finding | null>;
}

const cannotRestore = {
  result: 'failed',
  consequence: 'Nodes without data can neither restore the backup nor create a cluster.',
} as const;
const cannotSeeVersions = { result: 'warning', consequence: undetectedConsequence } as const;

/** The requests that a node makes besides those on single objects. They change nothing. */
const backupChecks: readonly BackupCheck[] = [
  {
    id: 'backups',
    title: 'Existing backups',
    onError: cannotRestore,
    appliesTo: () => true,
    run: checkExistingBackups,
  },
  {
    id: 'versions',
    title: 'List versions',
    onError: cannotSeeVersions,
    appliesTo: ({ catalogue }) => catalogue.store.findHidden !== undefined,
    async run({ catalogue }, bounds) {
      const problem = (await searchVersions(catalogue.store, bounds))?.denial ?? null;
      return problem === null ? null : { ...cannotSeeVersions, problem };
    },
  },
  {
    id: 'unfinished-uploads',
    title: 'List unfinished uploads',
    onError: {
      result: 'warning',
      consequence: 'Uploads that a crash interrupted are not removed, and keep using space.',
    },
    appliesTo: ({ catalogue }) => catalogue.store.cleanUp !== undefined,
    async run({ catalogue }, bounds) {
      // No upload is old enough at this time, so none is removed.
      await catalogue.store.cleanUp?.(Number.NEGATIVE_INFINITY, bounds);
      return null;
    },
  },
];

/** Runs all checks of `e2d snapshot check-store`, in a node or in the command. */
export async function checkBackupStore(
  snapshots: OpenSnapshots,
  bounds: Bounds,
): Promise<StoreReport> {
  const { catalogue } = snapshots;
  // Fails for a missing bucket, and for the mount point of a share that is not mounted.
  await catalogue.mark(bounds);
  const report = await checkStore(catalogue.store.objects, bounds);
  const checks = [...report.checks];
  const isSkipped = checks.some(({ result }) => result === 'skipped');
  for (const check of backupChecks.filter(({ appliesTo }) => appliesTo(snapshots))) {
    const finding = isSkipped ? null : await runCheck(check, snapshots, bounds);
    const { id, title } = check;
    const result = isSkipped ? 'skipped' : 'passed';
    checks.push({ id, title, result, problem: null, consequence: null, ...finding });
  }
  return reportOf({ ...report, checks });
}

function runCheck(
  { run, onError }: BackupCheck,
  snapshots: OpenSnapshots,
  bounds: Bounds,
): Promise<Finding | null> {
  return run(snapshots, bounds).catch((error: unknown) => {
    bounds.signal.throwIfAborted();
    if (!(error instanceof E2dError) || isUnreachableError(error)) throw error;
    return { ...onError, problem: textWithRemedy(error) };
  });
}

/** Lists the backup store as a node without data does, and opens the newest snapshot. */
async function checkExistingBackups(
  snapshots: OpenSnapshots,
  bounds: Bounds,
): Promise<Finding | null> {
  const { entries, problems } = await snapshots.catalogue.list({ ...bounds, withSuccessors: true });
  const [newest] = entries;
  if (newest !== undefined) {
    // The first chunk shows that the data is neither archived nor denied.
    for await (const _ of await readStored(newest, snapshots, bounds)) break;
  }
  if (problems.length === 0) return null;
  const problem = problems.slice(0, 3).join(' ');
  if (newest === undefined) return { ...cannotRestore, problem };
  const consequence = 'If these snapshots are the newest, a restore waits for an operator.';
  return { result: 'warning', problem, consequence };
}
