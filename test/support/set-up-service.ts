import { userInfo } from 'node:os';
import { loadBackupConfig } from '../../src/cli/backup/backup.ts';
import { backupCommand } from '../../src/cli/backup/command.ts';
import { setUpService } from '../../src/cli/backup/set-up-service.ts';
import { parseInvocation } from '../../src/cli/run-cli.ts';

/** Runs `e2d backup --setup` for a service of the current user, in another directory. */
export async function setUpServiceIn(
  configDir: string,
  flags: readonly string[],
  user = userInfo().username,
): Promise<number> {
  const invocation = {
    ...{ command: backupCommand, commands: [], argument: undefined },
    ...parseInvocation(backupCommand, flags),
    terminal: { out() {}, err() {}, errIsTerminal: false },
  };
  const service = { configDir, stateDir: configDir, user };
  return setUpService(invocation, await loadBackupConfig(invocation), service);
}
