import * as kinds from './kinds.ts';
import { option } from './option.ts';

/** Only a rough check. `checkSnapshots` reports the clearer errors from `parseStoreUrl`. */
const storeUrl = kinds.matching(
  /^(file|s3|azblob|gs|https):\/\/\P{Cc}*$/u,
  'a URL that begins with file://, s3://, azblob://, gs:// or https://',
  'URL',
);
/** Checks only the shape. Full parsing needs a package that most commands do not load. */
const cronExpression = kinds.matching(
  /^\S+( \S+){4}$/,
  'a five-field cron expression in UTC, such as "0 3 * * *" for 03:00 every day',
  'CRON',
);
const region = kinds.matching(
  /^[a-z0-9][a-z0-9-]{0,62}$/i,
  'a region name such as eu-central-1',
  'REGION',
);

const storageAccount = kinds.matching(
  /^[a-z0-9]{3,24}(\.[a-z0-9-]+)*$/,
  'a storage account name, or its host such as backups.blob.core.windows.net',
  'ACCOUNT',
);

/** The backup options: backup store, schedule, format, retention, restore tests and restores. */
export const snapshotOptions = {
  'snapshot-backup-url': option(storeUrl, {
    group: 'Backup store',
    help:
      'URL of the backup store: file:///DIR, s3://BUCKET/PREFIX, azblob://CONTAINER/PREFIX, ' +
      'gs://BUCKET/PREFIX or https://REGION.digitaloceanspaces.com/BUCKET/PATH',
  }),
  'snapshot-interval': option(kinds.duration(1000), {
    group: 'Backup',
    help: 'interval between snapshots if continuous backup is off; skipped if nothing changed',
    defaultNote: '1m',
  }),
  'snapshot-schedule': option(cronExpression, {
    group: 'Backup',
    help: 'cron schedule for snapshots, in UTC; replaces --snapshot-interval',
    defaultNote: 'none',
    field: 'snapshots.schedule',
  }),
  'backup-delay': option(kinds.durationOrOff(1000), {
    group: 'Backup',
    help:
      'continuous backup: target time for a write to reach the backup store, or off for ' +
      'snapshots only',
    defaultNote: '5s; off with --snapshot-interval, --snapshot-schedule or --control-store',
  }),
  'backup-full-interval': option(kinds.duration(1000), {
    group: 'Backup',
    help: 'interval between snapshots if continuous backup is on',
    default: '24h',
    field: 'snapshots.fullIntervalMs',
    charts: 'continuous',
  }),
  'restore-time-target': option(kinds.durationOrOff(1000, kinds.offOrZero), {
    group: 'Backup',
    help:
      'continuous backup: take the next snapshot early if the estimated restore time is longer ' +
      'than this, or off',
    default: '5m',
    field: 'snapshots.restoreTimeTargetMs',
    nullIfOff: true,
    charts: 'continuous',
  }),
  'backup-max-requests': option(kinds.integer(1_000, 1_000_000_000), {
    group: 'Backup',
    help:
      'monthly limit on upload requests for continuous backup, met by raising --backup-delay; ' +
      'each 8 MB needs one more request',
    defaultNote: 'no limit',
  }),
  'backup-compaction': option(kinds.toggle, {
    group: 'Backup',
    help:
      'merge and index the change log for faster restores and key lookups; takes up to three ' +
      'times the space',
    default: 'true',
    field: 'snapshots.isCompacting',
  }),
  'snapshot-compression': option(kinds.toggle, {
    group: 'Backup',
    help: 'compress snapshots; false keeps encrypted ones readable for e2d 0.5.0 and earlier',
    default: 'true',
    field: 'snapshots.compression',
  }),
  'snapshot-encryption': option(kinds.toggle, {
    group: 'Backup',
    help:
      'encrypt snapshots; requires --ca-key or --snapshot-encryption-key-file; an explicit false ' +
      'allows unencrypted backups after encrypted ones',
    default: 'false',
  }),
  'snapshot-encryption-key-file': option(kinds.file, {
    group: 'Backup',
    help: 'encrypt snapshots with the key in this file, instead of a key derived from --ca-key',
  }),
  'snapshot-decryption-key-file': option(kinds.files, {
    group: 'Backup',
    help: 'additional keys or CA keys, used only to decrypt backups; can be repeated',
  }),
  'snapshot-keep-all': option(kinds.age, {
    group: 'Retention',
    help: 'keep all snapshots up to this age',
    default: '1h',
    field: 'retention.allMs',
  }),
  'snapshot-keep-hourly': option(kinds.age, {
    group: 'Retention',
    help: 'keep one snapshot per hour up to this age',
    default: '7d',
    field: 'retention.hourlyMs',
  }),
  'snapshot-keep-daily': option(kinds.age, {
    group: 'Retention',
    help: 'keep one snapshot per day up to this age',
    default: '1y',
    field: 'retention.dailyMs',
  }),
  'snapshot-keep-count': option(kinds.integer(1, 1_000_000), {
    group: 'Retention',
    help: 'maximum number of snapshots to keep, regardless of age',
    defaultNote: 'no limit',
    field: 'retention.count',
  }),
  'snapshot-prune-ancestors': option(kinds.toggle, {
    group: 'Retention',
    help:
      'also prune the lineages that this cluster was restored from, once it has passed a restore ' +
      'test',
    default: 'false',
  }),
  'snapshot-verify-interval': option(kinds.durationOrOff(1000, kinds.offOrZero), {
    group: 'Backup',
    help: 'interval between restore tests, which restore a snapshot into a temporary etcd, or off',
    default: '24h',
    field: 'snapshots.verifyIntervalMs',
    nullIfOff: true,
    charts: 'snapshots',
  }),
  'heartbeat-url': option(kinds.webAddress('https', 'http'), {
    group: 'Backup',
    help: 'URL to call every 30s while the backup is healthy, for Healthchecks.io or Uptime Kuma',
    secret: true,
  }),
  'restore-policy': option(kinds.choice('auto', 'manual'), {
    group: 'Restore',
    help:
      'whether a cluster that lost all its data is restored automatically or waits for an ' +
      'operator',
    default: 'auto',
    field: 'snapshots.restorePolicy',
  }),
  'restore-presume-lost-after': option(kinds.durationOrOff(1000, kinds.offOrZero), {
    group: 'Restore',
    help:
      'time that new machines wait for the members of a lost cluster before they restore it ' +
      'automatically, or off',
    default: 'off',
    field: 'snapshots.presumeLostAfterMs',
    nullIfOff: true,
    charts: 'snapshots',
  }),
  'control-store': option(kinds.toggle, {
    group: 'Backup',
    help: "follow the control files that etcd-manager's tools write to the backup store",
    default: 'false',
    field: 'snapshots.controlStore',
  }),
  's3-endpoint': option(kinds.webAddress('https', 'http'), {
    group: 'Backup store',
    help: 'URL of an S3-compatible service, for an s3:// backup store',
    defaultNote: 'the AWS endpoint of the region',
  }),
  's3-region': option(region, {
    group: 'Backup store',
    help: 'region of the bucket',
    defaultNote: 'from the AWS configuration, or else the instance',
  }),
  's3-host-style': option(kinds.toggle, {
    group: 'Backup store',
    help: 'use virtual-hosted-style URLs (https://BUCKET.HOST) with --s3-endpoint',
    default: 'false',
  }),
  's3-ca-cert': option(kinds.file, {
    group: 'Backup store',
    help: 'additional CA certificate (PEM) to trust for the S3 service',
  }),
  's3-proxy': option(kinds.webAddress('http', 'https'), {
    group: 'Backup store',
    help: 'proxy for S3 requests only',
    secret: true,
  }),
  's3-kms-key-id': option(kinds.text, {
    group: 'Backup store',
    help: 'ID or ARN of the AWS KMS key for server-side encryption',
    defaultNote: "the bucket's setting",
  }),
  'azure-account': option(storageAccount, {
    group: 'Backup store',
    help: 'name or host of the storage account, for an azblob:// backup store',
    defaultNote: '$AZURE_STORAGE_ACCOUNT',
  }),
  'aws-access-key': option(kinds.text, {
    group: 'Backup store',
    help: 'AWS access key ID',
    defaultNote: 'the AWS credential chain',
    secret: true,
  }),
  'aws-secret-key': option(kinds.text, {
    group: 'Backup store',
    help: 'AWS secret access key',
    secret: true,
  }),
  'aws-role-session-name': option(kinds.text, {
    group: 'Backup store',
    help: 'session name to use when assuming an AWS role',
  }),
  'do-spaces-key': option(kinds.text, {
    group: 'Backup store',
    help: 'DigitalOcean Spaces access key',
    formerly: ['digitalocean-spaces-key'],
    secret: true,
  }),
  'do-spaces-secret': option(kinds.text, {
    group: 'Backup store',
    help: 'DigitalOcean Spaces secret key',
    formerly: ['digitalocean-spaces-secret'],
    secret: true,
  }),
};

export const snapshotOptionNames = Object.keys(
  snapshotOptions,
) as readonly (keyof typeof snapshotOptions)[];
