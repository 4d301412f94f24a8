/** A raw option value and its origin: `--name`, `E2D_NAME` or `name in /etc/e2d.yaml:3`. */
export interface RawOption {
  /** The option's key in its table. */
  readonly option: string;
  readonly origin: string;
  readonly text: string;
  /** The command added this flag itself, so a suggested command does not need it. */
  readonly isImplied?: boolean;
}

/** The limit of a config file, in characters. */
export const maxConfigLength = 64 * 1024;

/** Messages about a configuration. Problems make it invalid, and warnings do not. */
export interface Findings {
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
}

/** Findings while they are being collected. */
export interface MutableFindings {
  readonly problems: string[];
  readonly warnings: string[];
  /**
   * Files, host names and addresses that do not exist yet but may soon, because networks and disks
   * come up late at boot.
   */
  readonly missing: string[];
  /** Mistakes that are only warnings when a node starts. */
  readonly tolerated: ToleratedProblem[];
}

/**
 * A mistake that a released version accepted. A node starts with a warning, even without data,
 * because it may be a replacement from an unchanged template. `config check` reports an error.
 */
export interface ToleratedProblem {
  readonly option: string;
  readonly problem: string;
  /** What a node does in the meantime, in a full sentence. */
  readonly effect: string;
  /** Set if a command could act on the wrong node or backups because of it. */
  readonly stopsCommands?: true;
  /** Set if only a member that already has data is of any use with it. */
  readonly stopsNewNode?: true;
  /** Set if it may be the reason why a node has no peers and no backup store. */
  readonly mayHideCluster?: boolean;
}

export function toleratedWarning({ problem, effect }: ToleratedProblem): string {
  return `${problem} ${effect}`;
}

/** Removes the line ending that a file with CRLF, a YAML block or a secret leaves on a value. */
export function withoutLineEnd(text: string): string {
  let end = text.length;
  while (text[end - 1] === '\n' || text[end - 1] === '\r') end -= 1;
  return text.slice(0, end);
}

export function createFindings({ problems, warnings }: Findings = noFindings): MutableFindings {
  return { problems: [...problems], warnings: [...warnings], missing: [], tolerated: [] };
}

const noFindings: Findings = { problems: [], warnings: [] };
