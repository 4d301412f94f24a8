import { resolve } from 'node:path';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { backupsIn, refuseEncrypted } from '../../cluster/backup/listing/backup-names.ts';
import { fetchStored } from '../../cluster/backup/snapshots/fetch-stored.ts';
import type { Invocation } from '../command.ts';
import { usageError } from '../own-flags.ts';
import { inStore, printWarnings } from '../snapshot/session.ts';

export async function run(invocation: Invocation): Promise<number> {
  const [action, name, ...surplus] = invocation.args;
  const isList = action === 'list' && name === undefined;
  const isGet = action === 'get' && name !== undefined && surplus.length === 0;
  if (!isList && !isGet) {
    throw usageError(
      '"e2d etcd backup" needs "list", or "get" and the name of a backup.',
      invocation,
    );
  }
  return inStore(invocation, async ({ snapshots, signal, environment }) => {
    const { entries, problems } = await snapshots.catalogue.list({ signal });
    printWarnings(problems, invocation);
    const backups = backupsIn(entries);
    if (name === undefined) {
      const names = [...backups.keys()];
      invocation.terminal.out(`${JSON.stringify(names.length === 0 ? null : names)}\n`);
      return 0;
    }
    const entry = backups.get(name);
    if (entry === undefined) throw unknownBackup(name);
    refuseEncrypted(entry);
    await fetchStored(entry, snapshots, { to: resolve(environment.cwd, name), signal });
    return 0;
  });
}

function unknownBackup(name: string): E2dError {
  return new E2dError(`There is no backup ${JSON.stringify(name)} in the backup store.`, {
    code: 'E2D_SNAPSHOT_UNKNOWN',
    remedy: 'Run "e2d etcd backup list" to list the backups.',
  });
}
