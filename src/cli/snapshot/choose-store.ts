import { access, constants } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { StatusReport } from '../../../machines/status-report.ts';
import { StoreAccountError } from '../../adapters/object-stores/store-error.ts';
import type { SnapshotConfig, SnapshotKeyFile } from '../../base/config/node-config.ts';
import { findOption, type OptionName, type OptionValues } from '../../base/config/options.ts';
import { resolvePaths } from '../../base/config/paths.ts';
import { snapshotConfigOf } from '../../base/config/snapshot-config.ts';
import { type StoreReport, sdkEndpointOf } from '../../base/config/store-report.ts';
import { currentLocationOf } from '../../base/config/store-url.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { askLocalStatus } from '../client/ask-reports.ts';
import { askStore } from '../client/ask-store.ts';
import { nodeAddressOf } from '../client/remote-node.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, helpOf, namesExternalEtcd } from '../own-flags.ts';
import type { Session } from '../session.ts';

export interface ChosenStore {
  readonly config: SnapshotConfig;
  /** The flags and variables that the node uses for this store and that the command lacks. */
  readonly missing: readonly string[];
}

const defaultTimeoutMs = 3_000;

/**
 * Decides which backup store a command uses, and how. If that is the store of the running node, the
 * node's settings fill in what the command was not given. Any other store gets none of them.
 */
export async function chooseStore(
  session: Session,
  invocation: Invocation,
  status?: StatusReport,
): Promise<ChosenStore> {
  const { values, environment } = session;
  const help = helpOf(invocation.command);
  const node = await storeOfNode(session, invocation, status);
  if (node === null || namesOtherStore(session, node)) {
    return { config: snapshotConfigOf(values, environment, help), missing: [] };
  }
  const isFlag = (name: OptionName) => invocation.flags.given.some(({ option }) => option === name);
  const isSameService = !namesOtherService(session, node);
  const missing = isSameService ? node.withheld.filter((name) => !isGiven(name, session)) : [];
  if (missing.includes('--s3-endpoint')) throw secretEndpointError();
  const nodeKey = inheritsEncryption(values, invocation) ? node.encryptionKeyFile : null;
  const merged: OptionValues = {
    ...values,
    'snapshot-backup-url': values['snapshot-backup-url'] ?? node.url,
    ...(isSameService && serviceValues(values, node)),
    ...(isSameService && node.isHostStyle && !isFlag('s3-host-style') && { 's3-host-style': true }),
    ...(!node.compression && !isFlag('snapshot-compression') && { 'snapshot-compression': false }),
    // When the node's key is inherited, the command does not need its own key.
    ...(nodeKey !== null && { 'snapshot-encryption': false }),
  };
  const config = snapshotConfigOf(merged, environment, help);
  const readKeyFiles = [...config.readKeyFiles, ...(await readable(node.readKeyFiles))];
  const encryptionKeyFile = nodeKey ?? config.encryptionKeyFile;
  const ofNode = node.encryptionKeyFile !== null && { isEncryptedByNode: true };
  return { config: { ...config, readKeyFiles, encryptionKeyFile, ...ofNode }, missing };
}

/** Tells whether the command is about the backup store of the running node. */
export async function isStoreOfNode(session: Session, invocation: Invocation): Promise<boolean> {
  const node = await storeOfNode(session, invocation, undefined);
  return node !== null && !namesOtherStore(session, node);
}

/** Adds the options that the command lacks to an error that they may have caused. */
export function explainMissing(problem: unknown, missing: readonly string[]): unknown {
  const codes = ['E2D_STORE_DENIED', 'E2D_STORE_UNREACHABLE'];
  if (missing.length === 0 || !(problem instanceof E2dError)) return problem;
  const lacksAccount = problem instanceof StoreAccountError;
  if (!codes.includes(problem.code) && !lacksAccount) return problem;
  const names = sanitize(missing.join(', '));
  return new E2dError(`${problem.message} The node uses ${names}, which this command lacks.`, {
    code: problem.code,
    remedy:
      'A node does not share these settings. Pass them to this command as flags or variables, ' +
      "or pass the node's file with --config.",
    cause: problem,
  });
}

/** Returns null if no node runs here, or if it does not answer and the command names a store. */
async function storeOfNode(
  session: Session,
  invocation: Invocation,
  status: StatusReport | undefined,
): Promise<StoreReport | null> {
  const { values, environment, signal } = session;
  if (namesExternalEtcd(invocation) && !(await namedBackup(session, invocation))) return null;
  const node = await nodeAddressOf(invocation, values, environment);
  const timeoutMs = Number(commandFlag('timeout', invocation) ?? defaultTimeoutMs);
  return askStore(node, { timeoutMs, signal }, status).catch((problem) => {
    signal.throwIfAborted();
    if (values['snapshot-backup-url'] !== undefined) return null;
    const code = problem instanceof E2dError ? problem.code : null;
    const isRunning = code === 'E2D_CONTROL_DENIED' || code === 'E2D_CONTROL_TIMEOUT';
    if (isRunning || status !== undefined) throw problem;
    return null;
  });
}

/** Returns the status of the `e2d backup` that runs in the directory given as `--state-dir`. */
export async function namedBackup(
  { values, environment }: Session,
  { flags }: Invocation,
): Promise<StatusReport | null> {
  if (!flags.given.some(({ option }) => option === 'state-dir')) return null;
  const report = await askLocalStatus(resolvePaths(values, environment).stateDir).catch(() => null);
  return report?.backupOnly ? report : null;
}

function namesOtherStore(session: Session, node: StoreReport): boolean {
  const { values, environment } = session;
  const url = values['snapshot-backup-url'];
  if (url === undefined) return false;
  const locationOf = (text: string) => {
    const location = currentLocationOf(text);
    return location.kind === 'file' ? resolve(environment.cwd, location.path) : location.place;
  };
  try {
    return locationOf(url) !== locationOf(node.url) || namesOtherService(session, node);
  } catch {
    // The check of the command's own options reports an invalid URL.
    return true;
  }
}

/** The same bucket name at another endpoint or account is another bucket. */
function namesOtherService({ values, environment: { env } }: Session, node: StoreReport): boolean {
  // An SDK variable may be set for other work, so it only counts together with an explicit URL.
  const sdk = values['snapshot-backup-url'] === undefined ? {} : env;
  if (node.url.startsWith('azblob:')) {
    const account = values['azure-account'] ?? (sdk['AZURE_STORAGE_ACCOUNT'] || undefined);
    // A connection string names its own account, and --azure-account would turn it off.
    if (env['AZURE_STORAGE_CONNECTION_STRING'] && !values['azure-account']) return true;
    return account !== undefined && account !== node.azureAccount;
  }
  if (!node.url.startsWith('s3:')) return false;
  const endpoint = values['s3-endpoint'] ?? sdkEndpointOf(sdk);
  if (endpoint === undefined) return false;
  return endpoint.replace(/\/$/, '') !== node.endpoint?.replace(/\/$/, '');
}

function serviceValues(values: OptionValues, node: StoreReport): Partial<OptionValues> {
  return {
    's3-endpoint': values['s3-endpoint'] ?? node.endpoint ?? undefined,
    's3-region': values['s3-region'] ?? node.region ?? undefined,
    's3-ca-cert': values['s3-ca-cert'] ?? node.caCertFile ?? undefined,
    's3-proxy': values['s3-proxy'] ?? node.proxy ?? undefined,
    's3-kms-key-id': values['s3-kms-key-id'] ?? node.kmsKeyId ?? undefined,
    'azure-account': values['azure-account'] ?? node.azureAccount ?? undefined,
  };
}

/** True for a command that writes snapshots, unless it names a key or turns encryption off. */
function inheritsEncryption(values: OptionValues, invocation: Invocation): boolean {
  if (!('snapshot-encryption' in invocation.command.flags)) return false;
  if (values['snapshot-encryption-key-file'] !== undefined) return false;
  if (values['snapshot-encryption']) return values['ca-key'] === undefined;
  return !invocation.flags.given.some(({ option }) => option === 'snapshot-encryption');
}

function isGiven(name: string, { values, environment }: Session): boolean {
  const option = name.startsWith('--') ? findOption(name.slice(2)) : undefined;
  return Boolean(option === undefined ? environment.env[name] : values[option]);
}

/** Skips unreadable key files, such as those in the node's container, which may not be needed. */
async function readable(files: readonly SnapshotKeyFile[]): Promise<readonly SnapshotKeyFile[]> {
  const checks = await Promise.allSettled(files.map(({ path }) => access(path, constants.R_OK)));
  return files.filter((_, index) => checks[index]?.status === 'fulfilled');
}

function secretEndpointError(): E2dError {
  return new E2dError(
    'The node does not share its S3 endpoint, because the URL contains a secret.',
    {
      code: 'E2D_BAD_CONFIG',
      remedy: "Pass --s3-endpoint to this command, or pass the node's file with --config.",
    },
  );
}
