import type { StatusReport } from '../../../machines/status-report.ts';
import { resolvePaths } from '../../base/config/paths.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { storeIdentityVerifier } from '../../cluster/backup/listing/store-identity.ts';
import { storeRecordAt } from '../../cluster/backup/listing/store-record.ts';
import { type OpenSnapshots, openSnapshots } from '../../cluster/backup/open-snapshots.ts';
import type { Invocation } from '../command.ts';
import { inSession, type Session } from '../session.ts';
import { chooseStore, explainMissing } from './choose-store.ts';

export interface StoreSession extends Session {
  readonly snapshots: OpenSnapshots;
}

/** Like `inSession`, with the configured backup store open. */
export async function inStore(
  invocation: Invocation,
  work: (session: StoreSession) => Promise<number>,
): Promise<number> {
  return inSession(invocation, (session) => withStore(session, invocation, work));
}

/**
 * Opens the backup store that `chooseStore` picks, and closes it when the work is done. A caller
 * that already has the node's status, local or remote, passes it: that node must then answer.
 */
export async function withStore<T>(
  session: Session,
  invocation: Invocation,
  work: (session: StoreSession) => Promise<T>,
  status?: StatusReport,
): Promise<T> {
  const { values, environment } = session;
  const node = { dataDir: resolvePaths(values, environment).dataDir, env: environment.env };
  const onProblem = () => undefined;
  const { config, missing } = await chooseStore(session, invocation, status);
  let snapshots: OpenSnapshots | undefined;
  try {
    snapshots = await openSnapshots(config, (url) =>
      storeIdentityVerifier({ url, record: storeRecordAt(node), onProblem, isVisitor: true }),
    );
    return await work({ ...session, snapshots });
  } catch (problem) {
    throw explainMissing(problem, missing);
  } finally {
    snapshots?.close();
  }
}

/** Prints each non-fatal problem as a warning, such as an item that a listing skipped. */
export function printWarnings(
  problems: readonly string[],
  { terminal }: Pick<Invocation, 'terminal'>,
): void {
  for (const problem of problems) terminal.err(`Warning: ${sanitize(problem)}\n`);
}
