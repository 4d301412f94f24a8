import { parseRestorePointName } from '../../machines/backup/snapshot-id.ts';
import { ownLineages } from '../../machines/node/identities.ts';
import { deadline } from '../base/clock/deadline.ts';
import { findEntry } from '../cluster/backup/listing/find.ts';
import {
  askAllPorts,
  findRunningOriginal,
  type RunningOriginal,
} from '../cluster/restore/running-original.ts';
import { nodesHere } from '../cluster/shared/resources.ts';
import type { ComposedNode } from './compose.ts';
import type { RealHost } from './real-host.ts';

const timeoutMs = 30_000;

/**
 * S33: tells `e2d restore` before its preview whether the cluster of a restore point is running.
 * The node asks, because it has the certificates and is on the members' network.
 */
export async function checkOriginal(
  point: string,
  { driver, resources, snapshots }: Omit<ComposedNode, 'release'> & Pick<RealHost, 'snapshots'>,
  stopped: AbortSignal,
): Promise<RunningOriginal | null> {
  if (snapshots === null) return null;
  const signal = deadline(timeoutMs, stopped);
  const { catalogue } = await snapshots.open();
  const { entries } = await catalogue.list({ signal, withSuccessors: true });
  return findRunningOriginal(findEntry(entries, parseRestorePointName(point).id), entries, {
    seeker: { lineages: ownLineages(driver.snapshot.context), nodes: nodesHere(resources) },
    askMember: askAllPorts({ ...resources, signal }),
  });
}
