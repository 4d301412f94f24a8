import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { StatusReport } from '../../machines/status-report.ts';
import { ensureDataDir } from '../adapters/etcd/data-dir/ensure-data-dir.ts';
import { acquireStateLock, type StateLock } from '../adapters/etcd/data-dir/state-lock.ts';
import { systemClock } from '../base/clock/clock.ts';
import { startPolling } from '../base/clock/polling.ts';
import { schemesOf } from '../base/config/listeners.ts';
import type { LocalAccessConfig } from '../base/config/load-config.ts';
import type { NodeConfig } from '../base/config/node-config.ts';
import { controlSocketOf } from '../base/config/paths.ts';
import { E2dError, textOf } from '../base/errors/e2d-error.ts';
import { isKnownToExist } from '../base/files/exists.ts';
import { makeDirectories } from '../base/files/make-directories.ts';
import type { Log } from '../base/log/create-log.ts';
import { formatWholeSeconds } from '../cluster/backup/reports/snapshot-status.ts';
import { findMissingDisk } from '../cluster/disk/missing-disk.ts';
import { type ControlServerOptions, serveControl } from './admin-api/control-server.ts';
import { type RemoteControl, serveRemoteControl } from './admin-api/remote-server.ts';
import type { ControlMethod, ControlMethods, RequestRecord } from './admin-api/requests.ts';
import { serveBundle } from './bundle/serve-bundle.ts';
import { type HttpNode, type HttpServer, serveHttp } from './http-server.ts';
import { clearLastExit, type LastExitRecord, readLastEnd, writeLastExit } from './last-exit.ts';
import { openWithRetry } from './open-with-retry.ts';
import type { PreviousFailure } from './reports/unknown-waits.ts';

/** A node's admin methods, which always include `status`. */
type NodeMethods = ControlMethods & { readonly status: () => StatusReport };
/** What the HTTP server needs besides the status. */
type HttpCallbacks = Pick<HttpNode, 'checkCondition' | 'backups'>;

/** Something that a node needs before it can run. */
interface StartupWait {
  /** The message for the operator. */
  readonly sentence: string;
  readonly remedy?: string | undefined;
}

interface Server {
  close(): Promise<void>;
}

/**
 * The node's admin listeners: the socket in its state dir, mutual TLS with `--control-addr`, and
 * HTTP with `--http-addr`, which only answers queries. The socket and HTTP already open while the
 * node waits for its prerequisites, and report that wait until the node takes them over. This class
 * also holds the state dir lock, which is required before the socket may exist.
 */
export class NodeControl {
  readonly #log: Log;
  readonly #methods: Record<string, ControlMethod> = {};
  #node: NodeMethods | null = null;
  #httpCallbacks: HttpCallbacks = { checkCondition: async () => false };
  #wait: StartupWait & { readonly sinceMs: number } = { sentence: 'it is starting.', sinceMs: 0 };
  #accessConfig: LocalAccessConfig | null = null;
  #lock: StateLock | null = null;
  #socket: Server | null = null;
  #http: Server | null = null;
  #remote: Server | null = null;
  #lastStepAtMs = 0;
  #previousExit: LastExitRecord | null = null;

  constructor(log: Log) {
    this.#log = log;
  }

  /** Returns the node's status, or an error while it cannot run yet. */
  status(): StatusReport | E2dError {
    return this.#node?.status() ?? this.#notReadyError();
  }

  noteStep({ atMs }: { readonly atMs: number }): void {
    this.#lastStepAtMs = atMs;
  }

  /** The time since the last step of the chart. */
  quietMs(): number {
    return systemClock.nowMs() - this.#lastStepAtMs;
  }

  /** Records what the node is waiting for, and opens the listeners that can already be opened. */
  async waitFor(wait: StartupWait, access: LocalAccessConfig): Promise<void> {
    if (wait.sentence !== this.#wait.sentence) {
      this.#wait = { ...wait, sinceMs: systemClock.nowMs() };
    }
    await this.#applyConfig(access);
    // The node reports these errors later, once it needs the listeners.
    await this.#openHttp(access).catch(() => undefined);
    await this.#openEarlySocket(access).catch(() => undefined);
  }

  /**
   * Locks the state dir. An existing lock is taken again, because another disk may have been
   * mounted there. Throws `E2D_ALREADY_RUNNING`.
   */
  async lockStateDir(stateDir: string): Promise<void> {
    await this.#lock?.release();
    this.#lock = null;
    this.#lock = await acquireStateLock(stateDir);
    this.#previousExit = (await readLastEnd(stateDir)) ?? this.#previousExit;
    await clearLastExit(stateDir);
  }

  /** Returns the error that the previous e2d of this state dir exited with, or null. */
  previousFailure(): PreviousFailure | null {
    if (!this.#previousExit?.problem) return null;
    const { at, problem } = this.#previousExit;
    return { ...problem, ageMs: Math.max(0, systemClock.wallTime().getTime() - at.getTime()) };
  }

  /** Records in the state dir why the node exits. `thrown` is null for a requested stop. */
  async recordExit(thrown: unknown): Promise<void> {
    if (this.#lock === null) return;
    const stateDir = dirname(this.#lock.path);
    await writeLastExit(stateDir, thrown, systemClock.wallTime()).catch((problem: unknown) =>
      this.#log.debug(`Cannot record the exit reason in the state directory: ${textOf(problem)}`),
    );
  }

  /**
   * Routes requests to the running node from now on. The log names the caller of each command.
   * Throws `E2D_CONTROL_SOCKET` and `E2D_TLS_FILE`.
   */
  async serve(config: NodeConfig, methods: NodeMethods, callbacks: HttpCallbacks): Promise<void> {
    await this.#takeOver(config, methods, callbacks);
    // On this machine, "e2d inspect --bundle" reads the state directory itself.
    const bundle: ControlMethod = async (request) => serveBundle(config, request);
    const service = { methods: { ...methods, bundle }, onAsked: this.#onRequest };
    const deps = { clock: systemClock, log: this.#log };
    this.#remote = await openWithRetry(() => openRemote(config, service, this.#log), deps);
    await this.#openHttp(config);
  }

  /** Like `serve`, without the remote admin API. */
  async serveLocally(
    access: LocalAccessConfig,
    methods: NodeMethods,
    callbacks: HttpCallbacks,
  ): Promise<void> {
    await this.#takeOver(access, methods, callbacks);
    await this.#openHttp(access);
  }

  async #takeOver(access: LocalAccessConfig, methods: NodeMethods, callbacks: HttpCallbacks) {
    await this.#applyConfig(access);
    this.#httpCallbacks = callbacks;
    Object.assign(this.#methods, methods);
    this.#node = methods;
    await this.#openSocket(access);
  }

  /** Closes all listeners. */
  async hangUp(): Promise<void> {
    const open = [this.#socket, this.#http, this.#remote];
    [this.#socket, this.#http, this.#remote] = [null, null, null];
    await Promise.all(open.map((one) => one?.close()));
  }

  /** Closes all listeners and releases the state dir. */
  async close(): Promise<void> {
    const lock = this.#lock;
    this.#lock = null;
    await this.hangUp();
    await lock?.release();
  }

  /** Closes the listeners if their configuration has changed. */
  async #applyConfig({ dataDir, stateDir, http, tls, observes }: LocalAccessConfig): Promise<void> {
    const access = { dataDir, stateDir, http, tls, observes };
    if (this.#accessConfig !== null && !isDeepStrictEqual(access, this.#accessConfig))
      await this.hangUp();
    this.#accessConfig = access;
  }

  async #openEarlySocket({ dataDir, stateDir }: LocalAccessConfig): Promise<void> {
    if (this.#socket !== null) return;
    // Create nothing in a directory that a disk will later be mounted over (S1).
    if ((await findMissingDisk(stateDir, { dataDir, env: process.env })) !== null) return;
    await ensureDataDir(dataDir);
    if (this.#lock === null) await this.lockStateDir(stateDir);
    await this.#openSocket({ stateDir });
  }

  async #openSocket({ stateDir }: Pick<LocalAccessConfig, 'stateDir'>): Promise<void> {
    const log = this.#log;
    const notReadyError = () => (this.#node === null ? this.#notReadyError() : null);
    const options = { onAsked: this.#onRequest, notReadyError, log };
    const open = () => serveSocket(controlSocketOf(stateDir), this.#methods, options);
    this.#socket ??= await openWithRetry(open, { clock: systemClock, log });
  }

  async #openHttp(access: LocalAccessConfig): Promise<void> {
    const node: HttpNode = {
      status: () => this.status(),
      checkCondition: (condition) => this.#httpCallbacks.checkCondition(condition),
      backups: () => this.#httpCallbacks.backups?.() ?? null,
    };
    const deps = { clock: systemClock, log: this.#log };
    this.#http ??= await openWithRetry(() => openHttp(access, node, this.#log), deps);
  }

  #notReadyError(): E2dError {
    const { sentence, remedy, sinceMs } = this.#wait;
    const waited = formatWholeSeconds(systemClock.nowMs() - sinceMs);
    return new E2dError(`This node is not ready yet (waiting for ${waited}): ${sentence}`, {
      code: 'E2D_NOT_READY',
      ...(remedy === undefined ? {} : { remedy }),
    });
  }

  readonly #onRequest = (request: RequestRecord): void => {
    // Requests to a waiting node are refused repeatedly, which is not worth a warning.
    if (this.#node !== null) logAdminRequest(request, this.#log);
  };
}

const checkIntervalMs = 2_000;

/** Serves the socket, and recreates it if its directory is removed. */
async function serveSocket(
  path: string,
  methods: ControlMethods,
  { log, ...service }: ControlServerOptions & { readonly log: Log },
): Promise<Server> {
  let server = await serveControl(path, methods, service);
  const check = async () => {
    if (await isKnownToExist(path)) return checkIntervalMs;
    // Close the old server first, because closing removes the socket file.
    await server.close();
    await makeDirectories(dirname(path)).catch(() => undefined);
    const recreated = await serveControl(path, methods, service).catch(() => null);
    if (recreated === null) return checkIntervalMs;
    server = recreated;
    log.warn(`Recreated the control socket ${path}, which was deleted from the state directory.`);
    return checkIntervalMs;
  };
  const { stop } = startPolling(check, { clock: systemClock, firstAfterMs: checkIntervalMs });
  return {
    close: () => {
      stop();
      return server.close();
    },
  };
}

async function openHttp(
  { http, tls }: LocalAccessConfig,
  node: HttpNode,
  log: Log,
): Promise<HttpServer | null> {
  if (http === null) return null;
  // Follows etcd's client URLs: TLS is used as soon as they advertise it.
  const tlsOptions =
    tls === null || schemesOf(tls).advertised === 'http'
      ? null
      : {
          files: { caCertFile: tls.caCertFile, ...tls.server },
          onProblem: (message: string) => log.warn(`The health and metrics server ${message}`),
        };
  const server = await serveHttp(http, node, tlsOptions);
  const scheme = tlsOptions === null ? 'http' : 'https';
  log.info(`Serving health checks and metrics at ${scheme}://${server.address}.`);
  return server;
}

async function openRemote(
  { remoteControl }: NodeConfig,
  service: { readonly methods: ControlMethods; readonly onAsked: (request: RequestRecord) => void },
  log: Log,
): Promise<RemoteControl | null> {
  if (remoteControl === null) return null;
  const { host, port, otherHosts, ...files } = remoteControl;
  const remote = await serveRemoteControl({
    host,
    port,
    otherHosts,
    files,
    service,
    onRejected: (message) => log.debug({ rule: 'S20' }, `Admin API: ${message}`),
    onProblem: (message) => log.warn(message),
  });
  log.info({ host, port: remote.port }, 'Serving the admin API.');
  return remote;
}

/** Logs a request: a refusal at warn level, a command at info, and a read-only query at trace. */
export function logAdminRequest(
  { caller, method, parameters, isMutation, refusal }: RequestRecord,
  log: Log,
): void {
  const by =
    caller.kind === 'local' ? 'a local user' : `${caller.name} (${caller.role}, ${caller.address})`;
  // The text log format would write a field named `caller` into the message.
  const fields = { askedBy: caller, method: method?.slice(0, 40), order: parameters.order };
  // `e2d recover` uses the same method as `e2d restore`.
  const { order } = parameters;
  const isRecovery = order instanceof Object && 'kind' in order && order.kind === 'rebuild';
  const request = method === 'restore' && isRecovery ? 'recover' : method;
  const isPoll = method === 'saveSnapshot' && parameters.since !== undefined;
  if (refusal !== null) log.warn(fields, `Refused a request from ${by}: ${refusal}.`);
  else if (isMutation && !isPoll) log.info(fields, `Received a request from ${by}: ${request}.`);
  else log.trace(fields, `Query from ${by}: ${method}.`);
}
