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
  /** The key of DigitalOcean, used for Spaces only. */
  readonly spacesKey: AccessKey | null;
  readonly region: string | null;
  /** The key of AWS KMS that the service itself encrypts with; absent for the bucket's default. */
  readonly kmsKeyId?: string;
  /** The PEM file of an authority that is trusted for this service, beside the usual ones. */
  readonly caCertFile?: string;
  /** The proxy on the way to this service alone; its URL may hold a password. */
  readonly proxy?: string;
  /** True to put the bucket's name before the host of `endpoint`, and not into the path. */
  readonly isHostStyle?: boolean;
}

/** The settings of every kind of store. */
export interface StoreSettings {
  readonly s3: S3Settings;
  /** The storage account of an `azblob://` URL; absent for that of Azure's own variables. */
  readonly azureAccount?: string;
}
