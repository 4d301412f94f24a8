import { X509Certificate } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { chartValues } from '../../../machines/advice/chart-values.ts';
import type { ValueProblem } from '../../../machines/helm-upgrade/facts.ts';
import { blockersIn } from '../../../machines/preflight/finding.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { findEtcd } from '../../adapters/etcd/binaries/find.ts';
import { containerVariables } from '../../base/config/container.ts';
import type { HostEnvironment } from '../../base/config/host-environment.ts';
import { type ExaminedConfig, examineConfig } from '../../base/config/load-config.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { optionNames, optionOf, variableOf } from '../../base/config/options.ts';
import { flagValueRedactor } from '../../base/config/redact.ts';
import { originLabel } from '../../base/config/variables.ts';
import { startWithFlags } from '../../cluster/rolling-restart/preflight/try-flags.ts';
import { checkConfig, configErrorText } from '../config/report.ts';
import { podNames, type UpgradeRequest } from './release.ts';

export interface ExaminedValues extends Pick<ExaminedConfig, 'config' | 'values'> {
  readonly problems: readonly ValueProblem[];
  readonly etcdVersion: string | null;
}

/** Runs `e2d config check` as the first member, whose variables and Secrets the Job has. */
export async function examineValues(
  request: UpgradeRequest,
  environment: HostEnvironment,
  signal: AbortSignal,
): Promise<ExaminedValues> {
  const text = `${request.wanted.size}`;
  const size = { option: 'required-cluster-size', origin: 'replicaCount', text };
  const flags = { given: [size], problems: [], warnings: [] };
  const { config, values } = await examineConfig(flags, environment);
  const absent = await absentNeeds(request, environment);
  const unseen = [...request.unseenPaths, ...absent.flatMap(({ path }) => path ?? [])];
  const isVisible = (message: string) => !unseen.some((path) => mentions(message, path));
  const { errors } = await checkConfig(flags, environment, signal);
  const problems: ValueProblem[] = [
    ...absent
      .filter(({ isCreatedLater }) => !isCreatedLater)
      .map(({ what, value }) => ({ value, cause: `${what} does not exist.`, isTolerated: false })),
    ...errors
      .filter(({ message }) => isVisible(message))
      .map((error) => ({
        value: valueBehind(configErrorText(error), request),
        cause: error.message,
        isTolerated: error.kind === 'tolerated',
      })),
    ...missingNames(request, environment),
  ];
  const binaries = config && (await installedEtcd(config, environment, signal));
  const canStart =
    problems.every(({ isTolerated }) => isTolerated) && config?.etcd.extraArgs.every(isVisible);
  if (config && binaries && canStart) problems.push(...(await tryFlags(config, binaries, signal)));
  const unknown = unknownOptions(request).filter((one) =>
    problems.every(({ value }) => value !== one.value),
  );
  const etcdVersion = binaries?.version ?? null;
  return { config, values, problems: [...problems, ...unknown], etcdVersion };
}

/** `e2d config check` knows only the first member's name, but all members share a certificate. */
function missingNames(request: UpgradeRequest, host: HostEnvironment): readonly ValueProblem[] {
  const { name, domain, clientHost, wanted } = request;
  const path = host.env['E2D_PEER_CERT'];
  const certificate = path ? certificateAt(path, host) : null;
  if (certificate === null) return [];
  const lacks = (one: string) =>
    certificate.checkHost(one, { subject: 'never', partialWildcards: false }) === undefined;
  const members = podNames(name, wanted.size).map((pod) => `${pod}.${domain}`);
  // `e2d config check` reports this.
  if (members.slice(0, 1).some(lacks)) return [];
  const missing = [...members, domain, clientHost].filter(lacks);
  if (missing.length === 0) return [];
  const cause =
    `The certificate ${path} is not valid for ${missing.join(', ')}. ` +
    `Reissue it for *.${domain}, ${domain} and ${clientHost}.`;
  return [{ value: 'tls.existingSecret', cause, isTolerated: !members.some(lacks) }];
}

function certificateAt(path: string, host: HostEnvironment): X509Certificate | null {
  try {
    return new X509Certificate(host.readFile(path));
  } catch {
    // The file is among the other problems, or is issued during this upgrade.
    return null;
  }
}

async function absentNeeds({ needs }: UpgradeRequest, { env }: HostEnvironment) {
  const absent: UpgradeRequest['needs'] = [];
  for (const need of needs) {
    const { path, variable = '' } = need;
    if (path === undefined ? env[variable] === undefined : await isEmptyVolume(path)) {
      absent.push(need);
    }
  }
  return absent;
}

/** The kubelet's own entries start with two dots. A mount with `subPath` can be a file. */
async function isEmptyVolume(path: string): Promise<boolean> {
  const names = await readdir(path).catch(() => null);
  return names?.every((name) => name.startsWith('..')) ?? false;
}

/** Tells whether a message has this variable, flag or path, and not only a longer one. */
function mentions(message: string, word: string): boolean {
  const words = message.split(/[^\w/.-]+/).map((one) => one.replace(/\.$/, ''));
  return words.some((one) => one === word || one.startsWith(`${word}/`));
}

function configKeys({ wanted }: UpgradeRequest): readonly string[] {
  return Object.keys(wanted.values).flatMap((name) => /^config\.(.+)/.exec(name)?.[1] ?? []);
}

/** Returns the chart's value that an error of `e2d config check` is about. */
function valueBehind(error: string, request: UpgradeRequest): string {
  const isNamed = (key: string) =>
    mentions(error, originLabel(variableOf(key))) || mentions(error, `--${key}`);
  const key = configKeys(request).find(isNamed);
  if (key !== undefined) return `config.${key}`;
  const [, value] = Object.entries(chartValues).find(([option]) => isNamed(option)) ?? [];
  const need = request.needs.find(({ path }) => path !== undefined && mentions(error, path));
  return need?.value ?? value ?? 'config or extraEnv';
}

/** e2d ignores an unknown variable, because it may be meant for another program. */
function unknownOptions(request: UpgradeRequest): readonly ValueProblem[] {
  const options = optionNames.flatMap((name) => [name, ...(optionOf(name).formerly ?? [])]);
  const known = [...options.map(variableOf), ...containerVariables];
  return configKeys(request)
    .filter((key) => !known.includes(variableOf(key)))
    .map((key) => ({
      value: `config.${key}`,
      cause: `The e2d in this image has no option "${key}".`,
      isTolerated: true,
    }));
}

async function installedEtcd(
  { etcd: { binDir, cacheDir } }: NodeConfig,
  { env }: HostEnvironment,
  signal: AbortSignal,
): Promise<EtcdBinaries | null> {
  const search = findEtcd({ binDir: binDir ?? undefined, cacheDir, env, signal });
  // `e2d config check` reports an unusable directory.
  return (await search.catch(() => null))?.binaries ?? null;
}

/** `e2d config check` only has etcd parse its flags, which misses invalid combinations. */
async function tryFlags(
  { etcd }: NodeConfig,
  binaries: EtcdBinaries,
  signal: AbortSignal,
): Promise<readonly ValueProblem[]> {
  if (etcd.extraArgs.length === 0) return [];
  const findings = await startWithFlags({ binaries, ...etcd }, { workDir: tmpdir(), signal });
  // S20: etcd repeats a value that it rejects.
  const redact = flagValueRedactor(etcd.extraArgs);
  return blockersIn(findings).map(({ cause }) => ({
    value: 'etcdFlags',
    cause: redact(cause),
    isTolerated: false,
  }));
}
