/** A static key pair. The secret goes to the SDK only: never into a log, an error or a `place`. */
export interface AccessKey {
  readonly id: string;
  readonly secret: string;
}

/**
 * The settings of an S3 service that its URL cannot hold. Null leaves a setting to the SDK's own
 * chain and defaults.
 */
export interface S3Settings {
  /** The endpoint of any S3-compatible service, `http(s)://host[:port]`. */
  readonly endpoint: string | null;
  /** The name of the session when a role is assumed. */
  readonly roleSessionName: string | null;
  readonly accessKey: AccessKey | null;
  /** The DigitalOcean key, used only for Spaces. */
  readonly spacesKey: AccessKey | null;
  readonly region: string | null;
  /** The profile in the AWS config files to take credentials from, instead of all others. */
  readonly profile?: string;
  /** The AWS KMS key for server-side encryption. If absent, the bucket's default applies. */
  readonly kmsKeyId?: string;
  /** A PEM file with an additional CA to trust for this service. */
  readonly caCertFile?: string;
  /** A proxy for this service only. Its URL may contain a password. */
  readonly proxy?: string;
  /** True for virtual-hosted-style addressing at `endpoint`, instead of path style. */
  readonly isHostStyle?: boolean;
}

/** The settings for all kinds of backup store. */
export interface StoreSettings {
  readonly s3: S3Settings;
  /** The storage account for an `azblob://` URL. If absent, Azure's environment variables apply. */
  readonly azureAccount?: string;
  /** Only for a source, if the node itself backs up to Azure: its `--azure-account`, or null. */
  readonly ownAzureAccount?: string | null;
}
