import { pathToFileURL } from 'node:url';
import { withoutUser } from '../errors/redact-text.ts';
import type { SnapshotConfig, SnapshotKeyFile } from './node-config.ts';
import { parseStoreUrl, type StoreLocation } from './store-url.ts';
import type { Environment } from './variables.ts';

/** How a running node reaches its backup store, for commands to do the same. No secrets (S20). */
export interface StoreReport {
  readonly url: string;
  readonly endpoint: string | null;
  readonly region: string | null;
  readonly isHostStyle: boolean;
  readonly caCertFile: string | null;
  readonly proxy: string | null;
  readonly kmsKeyId: string | null;
  readonly azureAccount: string | null;
  readonly compression: boolean;
  readonly encryptionKeyFile: SnapshotKeyFile | null;
  readonly readKeyFiles: readonly SnapshotKeyFile[];
  /** Names of the flags (`--s3-proxy`) and variables that the node uses and does not report. */
  readonly withheld: readonly string[];
}

/** The variables from which the SDK of each service takes credentials. */
const credentialVariables: Readonly<Record<StoreLocation['kind'], readonly string[]>> = {
  file: [],
  s3: [
    'AWS_ACCESS_KEY_ID',
    'AWS_SECRET_ACCESS_KEY',
    'AWS_PROFILE',
    'AWS_SHARED_CREDENTIALS_FILE',
    'AWS_ROLE_ARN',
    'AWS_WEB_IDENTITY_TOKEN_FILE',
  ],
  azblob: [
    'AZURE_STORAGE_CONNECTION_STRING',
    'AZURE_STORAGE_KEY',
    'AZURE_TENANT_ID',
    'AZURE_CLIENT_ID',
    'AZURE_CLIENT_SECRET',
  ],
  gs: ['GOOGLE_APPLICATION_CREDENTIALS'],
};

/**
 * Describes a node's backup store, including what the SDKs take from the node's environment. Paths
 * and the proxy belong to the node's machine, so only a local caller gets them.
 */
export function storeReportOf(
  config: SnapshotConfig,
  env: Environment,
  caller: 'local' | 'remote',
): StoreReport {
  const { s3 } = config.store;
  const location = parseStoreUrl(config.url);
  const isLocal = caller === 'local';
  const sdkEndpoint = config.url.startsWith('s3:') ? sdkEndpointOf(env) : undefined;
  const endpoint = s3.endpoint ?? sdkEndpoint;
  const reported = {
    endpoint: unlessSecret(endpoint),
    proxy: isLocal ? unlessSecret(s3.proxy) : null,
    caCertFile: isLocal ? (s3.caCertFile ?? null) : null,
  };
  const withheldFlags = Object.entries({
    '--s3-endpoint': endpoint && !reported.endpoint,
    '--s3-proxy': s3.proxy && !reported.proxy,
    '--s3-ca-cert': s3.caCertFile && !reported.caCertFile,
    '--aws-access-key': s3.accessKey,
    '--aws-secret-key': s3.accessKey,
    '--aws-role-session-name': s3.roleSessionName,
    '--do-spaces-key': s3.spacesKey,
    '--do-spaces-secret': s3.spacesKey,
  }).flatMap(([flag, isWithheld]) => (isWithheld && location.kind === 's3' ? [flag] : []));
  const sdkAccount = env['AZURE_STORAGE_CONNECTION_STRING'] ? null : env['AZURE_STORAGE_ACCOUNT'];
  const isRelative = location.kind === 'file' && !location.path.startsWith('/');
  return {
    ...reported,
    url: isRelative ? pathToFileURL(location.path).href : config.url,
    region: s3.region ?? (env['AWS_REGION'] || null),
    // The SDK puts the bucket in the host name of an endpoint that it finds in its own variables.
    isHostStyle: s3.endpoint === null ? sdkEndpoint !== undefined : s3.isHostStyle === true,
    kmsKeyId: s3.kmsKeyId ?? null,
    azureAccount: config.store.azureAccount ?? (sdkAccount || null),
    compression: config.compression,
    encryptionKeyFile: isLocal ? config.encryptionKeyFile : null,
    readKeyFiles: isLocal ? config.readKeyFiles : [],
    withheld: [...withheldFlags, ...credentialVariables[location.kind].filter((name) => env[name])],
  };
}

/** Returns the S3 endpoint that the AWS SDK takes from the environment. */
export function sdkEndpointOf(env: Environment): string | undefined {
  return env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'] || undefined;
}

function unlessSecret(url: string | undefined): string | null {
  return url !== undefined && withoutUser(url) === url ? url : null;
}
