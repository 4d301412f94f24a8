import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { readSmallFile } from '../adapters/etcd/data-dir/small-file.ts';
import { codes } from '../base/errors/codes.ts';
import { explainDiskError } from '../base/errors/disk-errors.ts';
import { E2dError, textOf } from '../base/errors/e2d-error.ts';
import { writeFileAtomically } from '../base/files/atomic-file.ts';

/** Why the last e2d of a state dir exited, as it recorded itself. */
export interface LastExitRecord {
  readonly at: Date;
  /** The error that it exited with, or null for a requested stop. */
  readonly problem: { readonly sentence: string; readonly remedy: string | null } | null;
}

function pathIn(stateDir: string): string {
  return join(stateDir, 'last-end.json');
}

/** Records why e2d exits. `thrown` is null for a requested stop. */
export async function writeLastExit(stateDir: string, thrown: unknown, at: Date): Promise<void> {
  const error = explainDiskError(thrown, stateDir);
  const remedy = error instanceof E2dError ? (error.remedy ?? codes[error.code]?.remedy) : null;
  const problem = error === null ? null : { sentence: textOf(error), remedy: remedy ?? null };
  await writeFileAtomically(pathIn(stateDir), `${JSON.stringify({ at, problem })}\n`);
}

/** Removes the record. A killed e2d writes none, so an earlier one would be misleading. */
export async function clearLastExit(stateDir: string): Promise<void> {
  await rm(pathIn(stateDir), { force: true });
}

/** Returns null if there is no readable record. */
export async function readLastEnd(stateDir: string): Promise<LastExitRecord | null> {
  try {
    const { at, problem } = JSON.parse(await readSmallFile(pathIn(stateDir)));
    const exitedAt = new Date(String(at));
    if (Number.isNaN(exitedAt.getTime())) return null;
    if (problem === null) return { at: exitedAt, problem };
    const { sentence, remedy } = problem;
    return typeof sentence === 'string'
      ? { at: exitedAt, problem: { sentence, remedy: typeof remedy === 'string' ? remedy : null } }
      : null;
  } catch {
    return null;
  }
}
