/** A raw option value and its origin: `--name`, `E2D_NAME` or `name in /etc/e2d.yaml:3`. */
export interface RawOption {
  /** The option's key in its table. */
  readonly option: string;
  readonly origin: string;
  readonly text: string;
}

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
  /** Mistakes that are only warnings on a node that has data. */
  readonly tolerated: ToleratedProblem[];
}

/**
 * A mistake that a released version accepted. It is only a warning on a node that has data, so that
 * an upgrade of e2d does not stop a member. It is an error on a new node and in `config check`.
 */
export interface ToleratedProblem {
  readonly option: string;
  readonly problem: string;
  /** What a node does in the meantime, in a full sentence. */
  readonly effect: string;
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
