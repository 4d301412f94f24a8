import type { Agent } from 'node:http';
import type { AgentOptions } from 'node:https';
import { rootCertificates } from 'node:tls';
import type { PutObjectCommandInput, S3 } from '@aws-sdk/client-s3';
import { z } from 'zod';
import type { S3Settings } from '../../../base/config/store-settings.ts';
import type { S3Location } from '../../../base/config/store-url.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { unusableTlsFile } from '../../../base/errors/tls-file.ts';
import { decodePem } from '../../../base/files/pem-file.ts';
import { tunnelAgents } from '../cloud-agent.ts';
import { readFile } from '../limited-files.ts';
import { untilAborted } from '../retry.ts';
import { isLargeBody, largeBodyTimeoutMs } from '../transfer.ts';
import { credentialsOf, regionOf } from './credentials.ts';
import { s3Error } from './errors.ts';
import { trackPermissions } from './permissions.ts';
import { proxyHandler, type RequestHandler } from './proxy-handler.ts';
import { RenewingCredentials } from './renewed-credentials.ts';
import { reduceResponses } from './response-body.ts';

const CONNECT_TIMEOUT_MS = 5_000;
/** The longest time without any traffic on a connection. */
const IDLE_TIMEOUT_MS = 30_000;
const ATTEMPTS = 5;

export interface CallOptions {
  readonly abortSignal: AbortSignal;
}

export type ChecksumKind = 'crc32' | 'md5';

type ServerSideEncryption = Pick<PutObjectCommandInput, 'ServerSideEncryption' | 'SSEKMSKeyId'>;

/** A bucket, and the client for all requests to it. */
export class S3Bucket {
  readonly s3: S3;
  readonly name: string;
  /** The backup store's location, for display. */
  readonly place: string;
  /** The server-side encryption to request for each new object. */
  readonly encryption: ServerSideEncryption;
  /**
   * The checksum that writes carry. CRC-32 is faster and the service confirms it, but only MD5
   * works everywhere. Null until the first small write has shown which one to use.
   */
  checksum: ChecksumKind | null;
  /** Whether the service enforces `If-None-Match` on a single write; null until that is known. */
  conditions: 'enforced' | 'missing' | null = null;
  /** The `Server` header of the latest response. */
  server = '';

  constructor(s3: S3, location: S3Location, { kmsKeyId, endpoint }: S3Settings) {
    this.checksum = (endpoint ?? location.endpoint) === null ? 'crc32' : null;
    this.encryption =
      kmsKeyId === undefined ? {} : { ServerSideEncryption: 'aws:kms', SSEKMSKeyId: kmsKeyId };
    this.s3 = s3;
    this.name = location.bucket;
    this.place = location.place;
    watchServerHeader(s3, (server) => {
      this.server = server;
    });
  }

  /**
   * Sends a request. On abort it rejects immediately with the signal's reason, whereas the SDK
   * would first finish its backoff.
   */
  send<T>(request: (options: CallOptions) => Promise<T>, signal: AbortSignal): Promise<T> {
    return untilAborted(request({ abortSignal: signal }), signal);
  }

  /**
   * Sends a request. Rejects with an `E2dError`, or with the signal's reason. `doing` completes
   * "cannot ..." in the error message.
   */
  async call<T>(
    doing: string,
    request: (options: CallOptions) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    try {
      return await this.send(request, signal);
    } catch (error) {
      signal.throwIfAborted();
      throw s3Error(error, { place: this.place, doing });
    }
  }
}

/** Loads the SDK. Its standard mode retries transient errors with backoff and jitter. */
export async function openBucket(location: S3Location, settings: S3Settings): Promise<S3Bucket> {
  const { S3 } = await import('@aws-sdk/client-s3');
  const { NodeHttpHandler } = await import('@smithy/node-http-handler');
  const region = await regionOf(location, settings);
  const credentials = credentialsOf(location, settings, region);
  const isRenewed = credentials instanceof RenewingCredentials;
  const endpoint = settings.endpoint ?? location.endpoint;
  const handlerFor = (agents: Agents) => {
    const options = { connectionTimeout: CONNECT_TIMEOUT_MS, ...agents };
    return handlerByBodySize((socketTimeout) => new NodeHttpHandler({ ...options, socketTimeout }));
  };
  const s3 = new S3({
    region,
    credentials: isRenewed
      ? credentials.source
      : { accessKeyId: credentials.id, secretAccessKey: credentials.secret },
    ...(endpoint === null ? {} : { endpoint, forcePathStyle: settings.isHostStyle !== true }),
    followRegionRedirects: endpoint === null,
    retryMode: 'standard',
    maxAttempts: ATTEMPTS,
    // Other services may not support AWS's checksum headers. For them, `S3Bucket.checksum` decides.
    requestChecksumCalculation: endpoint === null ? 'WHEN_SUPPORTED' : 'WHEN_REQUIRED',
    // Readers check the size and SHA-256 against the record, and a range has no checksum anyway.
    responseChecksumValidation: 'WHEN_REQUIRED',
    // `Expect: 100-continue` would open a new connection for every part.
    expectContinueHeader: false,
    requestHandler: await routedHandler(settings, handlerFor),
  });
  reduceResponses(s3);
  signWithoutBody(s3);
  trackPermissions(s3, region);
  if (isRenewed) credentials.watch(s3);
  return new S3Bucket(s3, location, settings);
}

/** The SDK has one idle timeout for each HTTP handler, so a longer one needs a second handler. */
function handlerByBodySize(handlerWith: (idleMs: number) => RequestHandler): RequestHandler {
  const usual = handlerWith(IDLE_TIMEOUT_MS);
  let patient: RequestHandler | undefined;
  return {
    handle(request, options) {
      if (!isLargeBody(request.body)) return usual.handle(request, options);
      patient ??= handlerWith(largeBodyTimeoutMs);
      return patient.handle(request, options);
    },
    destroy() {
      usual.destroy?.();
      patient?.destroy?.();
    },
  };
}

/**
 * Leaves the body out of the signature if it is protected by both TLS and a CRC-32. Signing it
 * would require hashing all of it again.
 */
function signWithoutBody(s3: S3): void {
  s3.middlewareStack.add(
    (next) => (args) => {
      const { request } = args;
      if (isHttp(request) && request.protocol === 'https:') {
        const { headers } = request;
        if (headers['x-amz-checksum-crc32']) headers['x-amz-content-sha256'] = 'UNSIGNED-PAYLOAD';
      }
      return next(args);
    },
    { step: 'build', priority: 'low', name: 'signWithoutBody' },
  );
}

function isHttp(
  request: unknown,
): request is { readonly protocol: string; readonly headers: Record<string, string> } {
  return typeof request === 'object' && request !== null && 'headers' in request;
}

interface Agents {
  readonly httpAgent?: Agent;
  readonly httpsAgent?: Agent | AgentOptions;
}

/** Creates the HTTP handler with the service's CA and proxy. */
async function routedHandler(
  { caCertFile, proxy }: S3Settings,
  handlerFor: (agents: Agents) => RequestHandler,
): Promise<RequestHandler> {
  const trust = caCertFile === undefined ? {} : { ca: await readCaCertificates(caCertFile) };
  if (proxy === undefined) return proxyHandler(handlerFor, trust);
  return handlerFor(tunnelAgents(proxy, { keepAlive: true, ...trust }));
}

async function readCaCertificates(path: string): Promise<string[]> {
  try {
    return [...rootCertificates, decodePem(await readFile(path)).toString()];
  } catch (cause) {
    throw unusableTlsFile(path, textOf(cause), cause);
  }
}

const serverHeaderSchema = z.object({ headers: z.object({ server: z.string() }) });

/** Reports the `Server` header of each response that has one. The SDK does not pass it on. */
function watchServerHeader(s3: S3, onServer: (server: string) => void): void {
  s3.middlewareStack.add(
    (next) => async (args) => {
      const output = await next(args);
      const server = serverHeaderSchema.safeParse(output.response).data?.headers.server;
      if (server !== undefined) onServer(server);
      return output;
    },
    { step: 'deserialize', priority: 'low', name: 'watchServerHeader' },
  );
}
