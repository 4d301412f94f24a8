import { E2dError } from '../../errors/e2d-error.ts';
import { readAwsFilesAnew } from './aws-files.ts';
import { type CredentialSource, RenewedCredentials } from './renewed-credentials.ts';
import { failureOf } from './s3-errors.ts';
import type { AccessKey, S3Settings } from './store-settings.ts';
import type { S3Location } from './store-url.ts';

/**
 * The duration of an assumed role: the shortest that STS allows, as in the first e2d. It is renewed
 * in time.
 */
const SESSION_SECONDS = 15 * 60;
const METADATA_TIMEOUT_MS = 1_000;

/**
 * Asks the metadata service for the instance's role, and returns its ARN. The service does not tell
 * the path of a role.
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
    throw noRole('its metadata service does not tell it', cause);
  }
  throw noRole('it has no instance profile');
}

function noRole(why: string, cause?: unknown): E2dError {
  return new E2dError(`The role of this instance cannot be assumed: ${why}.`, {
    code: 'E2D_STORE_DENIED',
    remedy: 'Give the instance a role, or leave --aws-role-session-name out.',
    cause,
  });
}

/**
 * Returns credentials for the role of the instance profile. The role assumes itself under a session
 * name, so that the service's audit log tells the nodes apart. A role that may not assume itself is
 * used as it is.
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
      clientConfig: { region },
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
 * Opens AWS's own chain: environment, profile, web identity, container, instance. Each one
 * remembers what it was given.
 */
async function chain(): Promise<CredentialSource> {
  const { fromNodeProviderChain } = await import('@aws-sdk/credential-providers');
  await readAwsFilesAnew();
  return fromNodeProviderChain();
}

/** Returns the credentials to use: a static key, or others that are renewed. */
export function credentialsOf(
  location: S3Location,
  settings: S3Settings,
  region: string,
): AccessKey | RenewedCredentials {
  const key = (location.isSpaces ? settings.spacesKey : null) ?? settings.accessKey;
  if (key !== null) return key;
  const { roleSessionName } = settings;
  return new RenewedCredentials(
    roleSessionName === null || location.isSpaces
      ? chain
      : () => assumedRole(roleSessionName, region),
  );
}
