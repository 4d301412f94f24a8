import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { createServer as createSecureServer, type Server as SecureServer } from 'node:tls';
import type { StatusReport } from '../../machines/status-report.ts';
import { systemClock } from '../base/clock/clock.ts';
import { hostPort } from '../base/config/address.ts';
import { realHostEnvironment } from '../base/config/host-environment.ts';
import { addressesOfName } from '../base/config/name-addresses.ts';
import type { Endpoint } from '../base/config/node-config.ts';
import { E2dError, textOf, textWithRemedy } from '../base/errors/e2d-error.ts';
import { isBackupHealthy } from '../cluster/backup/reports/backup-verdict.ts';
import { dataLossWarning } from '../cluster/backup/reports/data-loss.ts';
import { ConnectionLimiter } from './admin-api/connection-limiter.ts';
import { serveRequest } from './admin-api/line-exchange.ts';
import { alsoListenOn } from './admin-api/more-listeners.ts';
import {
  type RemoteControlFiles,
  readRemoteFiles,
  reloadRenewedCertificates,
} from './admin-api/remote-files.ts';
import { commonTlsOptions as context } from './admin-api/remote-server.ts';
import { type BackupDeps, handleBackupRequest } from './backup-service.ts';
import type { EtcdCondition } from './etcd-condition.ts';
import { httpResponse } from './http-text.ts';
import { healthOf } from './reports/health.ts';
import { metricsText, metricsWhileWaiting } from './reports/metrics-text.ts';

export interface HttpServer {
  /** The listen address, as `host:port`. */
  readonly address: string;
  close(): Promise<void>;
}

/** What the HTTP server needs from the node. */
export interface HttpNode {
  /** Returns an error while the node cannot run yet. */
  readonly status: () => StatusReport | E2dError;
  /** Checks the condition with a fresh call to the local etcd. */
  readonly checkCondition: (condition: EtcdCondition) => Promise<boolean>;
  /** Absent, or returns null, if the node has no backup store or cannot run yet. */
  readonly backups?: () => BackupDeps | null;
}

interface RouteResponse {
  /** True for status 200, and false for 503. */
  readonly isYes: boolean;
  readonly text: string;
}

interface Route {
  readonly answer: (report: StatusReport) => RouteResponse;
  /** What the local etcd must confirm before a load balancer gets a 200 (S24). */
  readonly confirmed?: EtcdCondition;
  /** What etcd must confirm instead, until it has done so once. */
  readonly atFirst?: EtcdCondition;
  /** True if a node that the cluster does not need now also gets a 200. */
  readonly includesSpares?: true;
}

const memberRoute: Route = {
  answer: (report) => ({
    isYes: isServingVoter(report),
    text: `${report.split ? report.next : `etcd is ${report.etcd.state}`}\n`,
  }),
  confirmed: 'answers',
  // A member that never reached its peers still answers, but a rolling update must stop at it.
  atFirst: 'has quorum',
};

/** Returns true if `/member` would pass, provided that etcd passes its live check. */
export function passesMemberRoute(report: StatusReport): boolean {
  return memberRoute.answer(report).isYes;
}

/**
 * The routes for load balancers, Kubernetes and Prometheus. `/livez` fails only by not answering,
 * because restarting e2d fixes neither a lost quorum nor a full disk. This is a Map because clients
 * choose the path, and a plain object would also match `constructor`.
 */
const routes: ReadonlyMap<string, Route> = new Map<string, Route>([
  ['/metrics', { answer: (report) => ({ isYes: true, text: metricsText(report) }) }],
  ['/livez', { answer: () => ({ isYes: true, text: 'e2d is running\n' }) }],
  [
    '/readyz',
    {
      answer: (report) => ({
        isYes: healthOf(report) !== 'down' && isServingVoter(report),
        text: `${report.next}\n`,
      }),
      confirmed: 'has quorum',
    },
  ],
  [
    '/startupz',
    { answer: ({ etcd, next }) => ({ isYes: etcd.state === 'healthy', text: `${next}\n` }) },
  ],
  [
    '/leader',
    {
      answer: (report) => ({
        // The local etcd reports a new leader immediately. The other members are polled less often.
        isYes: isServingVoter(report) && report.leader === report.node.name,
        text: `${report.leader === null ? 'no known leader' : `${report.leader} is the leader`}\n`,
      }),
      confirmed: 'leads',
    },
  ],
  ['/member', memberRoute],
  // For rolling updates, which would never get past a spare.
  ['/settled', { ...memberRoute, includesSpares: true }],
  // For monitors. No probe may use it, because a failing backup must not affect clients (S19).
  ['/backupz', { answer: backupResponse }],
]);

function backupResponse({ verdicts, snapshots }: StatusReport): RouteResponse {
  const verdict = verdicts?.backup;
  if (!verdict) return { isYes: false, text: 'no backup store is configured\n' };
  const isYes = isBackupHealthy(verdict);
  const loss = snapshots?.health?.dataLoss;
  const cause = loss ? `: ${dataLossWarning(loss)}.` : '. Run "e2d status" for the cause.';
  const text = isYes ? 'healthy' : `${verdict.state}${cause}`;
  return { isYes, text: `the backup is ${text}\n` };
}

/** Answers while the node waits for its prerequisites, which a restart would not provide. */
function respondWhileWaiting(path: string, wait: E2dError): RouteResponse {
  if (path === '/metrics') return { isYes: true, text: metricsWhileWaiting() };
  return { isYes: path === '/livez', text: `${textWithRemedy(wait)}\n` };
}

/**
 * Returns true if the local member is a voter and is healthy now, whatever the last member list
 * says. A learner refuses most client requests. Of two clusters in a split, only one counts (S33).
 */
function isServingVoter({ etcd, members, split }: StatusReport): boolean {
  if (etcd.state !== 'healthy' || etcd.awaitsAuth || split?.staysReady === false) return false;
  return members.some(({ id, learner }) => !learner && id === etcd.memberId);
}

function isSpare(report: StatusReport | E2dError): boolean {
  return !(report instanceof E2dError) && report.isIdleSpare === true;
}

/** The server's TLS settings. Clients need no certificate. */
export interface HttpTls {
  readonly files: RemoteControlFiles;
  readonly onProblem: (message: string) => void;
  /** The interval between checks for changed files. */
  readonly checkEveryMs?: number;
}

const limits = { requestBytes: 8 * 1024, idleMs: 5_000, wholeMs: 10_000 };
/** Anyone may connect, so a client that does not read its response loses its slot to the next. */
const connectionLimits = { connections: 64, each: 32 };
/** How long the metrics are cached. They are large, and no scraper needs them more often. */
const metricsCacheMs = 1_000;

/**
 * Serves the node's health and metrics. Anyone who can connect may read names and addresses, but
 * cannot change anything. Operators can also access backups. Throws `E2D_HTTP_ADDR` and
 * `E2D_TLS_FILE`.
 *
 * Only the request line is read, with one request per connection. The HTTP server of Node.js parses
 * everything that a client sends, which kept e2d from supervising etcd.
 */
export async function serveHttp(
  { host, port }: Endpoint,
  node: HttpNode,
  tls: HttpTls | null = null,
): Promise<HttpServer> {
  const secure = tls === null ? null : await secureServer(tls);
  const server: Server = secure ?? createServer();
  const limiter = new ConnectionLimiter(connectionLimits);
  const answer = requestHandler(node);
  server.on('connection', (socket: Socket) => limiter.take(socket, socket.remoteAddress ?? ''));
  server.on(tls === null ? 'connection' : 'secureConnection', (socket: Socket) =>
    serveRequest(
      socket,
      async (line) => handleBackupRequest(line, socket, node.backups?.() ?? null) ?? answer(line),
      limits,
    ),
  );
  server.on('tlsClientError', (_: Error, socket: Socket) => socket.destroy());
  const closeOthers = await listen(server, { host, port });
  const stopReloading =
    tls === null || secure === null
      ? () => undefined
      : await reloadRenewedCertificates(secure, { ...tls, context });
  const bound = server.address();
  return {
    address: hostPort(host, typeof bound === 'object' && bound !== null ? bound.port : port),
    close: () =>
      new Promise((done) => {
        stopReloading();
        closeOthers();
        server.close(() => done());
        limiter.end();
      }),
  };
}

/** Returns a function that answers a request line, such as `GET /livez HTTP/1.1`. */
function requestHandler({ status, checkCondition }: HttpNode): (line: string) => Promise<string> {
  let metrics = { isYes: true, text: '', untilMs: 0 };
  const respondTo = (path: string, { answer }: Route): RouteResponse => {
    const report = status();
    return report instanceof E2dError ? respondWhileWaiting(path, report) : answer(report);
  };
  /** The pid of the etcd that has passed the `atFirst` check. */
  let confirmedPid: number | null = null;
  const isConfirmed = async ({ confirmed, atFirst }: Route): Promise<boolean> => {
    const report = status();
    const pid = report instanceof E2dError ? null : report.etcd.pid;
    const isNew = atFirst !== undefined && pid !== confirmedPid;
    const condition = isNew ? atFirst : confirmed;
    const isYes = condition === undefined || (await checkCondition(condition));
    if (isNew && isYes) confirmedPid = pid;
    return isYes;
  };
  return async (line) => {
    const [, method = '', path = ''] = /^(\S+) ([^\s?]+)/.exec(line) ?? [];
    const route = routes.get(path);
    if (route === undefined || !['GET', 'HEAD'].includes(method)) {
      const usage = `GET one of ${[...routes.keys()].join(', ')}\n`;
      return httpResponse(route === undefined ? 404 : 405, usage);
    }
    const isHead = method === 'HEAD';
    if (route.includesSpares && isSpare(status())) {
      return httpResponse(200, 'this node is on standby\n', { isHead });
    }
    if (path !== '/metrics') {
      const { isYes, text } = respondTo(path, route);
      if (!isYes || (await isConfirmed(route))) {
        return httpResponse(isYes ? 200 : 503, text, { isHead });
      }
      return httpResponse(503, 'etcd did not pass the live check\n', { isHead });
    }
    const nowMs = systemClock.nowMs();
    if (nowMs >= metrics.untilMs) {
      metrics = { ...respondTo(path, route), untilMs: nowMs + metricsCacheMs };
    }
    return httpResponse(200, metrics.text, {
      isHead,
      type: 'text/plain; version=0.0.4; charset=utf-8',
    });
  };
}

async function secureServer({ files }: HttpTls): Promise<SecureServer> {
  const pemFiles = await readRemoteFiles(files);
  // A client certificate is optional, and gives access to more routes.
  const optional = { requestCert: true, rejectUnauthorized: false };
  return createSecureServer({
    ...context,
    ...pemFiles,
    ...optional,
    handshakeTimeout: limits.idleMs,
  });
}

/** Listens on every address of the host. Returns a function that closes all but the first. */
async function listen(server: Server, { host, port }: Endpoint): Promise<() => void> {
  try {
    const { listenIps, absentIps } = await addressesOfName(host, realHostEnvironment());
    const [first, ...others] = listenIps;
    await once(server.listen(port, first), 'listening');
    // A failed accept, such as from the open file limit, is left for that client to report.
    server.on('error', () => undefined);
    return await alsoListenOn(server, [...others, ...absentIps]);
  } catch (cause) {
    const message = `Cannot listen on ${hostPort(host, port)} (${textOf(cause)}).`;
    throw new E2dError(message, { code: 'E2D_HTTP_ADDR', cause });
  }
}
