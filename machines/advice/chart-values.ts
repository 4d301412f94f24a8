import type { HelmRelease } from './platform.ts';

const tlsSecret = 'tls.existingSecret';
const bucketSecret = 'backup.credentialsSecret';

/** The value of the Helm chart that sets an option. A test compares this with the templates. */
export const chartValues: Readonly<Record<string, string>> = {
  'required-cluster-size': 'replicaCount',
  'cluster-exists': 'clusterExists',
  'etcd-extra-args': 'etcdFlags',
  'grpc-gateway': 'gateway.enabled',
  'ca-cert': tlsSecret,
  'server-cert': tlsSecret,
  'server-key': tlsSecret,
  'peer-cert': tlsSecret,
  'peer-key': tlsSecret,
  'client-cert': tlsSecret,
  'client-key': tlsSecret,
  'client-cert-auth': 'tls.clientCertAuth',
  'tls-migration': 'tls.migration',
  'gossip-key-file': 'gossip.existingSecret',
  'initial-auth': 'auth.enabled',
  'etcd-user': 'auth.user',
  'etcd-password-file': 'auth.existingSecret',
  'snapshot-backup-url': 'backup.url',
  'snapshot-encryption-key-file': 'backup.encryptionKeySecret',
  'snapshot-decryption-key-file': 'restoreFrom.encryptionKeySecret',
  'aws-access-key': bucketSecret,
  'aws-secret-key': bucketSecret,
  'do-spaces-key': bucketSecret,
  'do-spaces-secret': bucketSecret,
  'restore-from': 'restoreFrom.url',
  'restore-point': 'restoreFrom.point',
};

export function chartValueOf(option: string, release: HelmRelease): string {
  if (option === 'ca-cert' && release.hasCaBundle) return 'tls.caBundle';
  // The chart accepts the key of a source only together with that source.
  const lacksSource = option === 'snapshot-decryption-key-file' && !release.hasRestoreSource;
  const hasValue = Object.hasOwn(chartValues, option) && !lacksSource;
  return (hasValue && chartValues[option]) || `config.${option}`;
}
