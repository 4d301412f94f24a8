import { peersReportingQuorum } from '../../machines/local-member/status.ts';
import { votersOf } from '../../machines/quorum.ts';
import type { NodeSnapshot } from '../../machines/runtime/snapshot.ts';
import { isSecure } from '../../machines/schemes.ts';
import type { ConnectionOptions } from '../adapters/etcd/client/connection.ts';
import { createEndpointPool, type EndpointPool } from '../adapters/etcd/client/endpoint-pool.ts';
import { localDialOverrides } from '../adapters/etcd/client/local-dial-overrides.ts';
import { localHttpListeners } from '../adapters/etcd/process/http-listeners.ts';
import { readTlsFile } from '../adapters/x509/read-tls-file.ts';
import { systemClock } from '../base/clock/clock.ts';
import type { NodeConfig } from '../base/config/node-config.ts';
import type { Log } from '../base/log/create-log.ts';
import {
  type CertificateRejectionWatch,
  watchCertificateRejection,
} from '../cluster/certificates/certificate-rejection.ts';
import { FileCertificateManager, type KnownMembers } from '../cluster/certificates/manager.ts';
import { RotationFollower } from '../cluster/certificates/rotation/follow-rotation.ts';
import { nodeFilesOf } from '../cluster/certificates/rotation/node-files.ts';
import { logAuthRejections } from '../cluster/certificates/user-registration.ts';
import { CertificateWatch } from '../cluster/certificates/watch.ts';
import { PasswordLogin } from '../cluster/users/password-login.ts';

export interface ConnectionDeps {
  readonly log: Log;
  /** Returns the chart's current state. It may be called only after the node is assembled. */
  readonly snapshot: () => NodeSnapshot;
}

/** e2d's connections to etcd, and the components that manage its certificates. */
export interface Connections {
  readonly endpoints: EndpointPool;
  /** Null without `--etcd-user`. */
  readonly login: PasswordLogin | null;
  /** This field and the next two are null without TLS. */
  readonly watch: CertificateWatch | null;
  readonly certificates: FileCertificateManager | null;
  /** Detects that this node and its peers reject each other's certificates. */
  readonly distrust: CertificateRejectionWatch | null;
  readonly stop: () => void;
}

const withoutTls = { watch: null, certificates: null, distrust: null } as const;

/** Opens the connections. Rejects with `E2D_TLS_FILE` if a certificate file cannot be read. */
export async function openConnections(
  config: NodeConfig,
  deps: ConnectionDeps,
): Promise<Connections> {
  if (config.login === undefined) return { ...(await connect(config, deps, {})), login: null };
  const login = new PasswordLogin(config.login);
  const loginOptions = { login: config.login, onLogin: login.onLogin };
  const connections = await connect(config, deps, loginOptions);
  const fileWatch = login.watchFile(systemClock, deps.log);
  const stop = () => {
    fileWatch.stop();
    connections.stop();
  };
  return { ...connections, login, stop };
}

async function connect(
  config: NodeConfig,
  { log, snapshot }: ConnectionDeps,
  loginOptions: Pick<ConnectionOptions, 'login' | 'onLogin'>,
): Promise<Omit<Connections, 'login'>> {
  const deps = { clock: systemClock, log };
  const { tls, caKeyFile } = config;
  const onError = logAuthRejections(deps);
  const files = nodeFilesOf(config);
  const options = {
    ...loginOptions,
    onError,
    dialled: localDialOverrides(config.urls),
    httpListeners: () => localHttpListeners(config),
  };
  if (tls === null || files === null) {
    const endpoints = createEndpointPool(options);
    return { endpoints, ...withoutTls, stop: () => undefined };
  }
  const watch = await CertificateWatch.start(tls, { ...deps, caKeyFile, urls: config.urls });
  const { shown: clientTls } = watch;
  const endpoints = createEndpointPool({ ...options, tls: clientTls });
  const localEtcd = endpoints.at(config.urls.clientAdvertise);
  const follower: RotationFollower = new RotationFollower({
    ...deps,
    files,
    own: localEtcd,
    member: () => ownVoter(snapshot()),
    trustOfEtcd: () => certificates.inEtcd,
    reloadCertificates: () => watch.refresh(),
  });
  // Over plain HTTP there is no client certificate, so no CN identifies a user.
  const presentsCertificate = isSecure(config.urls.clientAdvertise);
  const serverKey = () => readTlsFile(tls.server.keyFile);
  const user =
    presentsCertificate && config.login === undefined
      ? { ...deps, shown: clientTls, serverKey, own: localEtcd }
      : null;
  const gateway = {
    ...deps,
    config,
    serverKeyFile: tls.server.keyFile,
    own: localEtcd,
    access: { ...options, tls: clientTls },
    pid: () => snapshot().context.pid ?? snapshot().context.adoptedPid,
  };
  const certificates = new FileCertificateManager({
    ...deps,
    tls,
    caKeyFile,
    watch,
    follower,
    user,
    gateway: presentsCertificate && tls.clientCertAuth ? gateway : undefined,
    cluster: () => knownMembers(config, snapshot()),
  });
  const peersWithQuorum = () => peersReportingQuorum(snapshot().context);
  const rejectionWatch = watchCertificateRejection({ ...deps, tls, witnesses: peersWithQuorum });
  return {
    endpoints,
    watch,
    certificates,
    distrust: rejectionWatch,
    stop: () => {
      rejectionWatch.stop();
      follower.stop();
      watch.stop();
    },
  };
}

/** Returns the members from etcd's list or, while that is unknown, the nodes from gossip. */
function knownMembers({ urls }: NodeConfig, { context }: NodeSnapshot): KnownMembers {
  const { identity, observation, peers } = context;
  const voters = votersOf(observation?.members ?? []);
  if (voters.length > 0) {
    const others = voters.filter(({ id }) => id !== identity.memberId);
    return { urls, others, size: voters.length };
  }
  const others = peers
    .filter(({ liveness }) => liveness === 'alive')
    .map(({ name, peerUrl }) => ({ id: name, peerUrls: [peerUrl] }));
  return { urls, others, size: identity.requiredSize };
}

/** Returns null until the local member is a voter with a recorded ID, and can report anything. */
function ownVoter(snapshot: NodeSnapshot) {
  const { memberId, name } = snapshot.context.identity;
  const isVoter = snapshot.matches({ active: { running: { standing: 'voting' } } });
  return memberId !== null && isVoter ? { id: memberId, name } : null;
}
