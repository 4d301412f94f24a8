import { stat } from 'node:fs/promises';
import { blocker, type Finding, warning } from '../../../machines/preflight/finding.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { openSnapshots, readKeys } from '../../backup/snapshots/open-snapshots.ts';
import { parseStoreUrl } from '../../backup/store/store-url.ts';
import { deadline } from '../../clock/deadline.ts';
import type { SnapshotConfig } from '../../config/node-config.ts';
import { E2dError, textWithRemedy } from '../../errors/e2d-error.ts';
import type { Credentials } from '../../etcd/process/proc.ts';
import type { AdoptionPlan } from './plan.ts';

type BackupPlan = Pick<AdoptionPlan, 'file' | 'owner'> & {
  readonly config: Pick<AdoptionPlan['config'], 'snapshots'>;
};

const storeTimeoutMs = 20_000;

/** Says whether the member will have encrypted backups, and what the operator must do for that. */
export function describeBackup({ config: { snapshots }, file }: BackupPlan): string {
  const applyStep = `in ${file} on every node, and restart e2d on one node at a time.`;
  const keyAdvice = 'Keep a copy of the key outside these machines and outside the backup store';
  if (snapshots === null) {
    return (
      'Warning: no backup store is configured. If all disks are lost, the data is lost. Set ' +
      `snapshot-backup-url and snapshot-encryption-key-file ${applyStep}`
    );
  }
  const { place } = parseStoreUrl(snapshots.url);
  if (snapshots.encryptionKeyFile === null) {
    return (
      `Warning: backups are not encrypted. Anyone who can read ${place} can read all values, ` +
      'including Kubernetes Secrets. Create a key with "(umask 077; openssl rand -out FILE 32)", ' +
      `set snapshot-encryption-key-file ${applyStep} ${keyAdvice}.`
    );
  }
  return (
    `Backup: to ${place}, encrypted with ${snapshots.encryptionKeyFile.path}. ${keyAdvice}. ` +
    'You cannot restore without it.'
  );
}

/** S27: checks that the service can use the backup keys, and that the backup store answers. */
export async function checkBackup(
  { config: { snapshots }, owner }: BackupPlan,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  if (snapshots === null) return [];
  try {
    await readKeys(snapshots.readKeyFiles);
  } catch (error) {
    if (!(error instanceof E2dError)) throw error;
    return [blocker(error.message, error.remedy ?? '')];
  }
  for (const { path } of snapshots.readKeyFiles) {
    if (await isReadableBy(owner, path)) continue;
    const cause = `e2d will run as user ${owner.uid}, who cannot read the key file ${path}.`;
    return [blocker(cause, `Run "chown ${owner.uid} ${shellQuote(path)}".`)];
  }
  return checkStoreResponds(snapshots, signal);
}

async function isReadableBy({ uid, gid, groups }: Credentials, path: string): Promise<boolean> {
  const file = await stat(path);
  const isInGroup = [gid, ...groups].includes(file.gid);
  const readBit = file.uid === uid ? 0o400 : isInGroup ? 0o040 : 0o004;
  return uid === 0 || (file.mode & readBit) !== 0;
}

/** S19: a failing store does not block the adoption. The service may have other credentials. */
async function checkStoreResponds(
  config: SnapshotConfig,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  try {
    const { catalogue, close } = await openSnapshots(config);
    await catalogue
      .list({ signal: deadline(storeTimeoutMs, signal), isLatestEnough: true })
      .finally(close);
    return [];
  } catch (error) {
    signal.throwIfAborted();
    return [
      warning(
        `Cannot read the backup store, so backups may fail: ${textWithRemedy(error)}`,
        'After the adoption, check the "Backup:" line of "e2d status".',
      ),
    ];
  }
}
