import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { DataOwner } from '../../../../machines/disk-facts.ts';
import { textOf } from '../../../errors/e2d-error.ts';
import { Connection } from '../../../etcd/client/connection.ts';
import { integerFromWire, statusFromWire } from '../../../etcd/client/decode.ts';
import type { StatusAnswer } from '../../../etcd/client/endpoint.ts';
import { isForUsers, toEtcdFault } from '../../../etcd/client/etcd-fault.ts';
import { readHashKv } from '../../../etcd/client/hash-kv.ts';
import { failed, type ScratchOptions, ScratchProcess, sockets } from './scratch-process.ts';
import { ScratchUser } from './scratch-user.ts';
import { type RestoreRequest, snapshotTool } from './snapshot-tool.ts';

export interface HashKv {
  /** The revision up to which the hash was made. */
  readonly revision: number;
  /** The revision of the last compaction; -1 when there was none. */
  readonly compactRevision: number;
  readonly hash: number;
}

export interface ScratchEtcd {
  readonly pid: number;
  /** The member id and the cluster id that etcd reports. */
  readonly ids: DataOwner;
  /** The store's revision when it began to serve. */
  readonly revision: number;
  /** True where it answers its users only. */
  readonly hasUsers: boolean;
  /** The way to its keys, with all rights. */
  readonly connection: Connection;
  /** The address and a root token for writes, for clients other than `connection`. */
  readonly url: string;
  readonly writeToken: string;
  /** Waits briefly, and throws the reason if etcd has exited. Call it after a failed request. */
  throwIfEnding(): Promise<void>;
  /** Rejects when the revision is compacted or still to come. */
  hashKv(revision: number): Promise<HashKv>;
  /**
   * Forgets all history before a revision, unless it has: with that of another etcd, whose hash can
   * be compared then.
   */
  compact(revision: number): Promise<void>;
  /**
   * Counts the keys at `revision`; null for an etcd before 3.5 that lets only its users read them.
   */
  countKeys(): Promise<number | null>;
  /** Kills it and waits until it is gone; its folder is the caller's to remove. */
  stop(): Promise<void>;
  /** Ends it in order: it writes down all that it holds, and its database is then whole. */
  end(): Promise<void>;
}

/** Long enough to load the index of the largest database, on a slow disk. */
const defaultStartTimeoutMs = 10 * 60_000;
/** A hash reads the whole database. */
const readTimeoutMs = 10 * 60_000;

/** The member that a scratch etcd is: of a cluster of its own, it knows of nobody to speak to. */
const lonely = { name: 'scratch', peerUrl: 'http://127.0.0.1:2380' };

interface Restoring
  extends Pick<ScratchOptions, 'binaries' | 'folder' | 'signal'>,
    Pick<RestoreRequest, 'file' | 'integrity'>,
    Partial<Pick<RestoreRequest, 'bumpRevision'>> {}

/**
 * Restores a database where `startScratchEtcd` looks for it in the same folder, and returns its new
 * place. Throws as `SnapshotTool.restore` does.
 */
export async function restoreScratch({ binaries, folder, ...request }: Restoring): Promise<string> {
  const dataDir = dataDirIn(folder);
  await snapshotTool(binaries).restore({
    bumpRevision: null,
    ...request,
    ...lonely,
    dataDir,
    token: 'scratch',
    initialCluster: `${lonely.name}=${lonely.peerUrl}`,
  });
  return scratchDatabase(folder);
}

/** Returns the path of the database of a scratch etcd. */
export function scratchDatabase(folder: string): string {
  return join(dataDirIn(folder), 'member', 'snap', 'db');
}

function dataDirIn(folder: string): string {
  return join(folder, 'data');
}

type StartOptions = Omit<ScratchOptions, 'name' | 'dataDir'> &
  Partial<Pick<ScratchOptions, 'name' | 'dataDir'>> & { readonly flags?: readonly string[] };

/**
 * Starts etcd on a restored data dir where nobody can reach it: it listens on sockets in a folder
 * that only this user can enter, and at no address. Resolves once it serves. It dies with e2d: by
 * `stop`, by the abort of `signal`, at e2d's exit, and when e2d is killed.
 *
 * Throws `E2D_SNAPSHOT_CORRUPT` or `E2D_SNAPSHOT_NEWER` when etcd refuses the data,
 * `E2D_RESTORE_FAILED` when this machine keeps it from starting, or the signal's reason.
 */
export async function startScratchEtcd(given: StartOptions): Promise<ScratchEtcd> {
  const options = { name: lonely.name, dataDir: dataDirIn(given.folder), ...given };
  options.signal.throwIfAborted();
  const folder = await open(options.folder, 'r');
  // By way of the descriptor, the path of a socket stays short however deep the folder lies.
  const url = `unix:/proc/self/fd/${folder.fd}/${sockets.client}`;
  const user = new ScratchUser();
  const connection = new Connection(url, { token: () => user.token });
  await user.writeKey(options.folder).catch(async (problem) => {
    await folder.close();
    throw failed(
      `the folder of the scratch etcd cannot be written to: ${textOf(problem)}.`,
      problem,
    );
  });
  const running = new ScratchProcess({
    ...options,
    flags: [user.etcdFlag, ...(given.flags ?? [])],
  });
  const stop = async () => {
    connection.close();
    await running.kill();
    await folder.close();
  };
  const end = async () => {
    connection.close();
    try {
      await running.end();
    } finally {
      await stop();
    }
  };
  try {
    await running.started();
    const { memberId, clusterId, revision } = await serving(connection, running, options);
    const authRevision = await authRevisionOf(connection, options);
    if (authRevision !== null) user.actAt(authRevision);
    return {
      pid: running.pid,
      ids: { memberId, clusterId },
      revision,
      hasUsers: authRevision !== null,
      connection,
      url,
      writeToken: authRevision === null ? user.tokenForWrites() : user.token,
      throwIfEnding: () => running.throwIfEnding(),
      stop,
      end,
      ...readsOf(running, { url, user, connection, options, revision }),
    };
  } catch (problem) {
    await stop();
    options.signal.throwIfAborted();
    throw problem;
  }
}

/** Returns the status of the etcd, once it answers. */
async function serving(
  connection: Connection,
  running: ScratchProcess,
  { signal, startTimeoutMs = defaultStartTimeoutMs }: ScratchOptions,
): Promise<StatusAnswer> {
  const begunMs = performance.now();
  for (;;) {
    running.throwIfEnded();
    try {
      return await connection.quorum(
        async ({ kv, maintenance }, bounds) => {
          await unlessForUsers(kv.range({ key: Buffer.from([0]), keys_only: true }, bounds));
          return statusFromWire(await maintenance.status(bounds));
        },
        { signal, timeoutMs: 2_000 },
      );
    } catch (problem) {
      signal.throwIfAborted();
      if (performance.now() - begunMs > startTimeoutMs) {
        throw failed(
          `etcd did not serve within ${startTimeoutMs / 1000} s of its start: ${textOf(problem)}.`,
          problem,
        );
      }
    }
    await pause(20, null, { signal });
  }
}

/**
 * Returns the revision of etcd's users; null when etcd demands none, or is too old to tell (before
 * 3.5).
 */
async function authRevisionOf(
  connection: Connection,
  { signal }: ScratchOptions,
): Promise<number | null> {
  try {
    const answer = await connection.local(({ auth }, bounds) => auth.authStatus(bounds), {
      signal,
      timeoutMs: 10_000,
    });
    return answer.enabled ? integerFromWire(answer.authRevision) : null;
  } catch (problem) {
    if (textOf(problem).includes('unknown method')) return null;
    throw problem;
  }
}

interface Reads {
  readonly url: string;
  readonly user: ScratchUser;
  readonly connection: Connection;
  readonly options: ScratchOptions;
  readonly revision: number;
}

function readsOf(running: ScratchProcess, { url, user, connection, options, revision }: Reads) {
  const bounds = { signal: options.signal, timeoutMs: readTimeoutMs };
  const read = async <T>(what: Promise<T>): Promise<T> => {
    try {
      return await what;
    } catch (problem) {
      await running.throwIfEnding();
      throw problem;
    }
  };
  return {
    hashKv: (at: number) =>
      read(readHashKv(url, undefined, { ...bounds, revision: at, token: user.token })),
    async compact(revision: number) {
      const request = { revision, physical: true };
      const compacted = connection.quorum(
        ({ kv }, options) => kv.compact(request, options),
        bounds,
      );
      await read(compacted).catch((problem) => {
        if (!textOf(problem).includes('revision has been compacted')) throw problem;
      });
    },
    countKeys() {
      const all = { key: Buffer.from([0]), range_end: Buffer.from([0]) };
      const range = { ...all, revision, count_only: true, serializable: true };
      const answer = connection.local(async ({ kv }, options) => {
        const found = await unlessForUsers(kv.range(range, options));
        return found === null ? null : integerFromWire(found.count);
      }, bounds);
      return read(answer);
    },
  } satisfies Partial<ScratchEtcd>;
}

/** Returns the answer; null when etcd keeps it to its users, which is no fault. */
async function unlessForUsers<T>(answer: Promise<T>): Promise<T | null> {
  try {
    return await answer;
  } catch (problem) {
    if (isForUsers(toEtcdFault(problem))) return null;
    throw problem;
  }
}
