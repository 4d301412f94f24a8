import { resolve } from 'node:path';
import { option } from '../../../machines/advice/wording.ts';
import { textWithRemedy } from '../errors/e2d-error.ts';
import { say } from '../errors/say.ts';
import { type Address, isUnspecified } from './address.ts';
import { hasAsOf, readOnlyError } from './as-of.ts';
import { throwOnConfigProblems } from './bad-config.ts';
import { decideRemoteControl } from './control-config.ts';
import { decideLogin } from './etcd-login.ts';
import { configFields } from './fields.ts';
import type { HostEnvironment } from './host-environment.ts';
import { decideListeners } from './listeners.ts';
import { type LoadedOptions, loadOptions } from './load-options.ts';
import type { Endpoint, NodeConfig } from './node-config.ts';
import { hasEtcdData, hasNodeData } from './node-data.ts';
import type { OptionValues } from './options.ts';
import { controlSocketOf, type Paths, resolvePaths, socketPathFits } from './paths.ts';
import {
  createFindings,
  type Findings,
  type MutableFindings,
  type RawOption,
  type ToleratedProblem,
  toleratedWarning,
} from './raw-values.ts';
import { decideRestoreFrom } from './restore-from.ts';
import { checkDiscoveryHasSize, checkRules } from './rules.ts';
import { withScheduleInterval } from './schedule.ts';
import { asShadow, checkShadow } from './shadow.ts';
import { decideSnapshots } from './snapshot-config.ts';
import { decideTls, reportUnreadableKeys, type TlsUse } from './tls-files.ts';
import { type Origins, optionLabel } from './values.ts';
import { checkWalDir, walDirOf } from './wal-dir.ts';

/** The options from the command line, and the problems already found in it. */
export interface CommandLine extends Findings {
  /** The options as the user wrote them, not yet parsed. */
  readonly given: readonly RawOption[];
  /** Makes messages say "the config file" instead of its path and line. */
  readonly hidesFileLocation?: true;
}

export interface LoadOptions extends TlsUse {
  /** True for a command that runs no node, and may read the past of a backup store. */
  readonly allowsAsOf?: boolean;
  /** Makes each `ToleratedProblem` an error, for a configuration that e2d is about to write. */
  readonly isStrict?: boolean;
  /** Given when a node starts. Tells whether it has never had data. */
  readonly isNewNode?: (paths: Paths) => Promise<boolean>;
}

/**
 * Loads this node's configuration. Precedence: flag, `E2D_*` variable, config file, default. It
 * only reads, and only through `environment`.
 * @throws E2dError `E2D_BAD_CONFIG` that lists every problem at once, or `E2D_NOT_READY`.
 */
export async function loadConfig(
  commandLine: CommandLine,
  environment: HostEnvironment,
  { isStrict = false, isNewNode, ...tlsUse }: LoadOptions = {},
): Promise<NodeConfig> {
  const { config, values, findings, earlyWarnings } = await examineConfig(
    commandLine,
    environment,
    { ...tlsUse, isStart: isNewNode !== undefined },
  );
  const { tolerated, missing } = findings;
  // S7: such a node can neither join nor restore, so it would serve an empty second cluster.
  const mayCreateSecondCluster =
    values['required-cluster-size'] === 1 &&
    values['snapshot-backup-url'] === undefined &&
    tolerated.some(({ mayHideCluster }) => mayHideCluster);
  const isNewNodeRefused =
    missing.length === 0 &&
    (mayCreateSecondCluster || tolerated.some(({ stopsNewNode }) => stopsNewNode)) &&
    (await isNewNode?.(resolvePaths(values, environment)));
  // A tolerated problem may explain a fatal one, so the error lists both.
  const refused = isStrict || isNewNodeRefused || findings.problems.length > 0 ? tolerated : [];
  const problems = [...refused.map(({ problem }) => problem), ...findings.problems];
  throwOnConfigProblems({ problems, missing, warnings: earlyWarnings }, help);
  if (config === null) throw new Error('no listen address was found, but no problem was reported');
  return { ...config, warnings: [...tolerated.map(toleratedWarning), ...config.warnings] };
}

type ConfigUse = TlsUse & Pick<LoadOptions, 'allowsAsOf'> & { readonly isStart?: boolean };

export interface ExaminedConfig extends LoadedOptions {
  /** Null if the config file or the node's addresses are missing. Invalid values have defaults. */
  readonly config: NodeConfig | null;
  /** False if the config file is missing. */
  readonly isComplete: boolean;
  readonly findings: MutableFindings;
  /** The warnings about the options themselves, which may explain a problem. */
  readonly earlyWarnings: readonly string[];
}

/** Makes all checks of `loadConfig`, and returns their findings instead of throwing. */
export async function examineConfig(
  commandLine: CommandLine,
  environment: HostEnvironment,
  use: ConfigUse = {},
): Promise<ExaminedConfig> {
  const findings = createFindings(commandLine);
  const { given, hidesFileLocation = false } = commandLine;
  const options = await loadOptions(given, environment, {
    findings,
    isOfNode: true,
    hidesFileLocation,
  });
  const earlyWarnings = [...findings.warnings];
  // Rules across options can be checked only once all options are known.
  const isComplete = findings.missing.length === 0;
  const config = isComplete ? await decideConfig(options, { ...use, environment, findings }) : null;
  return { ...options, config, findings, earlyWarnings, isComplete };
}

async function decideConfig(
  { values, origins }: LoadedOptions,
  context: ConfigUse & {
    readonly environment: HostEnvironment;
    readonly findings: MutableFindings;
  },
): Promise<NodeConfig | null> {
  const { environment, findings } = context;
  checkRules(values, origins, findings);
  if (!context.allowsAsOf && hasAsOf(values['snapshot-backup-url'])) {
    const store = `in ${optionLabel('snapshot-backup-url', origins)}`;
    findings.problems.push(textWithRemedy(readOnlyError(store)));
  }
  const security = decideTls(values, origins, context);
  const paths = resolvePaths(values, environment);
  const hasData = () => hasEtcdData(paths, environment);
  const start = context.isStart && !values.observe && { hasData: hasData() };
  const login = decideLogin(values, origins, { ...context, ...(start && { start }) });
  const snapshots = await withScheduleInterval(
    decideSnapshots(values, environment),
    origins,
    findings,
  );
  const restoreFrom =
    (origins.has('restore-from') || origins.has('restore-point')) &&
    (await decideRestoreFrom(values, origins, { ...context, hasData }));
  reportUnreadableKeys(values, origins, { environment, findings });
  const { tls } = security;
  const listeners = await decideListeners({ values, origins, tls, environment }, findings);
  const remoteControl = await decideRemoteControl(
    { values, origins, environment, tls, listeners },
    findings,
  );
  reportLongSocketPath(paths, origins, findings);
  checkShadow(values, paths, findings);
  checkWalDir(walDirOf(values, environment), paths, {
    ...findings,
    label: optionLabel('wal-dir', origins),
  });
  const isKnown = () => hasNodeData(paths, environment);
  checkDiscoveryHasSize(values, origins, { findings, isKnown });
  if (listeners === undefined) return null;
  const config: NodeConfig = {
    ...basicConfig(values, environment),
    ...security,
    ...login,
    remoteControl,
    snapshots,
    ...(restoreFrom && { restoreFrom }),
    ...listeners,
    bootstrapAddresses: (values['bootstrap-addrs'] ?? []).map((seed) =>
      toSeed(seed, { host: listeners.host, port: listeners.gossip.advertise.port }),
    ),
    warnings: findings.warnings,
  };
  return config.observes ? asShadow(config) : config;
}

const help = 'e2d run --help';
const defaultHttpPort = 7982;

export interface ValuesRequest {
  /** The command that prints help for these options. */
  readonly help: string;
  readonly flags: CommandLine;
  /**
   * False for a command that concerns no node. The machine's default config file is then ignored.
   */
  readonly isOfNode?: boolean;
  /** True while a node starts, which tolerates more than other commands do. */
  readonly isStart?: boolean;
  /** Commands tolerate these problems, because an operator needs them while a member runs. */
  readonly onTolerated?: (problem: ToleratedProblem) => void;
}

/**
 * Loads only the option values, for commands that need a few of them, such as `status` and `etcd
 * install`. All values are still validated, because they are the node's configuration.
 * @throws E2dError `E2D_BAD_CONFIG` or `E2D_NOT_READY`
 */
export async function loadValues(
  { help, flags, isOfNode = true, isStart = false, onTolerated }: ValuesRequest,
  environment: HostEnvironment,
): Promise<OptionValues> {
  const findings = createFindings(flags);
  const { values } = await loadOptions(flags.given, environment, { findings, isOfNode });
  for (const { problem, stopsCommands } of findings.tolerated) {
    if (stopsCommands && !isStart) findings.problems.push(problem);
  }
  throwOnConfigProblems(findings, help);
  for (const problem of findings.tolerated) onTolerated?.(problem);
  return values;
}

/** The settings that say how to reach an e2d on its own machine. */
export type LocalAccessConfig = Pick<
  NodeConfig,
  'dataDir' | 'stateDir' | 'http' | 'tls' | 'observes'
>;

/**
 * Returns how to reach this e2d, and what happens to etcd when it stops. It uses only the options,
 * so it also works while files or addresses that they name are missing.
 * @throws E2dError as `loadValues`
 */
export async function loadLocalAccessConfig(
  flags: CommandLine,
  environment: HostEnvironment,
): Promise<LocalAccessConfig & Pick<NodeConfig, 'name' | 'onExit'>> {
  const findings = createFindings(flags);
  const { values, origins } = await loadOptions(flags.given, environment, {
    findings,
    isOfNode: true,
  });
  throwOnConfigProblems(findings, help);
  const { tls } = decideTls(values, origins, { environment, findings });
  const { dataDir, stateDir } = resolvePaths(values, environment);
  const { name = null, 'on-exit': onExit } = values;
  return { name, dataDir, stateDir, http: httpOf(values), tls, onExit, observes: values.observe };
}

/** Returns the part of the configuration that needs no files or network. The simulation uses it. */
export function basicConfig(
  values: OptionValues,
  environment: Pick<HostEnvironment, 'cwd' | 'env' | 'homeDir' | 'logGoesTo'>,
) {
  const paths = resolvePaths(values, environment);
  return {
    ...configFields('node', values),
    ...loggingOf(values, environment),
    healthCheckIntervalMs:
      values['health-check-interval'] ?? Math.min(60_000, values['health-check-timeout'] / 5),
    dataDir: paths.dataDir,
    walDir: walDirOf(values, environment),
    stateDir: paths.stateDir,
    http: httpOf(values),
    gossipKeyFile: absolutePath(values['gossip-key-file'], environment.cwd),
    etcd: etcdConfig(values, paths, environment.cwd),
    discovery: {
      methods: values['peer-discovery'] ?? [],
      doToken: values['do-access-token'] ?? null,
    },
  } satisfies Partial<NodeConfig>;
}

const formats = { terminal: 'pretty', journal: 'journal', other: 'json' } as const;

export function loggingOf(
  values: Pick<OptionValues, 'log-level' | 'log-format' | 'verbose'>,
  { logGoesTo }: Pick<HostEnvironment, 'logGoesTo'>,
): Pick<NodeConfig, 'logLevel' | 'logFormat'> {
  return {
    logLevel: values['log-level'] ?? (values.verbose ? 'debug' : 'info'),
    logFormat: values['log-format'] ?? formats[logGoesTo],
  };
}

function etcdConfig(
  values: OptionValues,
  { etcdCacheDir }: Paths,
  cwd: string,
): NodeConfig['etcd'] {
  return {
    binDir: absolutePath(values['etcd-bin-dir'], cwd),
    cacheDir: etcdCacheDir,
    version: values['etcd-version']?.replace(/^v/, '') ?? null,
    releasesUrl: values['etcd-releases-url'] ?? null,
    extraArgs: values['etcd-extra-args'] ?? [],
    passEnv: values['etcd-pass-env'] ?? [],
    ...(values['etcd-follow-installed'] && { followsInstalled: true }),
    ...(values['grpc-gateway'] !== undefined && { grpcGateway: values['grpc-gateway'] }),
  };
}

/**
 * An unspecified seed address means this machine, as in earlier versions. The default port is this
 * node's own, because all nodes of a cluster share one port and other clusters use other ports.
 */
function toSeed({ host, port }: Address, localGossip: Endpoint): Endpoint {
  const seedHost = host === null || isUnspecified(host) ? localGossip.host : host;
  return { host: seedHost, port: port ?? localGossip.port };
}

/** Anyone who can connect can read, so the default is loopback unless a host is given. */
export function httpOf({ 'http-addr': configured }: OptionValues): Endpoint | null {
  if (configured === undefined) return null;
  return { host: configured.host ?? '127.0.0.1', port: configured.port ?? defaultHttpPort };
}

function absolutePath(configured: string | undefined, cwd: string): string | null {
  return configured === undefined ? null : resolve(cwd, configured);
}

function reportLongSocketPath(
  { stateDir }: Paths,
  origins: Origins,
  { problems }: MutableFindings,
): void {
  const socket = controlSocketOf(stateDir);
  if (socketPathFits(socket)) return;
  const origin = origins.has('state-dir')
    ? optionLabel('state-dir', origins)
    : optionLabel('data-dir', origins);
  problems.push(
    `${origin} puts the control socket at "${socket}", which exceeds the limit of 107 ` +
      say`bytes for a socket path. Use a shorter ${option('state-dir')}.`,
  );
}
