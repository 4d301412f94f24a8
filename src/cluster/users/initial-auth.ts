import { idInSource } from '../../../machines/backup/snapshot-id.ts';
import type { Identity, PinnedSnapshot } from '../../../machines/facts.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { readIdentity } from '../../adapters/etcd/data-dir/identity-file.ts';
import { readClusterRecord } from '../../adapters/etcd/e2d-keys/cluster-record.ts';
import { ensureUsers } from '../../adapters/etcd/users/ensure-users.ts';
import { openUserAdmin } from '../../adapters/etcd/users/user-admin.ts';
import type { EtcdLogin, NodeConfig } from '../../base/config/node-config.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { newPasswordProblem, readPassword } from '../../base/files/password-file.ts';
import { etcdCredentials } from '../certificates/tls.ts';

/** This node is one of the first in a new cluster or a copy, and has not yet registered. */
export function isFounding(identity: Identity | null): boolean {
  if (identity?.awaitsAuth) return true;
  if (identity?.plan?.stage !== 'launched') return false;
  const { snapshot } = identity.plan.plan;
  return snapshot === undefined || idInSource(snapshot.id) !== null;
}

/**
 * Enables authentication in a new cluster that this node founded or joined. Call it before the
 * cluster record is written: a missing record then means that the work may be unfinished (S18).
 * All founding nodes may do this at once. An adopted cluster has no plan, and is left alone (S32).
 * A copy from `--restore-from` is a new cluster too, unless its source had authentication on.
 */
export async function enableInitialAuth(
  { config, own }: { readonly config: NodeConfig; readonly own: EtcdEndpoint },
  restored: PinnedSnapshot | null,
  signal: AbortSignal,
): Promise<void> {
  const { login, urls, stateDir } = config;
  const isFromSource = idInSource(restored?.id ?? '') !== null;
  if (login === undefined || (restored !== null && !isFromSource)) return;
  const identity = await readIdentity(stateDir);
  const plan = identity?.plan?.plan;
  if (plan === undefined && !identity?.awaitsAuth) return;
  const bounds = { signal, timeoutMs: 10_000 };
  const record = await readClusterRecord(own, bounds);
  // A copy starts with the record of its source.
  if (record !== null && (!isFromSource || record.lineage === plan?.id)) return;
  const { clusterId } = await own.status(bounds);
  const options = await etcdCredentials(config);
  const admin = openUserAdmin(urls.clientAdvertise, { ...options, clusterId });
  try {
    if (isFromSource && (await admin.isEnabled(bounds))) return;
    const passwordUser = { user: login.user, password: await readInitialPassword(login) };
    const onStep = () => undefined;
    await ensureUsers({ admin, e2dUsers: [login.user], passwordUser, bounds, onStep });
    // The source may have had this user with another password, which would lock e2d out.
    if (isFromSource) await admin.changePassword(login.user, passwordUser.password, bounds);
    await admin.enable(bounds);
  } finally {
    admin.close();
  }
}

/** Throws `E2D_WRONG_PASSWORD` if the file has no password that etcd accepts for a new user. */
export async function readInitialPassword(
  { passwordFile }: EtcdLogin,
  { mayExist = false } = {},
): Promise<string> {
  const unusable = (problem: string, remedy: string) =>
    new E2dError(`Cannot enable authentication with ${passwordFile}: ${problem}.`, {
      code: 'E2D_WRONG_PASSWORD',
      remedy,
    });
  const password = await readPassword(passwordFile).catch((error: unknown) => {
    throw unusable(textOf(error), 'Correct that file. No restart is needed.');
  });
  const problem = mayExist ? null : newPasswordProblem(password);
  if (problem === null) return password;
  throw unusable(problem, 'Put a shorter password in that file on every node.');
}
