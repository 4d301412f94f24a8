import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { DataOwner } from '../../../../machines/disk-facts.ts';
import { Connection } from '../../../adapters/etcd/client/connection.ts';
import { integerFromWire, statusFromWire } from '../../../adapters/etcd/client/decode.ts';
import type { StatusResponse } from '../../../adapters/etcd/client/endpoint.ts';
import { isEtcdAuthError, toEtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import { hasSymptom } from '../../../adapters/etcd/client/symptoms.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { type ScratchOptions, ScratchProcess, sockets } from './scratch-process.ts';
import { ScratchUser } from './scratch-user.ts';
import { type RestoreRequest, snapshotTool } from './snapshot-tool.ts';
import { restoreFailedError } from './tool-failure.ts';

export interface ScratchEtcd {
  readonly pid: number;
  /** The member id and the cluster id that etcd reports. */
  readonly ids: DataOwner;
  /** etcd's revision when it started serving. */
  readonly revision: number;
  /** True if authentication is enabled. */
  readonly hasUsers: boolean;
  /** A connection with full permissions. */
  readonly connection: Connection;
  /** The address and a root token for writes, for clients other than `connection`. */
  readonly url: string;
  readonly writeToken: string;
  /** Waits briefly, and throws the reason if etcd has exited. Call it after a failed request. */
  throwIfExiting(): Promise<void>;
  /** Compacts to a revision, unless that is already done. */
  compact(revision: number): Promise<void>;
  /**
   * Counts the keys at `revision`. Returns null for etcd before 3.5 with authentication enabled.
   */
  countKeys(): Promise<number | null>;
  /** Kills etcd and waits for it to exit. The caller must remove the directory. */
  stop(): Promise<void>;
  /** Stops etcd gracefully, so that it flushes everything and its database is complete. */
  end(): Promise<void>;
}

/** Long enough to load the index of the largest database, on a slow disk. */
const startTimeoutMs = 10 * 60_000;
/** A hash reads the whole database. */
const readTimeoutMs = 10 * 60_000;

/** A scratch etcd is the only member of its cluster, so it never contacts a peer. */
const singleMember = { name: 'scratch', peerUrl: 'http://127.0.0.1:2380' };

interface RestoreScratchOptions
  extends Pick<ScratchOptions, 'binaries' | 'directory' | 'signal'>,
    Pick<RestoreRequest, 'file' | 'integrity'>,
    Partial<Pick<RestoreRequest, 'bumpRevision'>> {}

/**
 * Restores a database to where `startScratchEtcd` expects it in the same directory, and returns its
 * new path. Throws the same errors as `SnapshotTool.restore`.
 */
export async function restoreScratch({
  binaries,
  directory,
  ...request
}: RestoreScratchOptions): Promise<string> {
  const dataDir = dataDirIn(directory);
  await snapshotTool(binaries).restore({
    bumpRevision: null,
    ...request,
    ...singleMember,
    dataDir,
    token: 'scratch',
    initialCluster: `${singleMember.name}=${singleMember.peerUrl}`,
  });
  return scratchDatabase(directory);
}

export function scratchDatabase(directory: string): string {
  return join(dataDirIn(directory), 'member', 'snap', 'db');
}

export function dataDirIn(directory: string): string {
  return join(directory, 'data');
}

type StartOptions = Omit<ScratchOptions, 'name' | 'dataDir'> &
  Partial<Pick<ScratchOptions, 'name' | 'dataDir'>> & { readonly flags?: readonly string[] };

/**
 * Starts an isolated etcd on a restored data dir, and resolves once it serves. It listens only on
 * Unix sockets in a private directory. It is killed by `stop`, when `signal` aborts, and when e2d
 * exits or is killed. Throws `E2D_SNAPSHOT_CORRUPT` or `E2D_SNAPSHOT_NEWER` if etcd rejects the
 * data, `E2D_RESTORE_FAILED` if a problem with this machine prevents the start, or the signal's
 * reason.
 */
export async function startScratchEtcd(startOptions: StartOptions): Promise<ScratchEtcd> {
  const options = {
    name: singleMember.name,
    dataDir: dataDirIn(startOptions.directory),
    ...startOptions,
  };
  options.signal.throwIfAborted();
  const directory = await open(options.directory, 'r');
  // Going through the file descriptor keeps the socket path short, however deep the directory is.
  const url = `unix:/proc/self/fd/${directory.fd}/${sockets.client}`;
  const user = new ScratchUser();
  const connection = new Connection(url, { token: () => user.token });
  await user.writeKey(options.directory).catch(async (error) => {
    await directory.close();
    throw restoreFailedError(
      `Cannot write to the directory of the scratch etcd: ${textOf(error)}.`,
      error,
    );
  });
  const etcdProcess = new ScratchProcess({
    ...options,
    flags: [user.etcdFlag, ...(startOptions.flags ?? [])],
  });
  const stop = async () => {
    connection.close();
    await etcdProcess.kill();
    await directory.close();
  };
  const stopGracefully = async () => {
    connection.close();
    try {
      await etcdProcess.end();
    } finally {
      await stop();
    }
  };
  try {
    await etcdProcess.started();
    const { memberId, clusterId, revision } = await waitUntilServing(
      connection,
      etcdProcess,
      options,
    );
    const authRevision = await authRevisionOf(connection, options);
    if (authRevision !== null) user.setAuthRevision(authRevision);
    return {
      pid: etcdProcess.pid,
      ids: { memberId, clusterId },
      revision,
      hasUsers: authRevision !== null,
      connection,
      url,
      writeToken: authRevision === null ? user.tokenForWrites() : user.token,
      throwIfExiting: () => etcdProcess.throwIfExiting(),
      stop,
      end: stopGracefully,
      ...createReadMethods(etcdProcess, { connection, options, revision }),
    };
  } catch (error) {
    await stop();
    options.signal.throwIfAborted();
    throw error;
  }
}

/** Waits until etcd serves, and returns its status. */
async function waitUntilServing(
  connection: Connection,
  etcdProcess: ScratchProcess,
  { signal }: ScratchOptions,
): Promise<StatusResponse> {
  const startedAtMs = performance.now();
  for (;;) {
    etcdProcess.throwIfExited();
    try {
      return await connection.quorum(
        async ({ kv, maintenance }, bounds) => {
          await nullIfAuthRequired(kv.range({ key: Buffer.from([0]), keys_only: true }, bounds));
          return statusFromWire(await maintenance.status(bounds));
        },
        { signal, timeoutMs: 2_000 },
      );
    } catch (error) {
      signal.throwIfAborted();
      if (performance.now() - startedAtMs > startTimeoutMs) {
        throw restoreFailedError(
          `The scratch etcd was not ready after ${startTimeoutMs / 1000} s: ${textOf(error)}.`,
          error,
        );
      }
    }
    await pause(20, null, { signal });
  }
}

/**
 * Returns etcd's auth revision. Returns null if authentication is off, or if etcd is older than 3.5
 * and does not report it.
 */
async function authRevisionOf(
  connection: Connection,
  { signal }: ScratchOptions,
): Promise<number | null> {
  try {
    const response = await connection.local(({ auth }, bounds) => auth.authStatus(bounds), {
      signal,
      timeoutMs: 10_000,
    });
    return response.enabled ? integerFromWire(response.authRevision) : null;
  } catch (error) {
    if (hasSymptom(toEtcdError(error), 'unknown-method')) return null;
    throw error;
  }
}

interface ReadContext extends Pick<ScratchEtcd, 'connection' | 'revision'> {
  readonly options: ScratchOptions;
}

function createReadMethods(
  etcdProcess: ScratchProcess,
  { connection, options, revision }: ReadContext,
) {
  const bounds = { signal: options.signal, timeoutMs: readTimeoutMs };
  const read = async <T>(pending: Promise<T>): Promise<T> => {
    try {
      return await pending;
    } catch (error) {
      await etcdProcess.throwIfExiting();
      throw error;
    }
  };
  return {
    async compact(revision: number) {
      const request = { revision, physical: true };
      const compacted = connection.quorum(
        ({ kv }, options) => kv.compact(request, options),
        bounds,
      );
      await read(compacted).catch((error) => {
        if (toEtcdError(error).code !== 'compacted') throw error;
      });
    },
    countKeys() {
      const all = { key: Buffer.from([0]), range_end: Buffer.from([0]) };
      const range = { ...all, revision, count_only: true, serializable: true };
      const response = connection.local(async ({ kv }, options) => {
        const found = await nullIfAuthRequired(kv.range(range, options));
        return found === null ? null : integerFromWire(found.count);
      }, bounds);
      return read(response);
    },
  } satisfies Partial<ScratchEtcd>;
}

/** Returns the response, or null if etcd requires authentication, which is not an error. */
async function nullIfAuthRequired<T>(response: Promise<T>): Promise<T | null> {
  try {
    return await response;
  } catch (error) {
    if (isEtcdAuthError(toEtcdError(error))) return null;
    throw error;
  }
}
