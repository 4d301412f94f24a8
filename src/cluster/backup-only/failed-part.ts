import type { ErrorInfo } from '../../../machines/facts.ts';
import { isCertificateError } from '../../adapters/etcd/client/etcd-error.ts';

/** What `e2d backup` needs in order to start a backup, each as the end of "e2d cannot ...". */
const parts = {
  store: 'use the backup store',
  key: 'use the encryption key',
  credentials: 'use its credentials for etcd',
  stateDir: 'use its state directory',
  etcd: 'connect to etcd',
  other: 'start the backup',
} as const;

const credentialCodes = /^(permission|unauthenticated|wrong-password|E2D_TLS_FILE)$/;

function partOf(error: ErrorInfo): BackupPart {
  const { code } = error;
  if (code.startsWith('E2D_STORE_')) return 'store';
  if (code === 'E2D_SNAPSHOT_KEY') return 'key';
  if (code === 'revision-too-high') return 'other';
  if (code === 'E2D_DISK') return 'stateDir';
  if (credentialCodes.test(code) || isCertificateError(error)) return 'credentials';
  return code.startsWith('E2D_') || code === 'unexpected' ? 'other' : 'etcd';
}

export type BackupPart = keyof typeof parts;

/** Says which part kept `e2d backup` from connecting, and what e2d cannot do because of that. */
export function failedPart(error: ErrorInfo) {
  const part = partOf(error);
  return { part, cannot: parts[part] };
}
