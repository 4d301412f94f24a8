import { realpath, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { S3 } from '@aws-sdk/client-s3';
import { BlobServiceClient } from '@azure/storage-blob';
import { freePort } from '../free-port.ts';
import { findCommand, startServerProcess } from './server-process.ts';

/** A running object storage server with one empty bucket. */
export interface StoreServer {
  /** The URL of the bucket, for `--snapshot-backup-url`. */
  readonly url: string;
  /** For `--s3-endpoint`; null for other protocols. */
  readonly s3Endpoint: string | null;
  /** The variables from which the SDK takes its credentials. */
  readonly env: Readonly<Record<string, string>>;
  stop(): Promise<void>;
}

export interface StoreServerKind {
  readonly name: string;
  /** `.ci/install-store-servers` installs the servers. */
  readonly isInstalled: boolean;
  readonly start: () => Promise<StoreServer>;
}

const bucket = 'backups';
const region = 'us-east-1';
const credentials = { accessKeyId: 'e2dtest', secretAccessKey: 'secret-of-the-tests' };
const s3Environment = {
  AWS_ACCESS_KEY_ID: credentials.accessKeyId,
  AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
  AWS_REGION: region,
};

/** Also writes an object, because SeaweedFS answers requests before it can store data. */
async function prepareBucket(endpoint: string): Promise<void> {
  const s3 = new S3({ endpoint, region, credentials, forcePathStyle: true, maxAttempts: 1 });
  const options = { abortSignal: AbortSignal.timeout(30_000) };
  const object = { Bucket: bucket, Key: 'ready' };
  try {
    await s3
      .headBucket({ Bucket: bucket }, options)
      .catch(() => s3.createBucket({ Bucket: bucket }, options));
    await s3.putObject({ ...object, Body: Buffer.alloc(64 * 1024) }, options);
    await s3.deleteObject(object, options);
  } finally {
    s3.destroy();
  }
}

async function startSeaweedFs(): Promise<StoreServer> {
  // SeaweedFS also listens on 127.0.0.1, and names sockets in /tmp after its gRPC ports.
  const ports: string[] = [];
  const sockets: string[] = [];
  const s3Port = await freePort();
  for (const service of ['master', 'volume', 'filer', 's3']) {
    const [http, grpc] = [service === 's3' ? s3Port : await freePort(), await freePort()];
    ports.push(`-${service}.port=${http}`, `-${service}.port.grpc=${grpc}`);
    sockets.push(`/tmp/seaweedfs-${service}-grpc-${grpc}.sock`);
  }
  const endpointOf = (host: string) => `http://${host}:${s3Port}`;
  const server = await startServerProcess({
    command: 'weed',
    args: ({ host, directory }) => [
      ...['server', '-s3', `-dir=${directory}`, `-ip=${host}`, `-ip.bind=${host}`, ...ports],
      ...['-master.telemetry=false', '-master.peers=none', '-s3.port.iceberg=0'],
      ...['-master.volumeSizeLimitMB=1024', '-volume.max=32', '-volume.minFreeSpace=200MiB'],
      `-filer.localSocket=${join(directory, 'filer.sock')}`,
      `-s3.localSocket=${join(directory, 's3.sock')}`,
    ],
    env: s3Environment,
    ready: ({ host }) => prepareBucket(endpointOf(host)),
  });
  const stop = async () => {
    await server.stop();
    for (const socket of sockets) await rm(socket, { force: true });
  };
  return { url: `s3://${bucket}`, s3Endpoint: endpointOf(server.host), env: s3Environment, stop };
}

/**
 * moto checks `If-None-Match` and then writes, without a lock. Unlike `moto_server`, this serves
 * one request at a time, so that a race between writers always has one winner.
 */
const motoServer = `
import sys
from moto.server import DomainDispatcherApplication, create_backend_app, run_simple
run_simple(sys.argv[1], int(sys.argv[2]), DomainDispatcherApplication(create_backend_app))
`;

async function startMoto(): Promise<StoreServer> {
  const port = await freePort();
  const endpointOf = (host: string) => `http://${host}:${port}`;
  const { host, stop } = await startServerProcess({
    command: join(dirname(await realpath(findCommand('moto_server') ?? '')), 'python3'),
    args: ({ host }) => ['-c', motoServer, host, String(port)],
    ready: ({ host }) => prepareBucket(endpointOf(host)),
  });
  return { url: `s3://${bucket}`, s3Endpoint: endpointOf(host), env: s3Environment, stop };
}

async function startAzurite(): Promise<StoreServer> {
  const port = await freePort();
  const account = 'e2dtest';
  const key = Buffer.from(credentials.secretAccessKey).toString('base64');
  const connectionOf = (host: string) =>
    `DefaultEndpointsProtocol=http;AccountName=${account};AccountKey=${key};` +
    `BlobEndpoint=http://${host}:${port}/${account};`;
  const { host, stop } = await startServerProcess({
    command: 'azurite-blob',
    args: ({ host }) => [
      ...['--blobHost', host, '--blobPort', String(port), '--inMemoryPersistence'],
      // The SDK asks for a newer API version than Azurite knows.
      ...['--disableTelemetry', '--skipApiVersionCheck', '--silent'],
    ],
    env: { AZURITE_ACCOUNTS: `${account}:${key}` },
    ready: ({ host }) =>
      BlobServiceClient.fromConnectionString(connectionOf(host), { retryOptions: { maxTries: 1 } })
        .getContainerClient(bucket)
        .createIfNotExists({ abortSignal: AbortSignal.timeout(30_000) }),
  });
  const env = { AZURE_STORAGE_CONNECTION_STRING: connectionOf(host) };
  return { url: `azblob://${bucket}`, s3Endpoint: null, env, stop };
}

export const seaweedFs: StoreServerKind = {
  name: 'SeaweedFS',
  isInstalled: findCommand('weed') !== undefined,
  start: startSeaweedFs,
};

export const moto: StoreServerKind = {
  name: 'moto',
  isInstalled: findCommand('moto_server') !== undefined,
  start: startMoto,
};

export const azurite: StoreServerKind = {
  name: 'Azurite',
  isInstalled: findCommand('azurite-blob') !== undefined,
  start: startAzurite,
};
