import type { HostCheck } from '../../../machines/disk-facts.ts';
import type { PinnedSnapshot } from '../../../machines/facts.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { DiskHost } from '../disk/host.ts';
import type { ChosenSnapshot, RestoreHost, SnapshotChoiceRequest } from './host.ts';

/**
 * S15: chooses the data for a rebuild, and records where the local WAL ended beforehand. The
 * operator has not agreed to discard any later write.
 */
export async function chooseRebuildSource(
  host: RestoreHost & DiskHost,
  request: SnapshotChoiceRequest,
  signal: AbortSignal,
): Promise<ChosenSnapshot> {
  const logEnd = logEndIn(await host.inspectData());
  const { choice, passedOver } = await host.chooseSnapshot(request, signal);
  return { choice: logEnd === undefined ? choice : { ...choice, logEnd }, passedOver };
}

/**
 * S2: throws `E2D_DATA_AT_STAKE` if the local WAL has advanced since the data was chosen. The
 * cluster then had quorum, and may have acknowledged writes. The local etcd must be stopped first.
 */
export function refuseLaterWrites(hostCheck: HostCheck, { logEnd }: PinnedSnapshot): void {
  const now = logEndIn(hostCheck);
  // An earlier attempt has already moved the data aside.
  if (hostCheck.data.kind === 'none') return;
  if (now?.term === logEnd?.term && now?.index === logEnd?.index) return;
  throw new E2dError(
    'The rebuild was cancelled because the cluster accepted writes after it started.',
    {
      code: 'E2D_DATA_AT_STAKE',
      remedy: 'If quorum is lost again, run "e2d recover" again. It uses the latest data.',
    },
  );
}

/** S1: throws `E2D_DISK` if the data cannot be inspected now. */
function logEndIn({ data }: HostCheck) {
  if (data.kind === 'unknown') {
    throw new E2dError(`Cannot find the end of this node's WAL: ${data.problem}.`, {
      code: 'E2D_DISK',
      remedy: data.remedy ?? 'e2d will check again.',
    });
  }
  return data.kind === 'readable' ? data.logEnd : undefined;
}
