import { resolve } from 'node:path';
import { commandOption, words } from '../../../machines/advice/wording.ts';
import { E2dError } from '../errors/e2d-error.ts';
import { throwOnConfigProblems } from './bad-config.ts';
import { configFields } from './fields.ts';
import type { HostEnvironment } from './host-environment.ts';
import type { SnapshotConfig, SnapshotKeyFile } from './node-config.ts';
import { createFindings } from './raw-values.ts';
import type { SnapshotValues } from './snapshot-rules.ts';
import { checkSnapshots } from './snapshot-rules.ts';
import type { AccessKey, S3Settings } from './store-settings.ts';

type WorkingDirectory = Pick<HostEnvironment, 'cwd'>;

/**
 * Returns only the backup configuration, for commands that use a backup store without a node. Key
 * files are not read, because most of these commands do not need them.
 * @throws E2dError `E2D_BAD_CONFIG` if there is no URL, or if options contradict each other.
 */
export function snapshotConfigOf(
  values: SnapshotValues,
  directory: WorkingDirectory,
  help = 'e2d run --help',
): SnapshotConfig {
  const findings = createFindings();
  checkSnapshots(values, new Map(), findings);
  throwOnConfigProblems({ ...findings, warnings: [] }, help);
  const config = decideSnapshots(values, directory);
  if (config !== null) return config;
  throw new E2dError('No backup store is configured.', {
    code: 'E2D_BAD_CONFIG',
    remedy: words`Set ${commandOption('snapshot-backup-url')} or E2D_SNAPSHOT_BACKUP_URL to the URL that the nodes or e2d backup use.`,
  });
}

/**
 * Returns the configuration of snapshots, or null when no URL is given. It does not check the
 * values: `checkSnapshots` does.
 */
export function decideSnapshots(
  values: SnapshotValues,
  directory: WorkingDirectory,
): SnapshotConfig | null {
  const url = values['snapshot-backup-url'];
  if (url === undefined) return null;
  return {
    url,
    ...configFields('snapshots', values),
    ...decideKeys(values, directory),
    intervalMs: values['snapshot-interval'] ?? defaultIntervalMs,
    backupDelayMs: decideDelay(values),
    retention: {
      ...configFields('retention', values),
      ...(values['snapshot-prune-ancestors'] && { prunesAncestors: true }),
    },
    ...(values['heartbeat-url'] && { heartbeatUrl: values['heartbeat-url'] }),
    store: {
      s3: decideS3(values, directory),
      ...(values['azure-account'] && { azureAccount: values['azure-account'] }),
    },
  };
}

const monthMs = 30 * 24 * 3_600_000;
const defaultIntervalMs = 60_000;
const defaultDelayMs = 5_000;
/** Each level of compaction adds one upload for twelve of the level below. */
const uploadsPerCompactedSegment = 12 / 11;

/**
 * Continuous backup makes snapshots rare. It is therefore off by default if the operator has set
 * when to take snapshots, or shares the backup store with etcd-manager's tools, which read only
 * snapshots.
 */
function decideDelay(values: SnapshotValues): number | null {
  const hasSchedule = (values['snapshot-interval'] ?? values['snapshot-schedule']) !== undefined;
  const delayMs =
    values['backup-delay'] ?? (hasSchedule || values['control-store'] ? 0 : defaultDelayMs);
  const uploads = values['backup-compaction'] ? uploadsPerCompactedSegment : 1;
  const maxRequests = values['backup-max-requests'] ?? Number.POSITIVE_INFINITY;
  return delayMs ? Math.max(delayMs, Math.ceil((monthMs * uploads) / maxRequests)) : null;
}

/** Returns all key files that may be needed for a snapshot that is not read from a backup store. */
export function snapshotKeyFilesOf(
  values: SnapshotValues,
  directory: WorkingDirectory,
): readonly SnapshotKeyFile[] {
  return decideKeys(values, directory).readKeyFiles;
}

/** A key file turns encryption on. The CA key does not, because gossip uses it too. */
function decideKeys(
  values: SnapshotValues,
  { cwd }: WorkingDirectory,
): Pick<SnapshotConfig, 'encryptionKeyFile' | 'isEncryptionTurnedOff' | 'readKeyFiles'> {
  const keyFileOf = (kind: SnapshotKeyFile['kind'], configured: string | undefined) =>
    configured === undefined ? null : { kind, path: resolve(cwd, configured) };
  const keyFile = keyFileOf('key-file', values['snapshot-encryption-key-file']);
  const caKey = keyFileOf('ca-key', values['ca-key']);
  const decryptionKeys = (values['snapshot-decryption-key-file'] ?? []).map((path) =>
    keyFileOf('either', path),
  );
  return {
    encryptionKeyFile: keyFile ?? (values['snapshot-encryption'] ? caKey : null),
    ...(keyFile === null && values.isEncryptionTurnedOff && { isEncryptionTurnedOff: true }),
    readKeyFiles: [keyFile, caKey, ...decryptionKeys].filter((key) => key !== null),
  };
}

function decideS3(values: SnapshotValues, { cwd }: WorkingDirectory): S3Settings {
  const { 's3-ca-cert': caCert, 's3-proxy': proxy, 's3-kms-key-id': kmsKeyId } = values;
  return {
    endpoint: values['s3-endpoint'] ?? null,
    region: values['s3-region'] ?? null,
    accessKey: accessKeyOf(values['aws-access-key'], values['aws-secret-key']),
    roleSessionName: values['aws-role-session-name'] ?? null,
    spacesKey: accessKeyOf(values['do-spaces-key'], values['do-spaces-secret']),
    ...(kmsKeyId === undefined ? {} : { kmsKeyId }),
    ...(caCert === undefined ? {} : { caCertFile: resolve(cwd, caCert) }),
    ...(proxy === undefined ? {} : { proxy }),
    ...(values['s3-host-style'] ? { isHostStyle: true } : {}),
  };
}

function accessKeyOf(id: string | undefined, secret: string | undefined): AccessKey | null {
  return id === undefined || secret === undefined ? null : { id, secret };
}
