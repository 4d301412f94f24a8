import { inspectValue, isMarkedForDeletion } from '../../adapters/kubernetes/object-summary.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { keyNamed } from '../backup/key-history/key-names.ts';
import { catchUpWithCluster } from './await-backup.ts';
import { readBeforeDeletion } from './find-deletion.ts';
import { addWarning, type PlannedKey } from './key-plan.ts';
import { stillDeleting } from './key-verdict.ts';
import { readKey } from './last-value.ts';
import { planKeys } from './plan-keys.ts';
import type { RestoreContext, RestoreRequest } from './request.ts';
import { isReserved } from './selector.ts';
import type { StoredValue } from './stored-values.ts';

/** The value is written without a lease, and only these conflicts stop it. */
const putOptions = {
  overwrite: false,
  includeExpired: true,
  includeReserved: true,
  force: true,
  neverForced: [
    'encryption-key-unknown',
    'namespace-terminating',
    'claim-missing',
    'version-missing',
  ],
} as const;

/** Plans the write of `get-key --put`. The request must select only the key `name`. */
export async function planOneKey(
  name: string,
  request: RestoreRequest,
  context: RestoreContext,
): Promise<PlannedKey> {
  const key = keyNamed(name);
  // An existing key is not written, so its latest changes are not worth waiting for. The plan keeps
  // this observation, because a deletion in the meantime must not let an older value through.
  const live = await context.keys.read([key]);
  const stored = await readVersion(name, request, context, { waits: !live.has(key) });
  const existing = live.get(key);
  if (existing !== undefined) {
    const summary = { ...existing, ...(await inspectValue(existing.value)) };
    const verdict = isMarkedForDeletion(summary)
      ? stillDeleting(key, summary, request.selector.root)
      : ({ action: 'skip', reason: 'exists' } as const);
    return { key, stored, live: existing, verdict, warnings: [] };
  }
  const options = { ...putOptions, selector: request.selector };
  const groups = await planKeys(new Map([[key, stored]]), context.keys, options, context.signal);
  const [planned] = groups.flat();
  if (planned === undefined) throw new Error('the plan lacks its only key');
  if (isReserved(key)) {
    addWarning(
      planned,
      `${name} is one of e2d's own keys. e2d may act on it, change it or delete it.`,
    );
  }
  return planned;
}

/**
 * The last value of a deleted Kubernetes object is often marked for deletion, and Kubernetes would
 * delete it again within seconds. Without a point in time, this returns the version before that.
 */
async function readVersion(
  name: string,
  request: RestoreRequest,
  listed: RestoreContext,
  { waits }: { readonly waits: boolean },
): Promise<StoredValue> {
  const { at, selector } = request;
  let context = waits ? await catchUpWithCluster(request, listed, 'write') : listed;
  const value = await readKey({ name, at, mustBeExact: true }, context);
  const inspected = await inspectValue(value);
  const last = { value, version: 1, createRevision: 0, modRevision: 0, ...inspected };
  if (last.encryptionKey !== undefined && at !== null) {
    context.warn('The value is encrypted, so e2d cannot see whether it is marked for deletion.');
  } else if (last.encryptionKey !== undefined) {
    if (waits) context = await catchUpWithCluster(request, context, 'deletion');
    // This throws unless the value cannot have been marked.
    await readBeforeDeletion(selector, context);
  }
  if (!isMarkedForDeletion(last)) return last;
  const before = at === null ? await readBeforeDeletion(selector, context) : null;
  const unmarked = before?.values.get(keyNamed(name));
  if (unmarked === undefined) {
    throw new E2dError(
      `That version of ${sanitize(name)} is marked for deletion, so Kubernetes would delete it again.`,
      { code: 'E2D_KEY_TERMINATING' },
    );
  }
  context.inform(
    'The last version of the object is marked for deletion. Using the version of revision ' +
      `${before?.revision}, from before its deletion began.`,
  );
  return { ...unmarked, leaseId: undefined };
}
