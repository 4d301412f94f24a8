import { resolve } from 'node:path';
import { backupService, environmentFileOf } from '../../base/config/backup-service.ts';
import { nodeSelectorOptions } from '../../base/config/choose-config-file.ts';
import { parseEnvironmentFile } from '../../base/config/environment-file.ts';
import { type HostEnvironment, realHostEnvironment } from '../../base/config/host-environment.ts';
import { type CommandLine, loadValues } from '../../base/config/load-config.ts';
import { hasEtcdData } from '../../base/config/node-data.ts';
import { variableOf } from '../../base/config/options.ts';
import { resolvePaths } from '../../base/config/paths.ts';
import type { Environment } from '../../base/config/variables.ts';
import { exists } from '../../base/files/exists.ts';
import type { Invocation } from '../command.ts';
import { helpOf } from '../own-flags.ts';

type Call = Pick<Invocation, 'command' | 'flags'>;

/** `snapshot restore` is missing, because it prepares a node in the state directory. */
const aboutService = /^(status|metrics|inspect|replay|usage|undo|restore|snapshot (?!restore$).*)$/;
const addressOptions = ['endpoint', 'host', 'client-addr'];
/** Each family is taken whole, so that an access key never gets another's session token. */
const families = /^(ETCDCTL|AWS|AZURE|GOOGLE)_/;

/** Points a command at the e2d-backup service, if it is about that. Returns the flags to use. */
export async function useBackupService(call: Call): Promise<CommandLine> {
  const { flags } = call;
  const env = await serviceEnvironment(call, realHostEnvironment());
  if (env === null) return flags;
  // The cloud SDKs read their credentials from the process.
  for (const name of Object.keys(process.env)) if (!(name in env)) delete process.env[name];
  Object.assign(process.env, env);
  const text = backupService.stateDir;
  const implied = { option: 'state-dir', origin: '--state-dir', text, isImplied: true };
  return { ...flags, given: [implied, ...flags.given] };
}

export function isAboutService({ flags }: Call): boolean {
  return flags.given.some(({ text, isImplied }) => isImplied && text === backupService.stateDir);
}

/**
 * Returns the caller's variables with those of the service, which need not be running. S22: the
 * result is null if the command names another node, etcd or backup store, or if a node is here.
 */
export async function serviceEnvironment(
  call: Call,
  host: HostEnvironment,
  service = backupService,
): Promise<Environment | null> {
  const { command, flags } = call;
  const name = command.words.join(' ');
  if (!aboutService.test(name) || flags.problems.length > 0) return null;
  const flag = (option: string) => flags.given.findLast((one) => one.option === option)?.text;
  const given = (option: string) => flag(option) ?? (host.env[variableOf(option)] || undefined);
  const variables = readVariables(environmentFileOf(service), host);
  if (variables === null) return null;
  const store = 'snapshot-backup-url' in command.flags ? given('snapshot-backup-url') : undefined;
  const isAmong = (named: string | undefined, known = '') =>
    named?.split(',').every((url) => known.split(',').map(bare).includes(bare(url))) ?? true;
  if (!isAmong(store, variables['E2D_SNAPSHOT_BACKUP_URL'])) return null;
  if (!isAmong(flag('etcd-endpoints'), variables['ETCDCTL_ENDPOINTS'])) return null;
  const stateDir = given('state-dir');
  if (stateDir !== undefined && resolve(host.cwd, stateDir) !== service.stateDir) return null;
  // That restore is never about a node, and its other flags describe etcd's member.
  if (stateDir === undefined && flag('unmanaged') === undefined) {
    if ([...nodeSelectorOptions, ...addressOptions].some(given)) return null;
    if (name === 'snapshot save' && ['to', 'output'].some(flag)) return null;
    if (await hasNode(call, host)) return null;
  }
  return merged(host.env, variables, { namesStore: store !== undefined });
}

/** Null without a service. If the file is unreadable, the control socket may still answer. */
function readVariables(path: string, { readFile }: HostEnvironment): Environment | null {
  try {
    return parseEnvironmentFile(readFile(path).toString());
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? null : {};
  }
}

const bare = (url: string) => url.replace(/^https?:\/\/|\/$/g, '');

/** The package always installs a node's config file, so only a node that has run counts. */
async function hasNode({ command, flags }: Call, host: HostEnvironment): Promise<boolean> {
  try {
    const paths = resolvePaths(await loadValues({ help: helpOf(command), flags }, host), host);
    return (await exists(paths.stateDir)) || hasEtcdData(paths, host);
  } catch {
    // The command reports what is wrong with the node's options.
    return true;
  }
}

/** The caller's options win. So do its cloud credentials, if it names the backup store itself. */
function merged(own: Environment, service: Environment, { namesStore }: { namesStore: boolean }) {
  const familyOf = (name: string) => families.exec(name)?.[0] ?? name;
  const has = (env: Environment, name: string) =>
    Object.keys(env).some((one) => env[one] && familyOf(one) === familyOf(name));
  const isOfService = (name: string) => {
    if (!has(own, name) || !has(service, name)) return has(service, name);
    return name.startsWith('ETCDCTL_') || (families.test(name) && !namesStore);
  };
  return Object.fromEntries([
    ...Object.entries(own).filter(([name]) => !isOfService(name)),
    ...Object.entries(service).filter(([name]) => isOfService(name)),
  ]);
}
