import { createHash, randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import type { GoogleAuth, gaxios } from 'google-auth-library';
import { z } from 'zod';
import type { CloudLocation } from '../../base/config/store-url.ts';
import {
  type CloudFailure,
  CloudObjects,
  type CloudService,
  type ObjectUpload,
} from './cloud-objects.ts';
import type { Page, PageRequest } from './list-pages.ts';
import type { Bounds, OpenStore } from './object-store.ts';
import type { ObjectResponse, Part } from './transfer.ts';

const scopes = 'https://www.googleapis.com/auth/devstorage.read_write';
const credentialsRemedy =
  "Provide credentials with GOOGLE_APPLICATION_CREDENTIALS or the machine's service account.";
/** The metadata key by which a writer recognizes its own object after a lost response. */
const writerMetadataKey = 'e2d-writer';
/** The HTTP status for an accepted part that is not the last. */
const resumeIncompleteStatus = 308;

/**
 * Opens a Google Cloud Storage bucket without contacting the service. Only Google's auth library is
 * used, because its storage library would add ninety packages for seven requests. The original e2d
 * did not support this service.
 */
export async function openGoogleStore(location: CloudLocation): Promise<OpenStore> {
  const library = await import('google-auth-library');
  // Without a project ID the library would look one up over the network. Nothing here needs it.
  const options = { scopes, projectId: 'any' };
  const bucket = new GoogleBucket(location.bucket, () => new library.GoogleAuth(options));
  return { objects: new CloudObjects(bucket, location), single: async () => null };
}

interface GoogleRequest extends Bounds {
  readonly path: string;
  readonly method?: 'GET' | 'POST' | 'PUT' | 'DELETE';
  readonly params?: Readonly<Record<string, string | undefined>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly data?: object;
  readonly responseType?: 'stream';
}

/** No credentials are available, or they were rejected. */
class NoCredentialsError extends Error {}

const pageSchema = z.object({
  kind: z.literal('storage#objects'),
  nextPageToken: z.string().optional(),
  items: z.array(z.object({ name: z.string(), size: z.coerce.number() })).default([]),
});
const objectSchema = z.object({
  generation: z.string(),
  md5Hash: z.string().optional(),
  metadata: z.record(z.string(), z.string()).optional(),
});

class GoogleBucket implements CloudService {
  readonly #name: string;
  readonly #openAuth: () => GoogleAuth;
  #auth: GoogleAuth | null = null;

  constructor(name: string, openAuth: () => GoogleAuth) {
    this.#name = name;
    this.#openAuth = openAuth;
  }

  /** Returns the path of an object, or of the object collection. */
  pathOf(key?: string): string {
    const objects = `/storage/v1/b/${this.#name}/o`;
    return key === undefined ? objects : `${objects}/${encodeURIComponent(key)}`;
  }

  async ask<T>({
    path,
    params = {},
    ...request
  }: GoogleRequest): Promise<gaxios.GaxiosResponse<T>> {
    const client = await this.#client();
    // Google's standard variable for overriding the endpoint.
    const base = process.env['STORAGE_EMULATOR_HOST'] || `https://storage.${client.universeDomain}`;
    const url = new URL(path, base);
    for (const [name, value] of Object.entries(params)) {
      if (value !== undefined) url.searchParams.set(name, value);
    }
    const validateStatus = (status: number) =>
      (status >= 200 && status < 300) || status === resumeIncompleteStatus;
    return client.request<T>({ url, redirect: 'manual', retry: false, validateStatus, ...request });
  }

  /** Rejected credentials are reloaded next time, because they may have been replaced. */
  async #client() {
    this.#auth ??= this.#openAuth();
    try {
      const client = await this.#auth.getClient();
      await client.getAccessToken();
      return client;
    } catch (cause) {
      this.#auth = null;
      throw Object.assign(new NoCredentialsError(), failureSchema.parse(cause));
    }
  }

  async page({ prefix, from, token, pageSize, signal }: PageRequest): Promise<Page | null> {
    const fields = 'kind,nextPageToken,items(name,size)';
    const maxResults = pageSize?.toString();
    const params = { prefix, startOffset: from, pageToken: token, maxResults, fields };
    const { data } = await this.ask({ path: this.pathOf(), params, signal });
    const page = pageSchema.safeParse(data);
    if (!page.success) return null;
    const { items, nextPageToken = null } = page.data;
    const objects = items.map(({ name, size }) => ({ key: name, sizeBytes: size }));
    return { objects, token: nextPageToken };
  }

  async read(
    key: string,
    resumeFrom: { offset: number; version: string } | null,
    { signal }: Bounds,
  ): Promise<ObjectResponse> {
    const { data: body, headers } = await this.ask<unknown>({
      path: this.pathOf(key),
      params: { alt: 'media', ifGenerationMatch: resumeFrom?.version },
      headers: resumeFrom === null ? {} : { range: `bytes=${resumeFrom.offset}-` },
      responseType: 'stream',
      signal,
    });
    if (!(body instanceof Readable)) throw new Error('the response has no body');
    const length = headers.get('content-length');
    const sizeBytes = length === null ? null : Number(length);
    return { body, version: headers.get('x-goog-generation'), sizeBytes };
  }

  async begin(key: string, { signal }: Bounds): Promise<ObjectUpload> {
    const writer = randomUUID();
    const { headers } = await this.ask({
      method: 'POST',
      path: `/upload${this.pathOf()}`,
      params: { uploadType: 'resumable', name: key, ifGenerationMatch: '0' },
      data: { contentType: 'application/octet-stream', metadata: { [writerMetadataKey]: writer } },
      signal,
    });
    const session = headers.get('location');
    if (session === null) throw new Error('the response has no upload URL');
    return new GoogleUpload(this, { key, writer, session });
  }

  async replace(key: string, data: Buffer, { signal }: Bounds): Promise<void> {
    const params = { uploadType: 'media', name: key };
    const headers = { 'content-type': 'application/octet-stream' };
    const path = `/upload${this.pathOf()}`;
    await this.ask({ method: 'POST', path, params, headers, data, signal });
  }

  async remove(key: string, { signal }: Bounds, generation?: string): Promise<void> {
    const params = { ifGenerationMatch: generation };
    try {
      await this.ask({ method: 'DELETE', path: this.pathOf(key), params, signal });
    } catch (error) {
      if (this.failureOf(error).status !== 404) throw error;
    }
  }

  failureOf(error: unknown): CloudFailure {
    const remedy = error instanceof NoCredentialsError ? { remedy: credentialsRemedy } : {};
    const { status, code } = failureSchema.parse(error);
    const apiError = apiErrorSchema.safeParse(error).data?.response.data.error.errors[0];
    if (status === 401) this.#auth = null;
    return { status, code: apiError?.reason ?? String(code), ...remedy };
  }
}

/** The fields of a library error that came with a response. */
const failureSchema = z.object({
  status: z.number().nullable().catch(null),
  code: z.union([z.string(), z.number()]).catch(''),
});
const apiErrorSchema = z.object({
  response: z.object({
    data: z.object({ error: z.object({ errors: z.array(z.object({ reason: z.string() })) }) }),
  }),
});

interface UploadSession {
  readonly key: string;
  readonly writer: string;
  readonly session: string;
}

/** A resumable upload. Google deletes an unfinished one after a week. */
class GoogleUpload implements ObjectUpload {
  readonly #bucket: GoogleBucket;
  readonly #session: UploadSession;
  readonly #md5 = createHash('md5');
  #hashedParts = 0;
  /** The bytes of all parts before the one that is being sent. */
  #sentBytes = 0;
  /** True while it is unknown how many bytes the service has stored. */
  #isOffsetUnknown = false;
  #isDamaged = false;

  constructor(bucket: GoogleBucket, uploadSession: UploadSession) {
    this.#bucket = bucket;
    this.#session = uploadSession;
  }

  async send({ number, bytes, isLast }: Part, { signal }: Bounds): Promise<void> {
    if (number > this.#hashedParts) this.#md5.update(bytes);
    this.#hashedParts = number;
    const end = this.#sentBytes + bytes.length;
    const total = isLast ? String(end) : '*';
    let storedBytes: number | null = this.#sentBytes;
    if (this.#isOffsetUnknown)
      storedBytes = await this.#put(Buffer.alloc(0), `bytes */${total}`, signal);
    this.#isOffsetUnknown = true;
    while (storedBytes !== null && (storedBytes < end || isLast)) {
      const rest = bytes.subarray(storedBytes - this.#sentBytes);
      const range = rest.length === 0 ? '*' : `${storedBytes}-${end - 1}`;
      const before = storedBytes;
      storedBytes = await this.#put(rest, `bytes ${range}/${total}`, signal);
      if (storedBytes !== null && storedBytes <= before)
        throw new Error('the upload makes no progress');
    }
    this.#isOffsetUnknown = false;
    this.#sentBytes = end;
  }

  /** Returns how many bytes the service has stored, or null if the object is complete. */
  async #put(data: Buffer, range: string, signal: AbortSignal): Promise<number | null> {
    const headers = { 'content-range': range, 'content-type': 'application/octet-stream' };
    const { session: path } = this.#session;
    const putResponse = await this.#bucket.ask({ method: 'PUT', path, headers, data, signal });
    if (putResponse.status !== resumeIncompleteStatus) {
      this.#verifyChecksum(objectSchema.parse(putResponse.data).md5Hash);
      return null;
    }
    const last = /^bytes=0-(\d+)$/.exec(putResponse.headers.get('range') ?? '')?.[1];
    return last === undefined ? 0 : Number(last) + 1;
  }

  #verifyChecksum(found: string | undefined): void {
    if (found === this.#md5.copy().digest('base64')) return;
    this.#isDamaged = true;
    throw Object.assign(new Error(), { status: 400, code: 'OtherChecksum' });
  }

  async abortUpload({ signal }: Bounds): Promise<void> {
    const { key, writer, session } = this.#session;
    // Google answers this with 499.
    await this.#bucket.ask({ method: 'DELETE', path: session, signal }).catch(() => undefined);
    if (!this.#isDamaged) return;
    const params = { fields: 'generation,metadata' };
    const { data } = await this.#bucket.ask({ path: this.#bucket.pathOf(key), params, signal });
    const { generation, metadata } = objectSchema.parse(data);
    if (metadata?.[writerMetadataKey] === writer)
      await this.#bucket.remove(key, { signal }, generation);
  }
}
