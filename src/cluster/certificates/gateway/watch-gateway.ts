import { option } from '../../../../machines/advice/wording.ts';
import type { ConnectionOptions } from '../../../adapters/etcd/client/connection.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import {
  claimSafeGateway,
  withdrawGatewayClaim,
} from '../../../adapters/etcd/users/gateway-claims.ts';
import { openUserAdmin } from '../../../adapters/etcd/users/user-admin.ts';
import { readTlsFile } from '../../../adapters/x509/read-tls-file.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { pollUntilAborted } from '../../../base/clock/polling.ts';
import type { NodeConfig } from '../../../base/config/node-config.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import type { Log } from '../../../base/log/create-log.ts';
import type { OwnMember } from '../host.ts';
import { type RunningGateway, readRunningGateway } from './running-gateway.ts';

export interface GatewayWatchDeps {
  readonly config: Pick<NodeConfig, 'urls' | 'etcd'>;
  readonly serverKeyFile: string;
  /** The local etcd. */
  readonly own: EtcdEndpoint;
  /** The options for another connection to it. */
  readonly access: ConnectionOptions;
  /** Returns the PID of the local etcd, or null if it is not running. */
  readonly pid: () => number | null;
  readonly clock: Clock;
  readonly log: Pick<Log, 'warn' | 'debug'>;
}

export interface GatewayWatchRun {
  readonly member: OwnMember;
  readonly signal: AbortSignal;
  readonly onWarning: (warning: string | null) => void;
}

/** A restart of etcd is noticed this soon. */
const pollIntervalMs = 2_000;
const checkIntervalMs = 60_000;

/**
 * Under mutual TLS, etcd runs a gateway request without a token as the CN of the gateway's own
 * certificate. This warns if that CN is a user, and tells "e2d etcd auth enable" if there is none.
 */
export function watchGateway(deps: GatewayWatchDeps, run: GatewayWatchRun): Promise<never> {
  const { own, clock, log } = deps;
  const bounds = { signal: run.signal, timeoutMs: 5_000 };
  const claim = { endpoint: own, memberId: run.member.id, bounds };
  let last: { pid: number; atMs: number; first: RunningGateway | null } | null = null;
  let lastWarning: string | null = null;

  const check = async (pid: number) => {
    const { version } = await own.status(bounds);
    const current = await readRunningGateway({ pid, version });
    // The gateway keeps its connection, and with it the certificate that it started with.
    const first = last?.pid === pid ? last.first : current;
    const named = [first, current].find((one) => one?.user) ?? null;
    if (current?.isServed) {
      if (named !== null || !first?.isAsAtStart) await withdrawGatewayClaim(claim);
      else await claimSafeGateway(claim, await readTlsFile(deps.serverKeyFile));
    }
    const warning = outageWarning(current, deps) ?? (await userWarning(named, deps, bounds));
    if (warning !== null && warning !== lastWarning) log.warn(warning);
    lastWarning = warning;
    run.onWarning(warning);
    last = { pid, atMs: clock.nowMs(), first };
  };

  const poll = async () => {
    const pid = deps.pid();
    const isFresh = last?.pid === pid && clock.nowMs() - last.atMs < checkIntervalMs;
    if (pid === null || isFresh) return pollIntervalMs;
    return check(pid).then(
      () => pollIntervalMs,
      (error: unknown) => {
        log.debug(`Cannot check the JSON gateway: ${textOf(error)}`);
        return 5 * pollIntervalMs;
      },
    );
  };
  return pollUntilAborted(poll, clock, run.signal);
}

const remedy =
  'Replace it with a server certificate from "e2d pki gencerts --grpc-gateway", and restart etcd';

function outageWarning(certificate: RunningGateway | null, { config }: GatewayWatchDeps) {
  if (certificate === null || !config.etcd.grpcGateway) return null;
  if (!certificate.isServed && certificate.user !== null) {
    return (
      `The JSON gateway is off, because its clients could act as the CN of ${certificate.path}. ` +
      say`${remedy}. If no client logs in with a certificate, set ${option('client-cert-login')}=false instead`
    );
  }
  if (!certificate.isServed) return 'The JSON gateway is off until etcd restarts';
  if (certificate.hasClientUsage) return null;
  return (
    `The JSON gateway cannot connect to etcd, because ${certificate.path} lacks the extended key ` +
    `usage clientAuth. ${remedy}`
  );
}

async function userWarning(
  certificate: RunningGateway | null,
  { config, access }: GatewayWatchDeps,
  bounds: { readonly signal: AbortSignal; readonly timeoutMs: number },
): Promise<string | null> {
  if (!certificate?.user || !certificate.isServed || !certificate.hasClientUsage) return null;
  const { user, path } = certificate;
  const admin = openUserAdmin(config.urls.clientAdvertise, access);
  try {
    // Asking for a missing user by name would look like a rejection of e2d's own user.
    const users = (await admin.isEnabled(bounds)) ? await admin.users(bounds) : [];
    if (!users.includes(user)) return null;
  } finally {
    admin.close();
  }
  return (
    `Clients of the JSON gateway can act as the etcd user ${JSON.stringify(user)} without a ` +
    `password, because that is the CN of the gateway's certificate ${path}. ${remedy}`
  );
}
