import { basename } from 'node:path';
import { machine } from '../../../../machines/advice/wording.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import type { ToolResult } from './run-tool.ts';

/**
 * Matches errors about exhausted resources or missing permissions. They say nothing about the
 * snapshot. Treating them as damage would make a restore skip the newest snapshot for an older one.
 */
const machineFailurePattern =
  /no space left|disk quota|permission denied|operation not permitted|read-only file system|cannot allocate memory|out of memory|too many open files|input\/output error|no such file or directory|unknown flag|resource temporarily unavailable|failed to create new OS thread/i;

const maxMessageLength = 200;

/** Returns the reason that the tool gives for its failure, in one line. */
export function toolFailureReason({ code, signal, stderr }: Omit<ToolResult, 'stdout'>): string {
  const lines = stderr.split('\n').map((line) => line.trim());
  if (lines.some((line) => /expected sha256 \[/.test(line))) {
    return 'its content does not match its trailing SHA-256';
  }
  const error = lines.findLast((line) => line.startsWith('Error: '));
  if (error !== undefined) return shortened(error.slice('Error: '.length));
  const panic = lines.find((line) => /^(?:panic|fatal error): /.test(line));
  if (panic === 'fatal error: fault') return 'it refers to missing pages';
  const last = panic ?? lines.findLast((line) => line !== '');
  if (last !== undefined) return shortened(last);
  return signal === null ? `exit code ${code ?? 'unknown'}` : `it was killed by ${signal}`;
}

/** Checks whether a process failed because of the machine, rather than its input. */
export function isMachineFailure(result: {
  readonly signal: string | null;
  readonly text: string;
}): boolean {
  return result.signal !== null || machineFailurePattern.test(result.text);
}

/**
 * Returns the error for a failed run of the tool on `file`: `E2D_SNAPSHOT_CORRUPT`, or else
 * `E2D_RESTORE_FAILED`.
 */
export function toolFailure(binary: string, file: string, result: ToolResult): E2dError {
  const [tool, reason] = [basename(binary), toolFailureReason(result)];
  if (isMachineFailure({ signal: result.signal, text: result.stderr })) {
    return restoreFailedError(`${tool} failed on ${file}: ${reason}.`);
  }
  return corruptSnapshotError(file, `${tool} reports: ${reason}`);
}

export function corruptSnapshotError(file: string, problem: string): E2dError {
  return new E2dError(`${file} is not a valid snapshot: ${problem}.`, {
    code: 'E2D_SNAPSHOT_CORRUPT',
    remedy: 'Use another snapshot.',
  });
}

export function isCorruptSnapshot(problem: unknown): problem is E2dError {
  return problem instanceof E2dError && problem.code === 'E2D_SNAPSHOT_CORRUPT';
}

function shortened(text: string): string {
  const plain = text.replace(/\.$/, '');
  return plain.length > maxMessageLength ? `${plain.slice(0, maxMessageLength - 1)}…` : plain;
}

/** Creates the error for a failure that does not indicate a bad snapshot. */
export function restoreFailedError(message: string, cause?: unknown): E2dError {
  return new E2dError(message, {
    code: 'E2D_RESTORE_FAILED',
    remedy: say`Fix the problem on this ${machine} and try again.`,
    cause,
  });
}

export function unreadableFileError(file: string, problem: string, cause?: unknown): E2dError {
  return new E2dError(`Cannot read the snapshot ${file}: ${problem}.`, {
    code: 'E2D_RESTORE_FAILED',
    remedy: "Check the path and the file's permissions.",
    cause,
  });
}
