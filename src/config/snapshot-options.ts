import * as kinds from './kinds.ts';
import { option } from './option.ts';

const group = 'Snapshots';
/** Only a rough check. `checkSnapshots` reports the clearer errors from `parseStoreUrl`. */
const storeUrl = kinds.matching(
  /^(file|s3|azblob|gs|https):\/\/\P{Cc}*$/u,
  'a URL that begins with file://, s3://, azblob://, gs:// or https://',
  'URL',
);
/** Checks only the shape. Full parsing needs a package that most commands do not load. */
const cronExpression = kinds.matching(
  /^\S+( \S+){4}$/,
  'five fields of cron, in UTC, such as "0 3 * * *" for 3:00 every day',
  'CRON',
);
const region = kinds.matching(
  /^[a-z0-9][a-z0-9-]{0,62}$/i,
  'the name of a region such as eu-central-1',
  'REGION',
);

const storageAccount = kinds.matching(
  /^[a-z0-9]{3,24}(\.[a-z0-9-]+)*$/,
  'the name of a storage account, or its host such as backups.blob.core.windows.net',
  'ACCOUNT',
);

/** The backup options: backup store, schedule, format, retention, restore tests and restores. */
export const snapshotOptions = {
  'snapshot-backup-url': option(storeUrl, {
    group,
    help:
      'where snapshots are kept: file:///DIR, s3://BUCKET/PREFIX, azblob://CONTAINER/PREFIX, ' +
      'gs://BUCKET/PREFIX or https://REGION.digitaloceanspaces.com/BUCKET/PATH',
  }),
  'snapshot-interval': option(kinds.duration(1000), {
    group,
    help: 'time between two snapshots while changes are not stored; none while nothing changes',
    defaultNote: '1m',
  }),
  'snapshot-schedule': option(cronExpression, {
    group,
    help: 'times of snapshots, in place of --snapshot-interval',
    defaultNote: 'none',
  }),
  'backup-delay': option(kinds.durationOrOff(1000), {
    group,
    help: 'time in which every change is to be in the store, or off: then only snapshots are',
    defaultNote: '5s; off with --snapshot-interval, --snapshot-schedule or --control-store',
  }),
  'backup-full-interval': option(kinds.duration(1000), {
    group,
    help: 'time between two snapshots while --backup-delay has changes stored',
    default: '24h',
  }),
  'backup-max-requests': option(kinds.integer(1_000, 1_000_000_000), {
    group,
    help: 'most requests a month for changes, by a longer --backup-delay; each 8 MB take one more',
    defaultNote: 'no limit',
  }),
  'snapshot-compression': option(kinds.toggle, {
    group,
    help: 'compress snapshots',
    default: 'false',
  }),
  'snapshot-encryption': option(kinds.toggle, {
    group,
    help: 'encrypt snapshots; needs --ca-key or --snapshot-encryption-key-file',
    default: 'false',
  }),
  'snapshot-encryption-key-file': option(kinds.file, {
    group,
    help: 'encrypt snapshots with the key in this file instead of that of --ca-key',
  }),
  'snapshot-decryption-key-file': option(kinds.files, {
    group,
    help: 'more keys or CA keys for reading backups, never for encrypting; can be repeated',
  }),
  'snapshot-keep-all': option(kinds.age, {
    group,
    help: 'age up to which every snapshot is kept',
    default: '1h',
  }),
  'snapshot-keep-hourly': option(kinds.age, {
    group,
    help: 'age up to which one snapshot of each hour is kept',
    default: '7d',
  }),
  'snapshot-keep-daily': option(kinds.age, {
    group,
    help: 'age up to which one snapshot of each day is kept',
    default: '1y',
  }),
  'snapshot-keep-count': option(kinds.integer(1, 1_000_000), {
    group,
    help: 'most snapshots to keep, whatever their age',
    defaultNote: 'no limit',
  }),
  'snapshot-verify-interval': option(kinds.durationOrOff(1000, kinds.offOrZero), {
    group,
    help: 'time between two proofs, each of which restores a snapshot into a scratch etcd, or off',
    default: '24h',
  }),
  'restore-policy': option(kinds.choice('auto', 'manual'), {
    group,
    help: 'whether a cluster that lost all its data restores by itself or waits for an operator',
    default: 'auto',
  }),
  'restore-presume-lost-after': option(kinds.durationOrOff(1000, kinds.offOrZero), {
    group,
    help: 'how long new machines miss the members of a lost cluster until they restore it, or off',
    default: 'off',
  }),
  'control-store': option(kinds.toggle, {
    group,
    help: "heed the files in the store by which etcd-manager's tools order a cluster about",
    default: 'false',
  }),
  's3-endpoint': option(kinds.webAddress('https', 'http'), {
    group,
    help: 'address of an S3-compatible service for an s3:// URL',
    defaultNote: "that of AWS's region",
  }),
  's3-region': option(region, {
    group,
    help: 'region of the bucket',
    defaultNote: "the AWS configuration's, else the instance's",
  }),
  's3-host-style': option(kinds.toggle, {
    group,
    help: 'put the bucket before the host of --s3-endpoint, as in https://BUCKET.HOST',
    default: 'false',
  }),
  's3-ca-cert': option(kinds.file, {
    group,
    help: 'authority to trust for the S3 service, beside the usual ones',
  }),
  's3-proxy': option(kinds.webAddress('http', 'https'), {
    group,
    help: 'proxy on the way to the S3 service, and to nothing else',
    secret: true,
  }),
  's3-kms-key-id': option(kinds.text, {
    group,
    help: 'key of AWS KMS that the bucket is to encrypt with, by its id or ARN',
    defaultNote: "the bucket's own",
  }),
  'azure-account': option(storageAccount, {
    group,
    help: 'storage account of an azblob:// URL, by its name or its host',
    defaultNote: 'that of AZURE_STORAGE_ACCOUNT',
  }),
  'aws-access-key': option(kinds.text, {
    group,
    help: 'AWS access key id',
    defaultNote: "AWS's own chain of credentials",
    secret: true,
  }),
  'aws-secret-key': option(kinds.text, {
    group,
    help: 'secret of --aws-access-key',
    secret: true,
  }),
  'aws-role-session-name': option(kinds.text, {
    group,
    help: 'name of the session when a role of AWS is assumed',
  }),
  'do-spaces-key': option(kinds.text, {
    group,
    help: 'DigitalOcean Spaces key',
    formerly: ['digitalocean-spaces-key'],
    secret: true,
  }),
  'do-spaces-secret': option(kinds.text, {
    group,
    help: 'secret of --do-spaces-key',
    formerly: ['digitalocean-spaces-secret'],
    secret: true,
  }),
};

export const snapshotOptionNames = Object.keys(
  snapshotOptions,
) as readonly (keyof typeof snapshotOptions)[];
