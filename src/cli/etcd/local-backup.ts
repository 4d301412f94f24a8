import { mkdir } from 'node:fs/promises';
import { resolve } from 'node:path';
import { isCausedBy } from '../../base/errors/disk-errors.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import type { Invocation } from '../command.ts';
import { commandFlag } from '../own-flags.ts';
import { inSession } from '../session.ts';
import { saveIntoFile } from '../snapshot/save.ts';
import { withOwnCluster } from './own-cluster.ts';

export async function run(invocation: Invocation): Promise<number> {
  const output = String(commandFlag('dir', invocation));
  const maxBackups = Number(commandFlag('max-backups', invocation));
  return inSession(invocation, async (session) => {
    const directory = resolve(session.environment.cwd, output);
    await mkdir(directory, { recursive: true, mode: 0o755 }).catch((cause: unknown) => {
      const isFile = isCausedBy(cause, ['EEXIST', 'ENOTDIR']);
      const why = isFile ? 'is not a directory' : `cannot be created (${textOf(cause)})`;
      const remedy = 'Choose another directory with --dir.';
      throw new E2dError(`${directory} ${why}.`, { code: 'E2D_OUTPUT_FILE', remedy, cause });
    });
    const wanted = { maxBackups };
    return withOwnCluster(invocation, session, (cluster) =>
      saveIntoFile(cluster, directory, { invocation, session, wanted }),
    );
  });
}
