/**
 * The exit code of a failed process: 2 if retrying cannot help, 130 if a signal interrupted it (as
 * in shells), and otherwise 1.
 */
export type ExitCode = 1 | 2 | 130;

/** The meaning of an error code, the same wherever it is thrown. */
export interface CodeMeaning {
  readonly exit: ExitCode;
  /** A general description of the problem. The error's own message adds the specific values. */
  readonly sentence: string;
  /** The usual remedy; the error itself may carry a more specific one. */
  readonly remedy: string;
}
