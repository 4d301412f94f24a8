import { E2dError } from '../../errors/e2d-error.ts';
import { reloadAwsConfigFiles } from './aws-files.ts';
import type { S3Settings } from './store-settings.ts';
import type { S3Location } from './store-url.ts';

/** A machine outside of EC2 must not wait long for a service that is not there. */
const METADATA_TIMEOUT_MS = 1_000;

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
      remedy: 'Set --s3-region or AWS_REGION. The region is detected automatically only on EC2.',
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
