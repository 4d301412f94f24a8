import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { holdsKubernetes } from '../../../adapters/kubernetes/holds-kubernetes.ts';
import { say } from '../../../base/errors/say.ts';

export type SecretsWarning = (
  endpoint: Pick<EtcdEndpoint, 'get'>,
  options: { readonly warn: (message: string) => void; readonly signal: AbortSignal },
) => Promise<void>;

/** Returns a check for an unencrypted backup. It reads two keys, warns once, and never rejects. */
export function secretsWarning(): SecretsWarning {
  let hasWarned = false;
  return async (endpoint, { warn, signal }) => {
    if (hasWarned) return;
    const get = async (key: string) => endpoint.get(key, { linearizable: false, signal });
    // The snapshot reports a failing etcd, and the next one repeats this check.
    const isKubernetes = await holdsKubernetes({ get }).catch(() => false);
    if (!isKubernetes || hasWarned) return;
    hasWarned = true;
    warn(
      'The backup is not encrypted, and contains Kubernetes Secrets. Unless the API server ' +
        'encrypts them at rest, anyone who can read the backup store can read them. ' +
        say`To encrypt the backup, set ${{ action: 'encryption-options' }}.`,
    );
  };
}
