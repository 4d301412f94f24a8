import { outsideHelm, words } from '../../../machines/advice/wording.ts';
import type { ConnectionOptions, EndpointTls } from '../../adapters/etcd/client/connection.ts';
import { createEtcdEndpoint } from '../../adapters/etcd/client/create-endpoint.ts';
import type { CallOptions, EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { isEtcdAuthError, toEtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import { rootUser } from '../../adapters/etcd/users/ensure-users.ts';
import { openUserAdmin, type UserAdmin } from '../../adapters/etcd/users/user-admin.ts';
import { deadline, hasExpired } from '../../base/clock/deadline.ts';
import type { EtcdLogin } from '../../base/config/node-config.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { userOf } from '../../cluster/certificates/user-registration.ts';
import type { Invocation } from '../command.ts';
import { helpOf } from '../own-flags.ts';
import type { Session } from '../session.ts';
import { issueFor } from './issue-user.ts';
import { resolveNodeAccess } from './own-cluster.ts';

/** A connection to this node's etcd as one user. */
export interface EtcdAsUser {
  /** Empty without TLS. */
  readonly tls: EndpointTls;
  readonly dialled: NonNullable<ConnectionOptions['dialled']>;
  readonly httpListeners: NonNullable<ConnectionOptions['httpListeners']>;
  /** The node's login, and whether etcd can identify clients by their certificates. */
  readonly login: EtcdLogin | undefined;
  readonly hasCertificateUsers: boolean;
  /** True if every client must present a certificate, whether or not that names a user. */
  readonly needsCertificates: boolean;
  readonly endpoint: EtcdEndpoint;
  readonly admin: UserAdmin;
  /** The etcd user of this node's e2d, even if the connection uses another user's certificate. */
  readonly ownUser: string;
  readonly bounds: CallOptions;
}

/**
 * The deadline for the whole operation, with or without quorum. e2d's predecessor used the same.
 */
const totalMs = 60_000;
const rootLifetimeMs = 5 * 60_000;

/**
 * Runs `work` on etcd's users as this node's e2d, for at most a minute. If etcd denies access and
 * the CA key is available, retries as root. Rejects with `E2D_AUTH_UNSAFE` if e2d has neither a
 * password nor a client certificate that etcd checks.
 */
export async function withUsersOf<T>(
  invocation: Invocation,
  session: Session,
  work: (etcd: EtcdAsUser) => Promise<T>,
): Promise<T> {
  const { config, url, tls, options } = await resolveNodeAccess(invocation, session);
  const limit = deadline(totalMs, session.signal);
  const bounds = { signal: limit, timeoutMs: 5_000 };
  const { login } = config;
  const needsCertificates = config.tls?.clientCertAuth === true;
  const hasCertificateUsers = needsCertificates && !config.tls?.ignoresCommonNames;
  if (login === undefined && !hasCertificateUsers) {
    throw tls === undefined
      ? noCertificatesError(invocation.command)
      : noClientAuthError(needsCertificates);
  }
  const ownUser = login?.user ?? userOf(tls?.certificate);
  const runAs = async (clientTls: EndpointTls) => {
    const endpoint = createEtcdEndpoint(url, { ...options, tls: clientTls });
    const admin = openUserAdmin(url, { ...options, tls: clientTls });
    try {
      return await work({
        tls: clientTls,
        dialled: options.dialled ?? new Map(),
        httpListeners: options.httpListeners ?? (async () => []),
        login,
        hasCertificateUsers,
        needsCertificates,
        endpoint,
        admin,
        ownUser,
        bounds,
      });
    } finally {
      endpoint.close();
      admin.close();
    }
  };
  try {
    return await runAs(tls ?? {}).catch(async (problem) => {
      const { values } = session;
      const isLockedOut = isEtcdAuthError(toEtcdError(problem)) && values['ca-key'] !== undefined;
      if (!isLockedOut || !hasCertificateUsers) throw problem;
      const help = helpOf(invocation.command);
      const root = await issueFor(rootUser, rootLifetimeMs, { ...session, help });
      const { certificate, key } = root;
      return runAs({ ...tls, certificate: Buffer.from(certificate), key: Buffer.from(key) });
    });
  } catch (problem) {
    if (hasExpired(limit)) throw timeoutError(problem);
    throw problem;
  }
}

/** Returns the error for a command that was given no certificates. The node may still have them. */
function noCertificatesError({ words }: Invocation['command']): E2dError {
  return new E2dError(
    `"e2d ${words.join(' ')}" requires --etcd-user or TLS certificates to access etcd's users, ` +
      'and none were given.',
    {
      code: 'E2D_AUTH_UNSAFE',
      remedy:
        'Nothing was changed. Pass the flags, variables or --config that this node runs with. ' +
        'If the node has neither, see docs/security/users.md.',
    },
  );
}

function noClientAuthError(needsCertificates: boolean): E2dError {
  const cause = needsCertificates
    ? 'runs with --client-cert-login=false'
    : 'does not require client certificates';
  return new E2dError(`This node ${cause}, so etcd cannot identify users.`, {
    code: 'E2D_AUTH_UNSAFE',
    remedy: words`Nothing was changed. Set ${{ action: 'login-options' }}${outsideHelm(' on every node')}. See docs/security/users.md.`,
  });
}

function timeoutError(cause: unknown): E2dError {
  return new E2dError(`The operation on etcd did not finish within ${totalMs / 1000} seconds.`, {
    code: 'E2D_AUTH_UNFINISHED',
    remedy: 'Run the command again. It resumes where it stopped.',
    cause,
  });
}
