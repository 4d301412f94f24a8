import { chmod, chown, mkdir, realpath, stat } from 'node:fs/promises';
import { basename, dirname, isAbsolute, resolve } from 'node:path';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { e2dCommand } from '../../../machines/suggested-command.ts';
import type { Credentials } from '../../adapters/etcd/process/proc.ts';
import { chooseConfigFile, defaultConfigFile } from '../../base/config/choose-config-file.ts';
import type { HostEnvironment } from '../../base/config/host-environment.ts';
import type { CommandLine } from '../../base/config/load-config.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { createFindings } from '../../base/config/raw-values.ts';
import { parseStoreUrl } from '../../base/config/store-url.ts';
import { fromVariables } from '../../base/config/variables.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import { refused } from './errors.ts';
import { pathsIn } from './running-flags.ts';
import { hasSystemd, propertyOf, systemctl, unitPathWord } from './systemd.ts';

/** `ProtectHome` and `PrivateTmp` hide these directories from the service. */
const hiddenDirectories = ['/root', '/home', '/run/user', '/tmp', '/var/tmp'];

type ServicePaths = Pick<NodeConfig, 'dataDir' | 'tls' | 'caKeyFile' | 'snapshots' | 'login'> &
  Partial<Pick<NodeConfig, 'walDir'>>;

/** Returns the directory of a `file:///` backup store, if there is one. */
function backupDirectories(snapshots: NodeConfig['snapshots']): readonly string[] {
  const location = snapshots && parseStoreUrl(snapshots.url);
  return location?.kind === 'file' && isAbsolute(location.path) ? [location.path] : [];
}

/**
 * Throws `E2D_ADOPT_REFUSED` if one of the node's paths is hidden from its service. The service
 * would otherwise conclude that the data is lost.
 */
export async function refuseHiddenPaths(
  { dataDir, walDir, tls, caKeyFile, snapshots, login }: ServicePaths,
  flags: ReadonlyMap<string, string> = new Map(),
): Promise<void> {
  const flagOf = (path: string) => {
    const [flag] = [...flags].find((one) => pathsIn(new Map([one])).includes(path)) ?? [];
    return flag === undefined ? 'flags' : `--${flag}`;
  };
  const pairs = tls === null ? [] : [tls.server, tls.peer, tls.client];
  const caFiles = [tls?.caCertFile, tls?.peerCaCertFile, caKeyFile].flatMap((one) => one ?? []);
  const files = pairs.flatMap(({ certFile, keyFile }) => [certFile, keyFile]);
  const etcdPaths = [dataDir, ...(walDir ? [walDir] : []), ...caFiles, ...files, ...pathsIn(flags)];
  const backupKeys = snapshots?.readKeyFiles.map(({ path }) => path) ?? [];
  const secrets = login === undefined ? backupKeys : [...backupKeys, login.passwordFile];
  for (const path of [...etcdPaths, ...secrets, ...backupDirectories(snapshots)]) {
    if (/\p{Cc}/u.test(path)) {
      throw refused(
        `it uses ${JSON.stringify(path)}, and systemd cannot use a path with a control character`,
        `Rename it and update etcd's ${flagOf(path)} first.`,
      );
    }
    const realPath = await realpath(path).catch(() => path);
    const directory = hiddenDirectories.find((one) => realPath.startsWith(`${one}/`));
    if (directory === undefined) continue;
    throw refused(
      `it uses ${path}, and the e2d service has no access to ${directory}`,
      etcdPaths.includes(path)
        ? `Move it under /var/lib or /etc and update etcd's ${flagOf(path)} first.`
        : 'Move it under /var/lib or /etc, and pass the new path.',
    );
  }
}

/** Returns the path of the selected node's config file, which may not exist yet. */
export function configFileOf(
  flags: CommandLine,
  { env, cwd }: Pick<HostEnvironment, 'env' | 'cwd'>,
): string {
  const findings = createFindings();
  const variables = fromVariables(env, findings);
  const chosen = chooseConfigFile({ flags: flags.given, variables }, findings);
  return resolve(cwd, chosen?.path ?? defaultConfigFile);
}

/** Returns the systemd unit that runs e2d with this config file, or null if there is none. */
export async function serviceOf(file: string, signal: AbortSignal): Promise<string | null> {
  if (!hasSystemd()) return null;
  const [, cluster] = /^\/etc\/e2d\/(.+)\.yaml$/.exec(file) ?? [];
  if (file !== defaultConfigFile && cluster === undefined) return null;
  const unit = cluster === undefined ? 'e2d.service' : `e2d@${cluster}.service`;
  return (await propertyOf(unit, 'LoadState', signal)) === 'loaded' ? unit : null;
}

/** Checks whether a service is running or starting. */
export async function isActive(unit: string | null, signal: AbortSignal): Promise<boolean> {
  if (unit === null) return false;
  return ['active', 'activating'].includes(await propertyOf(unit, 'ActiveState', signal));
}

const rootCapabilities = `# root needs these to access files owned by other users.
CapabilityBoundingSet=CAP_DAC_OVERRIDE CAP_FOWNER
`;

/** What the adopted etcd needs from the service, besides the paths in e2d's options. */
interface ServiceNeeds {
  readonly socketPaths?: readonly string[];
  readonly openFiles?: number | null;
}

/** The `LimitNOFILE` of e2d's unit. */
const unitOpenFiles = 65_536;

/** Returns a systemd drop-in that runs e2d as the owner of the data, with write access to it. */
export function serviceDropIn(
  { dataDir, walDir, tls, caKeyFile, snapshots }: ServicePaths,
  { uid, gid, groups }: Credentials,
  { socketPaths = [], openFiles = null }: ServiceNeeds = {},
): string {
  // A node that has the CA key renews its certificates in place.
  const renewed = tls === null || caKeyFile === null ? [] : [tls.server, tls.peer, tls.client];
  const writablePaths = new Set([
    dataDir,
    ...(walDir ? [walDir] : []),
    ...renewed.map(({ certFile }) => dirname(certFile)),
    ...backupDirectories(snapshots),
    ...socketPaths.map((path) => dirname(path)),
  ]);
  const limit = (openFiles ?? 0) > unitOpenFiles ? `LimitNOFILE=${openFiles}\n` : '';
  return `# Written by "e2d adopt": etcd's data keeps its location and owner.
[Service]
User=${uid}
Group=${gid}
${groups.length === 0 ? '' : `SupplementaryGroups=${groups.join(' ')}\n`}${uid === 0 ? rootCapabilities : ''}# Services that run as other users may own the default state directories.
StateDirectory=
StateDirectory=e2d.machine.${uid}
StateDirectoryMode=0700
ReadWritePaths=${[...writablePaths].map((path) => unitPathWord(`-${path}`)).join(' ')}
${limit}`;
}

export function dropInPath(unit: string): string {
  return `/etc/systemd/system/${unit}.d/adopted.conf`;
}

/** Installs the drop-in from `serviceDropIn`. */
export async function setUpService(
  unit: string,
  {
    config,
    owner,
    file,
    ...needs
  }: ServiceNeeds & { config: NodeConfig; owner: Credentials; file: string },
  signal: AbortSignal,
): Promise<void> {
  // Only one group can read the directory that holds the config files of several clusters.
  const { gid } = await stat(dirname(file));
  const path = dropInPath(unit);
  await mkdir(dirname(path), { recursive: true, mode: 0o755 });
  const groups = [...new Set([...owner.groups, gid])].filter((one) => one !== 0);
  await writeFileAtomically(path, serviceDropIn(config, { ...owner, groups }, needs));
  await chmod(path, 0o644);
  await systemctl(['daemon-reload'], signal);
}

/** Writes a config file that only root and the group of the data's owner can read. */
export async function writeOptions(
  file: string,
  text: string,
  { gid }: Credentials,
): Promise<void> {
  await mkdir(dirname(file), { recursive: true });
  await writeFileAtomically(file, text);
  if (process.geteuid?.() !== 0) return;
  await chown(file, 0, gid);
  await chmod(file, 0o640);
}

/** Returns the command that starts e2d with this config file. */
export function startCommand(file: string, unit: string | null): string {
  return unit === null
    ? e2dCommand('run', '--config', file)
    : `systemctl start ${shellQuote(basename(unit, '.service'))}`;
}

/** Returns the instruction for the operator to apply a change to the config file. */
export function restartCommand(file: string, unit: string | null): string {
  return unit === null
    ? `stop e2d, then run "${startCommand(file, unit)}"`
    : `systemctl restart ${shellQuote(basename(unit, '.service'))}`;
}
