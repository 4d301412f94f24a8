import { discoveryMethods, kubernetesService } from './discovery.ts';
import type { Kind } from './kinds.ts';
import * as kinds from './kinds.ts';
import { listenAddresses } from './listen-addresses.ts';
import type { Group, Option } from './option.ts';
import { option } from './option.ts';
import { snapshotOptions } from './snapshot-options.ts';

const restorePoint = kinds.matching(
  /^(latest|\d{1,15}|\d{4}-\d\d-\d\dT[\d:.]+(Z(-\S+)?|[+-]\d\d:\d\d))$/,
  'latest, a revision, a time with Z or an offset (2026-11-21T10:00:00Z), or a snapshot ID',
  'POINT',
);

const nodeName = kinds.matching(
  /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/,
  'at most 63 letters, digits, dots, dashes and underscores, starting with a letter or digit',
  'NAME',
);
/** A colon is refused, because `name:password` as in etcdctl would put the password in logs. */
const etcdUser: Kind<string> = {
  ...kinds.matching(/^[^:\p{Cc}]+$/u, 'a user name, without a colon or password', 'USER'),
  hidesRejected: true,
};
/** An etcd version, optionally written like a release tag: `v3.6.14`. */
export const etcdVersion = kinds.matching(
  /^v?\d{1,4}\.\d{1,4}(\.\d{1,4})?$/,
  'an etcd version such as 3.6.6, or 3.6 for the newest patch release',
  'VERSION',
);

/**
 * All options of e2d. Flags, variables, config keys, help, completion and docs derive from this,
 * and so do the fields of the configuration and the charts' settings that only copy a value.
 */
export const options = {
  name: option(nodeName, {
    group: 'Node',
    help: 'member name',
    defaultNote: 'the name saved in the state directory, or else a random name',
    field: 'node.name',
  }),
  'data-dir': option(kinds.directory, {
    group: 'Node',
    help: 'etcd data directory',
    default: 'data',
  }),
  'wal-dir': option(kinds.directory, {
    group: 'Node',
    help: "directory for etcd's write-ahead log, usually on its own disk",
    defaultNote: 'inside the data directory',
  }),
  'state-dir': option(kinds.directory, {
    group: 'Node',
    help: "directory for e2d's own files and control socket",
    defaultNote: 'DATA-DIR/e2d',
  }),
  host: option(kinds.host, {
    group: 'Node',
    help: 'host to listen on and advertise, for addresses that do not specify one',
    defaultNote:
      '127.0.0.1 for a single node without TLS; otherwise the address by which peers find this ' +
      'node, or the first non-loopback address',
  }),
  'client-addr': option(kinds.address, {
    group: 'Node',
    help: 'address to listen on and advertise for etcd clients',
    default: ':2379',
  }),
  'peer-addr': option(kinds.address, {
    group: 'Node',
    help: 'address to listen on and advertise for etcd peers',
    default: ':2380',
  }),
  'gossip-addr': option(kinds.address, {
    group: 'Node',
    help: 'address to listen on and advertise for gossip (TCP and UDP)',
    default: ':7980',
  }),
  'listen-client-addr': option(listenAddresses, {
    group: 'Node',
    help: 'addresses or URLs to listen on for etcd clients; --client-addr is then only advertised',
    defaultNote: '--client-addr, and its port on 127.0.0.1',
  }),
  'listen-peer-addr': option(listenAddresses, {
    group: 'Node',
    help: 'addresses or URLs to listen on for etcd peers; --peer-addr is then only advertised',
    defaultNote: '--peer-addr',
  }),
  'listen-gossip-addr': option(kinds.address, {
    group: 'Node',
    help: 'address to listen on for gossip; --gossip-addr is then only advertised',
    defaultNote: '--gossip-addr',
  }),
  'control-addr': option(kinds.address, {
    group: 'Node',
    help:
      'listen address of the remote admin API, which commands reach with --endpoint; ' +
      'requires TLS',
    defaultNote: 'off',
  }),
  'http-addr': option(kinds.address, {
    group: 'Node',
    help:
      'listen address for /metrics and health checks; the host defaults to 127.0.0.1; uses TLS ' +
      'if etcd does',
    defaultNote: 'none',
  }),
  'on-exit': option(kinds.choice('stop-etcd', 'keep-etcd', 'leave'), {
    group: 'Node',
    help: 'what a graceful shutdown does: stop etcd, keep it running, or leave the cluster first',
    default: 'stop-etcd',
    field: 'node.onExit',
  }),
  observe: option(kinds.toggle, {
    group: 'Node',
    help: 'run alongside another etcd manager, change nothing, and record what e2d would do',
    default: 'false',
    field: 'node.observes',
  }),

  'required-cluster-size': option(kinds.integerOf(1, 3, 5, 7), {
    group: 'Cluster',
    help: 'number of members: 1, 3, 5 or 7',
    default: '1',
    short: 'n',
    field: 'node.requiredSize',
    charts: 'node',
  }),
  'bootstrap-addrs': option(kinds.addresses, {
    group: 'Cluster',
    help: 'gossip addresses of other nodes; a multi-member cluster needs this or --peer-discovery',
  }),
  'gossip-label': option(nodeName, {
    group: 'Cluster',
    help: 'cluster name in gossip; nodes with a different label, or none, are ignored',
    defaultNote: 'none',
    field: 'node.gossipLabel',
  }),
  'cluster-exists': option(kinds.toggle, {
    group: 'Cluster',
    help: 'never create an empty cluster, only join or restore one; set it after the first start',
    default: 'false',
    field: 'node.clusterExists',
  }),
  'bootstrap-timeout': option(kinds.duration(1000), {
    group: 'Cluster',
    help: 'time to wait for the other nodes before reporting that an operator is needed',
    default: '30m',
    field: 'node.bootstrapTimeoutMs',
    charts: 'node',
  }),
  'health-check-interval': option(kinds.duration(100), {
    group: 'Cluster',
    help: 'interval between health checks of the members',
    defaultNote: '1m, or a fifth of --health-check-timeout if that is less',
    formerly: ['healthcheck-interval'],
  }),
  'health-check-timeout': option(kinds.duration(1000), {
    group: 'Cluster',
    help: 'time that a member must be unreachable before it can be removed',
    default: '5m',
    formerly: ['healthcheck-timeout'],
    field: 'node.healthCheckTimeoutMs',
    charts: 'policy',
  }),
  'learner-timeout': option(kinds.duration(1000), {
    group: 'Cluster',
    help: 'time allowed for a new member to catch up, plus 2m for each GB of data',
    default: '10m',
    field: 'node.learnerTimeoutMs',
    charts: 'policy',
  }),
  'max-removals-per-hour': option(kinds.integer(0, 1000), {
    group: 'Cluster',
    help:
      'maximum number of automatic member removals in any hour; after that, e2d waits for an ' +
      'operator',
    default: '3',
    field: 'node.maxRemovalsPerHour',
    charts: 'policy',
  }),
  'defrag-max-stall': option(kinds.durationOrOff(1000), {
    group: 'Cluster',
    help: 'longest stall of a member that automatic defragmentation may cause, or off',
    default: '30s',
    field: 'node.defragMaxStallMs',
    charts: 'node',
  }),

  'ca-cert': option(kinds.file, {
    group: 'TLS',
    help: 'CA certificate (PEM) to verify clients and peers',
  }),
  'ca-key': option(kinds.file, {
    group: 'TLS',
    help: 'CA private key (PEM), used to renew certificates and to derive the gossip key',
  }),
  'peer-ca-cert': option(kinds.file, {
    group: 'TLS',
    help: 'separate CA certificate (PEM) to verify peers',
    defaultNote: '--ca-cert',
  }),
  'gossip-key-file': option(kinds.file, {
    group: 'TLS',
    help:
      'file of gossip keys, one per line; the first key encrypts; overrides the key derived ' +
      'from --ca-key',
  }),
  'server-cert': option(kinds.file, {
    group: 'TLS',
    help: 'certificate (PEM) that etcd presents to clients',
  }),
  'server-key': option(kinds.file, { group: 'TLS', help: 'private key of --server-cert' }),
  'peer-cert': option(kinds.file, {
    group: 'TLS',
    help: 'certificate (PEM) that etcd presents to peers',
  }),
  'peer-key': option(kinds.file, { group: 'TLS', help: 'private key of --peer-cert' }),
  'client-cert': option(kinds.file, {
    group: 'TLS',
    help: 'certificate (PEM) that e2d presents to etcd',
    defaultNote: '--peer-cert',
  }),
  'client-key': option(kinds.file, {
    group: 'TLS',
    help: 'private key of --client-cert',
    defaultNote: '--peer-key',
  }),
  'client-cert-auth': option(kinds.toggle, {
    group: 'TLS',
    help: 'require a client certificate signed by the CA; peers always need one',
    default: 'true',
  }),
  'client-cert-login': option(kinds.toggle, {
    group: 'TLS',
    help: "use a client certificate's CN as the etcd user; if false, users need passwords",
    default: 'true',
  }),
  'tls-migration': option(kinds.choice('prepare', 'switch'), {
    group: 'TLS',
    help: 'current step of a rolling migration from plain HTTP to TLS',
    defaultNote: 'TLS only, if certificates are set',
  }),

  'control-ca-cert': option(kinds.file, {
    group: 'TLS',
    help: 'CA certificate (PEM) to verify clients of the admin API',
    defaultNote: '--ca-cert',
  }),

  'etcd-user': option(etcdUser, {
    group: 'etcd',
    help: 'etcd user that e2d logs in as; it needs the root role',
    defaultNote: 'the CN of --client-cert',
  }),
  'etcd-password-file': option(kinds.file, {
    group: 'etcd',
    help: 'file with the password of --etcd-user; further lines are previous passwords',
  }),
  'initial-auth': option(kinds.toggle, {
    group: 'etcd',
    help: 'enable authentication when a new cluster is created; requires --etcd-user',
    default: 'false',
  }),
  'etcd-bin-dir': option(kinds.directory, {
    group: 'etcd',
    help: 'directory that contains etcd, etcdctl and etcdutl; searched first',
  }),
  'etcd-cache-dir': option(kinds.directory, {
    group: 'etcd',
    help: 'directory for downloaded etcd releases',
    defaultNote: '$XDG_CACHE_HOME/e2d/etcd',
  }),
  'etcd-version': option(etcdVersion, {
    group: 'etcd',
    help: 'etcd version to run',
    defaultNote: 'that of the data or the cluster, or else an installed one, or else 3.6',
  }),
  'etcd-follow-installed': option(kinds.toggle, {
    group: 'etcd',
    help: 'upgrade or downgrade etcd once the same new version is installed on every member, as after an image rollout',
    default: 'false',
  }),
  'etcd-releases-url': option(kinds.webAddress('https', 'http'), {
    group: 'etcd',
    help: 'base URL of a mirror of the etcd releases',
    defaultNote: 'the official releases',
  }),
  'grpc-gateway': option(kinds.toggle, {
    group: 'etcd',
    help: "serve etcd's JSON gateway, which Patroni and APISIX need",
    defaultNote: 'on, unless client certificates are required',
  }),
  'etcd-extra-args': option(kinds.programArguments, {
    secret: true,
    group: 'etcd',
    help: 'additional flags for etcd',
  }),
  'etcd-pass-env': option(kinds.variableNames, {
    group: 'etcd',
    help: 'environment variables to pass on to etcd',
  }),

  'peer-discovery': option(discoveryMethods, {
    group: 'Discovery',
    help: 'discover peers through a cloud API, DNS or a command; can be repeated',
    formerly: ['provider'],
  }),
  'do-access-token': option(kinds.text, {
    group: 'Discovery',
    help: 'DigitalOcean access token, for do-tags',
    formerly: ['digitalocean-access-token', 'digitalocean-api-token'],
    secret: true,
  }),

  zone: option(nodeName, {
    group: 'Discovery',
    help: 'failure domain of this machine, such as a rack; members are spread across zones',
    defaultNote: 'the availability zone, with AWS discovery',
    field: 'node.zone',
  }),
  'aws-lifecycle-hooks': option(kinds.toggle, {
    group: 'Discovery',
    help: 'complete the hooks e2d-launch and e2d-terminate of the Auto Scaling group',
    default: 'false',
    field: 'node.answersLifecycleHooks',
  }),
  'k8s-endpoints': option(kubernetesService, {
    group: 'Discovery',
    help: 'headless Kubernetes service to maintain, through which clients find the members',
    field: 'node.kubernetesService',
  }),

  ...snapshotOptions,
  'without-backups': option(kinds.toggle, {
    group: 'Backup store',
    help: 'confirm that a cluster which had a backup store needs none, and end the warning',
    default: 'false',
    field: 'node.wantsNoBackups',
  }),
  'restore-from': option(
    { ...kinds.file, allowed: 'a URL or a path', placeholder: 'SOURCE' },
    {
      group: 'Restore',
      help: 'start a new cluster from this backup store URL or snapshot file, instead of empty',
    },
  ),
  'restore-point': option(restorePoint, {
    group: 'Restore',
    help: 'point in --restore-from: a revision, a time or a snapshot ID',
    default: 'latest',
  }),

  config: option(kinds.file, {
    group: 'Config file',
    help: 'YAML config file; its keys are the flag names without the leading dashes',
    defaultNote: '/etc/e2d.yaml, unless --data-dir or --state-dir is set',
    notInFile: true,
  }),
  'cluster-name': option(nodeName, {
    group: 'Config file',
    help: 'select one of several clusters on this machine; reads /etc/e2d/NAME.yaml',
    notInFile: true,
  }),
  'log-level': option(kinds.choice('trace', 'debug', 'info', 'warn', 'error', 'fatal'), {
    group: 'Logging',
    help: 'minimum level to log',
    defaultNote: 'info, or debug with --verbose',
  }),
  'log-format': option(kinds.choice('json', 'pretty', 'journal'), {
    group: 'Logging',
    help: 'format of the log on standard error',
    defaultNote: 'pretty on a terminal, journal under systemd, otherwise json',
  }),
  verbose: option(kinds.toggle, {
    group: 'Logging',
    help: 'log more, and show the causes of errors',
    default: 'false',
    short: 'v',
    field: 'node.verbose',
  }),
};

type Options = typeof options;
export type OptionName = keyof Options;

/** The values of all options. A value is undefined only if it is unset and has no default. */
export type OptionValues = {
  readonly [N in OptionName]: Options[N] extends { kind: Kind<infer T>; default: string }
    ? T
    : Options[N] extends { kind: Kind<infer T> }
      ? T | undefined
      : never;
};

export const optionNames = Object.keys(options) as readonly OptionName[];

/** Finds an option by its current or former name, without leading dashes. */
export function findOption(spelling: string): OptionName | undefined {
  return byAnySpelling.get(spelling);
}

/** The environment variable of an option: `data-dir` is `E2D_DATA_DIR`. */
export function variableOf(spelling: string): string {
  return `E2D_${spelling.toUpperCase().replaceAll('-', '_')}`;
}

export function optionOf(name: OptionName): Option & { readonly group: Group } {
  return options[name];
}

const byAnySpelling = new Map<string, OptionName>(
  optionNames.flatMap((name) =>
    [name, ...(optionOf(name).formerly ?? [])].map((spelling) => [spelling, name] as const),
  ),
);
