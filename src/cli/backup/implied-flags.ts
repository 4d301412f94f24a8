import type { Environment } from '../../base/config/variables.ts';
import { isBackupStateDir } from '../../node/backup-only/state-dir.ts';
import type { Command, Invocation } from '../command.ts';
import { endpointsInPod } from './pod-addresses.ts';

const targets = ['etcd-endpoints', 'endpoint', 'host', 'client-addr', 'data-dir', 'state-dir'];

/**
 * Returns the flags that point a command in the container of `e2d backup` at that backup and its
 * etcd. S22: in a node's container, etcdctl's variables redirect nothing.
 */
export async function impliedFlags(
  { words: [name] }: Command,
  { flags, args }: Pick<Invocation, 'flags' | 'args'>,
  env: Environment,
): Promise<readonly string[]> {
  const { ETCDCTL_ENDPOINTS: listed, E2D_STATE_DIR: stateDir } = env;
  const endpoints = endpointsInPod(listed, env);
  const given = flags.given.filter(({ option }) => targets.includes(option));
  // Suggested commands repeat the implied state dir.
  const hasTarget =
    given.some(({ option, text }) => option !== 'state-dir' || text !== stateDir) ||
    (name === 'usage' && args.length > 0);
  if (name === 'backup' || hasTarget || !endpoints || !stateDir) return [];
  if (!(await isBackupStateDir(stateDir))) return [];
  return [
    `--etcd-endpoints=${endpoints}`,
    ...(given.length > 0 ? [] : [`--state-dir=${stateDir}`]),
  ];
}
