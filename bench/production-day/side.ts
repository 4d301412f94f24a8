import type { StatusReport } from '../../machines/status-report.ts';
import type { ClientFiles } from '../../test/support/client-access.ts';
import type { ExpectedMember } from '../../test/support/healthy-view.ts';
import type { Figures } from './results.ts';

/** A running `e2d run` or `e2d backup`. */
export interface Daemon {
  readonly pid: number | null | undefined;
  log(): string;
  report(): Promise<StatusReport>;
}

/** Three members, and one way to operate them. */
export interface Side {
  readonly members: readonly ExpectedMember[];
  readonly client: ClientFiles;
  daemons(): readonly Daemon[];
  /** Resolves when the filled database is served and backed up. */
  start(): Promise<void>;
  /** Starts the plain watcher that stands in for a backup, until the signal is aborted. */
  watch?(signal: AbortSignal): void;
  snapshot(): Promise<unknown>;
  testRestore(): Promise<unknown>;
  /** Resolves to the longest time of each step of a member's restart. */
  restart(): Promise<Figures>;
  /** Kills these members, and deletes their data. */
  loseDisks(members: readonly ExpectedMember[]): Promise<unknown>;
  /** Resolves to the seconds that safety rules made it wait. */
  replace(member: ExpectedMember): Promise<number>;
  /** Resolves when all three members serve. */
  restore(): Promise<unknown>;
  /** Waits for the work that follows a start or a restore. */
  settle(): Promise<unknown>;
  destroy(): Promise<void>;
}
