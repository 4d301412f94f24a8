import { createHash, randomBytes, randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import type { BlockBlobClient, ContainerClient, RestError } from '@azure/storage-blob';
import { option } from '../../../machines/advice/wording.ts';
import type { StoreSettings } from '../../base/config/store-settings.ts';
import type { CloudLocation } from '../../base/config/store-url.ts';
import type { E2dError } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import { azureKeyOf } from './azure-key.ts';
import {
  type CloudFailure,
  CloudObjects,
  type CloudService,
  type ObjectUpload,
} from './cloud-objects.ts';
import type { Page, PageRequest } from './list-pages.ts';
import type { Bounds, OpenStore } from './object-store.ts';
import { StoreAccountError } from './store-error.ts';
import type { ObjectResponse, Part } from './transfer.ts';

/** The default host suffix, for an account name without a domain. */
const defaultHostSuffix = 'blob.core.windows.net';
const credentialsRemedy =
  'Provide credentials with AZURE_STORAGE_KEY, a managed or workload identity, or "az login". ' +
  'The key of a second account goes in AZURE_STORAGE_KEY_<ACCOUNT>.';
/** The metadata key by which a writer recognizes its own object after a lost response. */
const writerMetadataKey = 'e2dwriter';

/**
 * Opens an Azure container without contacting the service. The original e2d did not support Azure.
 */
export async function openAzureStore(
  location: CloudLocation,
  settings: Omit<StoreSettings, 's3'>,
): Promise<OpenStore> {
  const container = await openContainer(location, settings);
  const service = new AzureContainer(container, (await import('@azure/storage-blob')).RestError);
  return { objects: new CloudObjects(service, location), single: async () => null };
}

/** Uses the same environment variables as Azure's own tools. */
async function openContainer(
  { bucket, place }: CloudLocation,
  settings: Omit<StoreSettings, 's3'>,
): Promise<ContainerClient> {
  const library = await import('@azure/storage-blob');
  // The caller retries transient errors.
  const options = { retryOptions: { maxTries: 1 } };
  const { AZURE_STORAGE_CONNECTION_STRING: connection } = process.env;
  if (settings.azureAccount === undefined && connection) {
    try {
      const service = library.BlobServiceClient.fromConnectionString(connection, options);
      return service.getContainerClient(bucket);
    } catch {
      // S20: drop the original error, because its text may contain the key.
      throw badConfigError(
        place,
        'AZURE_STORAGE_CONNECTION_STRING is not a valid connection string',
      );
    }
  }
  const account = settings.azureAccount ?? process.env['AZURE_STORAGE_ACCOUNT'];
  if (!account) throw badConfigError(place, 'no storage account is configured');
  const host = account.includes('.') ? account : `${account}.${defaultHostSuffix}`;
  const [name = ''] = account.split('.');
  const key = azureKeyOf(name, settings, process.env);
  const credential = key
    ? new library.StorageSharedKeyCredential(name, key)
    : new (await import('@azure/identity')).DefaultAzureCredential();
  return new library.ContainerClient(`https://${host}/${bucket}`, credential, options);
}

function badConfigError(storeUrl: string, reason: string): E2dError {
  return new StoreAccountError(`Cannot open the backup store ${storeUrl}: ${reason}.`, {
    code: 'E2D_BAD_CONFIG',
    remedy: say`Pass ${option('azure-account')}, or set AZURE_STORAGE_ACCOUNT.`,
  });
}

class AzureContainer implements CloudService {
  readonly #container: ContainerClient;
  readonly #restError: typeof RestError;

  constructor(container: ContainerClient, restError: typeof RestError) {
    this.#container = container;
    this.#restError = restError;
  }

  async page({ prefix, from, token, pageSize, signal }: PageRequest): Promise<Page | null> {
    const start = from === undefined ? {} : { startFrom: from };
    const pages = this.#container.listBlobsFlat({ prefix, abortSignal: signal, ...start }).byPage({
      ...(token && { continuationToken: token }),
      ...(pageSize && { maxPageSize: pageSize }),
    });
    for await (const { serviceEndpoint, segment, continuationToken } of pages) {
      if (!serviceEndpoint || !Array.isArray(segment?.blobItems)) return null;
      const objects = segment.blobItems.map(({ name, properties }) => ({
        key: name,
        sizeBytes: properties.contentLength ?? 0,
      }));
      return { objects, token: continuationToken || null };
    }
    return null;
  }

  async read(
    key: string,
    resumeFrom: { offset: number; version: string } | null,
    { signal }: Bounds,
  ): Promise<ObjectResponse> {
    const conditions = resumeFrom === null ? {} : { conditions: { ifMatch: resumeFrom.version } };
    const bounds = { abortSignal: signal, maxRetryRequests: 0 };
    const blob = this.#container.getBlobClient(key);
    const found = await blob.download(resumeFrom?.offset, undefined, { ...bounds, ...conditions });
    const { readableStreamBody: body, etag = null, contentLength: sizeBytes = null } = found;
    if (!(body instanceof Readable)) throw new Error('the response has no body');
    return { body, version: etag, sizeBytes };
  }

  async begin(key: string): Promise<ObjectUpload> {
    return new BlobUpload(this.#container.getBlockBlobClient(key), this.#restError);
  }

  async replace(key: string, bytes: Buffer, { signal }: Bounds): Promise<void> {
    const blob = this.#container.getBlockBlobClient(key);
    const blobHTTPHeaders = { blobContentMD5: md5Of(bytes) };
    await blob.upload(bytes, bytes.length, { abortSignal: signal, blobHTTPHeaders });
  }

  async remove(key: string, { signal }: Bounds): Promise<void> {
    await this.#container.getBlobClient(key).deleteIfExists({ abortSignal: signal });
  }

  failureOf(error: unknown): CloudFailure {
    if (error instanceof this.#restError) {
      const { statusCode, code = '' } = error;
      return { status: statusCode ?? (code === this.#restError.PARSE_ERROR ? 200 : null), code };
    }
    // The library throws this on an unexpected response, such as the page of a captive portal.
    if (error instanceof TypeError) return { status: 200, code: 'StrangeAnswer' };
    const code = error instanceof Error ? error.name : '';
    const isCredentialsError = /Authentication|Credential/.test(code);
    return { status: null, code, ...(isCredentialsError ? { remedy: credentialsRemedy } : {}) };
  }
}

const md5Of = (bytes: Buffer) => createHash('md5').update(bytes).digest();

/** Azure deletes the blocks of an unfinished upload after a week. */
class BlobUpload implements ObjectUpload {
  readonly #blob: BlockBlobClient;
  readonly #restError: typeof RestError;
  readonly #writer = randomUUID();
  readonly #blockPrefix = randomBytes(4);
  readonly #blocks: string[] = [];
  #needsBlocks = false;

  constructor(blob: BlockBlobClient, restError: typeof RestError) {
    this.#blob = blob;
    this.#restError = restError;
  }

  async send(part: Part, { signal }: Bounds): Promise<void> {
    try {
      await this.#write(part, signal);
    } catch (error) {
      if (!(error instanceof this.#restError)) throw error;
      // Another writer's commit discards our blocks, and a locked blob refuses new ones.
      const { statusCode, code } = error;
      if (statusCode !== 409 && statusCode !== 412 && code !== 'InvalidBlockList') throw error;
      // The blob may be our own, if the response to an earlier attempt was lost.
      const writer = await this.#findWriter(signal);
      if (writer === this.#writer) return;
      if (writer !== null) throw this.#conflict('BlobAlreadyExists');
      if (code !== 'BlobAlreadyExists') throw error;
      if (this.#needsBlocks) throw this.#conflict('UploadConflict');
      // Azurite refuses a single write while blocks of an abandoned upload exist, but not a commit.
      this.#needsBlocks = true;
      await this.send(part, { signal });
    }
  }

  #conflict(code: string): RestError {
    return new this.#restError(code, { statusCode: 409, code });
  }

  async #write({ number, bytes, isLast }: Part, abortSignal: AbortSignal): Promise<void> {
    const md5 = md5Of(bytes);
    const metadata = { [writerMetadataKey]: this.#writer };
    const createOptions = { abortSignal, metadata, conditions: { ifNoneMatch: '*' } };
    if (isLast && number === 1 && !this.#needsBlocks) {
      const blobHTTPHeaders = { blobContentMD5: md5 };
      await this.#blob.upload(bytes, bytes.length, { ...createOptions, blobHTTPHeaders });
      return;
    }
    const block = this.#blockId(number);
    const stageOptions = { abortSignal, transactionalContentMD5: md5 };
    await this.#blob.stageBlock(block, bytes, bytes.length, stageOptions);
    this.#blocks[number - 1] = block;
    if (isLast) await this.#blob.commitBlockList(this.#blocks, createOptions);
  }

  /**
   * All writers of a blob share its uncommitted blocks, so each needs its own ids. Azure requires
   * them to be of equal length, and released versions of e2d use six bytes.
   */
  #blockId(number: number): string {
    const id = Buffer.concat([this.#blockPrefix], 6);
    id.writeUInt16BE(number, 4);
    return id.toString('base64');
  }

  /** Returns null if there is no blob, and '' for a blob that e2d did not write. */
  async #findWriter(abortSignal: AbortSignal): Promise<string | null> {
    try {
      return (await this.#blob.getProperties({ abortSignal })).metadata?.[writerMetadataKey] ?? '';
    } catch (error) {
      if (error instanceof this.#restError && error.statusCode === 404) return null;
      throw error;
    }
  }
}
