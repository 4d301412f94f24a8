import { X509Certificate } from 'node:crypto';
import type { EndpointTls } from '../../adapters/etcd/client/connection.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { EtcdError, isEtcdAuthError } from '../../adapters/etcd/client/etcd-error.ts';
import { registerE2dUser } from '../../adapters/etcd/users/e2d-users.ts';
import { subjectFieldsOf } from '../../adapters/x509/subject.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { pollUntilAborted } from '../../base/clock/polling.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import type { Log } from '../../base/log/create-log.ts';
import type { OwnMember } from './host.ts';

/**
 * Returns the etcd user of a certificate (PEM), which is its CN. Returns '' unless the input is a
 * certificate with exactly one CN.
 */
export function userOf(certificate: Buffer | undefined): string {
  try {
    const { CN: name } = subjectFieldsOf(new X509Certificate(certificate ?? ''));
    return typeof name === 'string' ? name : '';
  } catch {
    return '';
  }
}

export interface UserRegistrationDeps {
  /** Returns the CA, certificate and key that e2d currently uses as an etcd client. */
  readonly shown: () => EndpointTls;
  /** The local etcd's server key (PEM), which authenticates the entry. */
  readonly serverKey: () => Promise<Buffer>;
  /** The local etcd. */
  readonly own: EtcdEndpoint;
  readonly clock: Pick<Clock, 'nowMs' | 'setTimeout' | 'clearTimeout'>;
  readonly log: Pick<Log, 'info' | 'warn'>;
}

const checkIntervalMs = 10_000;
/** How often to recheck the entry. Others can overwrite it, and the server key may change. */
const recheckIntervalMs = 60_000;
const timeoutMs = 2_000;

/**
 * Registers this e2d's etcd user in the cluster, so that "e2d etcd auth enable" does not lock it
 * out. Registers again if the certificate or the entry changes. Also logs when e2d is locked out,
 * which is noticed here first.
 */
export function keepUserRegistered(
  { shown: clientTls, serverKey, own: localEtcd, clock, log }: UserRegistrationDeps,
  member: OwnMember,
  signal: AbortSignal,
): Promise<never> {
  let registered: string | null = null;
  let checkedAtMs = 0;
  let lastWarning = '';
  const check = async () => {
    const user = userOf(clientTls().certificate);
    if (user !== registered || clock.nowMs() - checkedAtMs >= recheckIntervalMs) {
      try {
        const request = { user, node: member.name, bounds: { signal, timeoutMs } };
        const key = { serverKey: await serverKey() };
        const isNew = await registerE2dUser(localEtcd, member.id, { ...request, ...key });
        if (isNew || user !== registered) {
          log.info({ user }, "Registered the CN of e2d's client certificate with the cluster.");
        }
        [registered, checkedAtMs, lastWarning] = [user, clock.nowMs(), ''];
      } catch (error) {
        // Other code monitors whether etcd responds at all.
        const isRefused = error instanceof EtcdError && isEtcdAuthError(error);
        if (isRefused && textOf(error) !== lastWarning) {
          lastWarning = textOf(error);
          log.warn(
            { user, fault: lastWarning },
            'The etcd user of e2d cannot write to the cluster.',
          );
        }
      }
    }
    return checkIntervalMs;
  };
  return pollUntilAborted(check, clock, signal);
}

const logIntervalMs = 60_000;

/**
 * Returns a function that logs when etcd rejects this e2d's user: immediately, then periodically.
 */
export function logAuthRejections({
  clock,
  log,
}: {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Pick<Log, 'warn'>;
}): (etcdError: EtcdError) => void {
  let loggedAtMs: number | null = null;
  return (etcdError) => {
    const nowMs = clock.nowMs();
    if (!isEtcdAuthError(etcdError) || (loggedAtMs !== null && nowMs - loggedAtMs < logIntervalMs))
      return;
    loggedAtMs = nowMs;
    log.warn({ fault: etcdError.message }, 'etcd is running, but denies e2d access.');
  };
}
