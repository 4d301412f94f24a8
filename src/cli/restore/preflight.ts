import type { OperatorRestoreRequest } from '../../../machines/facts.ts';
import { blocker } from '../../../machines/preflight/finding.ts';
import {
  checkPeerDisks,
  checkRestore,
  type RestoreDisk,
  type RestoreSource,
} from '../../../machines/preflight/restore.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { platformOf } from '../../base/errors/say.ts';
import { enforcePreflight } from '../../base/preflight/enforce.ts';
import { askRestoreDisk } from '../client/ask-reports.ts';
import type { Invocation } from '../command.ts';
import { commandFlag } from '../own-flags.ts';
import type { Session } from '../session.ts';
import { settledRestoreBlocker } from './settled-restore-blocker.ts';
import { fetchRestoreBlocker, nodeOf } from './submit-request.ts';

interface RestoreIntent {
  /** The operator's request. */
  readonly order: OperatorRestoreRequest;
  readonly report: StatusReport;
  /** Null for the node's own data. */
  readonly source: RestoreSource | null;
}

/** S27: throws if a restore or a recovery cannot succeed. A dry run calls this too. */
export async function preflightRestore(
  { order, report, source }: RestoreIntent,
  invocation: Invocation,
  session: Session,
): Promise<void> {
  const options = { timeoutMs: Number(commandFlag('timeout', invocation)), signal: session.signal };
  const disk = await askRestoreDisk(await nodeOf(invocation, session), options);
  const blockerReason = await settledRestoreBlocker(
    () => fetchRestoreBlocker(order, invocation, session),
    report,
    {
      print: invocation.terminal.err,
      signal: session.signal,
    },
  );
  const refusal = blocker(
    `The node would refuse this request: ${blockerReason}.`,
    'Nothing was changed. Run "e2d status" to see what the node is waiting for.',
    'E2D_RESTORE_REFUSED',
  );
  const data = source ?? localDataSource(disk);
  const platform = platformOf(process.env);
  const findings = [
    ...checkRestore(data, report.etcd.version, disk, platform),
    ...checkPeerDisks(data, order.kind, report, platform),
  ];
  enforcePreflight(
    blockerReason === null ? findings : [refusal, ...findings],
    invocation.terminal.err,
  );
}

function localDataSource(disk: RestoreDisk | null): RestoreSource {
  return {
    name: 'The data of this node',
    neededBytes: 2 * (disk?.databaseBytes ?? 0),
    etcdVersion: disk?.dataVersion ?? null,
  };
}
