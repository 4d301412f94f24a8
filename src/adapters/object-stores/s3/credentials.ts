import { option } from '../../../../machines/advice/wording.ts';
import type { AccessKey, S3Settings } from '../../../base/config/store-settings.ts';
import type { S3Location } from '../../../base/config/store-url.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import { cloudAgent } from '../cloud-agent.ts';
import { failureOf } from './errors.ts';
import { type CredentialSource, RenewingCredentials } from './renewed-credentials.ts';

/**
 * The duration of an assumed role: the STS minimum, as in the original e2d. It is renewed in time.
 */
const SESSION_SECONDS = 15 * 60;
/** A machine outside of EC2 must not wait long for a service that is not there. */
const METADATA_TIMEOUT_MS = 1_000;

/**
 * Builds the ARN of the instance's role from the metadata service, which does not report role
 * paths.
 */
async function roleArn(): Promise<string> {
  const { MetadataService } = await import('@aws-sdk/ec2-metadata-service');
  const service = new MetadataService({ httpOptions: { timeout: METADATA_TIMEOUT_MS } });
  try {
    const info = await service.request('latest/meta-data/iam/info', {});
    const name = await service.request('latest/meta-data/iam/security-credentials/', {});
    const account = /"InstanceProfileArn"\s*:\s*"(arn:[\w-]+:iam::\d+):/.exec(info)?.[1];
    if (account !== undefined) return `${account}:role/${name.trim()}`;
  } catch (cause) {
    throw noRoleError('the metadata service did not return it', cause);
  }
  throw noRoleError('the instance has no instance profile');
}

function noRoleError(reason: string, cause?: unknown): E2dError {
  return new E2dError(`Cannot assume this instance's role: ${reason}.`, {
    code: 'E2D_STORE_DENIED',
    remedy: say`Attach a role to the instance, or remove ${option('aws-role-session-name')}.`,
    cause,
  });
}

/**
 * Returns credentials for the instance profile's role. The role assumes itself under a session
 * name, so that the audit log can tell the nodes apart. If that is not allowed, the role is used
 * directly.
 */
async function assumedRole(sessionName: string, region: string): Promise<CredentialSource> {
  const { fromInstanceMetadata, fromTemporaryCredentials } = await import(
    '@aws-sdk/credential-providers'
  );
  const instance = fromInstanceMetadata({ timeout: METADATA_TIMEOUT_MS, maxRetries: 3 });
  let assumed: ReturnType<typeof fromTemporaryCredentials> | null = null;
  return async () => {
    assumed ??= fromTemporaryCredentials({
      masterCredentials: instance,
      params: {
        RoleArn: await roleArn(),
        RoleSessionName: sessionName,
        DurationSeconds: SESSION_SECONDS,
      },
      clientConfig: { region, requestHandler: { httpsAgent: cloudAgent() ?? {} } },
    });
    try {
      return await assumed();
    } catch (error) {
      if (failureOf(error).status !== 403) throw error;
      return instance();
    }
  };
}

/**
 * Creates AWS's default provider chain: environment, profile, web identity, container, instance.
 * Each chain caches its credentials.
 */
async function defaultProviderChain(): Promise<CredentialSource> {
  const { fromNodeProviderChain } = await import('@aws-sdk/credential-providers');
  await reloadAwsConfigFiles();
  return fromNodeProviderChain();
}

/** Reads only this profile, so that no other credentials can stand in for it. */
async function profileCredentials(profile: string, region: string): Promise<CredentialSource> {
  const { fromIni } = await import('@aws-sdk/credential-providers');
  return fromIni({ profile, ignoreCache: true, clientConfig: { region } });
}

/** Returns a static key if one is configured, and automatically renewed credentials otherwise. */
export function credentialsOf(
  location: S3Location,
  settings: S3Settings,
  region: string,
): AccessKey | RenewingCredentials {
  const { profile } = settings;
  if (profile !== undefined)
    return new RenewingCredentials(() => profileCredentials(profile, region));
  const key = (location.isSpaces ? settings.spacesKey : null) ?? settings.accessKey;
  if (key !== null) return key;
  const { roleSessionName } = settings;
  return new RenewingCredentials(
    roleSessionName === null || location.isSpaces
      ? defaultProviderChain
      : () => assumedRole(roleSessionName, region),
  );
}

async function regionFromConfig(): Promise<string | null> {
  const { S3Client } = await import('@aws-sdk/client-s3');
  await reloadAwsConfigFiles();
  const client = new S3Client({});
  try {
    return await client.config.region();
  } catch {
    // This only means that neither the environment nor a profile sets a region.
    return null;
  } finally {
    client.destroy();
  }
}

async function regionFromInstance(storeUrl: string): Promise<string> {
  const { MetadataService } = await import('@aws-sdk/ec2-metadata-service');
  const service = new MetadataService({
    httpOptions: { timeout: METADATA_TIMEOUT_MS },
    retries: 1,
    backoff: 0.2,
  });
  try {
    return (await service.request('latest/meta-data/placement/region', {})).trim();
  } catch (cause) {
    throw new E2dError(`Cannot determine the region of ${storeUrl}.`, {
      code: 'E2D_STORE_FAILED',
      remedy: say`Set ${option('s3-region')} or AWS_REGION. The region is detected automatically only on EC2.`,
      cause,
    });
  }
}

/**
 * Finds the signing region from the settings, the environment or profile, the URL, and finally the
 * instance metadata. For a custom endpoint the last step is replaced by the customary us-east-1,
 * because such a service is rarely AWS and accepts any region.
 */
export async function regionOf(location: S3Location, settings: S3Settings): Promise<string> {
  const known = settings.region ?? (await regionFromConfig()) ?? location.regionHint;
  if (known !== null) return known;
  const hasEndpoint = (settings.endpoint ?? location.endpoint) !== null;
  return hasEndpoint ? 'us-east-1' : regionFromInstance(location.place);
}

/**
 * Makes the SDK reread its credentials and config files. It otherwise reads them once per process,
 * and even caches that a file was missing.
 */
export async function reloadAwsConfigFiles(): Promise<void> {
  const { fromIni } = await import('@aws-sdk/credential-providers');
  // No profile has this name, so the files are read but no credentials are requested.
  await fromIni({ ignoreCache: true, profile: '\n' })().catch(() => undefined);
}
