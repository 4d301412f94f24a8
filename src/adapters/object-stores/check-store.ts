import { randomBytes } from 'node:crypto';
import { deadline } from '../../base/clock/deadline.ts';
import { E2dError, textWithRemedy } from '../../base/errors/e2d-error.ts';
import type { Bounds, ObjectStore } from './object-store.ts';
import { untilAborted } from './retry.ts';
import { type StoreCheck, storeChecks, type TestArea } from './store-checks.ts';
import { isUnreachableError } from './store-error.ts';

const cleanupTimeoutMs = 30_000;

export interface CheckResult {
  readonly id: string;
  readonly title: string;
  readonly result: 'passed' | 'warning' | 'failed' | 'skipped';
  /** Null unless the result is a warning or a failure. */
  readonly problem: string | null;
  readonly consequence: string | null;
}

export interface StoreReport {
  /** The backup store's location, for display. */
  readonly place: string;
  /** The worst result. */
  readonly result: 'passed' | 'warning' | 'failed';
  readonly checks: readonly CheckResult[];
  /** The keys of test objects that may still exist, because deleting them failed. */
  readonly leftBehind: readonly string[];
}

/**
 * Tests the behavior that e2d relies on. It writes only into a new directory, two levels deep,
 * where no version of e2d looks for snapshots. It deletes its objects even after an abort.
 */
export async function checkStore(objects: ObjectStore, bounds: Bounds): Promise<StoreReport> {
  const directory = `e2d.check-${randomBytes(8).toString('hex')}/objects/`;
  const keys = new Set<string>();
  const keyFor = (name: string) => {
    keys.add(directory + name);
    return directory + name;
  };
  const forget = (key: string) => void keys.delete(key);
  const checks: CheckResult[] = [];
  let leftBehind: readonly string[];
  try {
    for (const check of storeChecks) {
      // The other checks say nothing about a store that cannot be written.
      const isSkipped = checks[0]?.result === 'failed';
      const area = { objects, directory, keyFor, forget, bounds };
      checks.push(isSkipped ? resultOf(check, 'skipped') : await runCheck(check, area));
    }
  } finally {
    leftBehind = await removeAll(objects, keys);
  }
  return reportOf({ place: objects.place, checks, leftBehind });
}

export function reportOf({ place, checks, leftBehind }: Omit<StoreReport, 'result'>): StoreReport {
  const worst = (['failed', 'warning'] as const).find((one) =>
    checks.some(({ result }) => result === one),
  );
  return { place, result: worst ?? 'passed', checks, leftBehind };
}

function resultOf({ id, title }: StoreCheck, result: CheckResult['result']): CheckResult {
  return { id, title, result, problem: null, consequence: null };
}

async function runCheck(check: StoreCheck, area: TestArea): Promise<CheckResult> {
  const problem = await check.run(area).catch((error: unknown) => {
    area.bounds.signal.throwIfAborted();
    // An outage says nothing about what the service supports (S1).
    if (!(error instanceof E2dError) || isUnreachableError(error)) throw error;
    return textWithRemedy(error);
  });
  if (problem === null) return resultOf(check, 'passed');
  const { isRequired, consequence } = check;
  return { ...resultOf(check, isRequired ? 'failed' : 'warning'), problem, consequence };
}

/** Returns the keys that could not be deleted. */
async function removeAll(objects: ObjectStore, keys: ReadonlySet<string>): Promise<string[]> {
  const signal = deadline(cleanupTimeoutMs);
  const remaining: string[] = [];
  for (const key of keys) {
    await untilAborted(objects.remove(key, { signal }), signal).catch(() => remaining.push(key));
  }
  return remaining;
}
