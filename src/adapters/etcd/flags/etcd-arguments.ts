import { resolve } from 'node:path';
import { option, words } from '../../../../machines/advice/wording.ts';
import type { EtcdLaunch } from '../../../../machines/facts.ts';
import {
  type ExtraFlag,
  extraArgumentProblems,
  flagsOfEnvironment,
  parseExtraArguments,
} from '../../../base/config/extra-arguments.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { compareVersions, type EtcdVersion } from '../binaries/etcd-version.ts';
import { runsCompactionCheck } from './compaction-check.ts';
import { type DefaultFlag, defaultFlags, type FlagSpelling } from './default-flags.ts';

/** Paths only, because secrets must never appear in process arguments. */
export interface ListenerTls {
  readonly certFile: string;
  readonly keyFile: string;
  /** If set, every client must present a certificate signed by this CA. */
  readonly trustedCaFile?: string;
  /** If true, a certificate is still required, but its CN does not name a user. */
  readonly ignoresCommonNames?: boolean;
}

export interface EtcdArgumentsInput {
  readonly name: string;
  readonly dataDir: string;
  /** The directory of the WAL files, if it is not `member/wal`. */
  readonly walDir?: string | null;
  readonly listenPeerUrls: readonly string[];
  readonly advertisePeerUrls: readonly string[];
  readonly listenClientUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];
  /** Null for a restart from existing data, where etcd ignores it. */
  readonly launch: EtcdLaunch | null;
  readonly tls?: { readonly client?: ListenerTls; readonly peer?: ListenerTls };
  readonly etcdVersion: EtcdVersion;
  /** Turns the JSON gateway on or off, in place of the default. */
  readonly grpcGateway?: boolean | undefined;
  /** Arguments in etcd's own syntax. They override `defaultFlags`. */
  readonly extraArgs?: readonly string[];
  /** Variables to pass to etcd. A flag that one of them sets is not passed as an argument. */
  readonly passEnv?: readonly string[];
}

type Flags = Map<string, string | null>;
type Variables = Readonly<Record<string, string>>;

const initialCheck = defaultFlags.flatMap((row) => (row.notOfRestored ? row.spellings : []));

/**
 * Builds etcd's command line, as `--flag=value` arguments. Throws `E2D_BAD_ETCD_ARGS` (exit 2) if
 * the extra arguments are malformed or set a flag that e2d manages.
 */
export function etcdArguments(input: EtcdArgumentsInput): readonly string[] {
  const problems = extraArgumentProblems(input.extraArgs ?? [], input.passEnv ?? []);
  if (problems.length > 0) {
    throw new E2dError(`Invalid extra arguments for etcd: ${problems.join('; ')}.`, {
      code: 'E2D_BAD_ETCD_ARGS',
      remedy: words`Correct ${option('etcd-extra-args')}.`,
    });
  }
  const rows = defaultFlags.filter((row) => appliesTo(row, input));
  const isChecked = runsCompactionCheck(flagsWith(rows, input), input.etcdVersion);
  const needed = rows.filter((row) => !(isChecked && row.notWithCompactionCheck));
  const flags = flagsWith(needed, input);
  return [...flags].map(([flag, value]) => (value === null ? `--${flag}` : `--${flag}=${value}`));
}

function flagsWith(rows: readonly DefaultFlag[], input: EtcdArgumentsInput): Flags {
  const flags: Flags = new Map(nodeFlags(input));
  const gates = addDefaults(flags, input.etcdVersion, rows);
  if (input.grpcGateway !== undefined) flags.set('enable-grpc-gateway', String(input.grpcGateway));
  for (const flag of flagsOfEnvironment(input.passEnv ?? [])) flags.delete(flag);
  applyExtra(flags, gates, parseExtraArguments(input.extraArgs ?? []).flags);
  if (input.launch?.isDisputed) removeInitialCheck(flags, gates);
  if (gates.size > 0 && !(input.passEnv ?? []).includes('ETCD_FEATURE_GATES')) {
    flags.set('feature-gates', [...gates].map(([gate, value]) => `${gate}=${value}`).join(','));
  }
  return flags;
}

/** S38: etcd would refuse to start again, and a member that stays down can be removed as dead. */
function removeInitialCheck(flags: Flags, gates: Map<string, string>): void {
  for (const { flag, gate } of initialCheck) {
    if (gate === undefined) flags.delete(flag);
    else gates.delete(gate);
  }
}

/** S38: does for the variables that an operator passes what `isDisputed` does for the arguments. */
export function withoutInitialCheck(environment: Variables): Variables {
  const kept = Object.entries(environment).flatMap(([name, value]) => {
    const [flag] = flagsOfEnvironment([name]);
    const spelling = initialCheck.find((one) => one.flag === flag);
    if (spelling === undefined) return [[name, value]];
    const { gate } = spelling;
    const others = value.split(',').filter((one) => one.split('=')[0]?.trim() !== gate);
    return gate === undefined ? [] : [[name, others.join(',')]];
  });
  return Object.fromEntries(kept);
}

function appliesTo(row: DefaultFlag, input: EtcdArgumentsInput): boolean {
  const { launch, tls, listenClientUrls } = input;
  if (row.notOfRestored && launch?.isRestored) return false;
  const requiresClientCert = tls?.client?.trustedCaFile !== undefined;
  // During a migration to TLS, plaintext clients keep everything that they had before.
  return !row.withClientCertificates || (requiresClientCert && listenClientUrls.every(isTls));
}

function isTls(url: string): boolean {
  return url.startsWith('https:');
}

function nodeFlags(input: EtcdArgumentsInput): [string, string][] {
  const { launch, tls } = input;
  const flags: [string, string][] = [
    ['name', input.name],
    ['data-dir', resolve(input.dataDir)],
    ['listen-peer-urls', input.listenPeerUrls.join(',')],
    ['listen-client-urls', input.listenClientUrls.join(',')],
    ['advertise-client-urls', input.advertiseClientUrls.join(',')],
    ['initial-advertise-peer-urls', input.advertisePeerUrls.join(',')],
  ];
  if (input.walDir) flags.push(['wal-dir', input.walDir]);
  if (launch === null) {
    const urls = input.advertisePeerUrls.map((url) => `${input.name}=${url}`);
    flags.push(['initial-cluster', urls.join(',')], ['initial-cluster-state', 'existing']);
  } else {
    flags.push(
      ['initial-cluster', launch.initialCluster],
      ['initial-cluster-state', launch.clusterState],
      ['initial-cluster-token', launch.clusterToken],
    );
  }
  return [...flags, ...tlsFlags('', tls?.client), ...tlsFlags('peer-', tls?.peer)];
}

function tlsFlags(prefix: '' | 'peer-', files: ListenerTls | undefined): [string, string][] {
  if (files === undefined) return [];
  const flags: [string, string][] = [
    [`${prefix}cert-file`, resolve(files.certFile)],
    [`${prefix}key-file`, resolve(files.keyFile)],
  ];
  if (files.trustedCaFile !== undefined) {
    flags.push([`${prefix}trusted-ca-file`, resolve(files.trustedCaFile)]);
    flags.push([`${prefix}client-cert-auth`, String(!files.ignoresCommonNames)]);
  }
  return flags;
}

/** Adds the defaults in `rows` to `flags`, and returns the feature gates among them. */
function addDefaults(
  flags: Flags,
  version: EtcdVersion,
  rows: readonly DefaultFlag[],
): Map<string, string> {
  const gates = new Map<string, string>();
  for (const row of rows) {
    const spelling = spellingFor(row, version);
    if (spelling === undefined) continue;
    if (spelling.gate === undefined) flags.set(spelling.flag, row.value);
    else gates.set(spelling.gate, row.value);
  }
  return gates;
}

function spellingFor(row: DefaultFlag, version: EtcdVersion): FlagSpelling | undefined {
  return row.spellings.findLast((spelling) => compareVersions(version, spelling.since) >= 0);
}

/**
 * Applies the operator's flags, which override the defaults. Feature gates are merged by key. etcd
 * 3.6 refuses a setting given in both its old and its new spelling, so the operator's flag replaces
 * every spelling of the default.
 */
function applyExtra(flags: Flags, gates: Map<string, string>, extra: readonly ExtraFlag[]): void {
  for (const { flag, value } of extra) {
    if (flag === 'feature-gates') {
      for (const pair of (value ?? '').split(',').filter((text) => text !== '')) {
        const [gate = '', setting = 'true'] = pair.split('=', 2);
        gates.set(gate, setting);
      }
      continue;
    }
    for (const row of defaultFlags) {
      if (!row.spellings.some((spelling) => spelling.flag === flag)) continue;
      for (const spelling of row.spellings) {
        flags.delete(spelling.flag);
        if (spelling.gate !== undefined) gates.delete(spelling.gate);
      }
    }
    flags.set(flag, value);
  }
}
