import { readIdentity } from '../adapters/etcd/data-dir/identity-file.ts';
import { adoptEtcd } from '../adapters/etcd/process/adopt.ts';
import type { NodeConfig } from '../base/config/node-config.ts';
import { stopGraceMs } from './node-settings.ts';

/**
 * Stops the etcd that an earlier e2d left running, if this node is stopped before it adopts it. A
 * clean shutdown stops etcd (S16), unless `onExit` is `keep-etcd`.
 */
export async function stopLeftoverEtcd(
  config: Pick<NodeConfig, 'stateDir' | 'dataDir' | 'name' | 'onExit'>,
): Promise<void> {
  if (config.onExit === 'keep-etcd') return;
  const { stateDir, dataDir } = config;
  const name = config.name ?? (await readIdentity(stateDir))?.name;
  if (name === undefined) return;
  const adoption = await adoptEtcd({ stateDir, dataDir, name });
  if (adoption.kind === 'adopted') await adoption.etcd.stop({ graceMs: stopGraceMs });
}
