import type { Wording } from '../../../machines/advice/wording.ts';
import type { ExitCode } from './code-meaning.ts';
import { codes } from './codes.ts';
import { say } from './say.ts';

export interface E2dErrorOptions {
  /** Stable and upper-case, e.g. `E2D_BAD_CONFIG`. Users and tests match on it. */
  readonly code: string;
  /** A sentence that tells the reader how to solve the problem. */
  readonly remedy?: Wording;
  /** The names of the restore points that the message offers instead, the best first. */
  readonly restorePoints?: readonly string[] | undefined;
  readonly cause?: unknown;
}

/** An expected failure. `message` is one clear sentence that says what is wrong, with the value. */
export class E2dError extends Error {
  override readonly name = 'E2dError';
  readonly code: string;
  /** The remedy as data. */
  readonly wording: Wording | undefined;
  /** The remedy for the platform of this process. */
  readonly remedy: string | undefined;
  readonly restorePoints: readonly string[];
  /** The exit code from the table of codes; 1 for a code that is not in it. */
  readonly exit: ExitCode;

  constructor(message: string, options: E2dErrorOptions) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = options.code;
    this.wording = options.remedy;
    this.remedy = options.remedy === undefined ? undefined : say`${options.remedy}`;
    this.restorePoints = options.restorePoints ?? [];
    this.exit = codes[options.code]?.exit ?? 1;
  }
}

/** Returns the message of any thrown value, followed by its remedy if it has one. */
export function textWithRemedy(thrown: unknown): string {
  const remedy = thrown instanceof E2dError ? thrown.remedy : undefined;
  const text = textOf(thrown);
  return remedy === undefined ? text : `${text}${/[.!?]\W*$/.test(text) ? '' : '.'} ${remedy}`;
}

/** Returns the message of anything thrown, for use in a sentence; never a stack trace. */
export function textOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}

/** Like `textOf`, but says so if the text is JavaScript's, which an operator cannot act on. */
export function textOfUnexpected(thrown: unknown): string {
  const isInternal = thrown instanceof TypeError || thrown instanceof ReferenceError;
  return isInternal ? `e2d had an internal error (${thrown.message})` : textOf(thrown);
}
