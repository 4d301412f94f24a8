import { access, readFile, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { isSameAddress } from '../../../machines/quorum.ts';
import { badConfig } from '../../config/bad-config.ts';
import { fromFile } from '../../config/config-file.ts';
import { openFindings } from '../../config/given.ts';
import type { HostEnvironment } from '../../config/host-environment.ts';
import { loadConfig } from '../../config/load-config.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { findOption, type OptionName, optionOf } from '../../config/options.ts';
import { whereabouts } from '../../config/own-file.ts';
import { fromVariables } from '../../config/variables.ts';
import { surveyDataDir } from '../../etcd/data-dir/own-data.ts';
import { flagValue } from '../../etcd/process/adopt.ts';
import {
  type Credentials,
  readCommandLine,
  readCredentials,
  readProcessLink,
} from '../../etcd/process/proc.ts';
import { nullIfMissing } from '../../files/missing.ts';
import { outdatedFlags } from '../../tls-migration/outdated-flags.ts';
import type { Invocation } from '../command.ts';
import { helpOf, ownFlag } from '../own-flags.ts';
import { clusterInData, type FoundEtcd, findEtcdHere } from './find-etcd.ts';
import {
  keyBeside,
  type NodeOptions,
  nodeOptions,
  refused,
  refuseSecured,
} from './node-options.ts';
import { withOptions } from './options-text.ts';
import { configFileOf, isActive, refuseHidden, restartCommand, serviceOf } from './own-service.ts';
import {
  findSupervisor,
  findWaitingUnit,
  refuseDependents,
  type Supervisor,
} from './supervisor.ts';

/** How one etcd of this machine comes to be looked after by e2d. */
export interface AdoptionPlan {
  readonly found: FoundEtcd;
  readonly supervisor: Supervisor;
  /** A unit that waits to start it, where nobody runs it now; null for none. */
  readonly waiting: string | null;
  /** True when the process goes on as it runs. */
  readonly isKept: boolean;
  /** The configuration file, its new text, and what is set in it. */
  readonly file: string;
  readonly text: string;
  readonly options: NodeOptions;
  /** The same as `e2d run` reads it. */
  readonly config: NodeConfig;
  /** The service that runs e2d; null where a person starts it. */
  readonly unit: string | null;
  /** As whom etcd runs. */
  readonly owner: Credentials;
  /** True when the service runs already, for this very data. */
  readonly isOurs: boolean;
}

/** Finds the etcd that is meant, and plans its adoption. Throws `E2D_ADOPT_REFUSED`. */
export async function planAdoption(
  invocation: Invocation,
  environment: HostEnvironment,
  signal: AbortSignal,
): Promise<AdoptionPlan> {
  const { file, before, known, named } = await fileMeant(invocation, environment);
  const found = await findEtcdHere(named);
  if (found === null) {
    throw refused('none runs on this machine', 'Name its data dir with --data-dir.');
  }
  const { dataDir, pid } = found;
  if (known !== null && known !== dataDir) {
    throw refused(
      `${file} is of the node with the data in ${known}`,
      'Give this one a file of its own: --cluster-name NAME.',
    );
  }
  const unit = await serviceOf(file, signal);
  const cluster = await clusterInData(dataDir);
  const options = {
    ...nodeOptions(found.flags, cluster),
    ...(await keyOfAuthority(found)),
    ...(await placesOfEtcd(found, unit)),
    ...givenOptions(invocation, environment),
  };
  const text = withOptions(before, options, restartCommand(file, unit));
  const config = await configIn(file, text, environment);
  if (config.observes) {
    throw refused(
      `${file} is of an e2d that only observes`,
      'Take "observe" and "state-dir" out of it first.',
    );
  }
  if (config.tls === null) refuseSecured(cluster);
  const isOurs = known !== null && (await isActive(unit, signal));
  if (unit !== null && !isOurs) await refuseHidden(config);
  const supervisor = await supervisorOf(invocation, found, signal);
  const waiting = supervisor.kind === 'nobody' ? await findWaitingUnit(dataDir, signal) : null;
  const disabled = supervisor.kind === 'unit' ? supervisor.name : waiting;
  if (disabled !== null) await refuseDependents(disabled, signal);
  return {
    found,
    supervisor,
    file,
    text,
    options,
    config,
    unit,
    waiting,
    isOurs,
    owner: await ownerOf(found),
    isKept: pid !== null && supervisor.kind === 'nobody' && (await fits(pid, config)),
  };
}

/** The folder above the data may have been given to another user, who cannot read it. */
async function ownerOf({ pid, dataDir }: FoundEtcd): Promise<Credentials> {
  const running = pid === null ? null : await readCredentials(pid);
  if (running !== null) return running;
  const { uid, gid } = await stat(join(dataDir, 'member', 'snap', 'db'));
  return { uid, gid, groups: [] };
}

interface FileMeant {
  readonly file: string;
  /** Null where it is not there yet. */
  readonly before: string | null;
  /** The data dir in it that has data of a member; null for none. */
  readonly known: string | null;
  /** The data dir that is meant; null: that of the only etcd here. */
  readonly named: string | null;
}

/** Returns the configuration file of the node, its text, and the data dir that is named for it. */
async function fileMeant(
  { command, flags }: Invocation,
  { env, cwd }: HostEnvironment,
): Promise<FileMeant> {
  const findings = openFindings();
  const variables = fromVariables(env, findings);
  const file = configFileOf({ flags }, { env, cwd });
  const before = await readFile(file, 'utf8').catch(nullIfMissing);
  const given = [...flags.given, ...variables].find(({ option }) => option === 'data-dir')?.text;
  const ofFile = openFindings();
  const written = before === null ? [] : fromFile(file, before, ofFile);
  if (ofFile.problems.length > 0) throw badConfig(ofFile, helpOf(command));
  const told = written.find(({ option }) => option === 'data-dir')?.text;
  const hasData = told !== undefined && (await surveyDataDir(told)).data.kind === 'readable';
  const known = hasData ? told : null;
  // An adoption that was cut short goes on with the data that it was about.
  return { file, before, known, named: given === undefined ? known : resolve(cwd, given) };
}

/** The options that were given with the command. */
function givenOptions({ flags }: Invocation, { cwd }: HostEnvironment): NodeOptions {
  const ofNode = flags.given.filter(
    ({ option }) => findOption(option) === option && ![...whereabouts, 'verbose'].includes(option),
  );
  // The service looks for files from another folder.
  const isPath = (option: string) => optionOf(option as OptionName).kind.completes !== undefined;
  return Object.fromEntries(
    ofNode.map(({ option, text }) => [option, isPath(option) ? resolve(cwd, text) : text]),
  );
}

/** The key of the cluster's authority lies beside its certificate where kubeadm made both. */
async function keyOfAuthority({ flags }: FoundEtcd): Promise<NodeOptions> {
  const authority = flags.get('trusted-ca-file');
  if (authority === undefined || authority !== flags.get('peer-trusted-ca-file')) return {};
  const key = keyBeside(authority);
  const isThere = await stat(key).then(
    () => true,
    () => false,
  );
  return isThere ? { 'ca-key': key } : {};
}

/** The folders where a service looks for etcd by itself. */
const usualFolders = [
  '/usr/local/sbin',
  '/usr/local/bin',
  '/usr/sbin',
  '/usr/bin',
  '/sbin',
  '/bin',
];

/** Returns where e2d finds the program of etcd: where it is, or else where it may install it. */
async function placesOfEtcd({ pid }: FoundEtcd, unit: string | null): Promise<NodeOptions> {
  const cache = unit === null ? {} : { 'etcd-cache-dir': '/var/cache/e2d' };
  const program = pid === null ? null : await readProcessLink(pid, 'exe');
  const folder = dirname(program ?? '/usr/bin/etcd');
  if (usualFolders.includes(folder)) return cache;
  // What runs in a container is not there for others.
  const isHere = await access(join(folder, 'etcdctl')).then(
    () => true,
    () => false,
  );
  return isHere ? { ...cache, 'etcd-bin-dir': folder } : cache;
}

/** Reads a text as `e2d run` will. Throws as `loadConfig` does. */
function configIn(file: string, text: string, environment: HostEnvironment): Promise<NodeConfig> {
  const findings = openFindings();
  const given = fromFile(file, text, findings);
  // The service has no variables of ours.
  const env = Object.fromEntries(
    Object.entries(environment.env).filter(([name]) => !name.startsWith('E2D_')),
  );
  return loadConfig({ ...findings, given }, { ...environment, env });
}

async function supervisorOf(
  invocation: Invocation,
  { pid, dataDir }: FoundEtcd,
  signal: AbortSignal,
): Promise<Supervisor> {
  const path = ownFlag('manifest', invocation);
  if (typeof path === 'string') return { kind: 'manifest', path: resolve(path) };
  const supervisor = await findSupervisor({ pid, dataDir }, signal);
  if (supervisor.kind !== 'other') return supervisor;
  throw refused(
    supervisor.who,
    `End that for good, so that it never starts etcd again, and run: e2d adopt --data-dir ${dataDir}. For a static pod name its file with --manifest.`,
  );
}

/** Tells whether e2d would start this process as it is: with the same name, addresses and TLS. */
async function fits(pid: number, config: NodeConfig): Promise<boolean> {
  const args = (await readCommandLine(pid)) ?? [];
  const isAt = (flag: string, wanted: string) =>
    (flagValue(args, flag) ?? '').split(',').some((url) => isSameAddress(url, wanted));
  return (
    flagValue(args, 'name') === config.name &&
    flagValue(args, 'data-dir') !== null &&
    isAt('initial-advertise-peer-urls', config.urls.peerAdvertise) &&
    isAt('advertise-client-urls', config.urls.clientAdvertise) &&
    outdatedFlags({ pid, args }, config) === null
  );
}
