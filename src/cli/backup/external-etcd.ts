import { resolve } from 'node:path';
import {
  type ConnectionOptions,
  type EndpointTls,
  socketTls,
} from '../../adapters/etcd/client/connection.ts';
import { readTlsFile } from '../../adapters/x509/read-tls-file.ts';
import { backupService } from '../../base/config/backup-service.ts';
import { throwOnConfigProblems } from '../../base/config/bad-config.ts';
import { decideLogin } from '../../base/config/etcd-login.ts';
import type { EtcdLogin } from '../../base/config/node-config.ts';
import { createFindings } from '../../base/config/raw-values.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { loadTls } from '../../base/http/network-modules.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, helpOf, usageError } from '../own-flags.ts';
import type { Session } from '../session.ts';
import { endpointList } from './endpoints-flag.ts';
import { endpointsInPod } from './pod-addresses.ts';

/** The paths of the PEM files with which a command reaches etcd. */
export type ClientFiles = {
  readonly [Name in 'caCertFile' | 'certFile' | 'keyFile']?: string | undefined;
};

/** How to reach a cluster that e2d does not manage. */
export interface ExternalEtcd {
  readonly urls: readonly string[];
  readonly clientCertFile: string | null;
  readonly files: ClientFiles;
  /** The options with which a command logs in alike. They name files, and hold no secret (S20). */
  readonly options: Readonly<Record<string, string | undefined>>;
  /** Reads the certificate files again. Throws `E2D_TLS_FILE`. */
  readonly credentials: () => Promise<ConnectionOptions & { readonly tls: EndpointTls }>;
}

type Settings = Pick<Session, 'values' | 'environment'>;

/**
 * Reads `--etcd-endpoints` and the credentials. etcdctl's variables fill in what e2d's own options
 * leave open. Only this file reads them, so they never redirect any other command.
 */
export function externalEtcdOf(invocation: Invocation, settings: Settings): ExternalEtcd {
  const { values, environment } = settings;
  const variable = (name: string) => environment.env[`ETCDCTL_${name}`] || undefined;
  const fileOf = (given: string | undefined, name: string) => {
    const path = given ?? variable(name);
    return path && resolve(environment.cwd, path);
  };
  const ca = fileOf(values['ca-cert'], 'CACERT');
  const certificate = fileOf(values['client-cert'], 'CERT');
  const key = fileOf(values['client-key'], 'KEY');
  if ((certificate === undefined) !== (key === undefined)) {
    const problem = '--client-cert (ETCDCTL_CERT) and --client-key (ETCDCTL_KEY) need each other.';
    throw usageError(problem, invocation);
  }
  const list =
    (commandFlag('etcd-endpoints', invocation) as string) ??
    endpointsInPod(variable('ENDPOINTS'), environment.env);
  const urls = urlsIn(list, { usesTls: (ca ?? certificate) !== undefined }, invocation);
  const login = loginOf(settings, variable, invocation);
  const credentials = async () => {
    const tls = {
      ...(ca && { ca: await readTlsFile(ca) }),
      ...(certificate && { certificate: await readTlsFile(certificate) }),
      ...(key && { key: await readTlsFile(key) }),
    };
    if (certificate && key) checkKeyPair(tls, { certificate, key });
    return { tls, login, timeoutMs: callTimeoutMs };
  };
  const files = { caCertFile: ca, certFile: certificate, keyFile: key };
  const options = {
    'ca-cert': ca,
    'client-cert': certificate,
    'client-key': key,
    ...(login &&
      !login.password && { 'etcd-user': login.user, 'etcd-password-file': login.passwordFile }),
  };
  return { urls, files, options, clientCertFile: certificate || null, credentials };
}

/** A command about the e2d-backup service has its variables, even while it is stopped. */
export function endpointsOfService(stateDir: string, { env }: Settings['environment']) {
  return stateDir === backupService.stateDir ? env['ETCDCTL_ENDPOINTS']?.split(',') : undefined;
}

const callTimeoutMs = 5_000;

/** Every connection would otherwise fail with an OpenSSL error that names no file. */
function checkKeyPair(tls: EndpointTls, paths: Readonly<Record<'certificate' | 'key', string>>) {
  try {
    loadTls().createSecureContext(socketTls(tls));
  } catch (cause) {
    const reason = textOf(cause).split(':').at(-1);
    const files = `the certificate ${paths.certificate} with the key ${paths.key}`;
    throw new E2dError(`Cannot use ${files}: ${reason}.`, {
      code: 'E2D_TLS_FILE',
      remedy:
        'Set --client-cert (ETCDCTL_CERT) to a PEM certificate, and --client-key (ETCDCTL_KEY) ' +
        'to its private key.',
      cause,
    });
  }
}

/** As in etcdctl, an address without a scheme uses TLS if there are certificates. */
function urlsIn(
  list: string | undefined,
  { usesTls }: { readonly usesTls: boolean },
  invocation: Invocation,
): readonly string[] {
  if (list === undefined) throw usageError('--etcd-endpoints is required.', invocation);
  const urls = list.split(',').map((text) => {
    const address = text.replace(/\/$/, '');
    const url = address.includes('://') ? address : `http${usesTls ? 's' : ''}://${address}`;
    return `${url}${/:\d+$/.test(url) ? '' : ':2379'}`.toLowerCase();
  });
  if (endpointList.parse(list) !== undefined && urls.every((url) => URL.canParse(url))) {
    return [...new Set(urls)];
  }
  const problem = `--etcd-endpoints (ETCDCTL_ENDPOINTS) must be ${endpointList.allowed}.`;
  throw usageError(problem, invocation);
}

/** `ETCDCTL_USER` is a name, or `name:password` unless `ETCDCTL_PASSWORD` is set. */
function loginOf(
  { values, environment }: Settings,
  variable: (name: string) => string | undefined,
  invocation: Invocation,
): EtcdLogin | undefined {
  const [account, separate] = [variable('USER'), variable('PASSWORD')];
  const [, name = account, password = separate] =
    (separate === undefined && /^([^:]*):(.*)$/s.exec(account ?? '')) || [];
  const user = values['etcd-user'] ?? name;
  const isOfOtherUser = name !== undefined && name !== user;
  if (values['etcd-password-file'] === undefined && user && password && !isOfOtherUser) {
    return {
      user,
      passwordFile: separate ? '$ETCDCTL_PASSWORD' : '$ETCDCTL_USER',
      password: () => password,
    };
  }
  if (values['etcd-password-file'] === undefined && user) {
    const problem = `The etcd user "${user}" needs --etcd-password-file or ETCDCTL_PASSWORD.`;
    if (!isOfOtherUser) throw usageError(problem, invocation);
  }
  const findings = createFindings();
  const given = { ...values, 'etcd-user': user };
  const { login } = decideLogin(given, new Map(), { environment, findings });
  throwOnConfigProblems(findings, helpOf(invocation.command));
  return login;
}
