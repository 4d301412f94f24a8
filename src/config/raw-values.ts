/** A raw option value and its origin: `--name`, `E2D_NAME` or `name in /etc/e2d.yaml`. */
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
}

export function createFindings({ problems, warnings }: Findings = noFindings): MutableFindings {
  return { problems: [...problems], warnings: [...warnings], missing: [] };
}

const noFindings: Findings = { problems: [], warnings: [] };
