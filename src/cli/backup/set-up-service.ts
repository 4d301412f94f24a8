import { type ExecFileException, execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmod, chown, mkdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { backupService, environmentFileOf } from '../../base/config/backup-service.ts';
import { formatEnvironmentFile } from '../../base/config/environment-file.ts';
import { loadOptions } from '../../base/config/load-options.ts';
import type { SnapshotConfig } from '../../base/config/node-config.ts';
import { variableOf } from '../../base/config/options.ts';
import { createFindings } from '../../base/config/raw-values.ts';
import { parseStoreUrl } from '../../base/config/store-url.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import { exists } from '../../base/files/exists.ts';
import { readBytes } from '../../base/files/text.ts';
import { openSnapshots } from '../../cluster/backup/open-snapshots.ts';
import type { Invocation } from '../command.ts';
import { type Session, untilStopped } from '../session.ts';
import type { ExternalEtcd } from './external-etcd.ts';

export interface CheckedSettings extends Pick<Session, 'environment'> {
  readonly etcd: ExternalEtcd;
  readonly snapshots: SnapshotConfig;
}

const keyVariable = 'E2D_SNAPSHOT_ENCRYPTION_KEY_FILE';
const earlierKeysVariable = 'E2D_SNAPSHOT_DECRYPTION_KEY_FILE';
/** The service cannot read home directories, so it gets a copy of each file, with this name. */
const copyNames: Readonly<Record<string, string>> = {
  ETCDCTL_CACERT: 'ca.crt',
  ETCDCTL_CERT: 'client.crt',
  ETCDCTL_KEY: 'client.key',
  E2D_ETCD_PASSWORD_FILE: 'etcd-password',
  E2D_S3_CA_CERT: 's3-ca.crt',
  E2D_CA_KEY: 'ca.key',
  GOOGLE_APPLICATION_CREDENTIALS: 'google.json',
  [keyVariable]: 'backup.key',
  [earlierKeysVariable]: 'earlier.key',
};
const keyVariables = [keyVariable, earlierKeysVariable, 'E2D_CA_KEY'];
/** The unit sets these, or they are saved as etcdctl's variables. */
const unsavedOptions = /^(state-dir|config|etcd-cache-dir|ca-cert|client-cert|client-key)$/;
/** Profiles and session tokens are missing, because the service cannot read or renew them. */
const storeVariables = {
  file: /^$/,
  s3: /^AWS_(ACCESS_KEY_ID|SECRET_ACCESS_KEY|REGION|ENDPOINT_URL(_S3)?)$/,
  azblob: /^AZURE_(STORAGE_(ACCOUNT|KEY|CONNECTION_STRING)|TENANT_ID|CLIENT_(ID|SECRET))$/,
  gs: /^GOOGLE_APPLICATION_CREDENTIALS$/,
} as const;
const otherVariables = /^(ETCDCTL_(USER|PASSWORD)|(HTTPS?|NO)_PROXY|(https?|no)_proxy)$/;

/**
 * Saves the command's settings for the e2d-backup service. The file with the variables comes last,
 * so an interrupted setup can be repeated. S34: it never replaces a key.
 */
export function setUpService(
  invocation: Invocation,
  settings: CheckedSettings,
  service = backupService,
): Promise<number> {
  const { configDir } = service;
  const envFile = environmentFileOf(service);
  return untilStopped(invocation.command, async (signal) => {
    const gid = await groupOf(service.user);
    if (await exists(envFile)) {
      const remedy = 'To change it, edit that file, and run "systemctl restart e2d-backup".';
      throw refused(`The e2d-backup service is already set up in ${envFile}.`, remedy);
    }
    const variables = await variablesOf(invocation, settings);
    const store = parseStoreUrl(settings.snapshots.url);
    if (store.kind === 'file') await requireWritable(store.path, service.user, gid);
    const keyFile = join(configDir, 'backup.key');
    const needsKey =
      !settings.snapshots.encryptionKeyFile && !settings.snapshots.isEncryptionTurnedOff;
    const reusesKey = needsKey && (await exists(keyFile));
    const { readKeyFiles } = settings.snapshots;
    const kept = reusesKey ? [{ kind: 'key-file', path: keyFile } as const] : [];
    await refuseOtherKey(
      { ...settings.snapshots, readKeyFiles: [...readKeyFiles, ...kept] },
      signal,
    );
    const files = await planCopies(variables, settings.environment.cwd, configDir);
    if (needsKey) variables[keyVariable] = keyFile;
    if (needsKey && !reusesKey) files.set(keyFile, randomBytes(32));

    await mkdir(configDir, { recursive: true });
    await chown(configDir, -1, gid);
    await chmod(configDir, 0o750);
    for (const [path, content] of files)
      await writeFileAtomically(path, async (file) => {
        await file.writeFile(content);
        await file.chown(-1, gid);
        await file.chmod(0o640);
      });
    await writeFileAtomically(envFile, formatEnvironmentFile(variables));
    const lines = [
      `Saved these settings in ${envFile}: ${Object.keys(variables).join(', ')}.`,
      ...(keyVariable in variables
        ? [`You cannot restore without ${keyFile}. Keep a copy on another machine.`]
        : []),
      ...(store.kind === 'file' && !`${store.path}/`.startsWith('/mnt/backup/')
        ? [`Add ${store.path} to ReadWritePaths with "systemctl edit e2d-backup".`]
        : []),
      'Start the backup with "systemctl enable --now e2d-backup".',
    ];
    invocation.terminal.out(`${lines.join('\n')}\n`);
    return 0;
  });
}

async function groupOf(user: string): Promise<number> {
  const { stdout } = await promisify(execFile)('id', ['-g', user], { timeout: 30_000 }).catch(
    () => {
      const command = `useradd --system --home-dir /var/lib/e2d --shell /usr/sbin/nologin ${user}`;
      throw refused(`The service needs the user ${user}.`, `Create it with "${command}".`);
    },
  );
  return Number(stdout);
}

/** Root can write anywhere, so the service's user must try. Only `test` exits with 1. */
async function requireWritable(directory: string, user: string, gid: number): Promise<void> {
  const test = ['-d', directory, '-a', '-w', directory, '-a', '-x', directory];
  const asUser = ['--reuid', user, '--regid', String(gid), '--init-groups', 'test'];
  const [program, args] =
    process.getuid?.() === 0 ? ['setpriv', [...asUser, ...test]] : ['test', test];
  const isDenied = await promisify(execFile)(program, args, { timeout: 30_000 }).then(
    () => false,
    (error: ExecFileException) => error.code === 1,
  );
  if (!isDenied) return;
  throw refused(
    `The user ${user} cannot write to the directory ${directory}.`,
    `Check that its disk is mounted, and run "install -d -o ${user} ${shellQuote(directory)}". ` +
      'The user must also be able to enter the directories above it.',
  );
}

async function variablesOf(
  { command, flags }: Invocation,
  { etcd, snapshots, environment }: CheckedSettings,
): Promise<Record<string, string>> {
  const request = { findings: createFindings(), isOfNode: false };
  const { texts } = await loadOptions(flags.given, environment, request);
  const store = parseStoreUrl(snapshots.url);
  if (store.kind === 'file' && !store.path.startsWith('/'))
    throw refused(`${snapshots.url} is a relative path.`, 'Use file:///mnt/backup.');
  if (store.kind === 's3' && environment.env['AWS_SESSION_TOKEN']) {
    const remedy = "Export a permanent access key, or unset the keys to use the machine's role.";
    throw refused('The credentials with AWS_SESSION_TOKEN would expire.', remedy);
  }
  const entries = [
    ['ETCDCTL_ENDPOINTS', etcd.urls.join()],
    ['ETCDCTL_CACERT', etcd.files.caCertFile],
    ['ETCDCTL_CERT', etcd.files.certFile],
    ['ETCDCTL_KEY', etcd.files.keyFile],
    ...[...texts]
      .filter(([name]) => name in command.flags && !unsavedOptions.test(name))
      .map(([name, text]) => [variableOf(name), text]),
    ...Object.entries(environment.env).filter(
      ([name]) => storeVariables[store.kind].test(name) || otherVariables.test(name),
    ),
  ];
  return Object.fromEntries(entries.filter(([, value]) => value));
}

/** Backups that the service cannot read would be useless on the day of a restore. */
async function refuseOtherKey(config: SnapshotConfig, signal: AbortSignal): Promise<void> {
  const { catalogue, keys, close } = await openSnapshots(config);
  const { entries } = await catalogue.list({ signal }).finally(close);
  const newest = entries
    .toSorted((a, b) => a.takenAt.localeCompare(b.takenAt))
    .flatMap((one) => (one.kind === 'e2d' && one.record.encryptionKeyId) || [])
    .at(-1);
  if (newest === undefined || keys.some(({ id }) => id === newest)) return;
  throw refused(
    `The backup store has backups that need the key ${newest}.`,
    'Pass your copy of that key with --snapshot-encryption-key-file. If it is lost, use another ' +
      '--snapshot-backup-url.',
  );
}

/** Points the variables at the copies of their files, and returns the content of each copy. */
async function planCopies(variables: Record<string, string>, cwd: string, configDir: string) {
  const files = new Map<string, Buffer>();
  for (const [name, copyName] of Object.entries(copyNames)) {
    const value = variables[name];
    if (value === undefined) continue;
    const sources = name === earlierKeysVariable ? value.split(',') : [value];
    const copies: string[] = [];
    for (const source of sources) {
      const copy = join(configDir, copies.length === 0 ? copyName : `${copyName}.${copies.length}`);
      const content = await readBytes(resolve(cwd, source));
      const isOtherKey =
        keyVariables.includes(name) &&
        (await exists(copy)) &&
        !content.equals(await readBytes(copy));
      if (isOtherKey) {
        const remedy = 'Backups may need it. Move it to a safe place, and repeat the command.';
        throw refused(`${copy} is another key than ${source}.`, remedy);
      }
      files.set(copy, content);
      copies.push(copy);
    }
    variables[name] = copies.join();
  }
  return files;
}

function refused(message: string, remedy: string): E2dError {
  return new E2dError(`${message} Nothing was changed.`, { code: 'E2D_BAD_CONFIG', remedy });
}
