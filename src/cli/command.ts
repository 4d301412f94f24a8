import type { CommandLine } from '../base/config/load-config.ts';
import type { Option } from '../base/config/option.ts';
import type { Terminal } from './output/terminal.ts';

/** A command definition. It is all that help, completion and argument parsing need. */
export interface Command {
  /** The words that invoke it, such as `['etcd', 'install']`. */
  readonly words: readonly string[];
  readonly summary: string;
  /** Its flags by name, without dashes. Omits `--help`, which every command has. */
  readonly flags: Readonly<Record<string, Option>>;
  /** The positional argument. Absent if the command takes none. */
  readonly argument?: Argument;
  readonly examples: readonly Example[];
  /** Set if flags may also be written `-name`, as in the tools that the command replaces. */
  readonly singleDash?: true;
  /** Set if standard output holds users' keys, values or reasons, which must not be rewritten. */
  readonly printsData?: true;
  /**
   * Set if the command never writes to the etcd that it connects to (S22). With `any-cluster`, it
   * may also be pointed at a cluster other than the node's own.
   */
  readonly onlyReads?: 'own-cluster' | 'any-cluster';
  /** Set if it changes the backup store or has nodes use theirs, so that `as-of` is refused. */
  readonly needsCurrentStore?: true;
  /** Loads the implementation on demand, to keep start-up fast. */
  readonly load: () => Promise<{ readonly run: RunCommand }>;
}

export interface Argument {
  readonly name: string;
  /** The allowed values. If absent, any text is allowed. */
  readonly choices?: readonly string[];
  /** Suggestions for shell completion. Other values are accepted too. */
  readonly offers?: readonly string[];
  /** Set if the argument is a file, so that shells complete file names. */
  readonly isFile?: true;
  /** Set if the argument may be given zero or more times. */
  readonly many?: true;
  readonly optional?: true;
  /** The exact number of values required. */
  readonly count?: number;
}

interface Example {
  /** What the example does. Help prints it as a comment above the command line. */
  readonly does: string;
  readonly line: string;
}

/** Runs the command and returns its exit code. Throws `E2dError` for errors to show the user. */
type RunCommand = (invocation: Invocation) => Promise<number>;

export interface Invocation {
  readonly command: Command;
  /** All commands, for the commands that describe others. */
  readonly commands: readonly Command[];
  readonly flags: CommandLine;
  /** The first positional argument. `args` has all of them. */
  readonly argument: string | undefined;
  readonly args: readonly string[];
  readonly terminal: Terminal;
}
