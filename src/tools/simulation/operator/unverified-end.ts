import { parseRestorePointName } from '../../../../machines/backup/snapshot-id.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { nameOfPoint } from '../../../cluster/backup/change-log/point-names.ts';
import { anyEtcdVersion } from '../../../cluster/backup/listing/backup-reader.ts';
import { segmentsOfMixedHistory } from '../checkers/mixed-history.ts';
import type { World } from '../world.ts';
import { commandEnvironmentOn } from './shell.ts';
import type { Node } from './step.ts';

/**
 * S35: the operator knows whether the change log may have continued from writes that a revert
 * discarded. If not, it declines the last verified point, with an error that names the unverified
 * end which `ID@latest` offers.
 */
export async function preferUnverifiedEnd(world: World, { machine }: Node, point: string) {
  const { id: from } = parseRestorePointName(point);
  const entry = world.store?.snapshots.find(({ id }) => id === from);
  if (entry === undefined || segmentsOfMixedHistory(entry, world).length > 0) return;
  const backup = await commandEnvironmentOn(machine).openBackup();
  const latest = await backup?.plan(
    { kind: 'latest', from },
    { lineages: [], etcdVersion: anyEtcdVersion },
  );
  if (latest?.kind !== 'refusal' || latest.reason !== 'unverified') return;
  const [verified, ...restorePoints] = latest.nearest.map(nameOfPoint);
  if (verified !== point) return;
  throw new E2dError('The operator wants the unverified writes too.', {
    code: 'E2D_CHAIN_UNVERIFIED',
    restorePoints,
  });
}
