import { isE2dEntry } from '../../../machines/backup/snapshot-order.ts';
import { commandEnvironmentOn } from './shell.ts';
import type { Node } from './step.ts';

const snapshotName = String.raw`\d{4}-\d\d-\d\dT[\w:-]+(?:@\d+)?`;
const suggestion = new RegExp(
  `(?:--source|e2d restore|Use(?: snapshot)?|Or use(?: snapshot)?|restore point is) (${snapshotName})|--to-revision (\\d+)`,
  'g',
);

/** Returns the restore points that a message suggests, as arguments of `e2d restore`. */
export function parseRestorePoints(message: string): readonly (readonly string[])[] {
  return [...message.matchAll(suggestion)].map(([, name, revision = '']) =>
    name === undefined ? ['--to-revision', revision] : [name],
  );
}

/**
 * Reads `e2d snapshot list`, and returns the snapshots in the order in which to try them: the
 * newest first, and those of other clusters only if this cluster has none.
 */
export async function listedBackups({ machine, report }: Node): Promise<readonly string[]> {
  const backup = await commandEnvironmentOn(machine).openBackup();
  const entries = backup?.listing.entries ?? [];
  const urls = [report.etcd, ...report.peers].map(({ clientUrl }) => clientUrl);
  const ownSnapshots = entries
    .filter(isE2dEntry)
    .filter(({ record }) => record.members.some((one) => urls.includes(one.clientUrls[0] ?? '')));
  if (ownSnapshots.length > 0) return ownSnapshots.map(({ id }) => `${id}@latest`);
  return entries.map(({ id }) => id);
}
